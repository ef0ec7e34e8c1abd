// Which quotas, settings of groups, subscriptions and defaults a mirror takes from its source.
#pragma once

#include "meta/image.h"

namespace millrace::meta {

/// For messages: "group workers", "quota user=ann".
std::string owner_text(const ClusterSetting& setting);
/// "share.auto.offset.reset=earliest of group workers".
std::string to_string(const ClusterSetting& setting, std::string_view value);

SettingFate fate_of_setting(const ClusterSetting& setting, std::string_view value);
/// The value that is set in this cluster at run time.
std::optional<std::string> value_of(const Image& image, const ClusterSetting& setting);
/// All settings of this cluster that a mirror would copy from it.
ClusterSettings copyable_settings(const Image& image);

struct SettingsPlan {
  ClusterSettings wanted;          ///< the next Mirror::settings
  std::vector<std::string> notes;  ///< why settings that applications depend on are left out
};
/// A mirror replaces no value that was set here, and changes no default on which a topic of this cluster's own depends.
SettingsPlan plan_settings(const Image& image, const ClusterSettings& copied,
                           const ClusterSettings& of_source);

}  // namespace millrace::meta
