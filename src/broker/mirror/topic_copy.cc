#include "broker/mirror/topic_copy.h"

#include "base/strings/text.h"
#include "client/admin/security/acls.h"
#include "meta/topic_config.h"
#include "wire/messages/describe_acls.h"
#include "wire/messages/describe_configs.h"

namespace millrace::broker {
namespace {

constexpr size_t kDescribedAtOnce = 200;

bool has_policy(const meta::ConfigValues& settings, std::string_view policy) {
  const auto found = settings.find("cleanup.policy");
  return found != settings.end() && found->second.contains(policy);
}

int64_t number_setting(const meta::ConfigValues& settings, std::string_view key, int64_t otherwise) {
  const auto found = settings.find(key);
  return found == settings.end() ? otherwise : parse_integer(found->second).value_or(otherwise);
}

}  // namespace

void TopicCopy::run(meta::MirrorRef mirror, const GroupCopy::Topics& reports, Done done) {
  mirror_ = std::move(mirror);
  followed_ms_.clear();
  settled_revisions_.clear();
  for (const auto& [name, topic] : reports) {
    followed_ms_[name] =
        std::ranges::min(topic.partitions, {}, &MirroredPartitionStatus::followed_ms).followed_ms;
    if (std::ranges::all_of(topic.partitions, &MirroredPartitionStatus::is_settled))
      settled_revisions_[topic.id] = topic.phase_revision;
  }
  source_.refresh(*mirror_, std::nullopt, [this, done](const Status& refreshed) {
    refreshed ? read_mirrors(done) : done(refreshed);
  });
}

void TopicCopy::read_mirrors(const Done& done) {
  source_.read_mirrors([this, done](const Result<SourceMirrors>& of_source) {
    // Kafka has no mirrors. A user who may not see them cannot read ACLs either, but can copy topics.
    if (!of_source && of_source.code() != ErrorCode::unsupported_version &&
        of_source.code() != ErrorCode::cluster_authorization_failed)
      return done(of_source.error());
    source_mirrors_ = of_source ? *of_source : SourceMirrors{mirror_->source_cluster};
    const Status chosen = choose_topics();
    chosen ? read_settings(done) : done(chosen);
  });
}

Status TopicCopy::choose_topics() {
  TRY_ASSIGN(const group::Regex wanted, group::Regex::compile(mirror_->topics));
  const auto own = topics_of(name_);
  topics_.clear();
  auto earlier = std::exchange(settings_, {});
  for (const auto& [name, topic] : source_.client().view().topics()) {
    const bool is_wanted = copies_records(mirror_->phase) && meta::can_be_mirrored(name) &&
                           wanted.matches(name) &&
                           !source_mirrors_.upstream_of_topic(name).contains(state_.broker.cluster_id());
    if (!own.contains(name) && !is_wanted) continue;
    topics_[name] = topic;
    settings_.insert(earlier.extract(topic.id));
  }
  return {};
}

// A large cluster is read in turns, except for topics that are new or about to be promoted.
void TopicCopy::read_settings(const Done& done) {
  const size_t turns = topics_.size() / kDescribedAtOnce + 1;
  std::vector<std::string> names;
  for (size_t number = ++passes_; const auto& [name, topic] : topics_) {
    const meta::MirroredTopic* local = image().mirrored(name);
    if (++number % turns == 0 || !settings_.contains(topic.id) ||
        (local != nullptr && local->phase == meta::MirrorPhase::finishing))
      names.push_back(name);
  }
  const auto describe_part = [this, names](size_t part, const Next& next) {
    const auto rest = std::span(names).subspan(part * kDescribedAtOnce);
    describe(rest.first(std::min(rest.size(), kDescribedAtOnce)), next);
  };
  run_all((names.size() + kDescribedAtOnce - 1) / kDescribedAtOnce, describe_part, [this, done] {
    if (!std::exchange(has_new_settings_, false)) return read_initial_ends(done);
    // Settings are read by name. The retention of a topic that was just recreated must not reach the copy of the old one.
    source_.refresh(*mirror_, std::nullopt, [this, done](const Status& refreshed) {
      const Status chosen = refreshed ? choose_topics() : refreshed;
      chosen ? read_initial_ends(done) : done(chosen);
    });
  });
}

void TopicCopy::describe(std::span<const std::string> names, const Next& next) {
  wire::DescribeConfigsRequest request;
  for (const std::string& name : names)
    request.resources.push_back({static_cast<int8_t>(meta::ResourceType::topic), name, std::nullopt});
  const auto described = [this, asked = request.resources,
                          next](const Result<wire::DescribeConfigsResponse>& response) {
    if (!response) {
      for (const auto& resource : asked)
        settings_.insert_or_assign(topics_.at(resource.resource_name).id, response.error());
      return next();
    }
    for (const auto& result : response->results) {
      if (!topics_.contains(result.resource_name)) continue;
      meta::ConfigValues values;
      for (const auto& config : result.configs) {
        if (config.value && meta::fate_of_setting(config.name, *config.value, config.config_source) ==
                                meta::SettingFate::copied)
          values[config.name] = *config.value;
      }
      Result<meta::ConfigValues>& known =
          settings_.try_emplace(topics_.at(result.resource_name).id, meta::ConfigValues()).first->second;
      has_new_settings_ = has_new_settings_ || (result.error_code == 0 && (!known || *known != values));
      known = result.error_code == 0 ? Result<meta::ConfigValues>(std::move(values))
                                     : error_from_wire(result.error_code);
    }
    next();
  };
  source_.client().call<wire::DescribeConfigsRequest>(client::Target::any(), std::move(request), {}, nullptr,
                                                      guarded(described));
}

// A partition without an answer is asked for again in the next pass, and its copy waits for that.
void TopicCopy::read_initial_ends(const Done& done) {
  initial_ends_.clear();
  std::map<client::TopicPartition, int64_t> wanted;
  for (const auto& [name, topic] : topics_) {
    const meta::MirroredTopic* state = image().mirrored(name);
    if (state == nullptr ? image().topic(name) != nullptr : state->mirror != name_) continue;
    for (const client::PartitionInfo& partition : topic.partitions) {
      if (partition.leader >= 0 &&
          (state == nullptr || state->initial_end(PartitionId(partition.id)) == kNoOffset))
        wanted[{name, partition.id}] = client::kLatest;
    }
  }
  if (wanted.empty()) return compare_logs(done);
  client::list_offsets(source_.client(), wanted, false, 0, guarded([this, done](const auto& ends) {
                         if (ends) initial_ends_ = *ends;
                         compare_logs(done);
                       }));
}

// A source that is a copy itself may still be empty, and begin later at any offset up to its own initial end.
Offset TopicCopy::initial_end_of(const client::TopicPartition& where) const {
  const auto read = initial_ends_.find(where);
  if (read == initial_ends_.end() || read->second.error != ErrorCode::none) return kNoOffset;
  const Offset end(read->second.offset);
  const auto copy = source_mirrors_.topics.find(where.topic);
  const bool may_begin_later =
      end == Offset(0) && copy != source_mirrors_.topics.end() && !has_ended(copy->second.phase);
  return may_begin_later ? copy->second.initial_end(PartitionId(where.partition)) : end;
}

void TopicCopy::compare_logs(const Done& done) {
  std::vector<LogComparison::Topic> wanted;
  for (const auto& [name, state] : topics_of(name_)) {
    const auto settled = settled_revisions_.find(state->id);
    const auto settings = settings_.find(state->source_id);
    if (!state->awaits_comparison() || !copies_records(state->phase) || settled == settled_revisions_.end() ||
        settled->second != state->phase_revision || settings == settings_.end() || !settings->second)
      continue;
    const meta::ConfigValues& theirs = *settings->second;
    const int64_t kept_ms = has_policy(theirs, "delete") ? number_setting(theirs, "retention.ms", -1) : -1;
    wanted.push_back({name, state, kept_ms < 0 ? 0 : std::max<int64_t>(now().wall_ms - kept_ms, 0)});
  }
  comparison_ = std::make_unique<LogComparison>(state_, source_.client(), std::move(wanted));
  comparison_->run([this, done](const LogComparison::Differences& differences) {
    differences_ = differences;
    apply(done);
  });
}

void TopicCopy::apply(const Done& done) {
  unfinished_.clear();
  std::erase_if(earlier_followed_ms_, [this](const auto& entry) { return !topics_.contains(entry.first); });
  const auto problems = std::make_shared<std::map<std::string, std::string>>();
  std::vector<control::ChangeMirror> requests;
  for (const auto& [name, topic] : topics_) {
    const Result<control::ChangeMirror> planned = plan(topic);
    if (const meta::MirroredTopic* state = image().mirrored(name);
        state != nullptr && planned && copies_records(state->phase) &&
        (planned->topics.empty() || planned->topics[0].state->phase == state->phase))
      earlier_followed_ms_[name] = followed_ms_[name];
    if (planned && planned->topics.empty()) continue;
    unfinished_.insert(name);
    if (planned) requests.push_back(*planned);
    if (!planned) (*problems)[name] = planned.error().message;
  }
  for (const auto& [name, topic] : topics_of(name_)) {
    const bool is_awaited = topic->phase == meta::MirrorPhase::resyncing ||
                            (topic->awaits_comparison() && copies_records(topic->phase));
    if (is_awaited && !topics_.contains(name))
      (*problems)[name] = "the source has no such topic, or does not let the mirror's user see it";
    if (!has_ended(topic->phase) && image().mirrored(name) == nullptr && !topics_.contains(name))
      requests.push_back({.topics = {{name}}});
  }
  const auto send = [this, requests, problems](size_t i, const Next& next) {
    change(requests[i], [problems, name = requests[i].topics[0].name, next](const Status& changed) {
      if (!changed && changed.code() != ErrorCode::invalid_update_version)
        (*problems)[name] = text_of_error(changed.error());
      next();
    });
  };
  run_all(requests.size(), send, [this, problems, done] {
    problems_ = std::move(*problems);
    done({});
  });
}

Result<control::ChangeMirror> TopicCopy::plan(const client::TopicInfo& topic) const {
  using Request = control::ChangeMirror;
  const meta::MirroredTopicRef* found = image().mirrored_topics().find(topic.name);
  const meta::MirroredTopic* before = found == nullptr ? nullptr : found->get();
  if (before != nullptr && before->mirror != name_)
    return Error(ErrorCode::topic_already_exists,
                 fmt::format("its name belongs to the mirror {}, until that is deleted", before->mirror));
  if (before == nullptr && image().topic(topic.name) != nullptr)
    return Error(ErrorCode::topic_already_exists,
                 "this cluster already has a topic of that name. Leave it out with `millrace mirror alter "
                 "--topics`, or delete it here if you no longer need its records");
  meta::MirroredTopic wanted = before != nullptr ? *before
                                                 : meta::MirroredTopic{.mirror = name_,
                                                                       .id = env().random->uuid(),
                                                                       .source_id = topic.id,
                                                                       .phase = mirror_->phase,
                                                                       .followed_ms = now().wall_ms};
  const meta::Topic* local = image().topic(wanted.id);
  if (has_ended(wanted.phase)) return Request();
  if (before != nullptr &&
      (local == nullptr || (wanted.phase == meta::MirrorPhase::resyncing && copies_records(mirror_->phase))))
    return Request{.topics = {{topic.name}}};
  if (!copies_records(wanted.phase) && !is_promoting(wanted.phase)) return Request();
  if (wanted.source_id != topic.id) {
    wanted.phase = meta::MirrorPhase::stopped;
    wanted.problem = "the source's topic was deleted and recreated";
    return Request{.topics = {{topic.name, wanted}}};
  }

  const Result<meta::ConfigValues> settings =
      settings_.contains(topic.id) ? settings_.at(topic.id) : ErrorCode::operation_not_attempted;
  if (!settings)
    return Error(settings.code(), "its settings cannot be read: " + text_of_error(settings.error()));
  if (wanted.awaits_comparison()) {
    if (!differences_.contains(wanted.id) || settled_revisions_.at(wanted.id) != wanted.phase_revision)
      return Request();
    TRY_ASSIGN(wanted.problem, reason_against_reversal(topic.name, wanted, *settings));
    if (!wanted.problem.empty()) {
      wanted.phase = meta::MirrorPhase::stopped;
      return Request{.topics = {{topic.name, wanted}}};
    }
  }
  wanted.settings = *settings;
  if (!mirror_->follows_start) wanted.settings["retention.ms"] = wanted.settings["retention.bytes"] = "-1";
  if (before != nullptr) track_tombstones(topic.name, *before, wanted);
  if (wanted.phase == meta::MirrorPhase::stopped) return Request{.topics = {{topic.name, wanted}}};
  wanted.ends.clear();
  wanted.own_epochs.clear();
  wanted.upstream_clusters = source_mirrors_.upstream_of_topic(topic.name);
  wanted.initial_ends.resize(std::max(wanted.initial_ends.size(), topic.partitions.size()), kNoOffset.v);
  for (int32_t number = 0; int64_t& end : wanted.initial_ends) {
    if (end < 0) end = initial_end_of({topic.name, number}).v;
    ++number;
  }

  Request request{.topics = {{topic.name, wanted}}};
  bool differs = before == nullptr || wanted != *before;
  for (const client::PartitionInfo& partition : topic.partitions) {
    request.source_epochs.push_back(std::max(partition.leader_epoch, 0));
    // A partition that is being moved lists its old and its new replicas.
    const auto replicas = static_cast<int32_t>(partition.replicas.size());
    request.source_replicas =
        request.source_replicas == 0 ? replicas : std::min(request.source_replicas, replicas);
    const meta::Partition* own =
        local == nullptr ? nullptr : local->partitions.find(PartitionId(partition.id));
    differs = differs || own == nullptr ||
              (own->leader != kNoBroker && own->leader_epoch.v - Request::kEpochGap < partition.leader_epoch);
  }
  return differs ? request : Request();
}

// The settings at the switch count too, because changing one now brings no record back. The leaders notice an earlier cleanup.policy.
Result<std::string> TopicCopy::reason_against_reversal(const std::string& name,
                                                       const meta::MirroredTopic& state,
                                                       const meta::ConfigValues& theirs) const {
  const meta::ConfigView view(image(), state_.broker.config().node_id, *state_.broker.config().settings);
  const meta::TopicConfig own = meta::topic_config(view, name);
  const auto blame = [](std::string_view key) {
    return fmt::format("its {} here may have deleted records that the source still has", key);
  };
  if (!own.log.compact_policy) return differences_.at(state.id);
  if (!has_policy(theirs, "compact")) return blame("cleanup.policy");
  for (const auto& [key, own_ms] : {std::pair("min.compaction.lag.ms", own.compaction.min_lag_ms),
                                    std::pair("delete.retention.ms", own.compaction.delete_retention_ms)}) {
    if (std::min(own_ms, number_setting(state.settings, key, own_ms)) < number_setting(theirs, key, 0))
      return blame(key);
  }
  return differences_.at(state.id);
}

// The leaders compare their absence with the delete.retention.ms that they know, which the source may have changed meanwhile.
void TopicCopy::track_tombstones(const std::string& name, const meta::MirroredTopic& before,
                                 meta::MirroredTopic& wanted) const {
  constexpr int64_t kReportAgeMs = 3'000;  // these two are usual for a copy that keeps up
  constexpr int64_t kEarlierReportAgeMs = 15'000;
  const auto followed_in = [&](const std::map<std::string, int64_t>& reports) {
    return std::max(before.followed_ms, reports.contains(name) ? reports.at(name) : 0);
  };
  const int64_t old_ms = before.tombstone_lifetime_ms(), new_ms = wanted.tombstone_lifetime_ms();
  if (new_ms > old_ms && now().wall_ms - followed_in(followed_ms_) > std::max(old_ms, kReportAgeMs)) {
    wanted.settings["delete.retention.ms"] =
        std::to_string(old_ms);  // a longer time brings no tombstone back
  } else if (new_ms < old_ms && !before.accepts_compaction && has_policy(wanted.settings, "compact") &&
             now().wall_ms - followed_in(earlier_followed_ms_) > std::max(new_ms, kEarlierReportAgeMs)) {
    wanted.settings = before.settings;
    wanted.phase = meta::MirrorPhase::stopped;
    wanted.problem = kMissedTombstones;
  }
  if (wanted.phase == meta::MirrorPhase::following &&
      followed_in(followed_ms_) - before.followed_ms > std::max<int64_t>(new_ms / 8, 1'000))
    wanted.followed_ms = followed_in(followed_ms_);
}

void TopicCopy::copy_acls(const Done& done) {
  const auto finish = [done](const Status& copied) {
    done(copied ? copied
                : Error(copied.code(),
                        fmt::format("the ACLs cannot be copied (`millrace mirror alter --no-acls` leaves "
                                    "them out): {}",
                                    text_of_error(copied.error()))));
  };
  const auto upstream = source_mirrors_.upstream_of_acls(state_.broker.cluster_id());
  if (!upstream) return finish(upstream.error());
  const auto described = [this, finish,
                          clusters = *upstream](const Result<wire::DescribeAclsResponse>& response) {
    const Result<std::set<security::Acl>> acls = response ? client::acls_in(*response) : response.error();
    if (!acls && acls.code() != ErrorCode::security_disabled && acls.code() != ErrorCode::unsupported_version)
      return finish(acls.error());
    if (acls && acls->size() > meta::Mirror::kAclsMax)
      return finish(
          Error(ErrorCode::policy_violation, fmt::format("there are more than {}", meta::Mirror::kAclsMax)));
    const auto is_here = [this](const security::Acl& acl) { return image().acls().contains(acl); };
    const bool differ =
        acls && !(std::ranges::includes(*acls, mirror_->acls) && std::ranges::all_of(*acls, is_here));
    if (!differ && clusters == mirror_->upstream_clusters) return finish({});
    meta::Mirror wanted = *mirror_;
    if (differ) wanted.acls = *acls;
    wanted.upstream_clusters = clusters;
    change({.mirror = {{name_, std::move(wanted)}}, .sets_acls = differ}, finish);
  };
  source_.client().call<wire::DescribeAclsRequest>(client::Target::any(), client::request_for_acls({}), {},
                                                   nullptr, guarded(described));
}

}  // namespace millrace::broker
