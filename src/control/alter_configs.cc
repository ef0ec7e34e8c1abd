// IncrementalAlterConfigs and the older AlterConfigs. Either all changes of a resource are made or none.
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

#include "base/strings/text.h"
#include "control/controller.h"
#include "control/draft.h"
#include "control/group_configs.h"
#include "control/partitions/placement.h"
#include "control/tiering.h"
#include "meta/coordinator_topics.h"
#include "meta/min_insync.h"
#include "meta/options.h"
#include "meta/unsupported_settings.h"

namespace millrace::control {
namespace {

using meta::ConfigResource;
using meta::ResourceType;

Outcome refuse_config(ErrorCode code, std::string why) {
  return {code, std::move(why)};
}

std::string joined(const std::vector<std::string>& items) {
  return fmt::format("{}", fmt::join(items, ","));
}

// A subscription to the metrics of clients (KIP-714).
Outcome check_subscription(const meta::Image& image, const ConfigResource& resource, const Limits& limits) {
  if (resource.name.empty() || resource.name.size() > limits.text_bytes)
    return refuse_config(ErrorCode::invalid_request, "The name of the subscription is empty or too long.");
  if (image.config(resource) == nullptr &&
      image.configured(resource.type).size() >= limits.metrics_subscriptions)
    return refuse_config(ErrorCode::policy_violation, "There are too many subscriptions.");
  return {};
}

Outcome check_resource(const meta::Image& image, const ConfigResource& resource, const Limits& limits) {
  if (resource.type == ResourceType::topic) {
    if (image.topic(resource.name) != nullptr) return {};
    return refuse_config(ErrorCode::unknown_topic_or_partition, "This server does not host this topic.");
  }
  if (resource.type == ResourceType::broker) {
    if (resource.name.empty()) return {};
    const Result<int64_t> id = meta::parse_config_int(resource.name);
    if (!id.ok() || std::to_string(*id) != resource.name || *id < 0 ||
        *id > std::numeric_limits<int32_t>::max()) {
      return refuse_config(ErrorCode::invalid_request, fmt::format("Invalid broker name {}", resource.name));
    }
    if (image.broker(BrokerId(static_cast<int32_t>(*id))) == nullptr) {
      return refuse_config(ErrorCode::broker_id_not_registered,
                           fmt::format("No broker with id {} found.", *id));
    }
    return {};
  }
  if (resource.type == ResourceType::group) return check_group_resource(image, resource.name);
  if (resource.type == ResourceType::client_metrics) return check_subscription(image, resource, limits);
  return refuse_config(ErrorCode::invalid_request,
                       fmt::format("Unsupported resource type {}", static_cast<int>(resource.type)));
}

// As in Kafka, any broker key can be set that is not reserved for the properties file: tools store the
// settings of their plugins there. Unknown keys have no effect, but DescribeConfigs shows them.
std::optional<meta::OptionDef> find_key(const ConfigResource& resource, std::string_view key) {
  const bool broker = resource.type == ResourceType::broker;
  const meta::OptionDef* option = broker                                 ? meta::find_broker_option(key)
                                  : resource.type == ResourceType::group ? meta::find_group_option(key)
                                  : resource.type == ResourceType::client_metrics
                                      ? meta::find_client_metrics_option(key)
                                      : meta::find_topic_option(key);
  if (option != nullptr) return *option;
  if (!broker) return std::nullopt;
  return meta::unlisted_broker_option(key);
}

bool only_files_name(const meta::OptionDef& option) {
  if (option.mode != meta::OptionMode::read_only) return false;
  return option.type != meta::ConfigType::unknown || option.name.starts_with("listener.name.");
}

// An unknown broker key may belong to a plugin. These are slips instead, which would leave data unprotected:
// retention.ms or log.retention.msec for log.retention.ms.
Outcome check_unknown_broker_key(const std::string& key) {
  const meta::OptionDef* meant = meta::find_topic_option(key);
  if (meant == nullptr) meant = meta::find_group_option(key);
  constexpr std::string_view kOwnPrefixes[] = {"log.",      "min.in",      "offsets.",
                                               "retention", "transaction", "unclean."};
  const std::string plain = lower_case(trim(key));
  const bool looks_own =
      std::ranges::any_of(kOwnPrefixes, [&](auto prefix) { return plain.starts_with(prefix); });
  if (meant == nullptr && (!looks_own || meta::is_kafka_known_key(key))) return {};
  std::string why = fmt::format("{} is not a broker key and would have no effect", key);
  if (meant != nullptr && !meant->synonyms.empty())
    why += fmt::format("; the broker's default for it is {}", meant->synonyms.front().name);
  return refuse_config(ErrorCode::invalid_config, std::move(why));
}

Outcome check_key(const ConfigResource& resource, const std::string& key, size_t bytes_max) {
  if (resource.type == ResourceType::group) return check_group_key(key);
  const std::optional<meta::OptionDef> option = find_key(resource, key);
  if (resource.type == ResourceType::client_metrics)
    return option ? Outcome{} : refuse_config(ErrorCode::invalid_request, "A subscription has no key " + key);
  if (!option)
    return refuse_config(ErrorCode::invalid_config, fmt::format("Unknown topic config name: {}", key));
  if (resource.type == ResourceType::topic) return {};
  if (key.empty() || key.size() > bytes_max)
    return refuse_config(ErrorCode::invalid_request, "The name of a config is empty or too long");
  if (meta::is_secret_key(key)) {
    return refuse_config(ErrorCode::invalid_request,
                         fmt::format("Cannot update these configs dynamically: [{}]. Secrets are not stored "
                                     "in the metadata log; change the broker's configuration file",
                                     key));
  }
  if (resource.name.empty() && key.starts_with("listener.name.") && key.contains(".ssl."))
    return refuse_config(ErrorCode::invalid_request,
                         fmt::format("{} cannot be set for all brokers at once", key));
  if (only_files_name(*option)) {
    return refuse_config(ErrorCode::invalid_request,
                         fmt::format("Cannot update these configs dynamically: [{}]", key));
  }
  if (option->type == meta::ConfigType::unknown) return check_unknown_broker_key(key);
  // The controller and the leaders must use the same number (KIP-966).
  if (key == meta::kMinInsyncReplicas && !resource.name.empty()) {
    return refuse_config(ErrorCode::invalid_config,
                         "min.insync.replicas can be set for topics and for the whole cluster only");
  }
  return {};
}

// The value that APPEND or SUBTRACT changes: the override, or the effective value if there is none.
std::string base_value(const meta::ConfigView& view, const meta::ConfigValues* overrides,
                       const ConfigResource& resource, const meta::OptionDef& option) {
  if (overrides != nullptr) {
    const auto at = overrides->find(option.name);
    if (at != overrides->end()) return at->second;
  }
  if (resource.type == ResourceType::client_metrics) return std::string(*option.default_value);
  // The file of a node that is only a controller usually lacks the brokers' cleanup policy.
  const meta::ConfigView node = option.name.ends_with("cleanup.policy") ? view.of_brokers().front() : view;
  const meta::EffectiveConfig e = resource.type == ResourceType::topic   ? node.topic(resource.name, option)
                                  : resource.type == ResourceType::group ? node.group(resource.name, option)
                                                                         : node.broker(option);
  return e.value.value_or("");
}

std::string combined(AlterOp op, std::string_view base, std::string_view items) {
  std::vector<std::string> list = meta::parse_config_list(base);
  for (std::string& item : meta::parse_config_list(items)) {
    const auto at = std::find(list.begin(), list.end(), item);
    if (op == AlterOp::subtract) {
      if (at != list.end()) list.erase(at);
    } else if (at == list.end()) {
      list.push_back(std::move(item));
    }
  }
  return joined(list);
}

// Key -> new value; nullopt removes it.
using Changes = std::map<std::string, std::optional<std::string>>;

bool too_many(const meta::ConfigValues* now, const Changes& changes, size_t most) {
  size_t count = now == nullptr ? 0 : now->size();
  bool grows = false;
  for (const auto& [key, value] : changes) {
    const bool present = now != nullptr && now->contains(key);
    if (present && !value) --count;
    if (present || !value) continue;
    ++count;
    grows = true;
  }
  return grows && count > most;
}

// The older AlterConfigs removes every key that the request does not repeat, so this happens by accident.
Outcome check_keeps_coordinator_state(const ConfigResource& resource, const Changes& changes) {
  for (const auto& [topic, key, value] : meta::kRequiredSettings) {
    const auto change = changes.find(std::string(key));
    if (resource.type != ResourceType::topic || resource.name != topic || change == changes.end() ||
        change->second == value)
      continue;
    return refuse_config(
        ErrorCode::invalid_config,
        fmt::format("{} must keep {}={}, or state that is in use would be deleted", topic, key, value));
  }
  return {};
}

// The client that could undo such a change would be locked out, too.
Outcome check_admits_clients(const ConfigResource& resource, const meta::ConfigValues* now,
                             const Changes& changes) {
  if (resource.type != ResourceType::broker || !resource.name.empty()) return {};
  const auto value_of = [&](const std::string& key) -> std::string {
    if (const auto change = changes.find(key); change != changes.end()) return change->second.value_or("");
    return now != nullptr && now->contains(key) ? now->at(key) : "";
  };
  for (const std::string key :
       {"max.connections", "max.connection.creation.rate", "max.connections.per.ip"}) {
    const Result<int64_t> limit = meta::parse_config_int(value_of(key));
    const bool has_exceptions = key.ends_with(".ip") && !value_of(key + ".overrides").empty();
    if (limit.ok() && *limit == 0 && !has_exceptions)
      return refuse_config(ErrorCode::invalid_config, key + "=0 would keep every client out of every broker");
  }
  return {};
}

void record_changes(Draft& draft, const ConfigResource& resource, const Changes& changes) {
  for (const auto& [key, value] : changes) {
    const meta::ConfigValues* now = draft.image().config(resource);
    const bool present = now != nullptr && now->contains(key);
    if (value ? present && now->at(key) == *value : !present) continue;
    draft.add(meta::ConfigRecord{resource, key, value});
  }
}

// While min.insync.replicas is set for the whole cluster, brokers with another value in their properties file
// can register (check_registration). Without the setting their values would differ, but elections need the
// same value everywhere. Instead of removing it, this sets it to the value of this broker's file.
void keep_min_isr(const ConfigResource& resource, const meta::ConfigView& files,
                  const meta::ConfigValues* now, Changes& changes) {
  const auto at = changes.find(std::string(meta::kMinInsyncReplicas));
  const bool everywhere = resource.type == ResourceType::broker && resource.name.empty();
  if (!everywhere || at == changes.end() || at->second || now == nullptr || !now->contains(at->first)) return;
  at->second = files.broker_value(meta::kMinInsyncReplicas);
}

// Like Kafka, reports an invalid value of a broker as invalid_request, and of other resources as
// invalid_config.
Outcome check_value(const ConfigResource& resource, const meta::ConfigView& view,
                    const meta::OptionDef& option, const std::string& value, const Limits& limits) {
  const ErrorCode bad =
      resource.type == ResourceType::broker ? ErrorCode::invalid_request : ErrorCode::invalid_config;
  if (value.size() > limits.config_value_bytes)
    return refuse_config(bad, fmt::format("The value of {} is too long", option.name));
  if (option.name == kCordonKey && value == "*" && !resource.name.empty()) return {};
  const Status fine = meta::check_option_value(option, value);
  if (!fine.ok()) return {bad, fine.error().message};
  if (const Status supported = meta::check_supported(option.name, value); !supported.ok())
    return refuse_config(ErrorCode::invalid_config, supported.error().message);
  return option.scope == meta::OptionScope::group ? check_group_bounds(view, option, value) : Outcome{};
}

Outcome alter(const Alteration& a, const ConfigResource& resource, const meta::ConfigView& view,
              const meta::ConfigValues* overrides, const Limits& limits, Changes& changes) {
  if (a.op == AlterOp::remove) {
    // Also for unknown keys: tools may remove what another version has set.
    changes[a.name] = std::nullopt;
    return {};
  }
  if (a.op != AlterOp::set && a.op != AlterOp::append && a.op != AlterOp::subtract) {
    return refuse_config(ErrorCode::invalid_request,
                         fmt::format("Unknown operation {}", static_cast<int>(a.op)));
  }
  if (!a.value)
    return refuse_config(ErrorCode::invalid_request,
                         fmt::format("Null value not supported for : {}", a.name));
  if (Outcome known = check_key(resource, a.name, limits.text_bytes); !known.ok()) return known;
  const meta::OptionDef option = *find_key(resource, a.name);
  std::string value = *a.value;
  if (a.op != AlterOp::set) {
    if (option.type == meta::ConfigType::unknown)
      return refuse_config(ErrorCode::invalid_config, fmt::format("Unknown config name: {}", a.name));
    if (option.type != meta::ConfigType::list) {
      return refuse_config(ErrorCode::invalid_config,
                           fmt::format("Can't {} key {} because its type is not LIST.",
                                       a.op == AlterOp::append ? "APPEND to" : "SUBTRACT from", a.name));
    }
    value = combined(a.op, base_value(view, overrides, resource, option), value);
  }
  if (Outcome fine = check_value(resource, view, option, value, limits); !fine.ok()) return fine;
  changes[a.name] = std::move(value);
  return {};
}

// The previous release could not read the state of a record that waits, so the key would have no effect.
Outcome check_can_delay(const meta::Image& image, const ConfigResource& resource, const Changes& changes) {
  const auto delay = changes.find("share.redelivery.delay.ms");
  if (resource.type != ResourceType::group || delay == changes.end() || !delay->second) return {};
  const Status known = meta::check_format_level(image.format_level(), meta::kFormatTeams);
  return known.ok() ? Outcome{} : refuse_config(ErrorCode::invalid_config, known.error().message);
}

}  // namespace

// A lower minimum lets the high watermark pass replicas outside the ISR, so they lose their eligibility in
// the same entry that lowers it.
void Controller::settle_min_isr(Draft& draft, const ConfigResource& resource) const {
  const meta::Image after = draft.image();
  TopicRules rules(view(after));
  index_.with_elr().for_each([&](const PartitionKey& key) {
    const meta::Topic* topic = after.topic(key.topic);
    if (topic == nullptr) return;
    if (resource.type == ResourceType::topic && topic->name != resource.name) return;
    PartitionChange change(after, key.topic, key.partition, rules.of(*topic));
    if (auto record = change.build()) draft.add(std::move(*record));
  });
}

// `collect` returns the changes that a request makes to one resource, or the reason why they are refused.
template <class Request, class Collect>
Decision<AlterConfigsReply> Controller::alter_each(const Request& request, const Collect& collect) const {
  Decision<AlterConfigsReply> decision;
  std::map<ConfigResource, size_t> named;
  for (const auto& r : request.resources) ++named[r.resource];

  Draft draft(image_);
  const meta::Image no_settings;
  for (const auto& r : request.resources) {
    const auto decide = [&]() -> Outcome {
      if (request.resources.size() > limits_.resources_per_request) {
        return refuse_config(
            ErrorCode::policy_violation,
            fmt::format("A request may alter at most {} resources", limits_.resources_per_request));
      }
      if (named[r.resource] > 1) {
        return refuse_config(ErrorCode::invalid_request, "Each resource must appear at most once.");
      }
      if (Outcome fine = check_resource(draft.image(), r.resource, limits_); !fine.ok()) return fine;
      Changes changes;
      if (Outcome fine = collect(r, draft.image(), changes); !fine.ok()) return fine;
      if (Outcome fine = check_keeps_coordinator_state(r.resource, changes); !fine.ok()) return fine;
      if (Outcome fine = check_can_delay(image_, r.resource, changes); !fine.ok()) return fine;
      if (Outcome fine = check_admits_clients(r.resource, draft.image().config(r.resource), changes);
          !fine.ok())
        return fine;
      if (too_many(draft.image().config(r.resource), changes, limits_.configs_per_resource)) {
        return refuse_config(
            ErrorCode::policy_violation,
            fmt::format("A resource may have at most {} configs", limits_.configs_per_resource));
      }
      keep_min_isr(r.resource, view(no_settings), draft.image().config(r.resource), changes);
      Draft trial(draft.image());
      record_changes(trial, r.resource, changes);
      if (r.resource.type == ResourceType::broker) {
        if (Outcome fine = check_defaults_stay_equal(draft.image(), trial.image()); !fine.ok()) return fine;
      } else if (r.resource.type == ResourceType::topic) {
        const Status fine = check_tiering(image_, trial.image(), view(trial.image()), r.resource.name);
        if (!fine.ok()) return {fine.code(), fine.error().message};
      }
      record_changes(draft, r.resource, changes);
      if (r.resource.type == ResourceType::topic) reset_switched_tier(image_, draft, r.resource.name);
      if (changes.contains(std::string(meta::kMinInsyncReplicas))) settle_min_isr(draft, r.resource);
      return {};
    };
    Outcome outcome = decide();
    decision.reply.resources.push_back({r.resource, std::move(outcome)});
  }
  if (!request.validate_only) decision.records = draft.take();
  return decision;
}

Decision<AlterConfigsReply> Controller::handle(const IncrementalAlterConfigs& request, Now) {
  return alter_each(
      request, [&](const AlteredResource& r, const meta::Image& image, Changes& changes) -> Outcome {
        std::set<std::string_view> keys;
        for (const Alteration& a : r.alterations) {
          if (!keys.insert(a.name).second) {
            return refuse_config(ErrorCode::invalid_request, fmt::format("Duplicate config key {}", a.name));
          }
          Outcome fine = alter(a, r.resource, view(image), image.config(r.resource), limits_, changes);
          if (!fine.ok()) return fine;
        }
        return {};
      });
}

Decision<AlterConfigsReply> Controller::handle(const ReplaceConfigs& request, Now) {
  return alter_each(
      request, [&](const ReplacedResource& r, const meta::Image& image, Changes& changes) -> Outcome {
        if (const meta::ConfigValues* now = image.config(r.resource)) {
          for (const auto& [key, value] : *now) changes[key] = std::nullopt;
        }
        std::set<std::string_view> keys;
        for (const NamedValue& v : r.values) {
          if (!keys.insert(v.name).second) {
            return refuse_config(ErrorCode::invalid_request, fmt::format("Duplicate config key {}", v.name));
          }
          if (!v.value) {
            return refuse_config(ErrorCode::invalid_request,
                                 fmt::format("Null value not supported for : {}", v.name));
          }
          if (Outcome known = check_key(r.resource, v.name, limits_.text_bytes); !known.ok()) return known;
          Outcome fine =
              check_value(r.resource, view(image), *find_key(r.resource, v.name), *v.value, limits_);
          if (!fine.ok()) return fine;
          changes[v.name] = v.value;
        }
        return {};
      });
}

}  // namespace millrace::control
