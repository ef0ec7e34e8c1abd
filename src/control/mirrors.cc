// Changes of mirrors. The revisions fence a broker that acts on outdated metadata.
#include <fmt/format.h>

#include "control/controller.h"
#include "control/draft.h"
#include "meta/config_view.h"
#include "meta/default_replicas.h"
#include "security/acls/roles.h"

namespace millrace::control {
namespace {

constexpr size_t kMirrorsMax = 64;

Error mirror_changed() {
  return Error(ErrorCode::invalid_update_version, "The mirror has changed meanwhile; try again.");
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
    draft_.add(std::move(record));
    return {};
  }

  /// Returns the ACLs that the mirror owns afterwards. One that a local administrator had added is never removed.
  Result<std::set<security::Acl>> copy_acls(const std::set<security::Acl>& owned,
                                            const std::set<security::Acl>& wanted) {
    for (const security::Acl& acl : owned) {
      if (!wanted.contains(acl) && image().acls().contains(acl))
        draft_.add(meta::AclRecord{acl, /*removed=*/true});
    }
    const bool has_roles = std::ranges::any_of(wanted, security::is_role_assignment);
    if (has_roles) TRY(meta::check_format_level(image().format_level(), meta::kFormatTeams));
    std::set<security::Acl> now_owned;
    for (const security::Acl& acl : wanted) {
      TRY(security::check(acl));
      // The source's authorizer may know groups. Here the entry would deny nothing, while those that allow were copied.
      if (acl.permission == security::Permission::deny && !acl.principal.starts_with("User:") &&
          !(has_roles && acl.principal.starts_with(security::kRoleType)))
        return Error(
            ErrorCode::policy_violation,
            fmt::format("'{}' would have no effect here. In the source, replace it by an entry for each user",
                        to_string(acl)));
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
    for (const auto& [key, value] : state.settings) topic.configs.push_back({key, value});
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

  meta::ConfigValues copyable_settings(const std::string& name) const {
    const meta::ConfigValues* own = image().topic_config(name);
    meta::ConfigValues settings = own == nullptr ? meta::ConfigValues() : *own;
    std::erase_if(settings, [](const auto& setting) {
      const auto source = static_cast<int8_t>(meta::ConfigSource::dynamic_topic);
      return meta::fate_of_setting(setting.first, setting.second, source) != meta::SettingFate::copied;
    });
    return settings;
  }

  Status update_topic(const std::string& name, const meta::MirroredTopic& before,
                      const meta::MirroredTopic& state) {
    const bool becomes_copy = before.awaits_comparison() && state.own_epochs.empty();
    const meta::ConfigValues earlier = becomes_copy ? copyable_settings(name) : before.settings;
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
