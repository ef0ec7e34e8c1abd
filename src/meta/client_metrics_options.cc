// The keys of a subscription to the metrics of clients (KIP-714), sorted by name.
#include "meta/options.h"
#include "security/quotas/client_match.h"

namespace millrace::meta {
namespace {

std::string check_client_match(std::string_view value) {
  const Result<security::ClientMatch> match = security::ClientMatch::parse(value);
  return match.ok() ? "" : match.error().message;
}

constexpr OptionDef kClientMetricsOptions[] = {
    {.name = "interval.ms",
     .type = ConfigType::int32,
     .default_value = "300000",
     .doc = "Time between two reports of a client.",
     .min = 100,
     .max = 3'600'000},
    {.name = "match",
     .type = ConfigType::list,
     .default_value = "",
     .doc = "Selects clients by PROPERTY=PATTERN, such as client_id=orders-.*. Empty: all clients.",
     .check = check_client_match},
    {.name = "metrics",
     .type = ConfigType::list,
     .default_value = "",
     .doc = "Prefixes of the names of the metrics that clients report, or * for all."},
};

}  // namespace

std::span<const OptionDef> client_metrics_options() {
  static constexpr auto kOptions = with_scope(kClientMetricsOptions, OptionScope::client_metrics);
  return kOptions;
}

}  // namespace millrace::meta
