#include "broker/mirror/mirror_agent.h"

#include "base/strings/text.h"
#include "broker/groups/group_settings.h"

namespace millrace::broker {
namespace {

using meta::MirrorPhase;

constexpr int64_t kAgentRoundMs = 5'000;
constexpr int64_t kAgentHurriedRoundMs = 200;
constexpr int64_t kSourceQuietMs = 5'000;

MirrorPhase phase_of(const MirroredTopicStatus& topic) {
  return static_cast<MirrorPhase>(topic.phase);
}

/// Whether records that the source gets would be missed without a word.
bool is_watched(const meta::MirroredTopic& topic) {
  return topic.phase == MirrorPhase::promoted && topic.problem.empty();
}

/// The topic's state, if it is still in the phase of the report.
std::optional<meta::MirroredTopic> reported_state(const meta::Image& image,
                                                  const MirroredTopicStatus& report) {
  const meta::MirroredTopic* state = image.mirrored(report.name);
  if (state == nullptr || state->id != report.id || state->phase_revision != report.phase_revision)
    return std::nullopt;
  return *state;
}

}  // namespace

void MirrorAgent::tick(const meta::MirrorRef& mirror) {
  if (seen_.lock() != state_.view) follow_view();
  if (phases_.contains(MirrorPhase::sealing)) finish_failovers();
  const bool promotes = mirror->phase == MirrorPhase::draining || std::ranges::any_of(phases_, is_promoting);
  const bool copies = promotes || copies_records(mirror->phase) || phases_.contains(MirrorPhase::following);
  const bool hurries = promotes || mirror != mirror_ ||
                       (!topics_.is_complete() && topics_.problems().empty() && problem_.empty());
  if (is_in_round_ || now().mono_ms - round_ended_ms_ < (hurries ? kAgentHurriedRoundMs : kAgentRoundMs))
    return;
  if (!copies && !has_watched_topics_) return;
  is_in_round_ = true;
  mirror_ = mirror;
  gather_(guarded([this](const GroupCopy::Topics& reports) {
    reports_ = reports;
    topics_.run(mirror_, reports_,
                [this](const Status& copied) { copied ? copy_acls() : end_round(copied); });
  }));
}

void MirrorAgent::follow_view() {
  seen_ = state_.view;
  phases_.clear();
  has_watched_topics_ = false;
  for (const auto& [name, topic] : topics_of(name_)) {
    phases_.insert(topic->phase);
    has_watched_topics_ = has_watched_topics_ || is_watched(*topic);
  }
}

// This is not part of a round, which may be waiting for the lost source.
void MirrorAgent::finish_failovers() {
  if (std::exchange(is_failing_over_, true)) return;
  gather_(guarded([this](const GroupCopy::Topics& reports) {
    control::ChangeMirror request;
    for (const auto& [name, report] : reports) {
      std::optional<meta::MirroredTopic> state = reported_state(image(), report);
      if (!state || state->phase != MirrorPhase::sealing ||
          !std::ranges::all_of(report.partitions, &MirroredPartitionStatus::is_settled))
        continue;
      state->phase = MirrorPhase::failed_over;
      state->ends.clear();
      for (const MirroredPartitionStatus& partition : report.partitions) state->ends.push_back(partition.end);
      request.topics.push_back({name, state});
    }
    is_failing_over_ = !request.topics.empty();
    if (is_failing_over_) change(std::move(request), [this](const Status&) { is_failing_over_ = false; });
  }));
}

// Single topics of a paused mirror can be promoted, too.
bool MirrorAgent::is_active() const {
  return copies_records(mirror_->phase) || std::ranges::any_of(phases_, is_promoting);
}

// A failure of these two holds back a promotion, but not the offsets, which a failover needs.
void MirrorAgent::copy_acls() {
  const auto then = [this](const Status& copied) {
    acls_ = copied;
    copy_settings();
  };
  mirror_->copies_acls&& is_active() ? topics_.copy_acls(then) : then({});
}

void MirrorAgent::copy_settings() {
  const auto then = [this](const Status& copied) {
    settings_copied_ = copied;
    copy_groups();
  };
  mirror_->copies_settings&& is_active() ? settings_.run(mirror_, topics_.source_mirrors(), then) : then({});
}

void MirrorAgent::copy_groups() {
  // The offsets in a topic that has a problem may belong to another history.
  GroupCopy::Topics usable = reports_;
  std::erase_if(usable, [this](const auto& entry) {
    const MirrorPhase phase = phase_of(entry.second);
    return !(copies_records(phase) || is_promoting(phase)) || !entry.second.problem.empty() ||
           !reported_state(image(), entry.second);
  });
  const Result<group::Regex> wanted = group::Regex::compile(mirror_->groups);
  if (!wanted) return end_round(wanted.error());
  if (usable.empty()) {
    copied_.problem.clear();
    return copy_transactions();
  }
  const std::set<std::string> to_renew = topics_to_renew(usable);
  groups_ = std::make_unique<GroupCopy>(state_, source_.client(), *wanted, std::move(usable), to_renew);
  groups_->run([this, to_renew](const GroupCopy::Outcome& outcome) {
    copied_ = outcome;
    if (outcome.problem.empty()) {
      for (const std::string& name : to_renew) renewed_ms_[name] = now().mono_ms;
    }
    copy_transactions();
  });
}

// Only when all records are here, and then in each round until it has succeeded.
void MirrorAgent::copy_transactions() {
  std::set<std::string> promoting;
  bool is_due = !transactions_copied_;
  for (const auto& [name, report] : reports_) {
    if (is_promoting(phase_of(report))) promoting.insert(name);
    is_due = is_due || phase_of(report) == MirrorPhase::finishing;
  }
  transactions_.reset();
  if (!is_due || promoting.empty() || mirror_->transactional_ids.empty()) {
    transactions_copied_ = {};
    return find_deleted_topics();
  }
  transactions_ = std::make_unique<TransactionCopy>(state_, source_.client(), mirror_, std::move(promoting));
  transactions_->run([this](const Status& copied) {
    transactions_copied_ = copied;
    find_deleted_topics();
  });
}

// The list of all topics also lacks those that the user may not see. Only a request by name tells them apart.
void MirrorAgent::find_deleted_topics() {
  deleted_.clear();
  std::vector<std::string> missing;
  for (const auto& [name, report] : reports_) {
    if (is_promoting(phase_of(report)) && !topics_.topics().contains(name)) missing.push_back(name);
  }
  if (missing.empty()) return read_ends();
  source_.refresh(*mirror_, missing, [this, missing](const Status& refreshed) {
    if (!refreshed) return end_round(refreshed);
    for (const std::string& name : missing) {
      if (source_.client().view().topic_error(name) == ErrorCode::unknown_topic_or_partition)
        deleted_.insert(name);
    }
    read_ends();
  });
}

// An offset that the source still keeps must not expire here just after the switch, although it has not changed for days.
std::set<std::string> MirrorAgent::topics_to_renew(const GroupCopy::Topics& topics) {
  constexpr int64_t kRenewalsPerRetention = 8;
  const meta::ConfigView view(image(), state_.broker.config().node_id, *state_.broker.config().settings);
  const int64_t due_ms = now().mono_ms - group_limits(view).offsets_retention_ms / kRenewalsPerRetention;
  std::erase_if(renewed_ms_, [&](const auto& renewed) { return renewed.second <= due_ms; });
  std::set<std::string> names;
  for (const auto& [name, topic] : topics) {
    const bool is_followed = std::ranges::all_of(
        topic.partitions, [](const auto& partition) { return partition.source_end >= 0; });
    if (is_followed && (!renewed_ms_.contains(name) || phase_of(topic) == MirrorPhase::finishing))
      names.insert(name);
  }
  return names;
}

void MirrorAgent::read_ends() {
  std::map<client::TopicPartition, int64_t> wanted;
  for (const auto& [name, topic] : topics_of(name_)) {
    const auto source = topics_.topics().find(name);
    if (source == topics_.topics().end() || !(is_promoting(topic->phase) || is_watched(*topic))) continue;
    for (const client::PartitionInfo& partition : source->second.partitions)
      wanted[{name, partition.id}] = client::kLatest;
  }
  const auto decide = [this](const Result<Ends>& ends) {
    if (!ends) return end_round(ends.error());
    control::ChangeMirror request;
    plan_promotion(*ends, request);
    plan_alarms(*ends, request);
    if (request.topics.empty() && !request.mirror) return end_round({});
    change(std::move(request), [this](const Status& changed) { end_round(changed); });
  };
  wanted.empty() ? decide(Ends()) : client::list_offsets(source_.client(), wanted, false, 0, guarded(decide));
}

std::string MirrorAgent::obstacle(const MirroredTopicStatus& topic, const Ends& ends) const {
  if (deleted_.contains(topic.name)) return "";
  if (!topics_.topics().contains(topic.name))
    return "the source does not let the mirror's user see it. If it was deleted there, `millrace mirror "
           "failover "
           "--topics` keeps the copy as it is";
  if (!topic.problem.empty()) return topic.problem;
  const std::optional<meta::MirroredTopic> state = reported_state(image(), topic);
  if (!state || state->awaits_comparison() || !topics_.is_complete(topic.name))
    return "its partitions or settings are being copied";
  for (int32_t number = 0; const MirroredPartitionStatus& partition : topic.partitions) {
    const auto end = ends.find({topic.name, number});
    if (end == ends.end() || end->second.error != ErrorCode::none)
      return fmt::format("the source does not give the end of partition {}", number);
    if (partition.end != end->second.offset)
      return fmt::format("partition {} has not caught up; producers may still be writing to the source",
                         number);
    if (!partition.is_settled)
      return fmt::format("partition {} has an open transaction, or is not yet replicated", number);
    ++number;
  }
  if (ends.contains({topic.name, static_cast<int32_t>(topic.partitions.size())}))
    return "it has new partitions";
  if (const auto group = copied_.changed.find(topic.name); group != copied_.changed.end())
    return fmt::format("group {} has other offsets in the source; stop its consumers in both clusters",
                       bounded_text(group->second));
  return copied_.problem;
}

// The topics wait for each other, because transactions and applications span them.
void MirrorAgent::plan_promotion(const Ends& ends, control::ChangeMirror& request) {
  const bool is_for_all = mirror_->phase == MirrorPhase::draining;
  obstacle_ = is_for_all && !topics_.is_complete() ? "not all topics of the source are mirrored yet" : "";
  for (const Status* copied : {&transactions_copied_, &settings_copied_, &acls_}) {
    if (!*copied) obstacle_ = copied->error().message;
  }
  std::map<std::string, std::vector<int64_t>> local_ends;
  for (const auto& [name, topic] : topics_of(name_)) {
    if (is_for_all && !is_promoting(topic->phase) && !has_ended(topic->phase))
      obstacle_ = fmt::format("{} is {}", name, name_of(topic->phase));
    if (!is_promoting(topic->phase)) continue;
    const std::string why = reports_.contains(name) ? obstacle(reports_.at(name), ends) : "it is new";
    if (!why.empty()) obstacle_ = fmt::format("{}: {}", name, why);
    std::vector<int64_t>& own = local_ends[name];
    for (size_t i = 0; why.empty() && i < reports_.at(name).partitions.size(); ++i)
      own.push_back(reports_.at(name).partitions[i].end);
  }
  if (std::exchange(quiet_ends_, local_ends) != local_ends || !obstacle_.empty())
    quiet_since_ms_ = now().mono_ms;
  if (obstacle_.empty() && !local_ends.empty() && now().mono_ms - quiet_since_ms_ < kSourceQuietMs)
    obstacle_ =
        fmt::format("the source must get no records and no commits for {} seconds", kSourceQuietMs / 1'000);

  bool is_done = obstacle_.empty();
  for (const auto& [name, own] : local_ends) {
    const meta::MirroredTopic* state = image().mirrored(name);
    if (state == nullptr) continue;
    meta::MirroredTopic next = *state;
    next.phase = !obstacle_.empty()                      ? MirrorPhase::draining
                 : state->phase == MirrorPhase::draining ? MirrorPhase::finishing
                                                         : MirrorPhase::promoted;
    is_done = is_done && next.phase == MirrorPhase::promoted;
    if (next.phase == MirrorPhase::promoted) {
      next.ends = own;
      next.followed_ms = now().wall_ms;
      // The copy of a deleted topic may end within a transaction.
      if (deleted_.contains(name)) next.phase = MirrorPhase::sealing;
    }
    if (next.phase != state->phase) request.topics.push_back({name, std::move(next)});
  }
  if (!is_for_all || !is_done) return;
  request.mirror = {name_, *mirror_};
  request.mirror->state->phase = MirrorPhase::promoted;
}

void MirrorAgent::plan_alarms(const Ends& ends, control::ChangeMirror& request) const {
  for (const auto& [name, topic] : topics_of(name_)) {
    for (auto at = ends.lower_bound({name, 0});
         is_watched(*topic) && at != ends.end() && at->first.topic == name; ++at) {
      const auto number = static_cast<size_t>(at->first.partition);
      const int64_t copied_end = number < topic->ends.size() ? topic->ends[number] : 0;
      if (at->second.error != ErrorCode::none || at->second.offset <= copied_end) continue;
      meta::MirroredTopic alarmed = *topic;
      alarmed.problem = fmt::format(
          "a producer has written to the source after the promotion. Its records are not in this cluster; in "
          "partition {} they begin at offset {}",
          number, copied_end);
      request.topics.push_back({name, std::move(alarmed)});
      break;
    }
  }
}

void MirrorAgent::end_round(const Status& outcome) {
  is_in_round_ = false;
  round_ended_ms_ = now().mono_ms;
  const auto lasts = [](const Status& status) {
    return !status && status.code() != ErrorCode::invalid_update_version;
  };
  problem_ = lasts(outcome)            ? text_of_error(outcome.error())
             : lasts(acls_)            ? acls_.error().message
             : lasts(settings_copied_) ? settings_copied_.error().message
                                       : copied_.problem;
}

void MirrorAgent::report(MirrorStatus& out) const {
  out.notes = copied_.notes;
  if (mirror_ && mirror_->copies_settings)
    out.notes.insert(out.notes.end(), settings_.notes().begin(), settings_.notes().end());
  if (mirror_ && mirror_->copies_acls && !mirror_->acls.empty() && !state_.broker.config().authorizer.enabled)
    out.notes.insert(
        out.notes.begin(),
        "this cluster does not enforce the copied ACLs, because authorizer.class.name is not set");
  const auto phase = static_cast<MirrorPhase>(out.phase);
  const bool promotes = phase == MirrorPhase::draining || std::ranges::any_of(phases_, is_promoting);
  // Otherwise the source may have been shut down on purpose.
  if (!promotes && !copies_records(phase) && !phases_.contains(MirrorPhase::following)) return;
  out.problem = problem_;
  if (promotes && !obstacle_.empty()) out.notes.push_back("the promotion waits: " + obstacle_);
  for (const auto& [name, problem] : topics_.problems()) {
    auto topic = std::ranges::lower_bound(out.topics, name, {}, &MirroredTopicStatus::name);
    if (topic == out.topics.end() || topic->name != name) topic = out.topics.emplace(topic);
    topic->name = name;
    if (topic->problem.empty()) topic->problem = problem;
  }
}

}  // namespace millrace::broker
