// Log levels per component, which operators may change while the broker runs (Kafka's broker loggers,
// KIP-412). This sink drops lines below the component's level and passes the rest to the real sink. The
// program's Trace lets every level through, so a debug line is formatted even if this sink then drops it: do
// not log debug lines while handling a request.
//
// Thread-safe. Levels set at run time last until the process ends.
#pragma once

#include <array>
#include <atomic>
#include <optional>
#include <span>
#include <string_view>

#include "base/monitoring/trace.h"
#include "base/result.h"

namespace millrace {

class TraceLevels final : public TraceSink {
 public:
  /// `sink` may be null: then nothing is logged. `root` is the level of components without their own level.
  TraceLevels(TraceSink* sink, TraceLevel root);

  void write(TraceLevel level, std::string_view component, std::string_view message) override;

  /// The names of all loggers: "root", then the components.
  static std::span<const std::string_view> loggers();
  /// Kafka's name of the logger's effective level; empty if there is no such logger.
  std::string_view level(std::string_view logger) const;
  /// Checks the arguments of set(). Errors: invalid_config (no such logger or level), invalid_request (the
  /// root logger must have a level).
  static Status check(std::string_view logger, std::optional<std::string_view> level);
  /// `level` is TRACE, DEBUG, INFO, WARN, ERROR or FATAL; with nullopt the root's level applies. The broker
  /// logs no lines above ERROR or below DEBUG. Errors: as check().
  Status set(std::string_view logger, std::optional<std::string_view> level);

 private:
  static constexpr size_t kLoggers = 16;

  uint8_t in_force(size_t logger) const;

  TraceSink* const sink_;
  std::array<std::atomic<uint8_t>, kLoggers> levels_;  // indexes into the table of levels
};

}  // namespace millrace
