#include "meta/mirrored_settings.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/strings/text.h"
#include "meta/config_view.h"

namespace millrace::meta {
namespace {

using SettingOwner = ClusterSetting::Owner;

/// The key of `options` whose default this broker key is, or null.
const OptionDef* key_with_default(std::span<const OptionDef> options, std::string_view broker_key) {
  const auto found = std::ranges::find_if(options, [broker_key](const OptionDef& option) {
    return std::ranges::contains(option.synonyms, broker_key, &OptionSynonym::name);
  });
  return found == options.end() ? nullptr : &*found;
}

SettingFate fate_of_value(const OptionDef* option, std::string_view value) {
  return option != nullptr && check_option_value(*option, value).ok() ? SettingFate::copied
                                                                      : SettingFate::unsupported;
}

// Other keys describe the brokers themselves: their threads, limits, throttles and stores.
SettingFate fate_of_default(const std::string& key, std::string_view value) {
  const OptionDef* option = find_broker_option(key);
  if (option == nullptr) return is_kafka_known_key(key) ? SettingFate::local : SettingFate::unsupported;
  if (option->mode != OptionMode::cluster_wide) return SettingFate::local;
  if (const OptionDef* of_topic = key_with_default(topic_options(), key))
    return fate_of_setting(of_topic->name, value, static_cast<int8_t>(ConfigSource::dynamic_default_broker));
  const bool is_for_groups =
      key_with_default(group_options(), key) != nullptr || key.starts_with("errors.deadletterqueue.");
  return is_for_groups ? fate_of_value(option, value) : SettingFate::local;
}

/// A topic that no mirror has brought, and whose behaviour would change with this setting; empty if there is none.
std::string own_topic_under(const Image& image, const ClusterSetting& setting) {
  const OptionDef* option =
      setting.owner == SettingOwner::brokers ? key_with_default(topic_options(), setting.key) : nullptr;
  std::string found;
  if (option == nullptr) return found;
  image.topics().for_each([&](const std::string& name, const TopicRef& topic) {
    const MirroredTopicRef* mirrored = image.mirrored_topics().find(name);
    if (!can_be_mirrored(name) || (mirrored != nullptr && (*mirrored)->id == topic->id)) return;
    const ConfigValues* own = image.topic_config(name);
    if (found.empty() && (own == nullptr || !own->contains(option->name))) found = name;
  });
  return found;
}

}  // namespace

std::string owner_text(const ClusterSetting& setting) {
  if (setting.owner == SettingOwner::brokers) return "all brokers";
  std::string text = setting.owner == SettingOwner::quota            ? "quota"
                     : setting.owner == SettingOwner::group          ? "group "
                     : setting.owner == SettingOwner::client_metrics ? "subscription "
                                                                     : "topic ";
  for (const auto& [type, name] : setting.entity)
    text += fmt::format(" {}={}", bounded_text(type), bounded_text(name.value_or("<default>")));
  return text + bounded_text(setting.name);
}

std::string to_string(const ClusterSetting& setting, std::string_view value) {
  return fmt::format("{}={} of {}", bounded_text(setting.key), bounded_text(value), owner_text(setting));
}

SettingFate fate_of_setting(const ClusterSetting& setting, std::string_view value) {
  switch (setting.owner) {
    case SettingOwner::quota: {
      const std::optional<double> limit = parse_real(value);
      const bool is_valid = limit && security::check_quota_entity(setting.entity).ok() &&
                            security::check_quota(setting.entity, setting.key, limit).ok();
      return is_valid ? SettingFate::copied : SettingFate::unsupported;
    }
    case SettingOwner::brokers:
      return fate_of_default(setting.key, value);
    case SettingOwner::client_metrics:
      return fate_of_value(find_client_metrics_option(setting.key), value);
    case SettingOwner::group:
      return fate_of_value(find_group_option(setting.key), value);
    case SettingOwner::topic:
      break;
  }
  return SettingFate::local;
}

std::optional<std::string> value_of(const Image& image, const ClusterSetting& setting) {
  if (setting.owner == SettingOwner::quota) {
    const std::optional<security::QuotaKind> kind = security::parse_quota_key(setting.key);
    const Result<security::QuotaEntity> entity = security::check_quota_entity(setting.entity);
    const security::QuotaValues* values = image.quotas() && entity ? image.quotas()->find(*entity) : nullptr;
    if (!kind || values == nullptr || !values->contains(*kind)) return std::nullopt;
    return fmt::to_string(values->at(*kind));
  }
  const ConfigValues* values = image.config({static_cast<ResourceType>(setting.owner), setting.name});
  if (values == nullptr || !values->contains(setting.key)) return std::nullopt;
  return values->at(setting.key);
}

ClusterSettings copyable_settings(const Image& image) {
  ClusterSettings all;
  image.configs().for_each([&](const ConfigResource& resource, const auto& values) {
    if (resource.type == ResourceType::broker && !resource.name.empty()) return;
    for (const auto& [key, value] : *values) {
      ClusterSetting setting{static_cast<SettingOwner>(resource.type), resource.name, {}, key};
      if (fate_of_setting(setting, value) == SettingFate::copied) all.emplace(std::move(setting), value);
    }
  });
  if (!image.quotas()) return all;
  image.quotas()->for_each([&](const security::QuotaEntity& entity, const security::QuotaValues& values) {
    for (const auto& [kind, limit] : values)
      all[{SettingOwner::quota, "", entity, std::string(security::quota_key(kind))}] = fmt::to_string(limit);
  });
  return all;
}

SettingsPlan plan_settings(const Image& image, const ClusterSettings& copied,
                           const ClusterSettings& of_source) {
  constexpr size_t kNotesMax = 100;
  SettingsPlan plan;
  const auto leave_out = [&](const ClusterSetting& setting, std::string_view value, const std::string& why) {
    if (plan.notes.size() < kNotesMax)
      plan.notes.push_back(fmt::format("{} is not copied, because {}", to_string(setting, value), why));
  };
  for (const auto& [setting, value] : of_source) {
    const SettingFate fate = fate_of_setting(setting, value);
    if (fate == SettingFate::unsupported) leave_out(setting, value, "Millrace has no equivalent");
    if (fate != SettingFate::copied) continue;
    const auto earlier = copied.find(setting);
    if (earlier != copied.end() && earlier->second == value) {
      plan.wanted.insert(*earlier);
    } else if (const auto here = value_of(image, setting); here && earlier == copied.end()) {
      if (*here != value) leave_out(setting, value, "it is set to " + bounded_text(*here) + " here");
    } else if (const std::string topic = own_topic_under(image, setting); !topic.empty()) {
      leave_out(setting, value, fmt::format("it would change the topic {} of this cluster", topic));
    } else {
      plan.wanted[setting] = value;
    }
  }
  for (const auto& earlier : copied) {
    if (!plan.wanted.contains(earlier.first) && !own_topic_under(image, earlier.first).empty())
      plan.wanted.insert(earlier);
  }
  return plan;
}

}  // namespace millrace::meta
