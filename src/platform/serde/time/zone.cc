#include "platform/serde/time/zone.h"

#include <fmt/core.h>
#include <sys/stat.h>

#include <cstdlib>

namespace millrace::serde {

std::string_view region_prefix(std::string_view text) {
  constexpr size_t kRegionBytesMax = 64;
  text = text.substr(0, kRegionBytesMax);
  return text.substr(
      0, text.find_first_not_of("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/_+-"));
}

bool is_region(std::string_view name) {
  if (name.empty() || name[0] < 'A' || name[0] > 'Z' || region_prefix(name) != name || name.contains("//"))
    return false;
  // NOLINTNEXTLINE(concurrency-mt-unsafe): nothing changes the environment
  const char* folder = std::getenv("TZDIR");
  const std::string path =
      fmt::format("{}/{}", folder != nullptr && *folder != '\0' ? folder : "/usr/share/zoneinfo", name);
  struct stat file{};
  return ::stat(path.c_str(), &file) == 0 && S_ISREG(file.st_mode);
}

// cctz opens any path and remembers every name forever, so it gets only the names of the database's files.
std::optional<cctz::time_zone> load_zone(const std::string& name) {
  if (name == "UTC") return cctz::utc_time_zone();
  cctz::time_zone zone;
  if (!is_region(name) || !cctz::load_time_zone(name, &zone)) return std::nullopt;
  return zone;
}

Result<Zone> Zone::named(const std::string& name) {
  Zone result;
  if (name == "UTC") return result;
  result.zone_ = load_zone(name);
  if (!result.zone_)
    return Error(ErrorCode::invalid_config, "expected the name of a time zone, such as UTC or Europe/London");
  return result;
}

Time Zone::to_utc(Time local) const {
  if (zone_)
    local.seconds = zone_->lookup(cctz::civil_second(1970) + local.seconds).pre.time_since_epoch().count();
  return local;
}

Time Zone::to_local(Time utc) const {
  if (zone_) utc.seconds += zone_->lookup(cctz::time_point<cctz::seconds>(cctz::seconds(utc.seconds))).offset;
  return utc;
}

}  // namespace millrace::serde
