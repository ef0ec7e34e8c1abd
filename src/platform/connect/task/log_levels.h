// How much tasks log. As in Log4j, a logger is "root" or the start of a connector's class name.
#pragma once

#include <map>
#include <mutex>
#include <optional>
#include <string>

#include "base/monitoring/trace.h"

namespace millrace::connect {

/// Thread-safe.
class LogLevels {
 public:
  struct Level {
    std::string name;
    std::optional<int64_t> modified_ms{};  ///< Unix time
  };

  /// `name` is one of Log4j's levels in upper case.
  static std::optional<TraceLevel> parse(std::string_view name);

  /// False for an unknown level, and if there are too many loggers.
  bool set(const std::string& logger, const std::string& level, int64_t wall_ms);
  std::map<std::string, Level> all() const;
  TraceLevel of(std::string_view class_name) const;

 private:
  mutable std::mutex mutex_;
  std::map<std::string, Level> levels_{{"root", {"INFO"}}};
};

}  // namespace millrace::connect
