#include "base/monitoring/trace_levels.h"

#include <string>
#include <vector>

#include "base/monitoring/trace_limits.h"
#include "support/catch.h"

using namespace millrace;

namespace {

struct Lines final : TraceSink {
  void write(TraceLevel, std::string_view component, std::string_view message) override {
    all.push_back(std::string(component) + " " + std::string(message));
  }
  std::vector<std::string> all;
};

}  // namespace

TEST_CASE("a component's lines are let through by its own level, or the root's") {
  Lines lines;
  TraceLevels levels(&lines, TraceLevel::info);
  const Trace root(&levels, "server", TraceLevel::debug);
  const Trace log = root.named("log");
  const auto said = [&] {
    lines.all.clear();
    for (const Trace* t : {&root, &log}) {
      t->debug("d");
      t->info("i");
      t->error("e");
    }
    std::string all;
    for (const std::string& l : lines.all) all += l + ";";
    return all;
  };
  CHECK(said() == "server i;server e;log i;log e;");
  CHECK(levels.level("log") == "INFO");
  REQUIRE(levels.set("log", "TRACE").ok());
  CHECK(levels.level("log") == "TRACE");
  CHECK(said() == "server i;server e;log d;log i;log e;");
  REQUIRE(levels.set("root", "FATAL").ok());
  CHECK(levels.level("server") == "FATAL");
  CHECK(said() == "log d;log i;log e;");
  REQUIRE(levels.set("log", std::nullopt).ok());
  CHECK(said().empty());

  CHECK(levels.set("nobody", "INFO").code() == ErrorCode::invalid_config);
  CHECK(levels.set("log", "info").code() == ErrorCode::invalid_config);
  CHECK(levels.set("log", "OFF").code() == ErrorCode::invalid_config);
  CHECK(levels.set("root", std::nullopt).code() == ErrorCode::invalid_request);
  CHECK(levels.level("nobody").empty());
  for (const std::string_view logger : TraceLevels::loggers()) CHECK(levels.level(logger) == "FATAL");
}

TEST_CASE("a frequent complaint does not silence another") {
  TraceLimits limits(1, 1000);
  uint64_t held_back = 0;
  CHECK(limits.admit(1, 0, held_back));
  CHECK_FALSE(limits.admit(1, 1, held_back));
  CHECK(limits.admit(2, 1, held_back));
  CHECK(limits.admit(1, 1000, held_back));
  CHECK(held_back == 1);
  size_t admitted = 0;
  for (uint64_t kind = 0; kind < 1000; ++kind) admitted += limits.admit(kind + 10, 5000, held_back) ? 1u : 0u;
  CHECK(admitted == 63);  // 62 of their own, and one for all the others
}
