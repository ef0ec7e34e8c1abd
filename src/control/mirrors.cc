// Changes of mirrors. The revisions fence a broker that acts on outdated metadata.
#include <fmt/format.h>

#include "base/strings/text.h"
#include "control/controller.h"
#include "control/draft.h"
#include "meta/config_view.h"
#include "meta/default_replicas.h"
#include "meta/mirrored_settings.h"
#include "security/acls/roles.h"

namespace millrace::control {
namespace {

constexpr size_t kMirrorsMax = 64;

Error mirror_changed() {
  return Error(ErrorCode::invalid_update_version, "The mirror has changed meanwhile; try again.");
}

/// Whether a topic keeps this setting of its own when it becomes a copy again, unless the source has the same key.
bool stays_with_cluster(const std::string& key, const std::string& value) {
  const auto source = static_cast<int8_t>(meta::ConfigSource::dynamic_topic);
  return key == "min.insync.replicas" || key == "durability" ||
         meta::fate_of_setting(key, value, source) != meta::SettingFate::copied;
}

class MirrorDecision {
 public:
  MirrorDecision(Controller& controller, const ChangeMirror& request, Draft& draft,
                 int64_t configured_replicas, Now now)
      : controller_(controller),
        request_(request),
        draft_(draft),
        configured_replicas_(configured_replicas),
        now_(now) {}

  Status decide() {
    if (request_.mirror)
      TRY(request_.mirror->state ? put_mirror(*request_.mirror) : remove_mirror(request_.mirror->name));
    for (const meta::MirroredTopicRecord& record : request_.topics)
      TRY(record.state ? put_topic(record.name, *record.state) : remove_topic(record.name));
    return {};
  }

 private:
  const meta::Image& image() const { return draft_.image(); }

  /// Adds the records of an ordinary request about one topic. It has not seen the draft, so no other topic may be in there.
  template <class Reply, class List>
  Status include(Decision<Reply> decision, List Reply::* results) {
    if (request_.topics.size() > 1)
      return Error(ErrorCode::invalid_request, "Only one topic can be changed at a time.");
    for (const auto& result : decision.reply.*results) {
      if (!result.outcome.ok()) return Error(result.outcome.error, result.outcome.message);
    }
    for (meta::Record& record : decision.records) draft_.add(std::move(record));
    return {};
  }

  Status put_mirror(meta::MirrorRecord record) {
    const meta::MirrorRef* found = image().mirrors().find(record.name);
    const meta::Mirror before = found == nullptr ? meta::Mirror() : **found;
    if (record.state->revision != before.revision) return mirror_changed();
    if (found == nullptr && image().mirrors().size() >= kMirrorsMax)
      return Error(ErrorCode::policy_violation,
                   fmt::format("A cluster can have at most {} mirrors.", kMirrorsMax));
    ++record.state->revision;
    // A new mirror may take over existing ACLs.
    if (request_.sets_acls || found != nullptr) {
      TRY_ASSIGN(record.state->acls,
                 request_.sets_acls ? copy_acls(before.acls, record.state->acls) : before.acls);
    }
    if (found != nullptr && record.state->settings != before.settings) {
      TRY_ASSIGN(record.state->settings, copy_settings(before.settings, record.state->settings));
    }
    draft_.add(std::move(record));
    return {};
  }

  /// Returns the settings as they are copied afterwards. A rejected change holds back only those of the same owner; its error is
  /// returned when nothing else is left to do.
  Result<ClusterSettings> copy_settings(const ClusterSettings& copied, const ClusterSettings& wanted) {
    std::map<ClusterSetting, std::map<std::string, std::optional<std::string>>> by_owner;
    const auto plan = [&](ClusterSetting setting, std::optional<std::string> value) {
      const std::string key = std::exchange(setting.key, "");
      by_owner[setting][key] = std::move(value);
    };
    for (const auto& [setting, value] : copied) {
      if (!wanted.contains(setting)) plan(setting, std::nullopt);
    }
    for (const auto& [setting, value] : wanted) {
      if (!copied.contains(setting) || copied.at(setting) != value) plan(setting, value);
    }
    ClusterSettings after = copied;
    Status rejected;
    for (const auto& [owner, changes] : by_owner) {
      std::vector<NamedValue> values;
      ClusterSetting setting = owner;
      for (const auto& [key, value] : changes) {
        setting.key = key;
        // A value that was changed here is not the mirror's to remove.
        if (value || meta::value_of(image(), setting) == copied.at(setting)) values.push_back({key, value});
      }
      if (const Status set = values.empty() ? Status() : set_values(owner, values); !set) {
        rejected = Error(ErrorCode::invalid_config,
                         fmt::format("{}: {}", meta::owner_text(owner), set.error().message));
        continue;
      }
      for (const auto& [key, value] : changes) {
        setting.key = key;
        after.erase(setting);
        if (value) after.emplace(setting, *value);
      }
    }
    if (after == copied) TRY(rejected);
    return after;
  }

  /// The decisions about different owners do not depend on each other, so they need not see the draft.
  Status set_values(const ClusterSetting& owner, const std::vector<NamedValue>& values) {
    if (owner.owner != ClusterSetting::Owner::quota) {
      AlteredResource changes{{static_cast<meta::ResourceType>(owner.owner), owner.name}, {}};
      for (const NamedValue& v : values)
        changes.alterations.push_back({v.name, v.value ? AlterOp::set : AlterOp::remove, v.value});
      return include(controller_.handle(IncrementalAlterConfigs{{changes}}, now_),
                     &AlterConfigsReply::resources);
    }
    QuotaChange change;
    for (const auto& [type, name] : owner.entity) change.entity.push_back({type, name});
    for (const NamedValue& v : values) change.limits.emplace_back(v.name, parse_real(v.value.value_or("")));
    Decision<Outcomes> decision = controller_.handle(AlterQuotas{{change}}, now_);
    if (const Outcome& outcome = decision.reply.front(); !outcome.ok())
      return Error(outcome.error, outcome.message);
    for (meta::Record& record : decision.records) draft_.add(std::move(record));
    return {};
  }

  /// Replaces the settings that wait for the new copy of a topic, and returns the earlier ones.
  meta::ConfigValues exchange_resynced(const std::string& mirror_name, const std::string& topic,
                                       const meta::ConfigValues& next) {
    meta::ConfigValues earlier;
    const meta::MirrorRef* found = image().mirrors().find(mirror_name);
    if (found == nullptr || image().format_level() < meta::kFormatTimelines) return earlier;
    ClusterSettings waiting;
    for (const auto& [setting, value] : (*found)->resynced_settings) {
      if (setting.name == topic) earlier[setting.key] = value;
      if (setting.name != topic) waiting[setting] = value;
    }
    if (earlier == next) return earlier;
    for (const auto& [key, value] : next) waiting[{ClusterSetting::Owner::topic, topic, {}, key}] = value;
    meta::Mirror mirror = **found;
    mirror.resynced_settings = std::move(waiting);
    ++mirror.revision;
    draft_.add(meta::MirrorRecord{mirror_name, std::move(mirror)});
    return earlier;
  }

  /// Two roles of one name would give the members of each the rights of both.
  Status check_roles_are_apart(const std::set<security::Acl>& owned, const std::set<security::Acl>& wanted) {
    std::set<std::string_view> arriving;
    for (const security::Acl& acl : wanted) {
      if (!image().acls().contains(acl)) arriving.insert(security::role_of(acl));
    }
    for (const security::Acl& acl : owned) arriving.erase(security::role_of(acl));
    arriving.erase("");
    std::string shared;
    image().acls().for_each([&](const security::Acl& acl) {
      if (arriving.contains(security::role_of(acl)) && !wanted.contains(acl)) shared = security::role_of(acl);
    });
    if (shared.empty()) return {};
    return Error(ErrorCode::policy_violation,
                 fmt::format("This cluster has its own '{}'. Rename one of the two roles.", shared));
  }

  /// Returns the ACLs that the mirror owns afterwards. One that a local administrator had added is never removed.
  Result<std::set<security::Acl>> copy_acls(const std::set<security::Acl>& owned,
                                            const std::set<security::Acl>& wanted) {
    for (const security::Acl& acl : owned) {
      if (!wanted.contains(acl) && image().acls().contains(acl))
        draft_.add(meta::AclRecord{acl, /*removed=*/true});
    }
    // Also after the source's last role has lost its members.
    const bool has_roles =
        std::ranges::any_of(wanted, security::is_role_assignment) ||
        std::ranges::any_of(owned, [](const security::Acl& acl) {
          return security::is_role_assignment(acl) ||
                 (!security::role_of(acl).empty() && acl.permission == security::Permission::deny);
        });
    TRY(check_roles_are_apart(owned, wanted));
    if (has_roles) TRY(meta::check_format_level(image().format_level(), meta::kFormatTeams));
    std::set<security::Acl> now_owned;
    for (const security::Acl& acl : wanted) {
      TRY(meta::check_copied_acl(acl, has_roles));
      const bool is_new = !image().acls().contains(acl);
      if (is_new) draft_.add(meta::AclRecord{acl});
      if (is_new || owned.contains(acl)) now_owned.insert(acl);
    }
    return now_owned;
  }

  Status remove_mirror(const std::string& name) {
    std::vector<std::string> topics;
    image().mirrored_topics().for_each([&](const std::string& topic, const meta::MirroredTopicRef& state) {
      if (state->mirror == name) topics.push_back(topic);
    });
    for (const std::string& topic : topics) {
      if (image().mirrored(topic) != nullptr)
        return Error(ErrorCode::invalid_request,
                     fmt::format("Topic '{}' is still a copy. To keep the topics, promote them or fail over. "
                                 "To discard them, pause the mirror and delete them.",
                                 topic));
      draft_.add(meta::MirroredTopicRecord{topic});
    }
    draft_.add(meta::MirrorRecord{name});
    return {};
  }

  Status put_topic(const std::string& name, meta::MirroredTopic state) {
    const meta::MirroredTopicRef* found = image().mirrored_topics().find(name);
    const meta::MirroredTopicRef before = found == nullptr ? nullptr : *found;
    if (before ? state.revision != before->revision || state.id != before->id : state.revision != 0)
      return mirror_changed();
    if (before && !meta::may_become(before->phase, state.phase))
      return Error(ErrorCode::invalid_request,
                   fmt::format("Topic '{}' is {}.", name, name_of(before->phase)));
    if (!before) TRY(state.awaits_comparison() ? check_reversal(name, state) : create_topic(name, state));
    if (before && image().mirrored(name) != nullptr) TRY(update_topic(name, *before, state));
    // Nothing has been copied yet, so its transactions and producers are this cluster's own, and a seal would break them.
    if (before && before->awaits_comparison() && state.phase == meta::MirrorPhase::sealing) {
      state.phase = meta::MirrorPhase::failed_over;
      state.ends.clear();
      state.own_epochs.clear();
    }
    ++state.revision;
    if (!before || before->phase != state.phase) {
      state.phase_revision = state.revision;
      note_own_epochs(state);
    }
    draft_.add(meta::MirroredTopicRecord{name, std::move(state)});
    return {};
  }

  Status create_topic(const std::string& name, const meta::MirroredTopic& state) {
    const meta::MirrorRef* mirror = image().mirrors().find(state.mirror);
    if (mirror == nullptr || (*mirror)->phase != state.phase || state.id.is_zero() ||
        image().topic(state.id) != nullptr)
      return mirror_changed();
    NewTopic topic;
    topic.name = name;
    topic.partitions = static_cast<int32_t>(request_.source_epochs.size());
    if (request_.source_replicas > 0) {
      const int64_t possible =
          std::min<int64_t>(request_.source_replicas, static_cast<int64_t>(image().brokers().size()));
      topic.replication_factor = static_cast<int16_t>(std::max({possible, configured_replicas_, int64_t{1}}));
    }
    meta::ConfigValues settings = state.settings;
    settings.merge(exchange_resynced(state.mirror, name, {}));
    for (const auto& [key, value] : settings) topic.configs.push_back({key, value});
    TRY(include(controller_.handle(
                    CreateTopics{{topic}}, [&] { return state.id; }, now_),
                &CreateTopicsReply::topics));
    return raise_epochs(state.id);
  }

  Status check_reversal(const std::string& name, const meta::MirroredTopic& state) const {
    const meta::Topic* topic = image().topic(state.id);
    return topic != nullptr && topic->name == name && image().mirrors().contains(state.mirror)
               ? Status()
               : mirror_changed();
  }

  void note_own_epochs(meta::MirroredTopic& state) const {
    const meta::Topic* topic = image().topic(state.id);
    if (topic == nullptr ||
        (state.phase != meta::MirrorPhase::sealing && state.phase != meta::MirrorPhase::promoted))
      return;
    state.own_epochs.clear();
    for (size_t i = 0; i < topic->partitions.size(); ++i)
      state.own_epochs.push_back(topic->partitions[i].leader_epoch.v);
  }

  /// The topic's settings for which stays_with_cluster() is `staying`.
  meta::ConfigValues own_settings(const std::string& name, bool staying) const {
    const meta::ConfigValues* own = image().topic_config(name);
    meta::ConfigValues settings = own == nullptr ? meta::ConfigValues() : *own;
    std::erase_if(settings, [staying](const auto& setting) {
      return stays_with_cluster(setting.first, setting.second) != staying;
    });
    return settings;
  }

  Status update_topic(const std::string& name, const meta::MirroredTopic& before,
                      const meta::MirroredTopic& state) {
    const bool becomes_copy = before.awaits_comparison() && state.own_epochs.empty();
    const meta::ConfigValues earlier = becomes_copy ? own_settings(name, false) : before.settings;
    AlteredResource changes{{meta::ResourceType::topic, name}, {}};
    for (const auto& [key, value] : earlier) {
      if (!state.settings.contains(key)) changes.alterations.push_back({key, AlterOp::remove, {}});
    }
    for (const auto& [key, value] : state.settings) {
      if (!earlier.contains(key) || earlier.at(key) != value)
        changes.alterations.push_back({key, AlterOp::set, value});
    }
    if (!changes.alterations.empty())
      TRY(include(controller_.handle(IncrementalAlterConfigs{{changes}}, now_),
                  &AlterConfigsReply::resources));
    if (const size_t count = request_.source_epochs.size(); count > image().topic(name)->partitions.size()) {
      const CreatePartitions more{.topics = {{name, static_cast<int32_t>(count), {}}},
                                  .is_from_mirror = true};
      TRY(include(controller_.handle(more, now_), &CreatePartitionsReply::topics));
    }
    return raise_epochs(state.id);
  }

  // Twice the gap, so that this is needed only once in a thousand elections of the source.
  Status raise_epochs(const Uuid& topic) {
    for (int32_t number = 0; const int32_t source_epoch : request_.source_epochs) {
      const PartitionId id(number++);
      if (source_epoch > INT32_MAX / 2)
        return Error(ErrorCode::policy_violation, "The source has used up its leader epochs.");
      meta::Partition partition = *image().partition(topic, id);
      if (partition.leader == kNoBroker || partition.leader_epoch.v >= source_epoch + ChangeMirror::kEpochGap)
        continue;
      partition.leader_epoch = LeaderEpoch(source_epoch + 2 * ChangeMirror::kEpochGap);
      ++partition.partition_epoch;
      draft_.add(meta::PartitionRecord{topic, id, std::move(partition)});
    }
    return {};
  }

  Status remove_topic(const std::string& name) {
    const meta::MirroredTopicRef* found = image().mirrored_topics().find(name);
    if (found == nullptr || has_ended((*found)->phase)) return mirror_changed();
    if (const meta::MirroredTopic* state = image().mirrored(name)) {
      if (state->phase != meta::MirrorPhase::resyncing) return mirror_changed();
      meta::ConfigValues kept = own_settings(name, true);
      std::erase_if(kept, [state](const auto& setting) {
        return state->settings.contains(setting.first) || setting.first.ends_with(".throttled.replicas");
      });
      exchange_resynced(state->mirror, name, kept);
      TRY(include(controller_.handle(DeleteTopics{{{std::nullopt, state->id}}}, now_),
                  &DeleteTopicsReply::topics));
    }
    draft_.add(meta::MirroredTopicRecord{name});
    return {};
  }

  Controller& controller_;
  const ChangeMirror& request_;
  Draft& draft_;
  const int64_t configured_replicas_;  // default.replication.factor, which a copy has at least
  const Now now_;
};

}  // namespace

Decision<ChangeMirrorReply> Controller::handle(const ChangeMirror& request, Now now) {
  Draft draft(image_);
  Decision<ChangeMirrorReply> decision;
  const int64_t configured_replicas = meta::default_replicas(view(image_)).configured;
  decision.reply.outcome =
      Outcome::of(MirrorDecision(*this, request, draft, configured_replicas, now).decide());
  if (decision.reply.outcome.ok()) decision.records = draft.take();
  return decision;
}

}  // namespace millrace::control
