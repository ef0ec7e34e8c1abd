#include "sim/clients/knobs.h"

#include "meta/options.h"
#include "support/catch.h"

namespace millrace::sim {
namespace {

TEST_CASE("what the knobs set is what brokers take") {
  // A value out of its bounds would leave the default in force, unnoticed.
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    const std::shared_ptr<const meta::ConfigValues> settings = broker_settings(draw_knobs(seed));
    for (const auto& [key, value] : *settings) {
      CAPTURE(seed, key, value);
      const meta::OptionDef* option = meta::find_broker_option(key);
      REQUIRE(option != nullptr);
      REQUIRE(meta::check_option_value(*option, value).ok());
    }
  }
}

TEST_CASE("the eleventh digit of a seed chooses the coordinated clients, and keeps cluster and faults") {
  for (uint64_t digit = 1; digit <= 8; ++digit) {
    const Knobs k = draw_knobs(digit * kRandomSeeds + 7);
    CHECK(k.coordinated.transactions == ((digit & 1) != 0));
    CHECK(k.coordinated.consumer_group == ((digit & 2) != 0));
    CHECK(k.coordinated.share_group == ((digit & 4) != 0));
    CHECK(k.latency_us_max == draw_knobs(7).latency_us_max);
    CHECK(k.pace.fault_gap_ms == draw_knobs(7).pace.fault_gap_ms);
  }
}

}  // namespace
}  // namespace millrace::sim
