#include "base/monitoring/trace_levels.h"

#include <fmt/format.h>

#include <algorithm>

namespace millrace {
namespace {

constexpr std::array<std::string_view, 16> kNames{
    "root",      "audit", "broker",      "cleaner", "group",  "log",   "metadata", "net",
    "partition", "peers", "replication", "scrub",   "server", "share", "storage",  "transaction"};
constexpr uint8_t kInherited = UINT8_MAX;

size_t index_of(std::string_view logger) {
  return static_cast<size_t>(std::find(kNames.begin(), kNames.end(), logger) - kNames.begin());
}

struct NamedLevel {
  std::string_view name;
  TraceLevel shown;  // lines of this level and above are written
};

constexpr std::array kLevels{
    NamedLevel{"TRACE", TraceLevel::debug}, NamedLevel{"DEBUG", TraceLevel::debug},
    NamedLevel{"INFO", TraceLevel::info},   NamedLevel{"WARN", TraceLevel::warn},
    NamedLevel{"ERROR", TraceLevel::error}, NamedLevel{"FATAL", TraceLevel::off},
    NamedLevel{"OFF", TraceLevel::off},  // only from the configuration file
};

uint8_t place_of(std::string_view level) {
  const auto at = std::ranges::find_if(kLevels, [&](const auto& l) { return l.name == level; });
  return static_cast<uint8_t>(at - kLevels.begin());
}

uint8_t place_of(TraceLevel level) {
  switch (level) {
    case TraceLevel::debug:
      return place_of("DEBUG");
    case TraceLevel::info:
      return place_of("INFO");
    case TraceLevel::warn:
      return place_of("WARN");
    case TraceLevel::error:
      return place_of("ERROR");
    case TraceLevel::off:
      break;
  }
  return place_of("OFF");
}

}  // namespace

TraceLevels::TraceLevels(TraceSink* sink, TraceLevel root) : sink_(sink) {
  static_assert(kNames.size() == kLoggers);
  for (auto& level : levels_) level.store(kInherited, std::memory_order_relaxed);
  levels_[0].store(place_of(root), std::memory_order_relaxed);
}

std::span<const std::string_view> TraceLevels::loggers() {
  return kNames;
}

uint8_t TraceLevels::in_force(size_t logger) const {
  const uint8_t own = logger < kLoggers ? levels_[logger].load(std::memory_order_relaxed) : kInherited;
  return own == kInherited ? levels_[0].load(std::memory_order_relaxed) : own;
}

void TraceLevels::write(TraceLevel level, std::string_view component, std::string_view message) {
  if (sink_ != nullptr && level >= kLevels[in_force(index_of(component))].shown)
    sink_->write(level, component, message);
}

std::string_view TraceLevels::level(std::string_view logger) const {
  const size_t at = index_of(logger);
  return at == kLoggers ? std::string_view() : kLevels[in_force(at)].name;
}

Status TraceLevels::check(std::string_view logger, std::optional<std::string_view> level) {
  const size_t at = index_of(logger);
  if (at == kLoggers) {
    return Error(ErrorCode::invalid_config,
                 fmt::format("There is no logger {}; the loggers are {}", logger, fmt::join(kNames, ", ")));
  }
  if (!level && at == 0) return Error(ErrorCode::invalid_request, "The root logger has to have a level");
  if (level && place_of(*level) >= place_of("OFF")) {
    return Error(
        ErrorCode::invalid_config,
        fmt::format("{} is not a valid level for logger {}: use TRACE, DEBUG, INFO, WARN, ERROR or FATAL",
                    *level, logger));
  }
  return {};
}

Status TraceLevels::set(std::string_view logger, std::optional<std::string_view> level) {
  TRY(check(logger, level));
  levels_[index_of(logger)].store(level ? place_of(*level) : kInherited, std::memory_order_relaxed);
  return {};
}

}  // namespace millrace
