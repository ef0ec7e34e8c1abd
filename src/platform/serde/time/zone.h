// The time zones of the IANA database.
#pragma once

#include <cctz/time_zone.h>

#include "base/result.h"
#include "platform/serde/time/time.h"

namespace millrace::serde {

/// The start of `text` that has only the characters of a region's name, and is not too long for one.
std::string_view region_prefix(std::string_view text);
/// Whether the database has a file of this name, such as "Europe/London". The name can come from a record.
bool is_region(std::string_view name);
/// Nothing unless the name is "UTC", or is_region().
std::optional<cctz::time_zone> load_zone(const std::string& name);

/// The zone of columns that have none.
class Zone {
 public:
  /// Error: invalid_config, unless load_zone() finds it.
  static Result<Zone> named(const std::string& name);

  Time to_utc(Time local) const;
  Time to_local(Time utc) const;

 private:
  std::optional<cctz::time_zone> zone_;  // none for UTC
};

}  // namespace millrace::serde
