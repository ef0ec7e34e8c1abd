#include "broker/mirror/record_copy.h"

#include <fmt/format.h>

#include "broker/tiering/tier_commit.h"
#include "client/offsets.h"
#include "log/compaction/cleaned_batch.h"

namespace millrace::broker {
namespace {

constexpr int32_t kCopyWaitMs = 500;
constexpr int32_t kCopyShortWaitMs = 2;
constexpr int64_t kCopyRetryMs = 200;
constexpr int64_t kCopyFetchMs = 30'000;
constexpr int64_t kCopyCurrentMs =
    3'000;  // the age up to which an answer shows the present state of the source
constexpr int32_t kCopyPartitionBytes = 1 << 20;
// With its headers, a response should fit into 4 MiB. A larger receive buffer is not reused, and its page faults cost more than the copy.
constexpr int64_t kCopyFetchBytes = (4 << 20) - (128 << 10);
constexpr size_t kCopyWindowBytes =
    8 << 20;  // up to twice this is uncommitted, so that the followers stay in sync
constexpr char kMayLackRecords[] =
    "the copy may lack records after a repair or an unclean election in this cluster";
constexpr char kCopyIsDamaged[] = "the copy is damaged on a disk of this cluster";
constexpr int64_t kDamageCheckMs = 1'000;
constexpr int64_t kDamagedLeaderMs = 10'000;  // an intact replica would have taken over by then

std::string reason_of_own_records(const meta::MirroredTopic& topic) {
  constexpr size_t kListedEndsMax = 100;
  return fmt::format(
      "this cluster has records that the source has never had. The switch was at these offsets of the "
      "partitions: {}{}",
      fmt::join(std::span(topic.ends).first(std::min(topic.ends.size(), kListedEndsMax)), ", "),
      topic.ends.size() > kListedEndsMax ? ", ..." : "");
}

}  // namespace

void RecordCopy::tick(meta::MirrorRef mirror) {
  mirror_ = std::move(mirror);
  if (seen_.lock() != state_.view) follow_view();
  for (const Key& key : std::exchange(to_seal_, {})) {
    if (copies_.contains(key)) seal(copies_.at(key));
  }
  stop_damaged();
  report_stops();
  move_starts();
  attach_due();
}

// --- the local side ---

void RecordCopy::follow_view() {
  seen_ = state_.view;
  std::map<Key, Copy> earlier = std::exchange(copies_, {});
  for (const auto& [name, topic] : topics_of(name_)) {
    const HostedTopic* hosted = state_.view->hosted_topic(topic->id);
    for (size_t i = 0; hosted != nullptr && i < hosted->partitions.size(); ++i) {
      const PartitionRef& partition = hosted->partitions[i];
      if (!partition || partition->role() != partition::Partition::Role::leader) continue;
      const Key key{topic->source_id, partition->name().partition};
      if (copies_.contains(key)) continue;  // a faulty source has given two topics one id
      const LeaderEpoch epoch = partition->leader_epoch();
      if (const auto known = earlier.find(key);
          known != earlier.end() && known->second.partition == partition && known->second.epoch == epoch) {
        copies_.insert(earlier.extract(known));
      } else if (const auto local = partition->as_follower().local_log()) {
        copies_.emplace(key,
                        Copy{key, partition, epoch, {local->ends.log_end, local->last_epoch}, now().wall_ms});
      } else {
        continue;
      }
      Copy& copy = copies_.at(key);
      const meta::MirroredTopicRef before = std::exchange(copy.topic, topic);
      if (before && before->phase_revision == topic->phase_revision &&
          before->awaits_comparison() == topic->awaits_comparison())
        continue;
      if (before && before->awaits_comparison()) read_position(copy);  // a marker may have been appended
      copy.must_stop = copy.is_at_switch = false;
      wait(copy, 0);
      if (topic->phase == meta::MirrorPhase::sealing) to_seal_.insert(key);
    }
  }
  for (auto& [key, gone] : earlier) {
    detach(gone);
    new_starts_.erase(key);
  }
}

void RecordCopy::seal(Copy& copy) {
  if (copy.aborted || copy.topic->phase != meta::MirrorPhase::sealing) return;
  if (!copy.partition->gate().wake(loop(),
                                   guarded([this, key = copy.key](const Status&) { to_seal_.insert(key); })))
    return;
  const Result<int32_t> aborted = copy.partition->mirror().seal(copy.epoch, loop(), now());
  copy.problem = aborted ? "" : text_of_error(aborted.error());
  if (!aborted) return void(to_seal_.insert(copy.key));
  copy.aborted = *aborted;
  // An earlier leader may have appended a seal already, which is not part of the copy.
  const auto number = static_cast<size_t>(copy.key.partition.v);
  if (number >= copy.topic->own_epochs.size()) return;
  const auto copied = copy.partition->lookup().end_offset_for_epoch(
      LeaderEpoch(copy.topic->own_epochs[number] - 1), {copy.epoch});
  if (copied && *copied && (*copied)->end_offset >= Offset(0))
    copy.position.next = std::min(copy.position.next, (*copied)->end_offset);
}

void RecordCopy::stop(Copy& copy, std::string why) {
  detach(copy);
  copy.problem = std::move(why);
  copy.must_stop = true;
  to_stop_.insert(copy.key);
}

// A failover has no better copy, and a resync is about to delete this one.
bool RecordCopy::has_damage_that_matters(const Copy& copy) {
  const meta::MirrorPhase phase = copy.topic->phase;
  return (copies_records(phase) || is_promoting(phase) || phase == meta::MirrorPhase::paused) &&
         copy.partition->damaged();
}

// A broker forgets damage when it restarts, and would then promote the copy.
void RecordCopy::stop_damaged() {
  const int64_t now_ms = now().mono_ms;
  if (now_ms < next_damage_check_ms_) return;
  next_damage_check_ms_ = now_ms + kDamageCheckMs;
  for (auto& [key, copy] : copies_) {
    if (!has_damage_that_matters(copy)) {
      copy.damaged_since_ms.reset();
      continue;
    }
    if (!copy.damaged_since_ms) copy.damaged_since_ms = now_ms;
    const meta::Partition* state = image().partition(copy.topic->id, key.partition);
    const bool is_alone = state != nullptr && state->replicas.size() == 1;
    if (is_alone || now_ms - *copy.damaged_since_ms >= kDamagedLeaderMs) stop(copy, kCopyIsDamaged);
  }
}

// The reason goes into the metadata, because the evidence may disappear when the source grows again.
void RecordCopy::report_stops() {
  std::erase_if(to_stop_,
                [this](const Key& key) { return !copies_.contains(key) || !copies_.at(key).must_stop; });
  if (to_stop_.empty() || std::exchange(is_stopping_, true)) return;
  const Copy& copy = copies_.at(*to_stop_.begin());
  meta::MirroredTopic stopped = *copy.topic;
  stopped.phase = meta::MirrorPhase::stopped;
  stopped.problem = fmt::format("partition {}: {}", copy.key.partition.v, copy.problem);
  change({.topics = {{copy.partition->name().topic, stopped}}},
         [this](const Status&) { is_stopping_ = false; });
}

void RecordCopy::move_starts() {
  if (is_moving_starts_) return;
  std::vector<std::pair<PartitionRef, Offset>> moves;
  std::vector<control::CommitTier> tiered_moves;
  std::erase_if(new_starts_, [&](const auto& wanted) {
    const Copy& copy = copies_.at(wanted.first);
    const auto offsets = copy.partition->offsets({copy.epoch});
    if (!offsets || offsets->log_start >= wanted.second) return true;
    if (offsets->high_watermark < wanted.second) return false;
    moves.emplace_back(copy.partition, wanted.second);
    if (copy.partition->config()->tiering)
      tiered_moves.push_back(start_move(copy.topic->id, copy.key.partition, wanted.second,
                                        state_.broker.config().node_id, copy.epoch));
    return false;
  });
  if (moves.empty()) return;
  is_moving_starts_ = true;
  // The start of a tiered partition is in the metadata, and moves first. What fails is repeated at the next tick.
  const auto move_tiered = [this, tiered_moves](size_t i, const Next& next) {
    commit_tier(state_.broker.controller(), loop(), tiered_moves[i],
                guarded([next](const Status&) { next(); }));
  };
  run_all(tiered_moves.size(), move_tiered, [this, moves] {
    env().disk->run(
        loop(),
        [moves] {
          for (const auto& [partition, start] : moves) (void)partition->retention().delete_records(start);
        },
        guarded([this] { is_moving_starts_ = false; }));
  });
}

bool RecordCopy::is_at_end(const Copy& copy) const {
  return copy.is_answered && copy.position.next >= copy.source_end;
}

int64_t RecordCopy::followed_ms(const Copy& copy) const {
  return std::max(copy.followed_ms, is_at_end(copy) ? copy.fetcher->asked.wall_ms : 0);
}

bool RecordCopy::had_unclean_election(const Copy& copy) const {
  const meta::Partition* state = image().partition(copy.topic->id, copy.key.partition);
  return state == nullptr || state->unclean_epoch != kNoLeaderEpoch;
}

bool RecordCopy::may_lack_tombstones(const Copy& copy) const {
  // After an unclean election, this log may be much older than the one that the stored time was about.
  const int64_t stored_ms = had_unclean_election(copy) ? 0 : copy.topic->followed_ms;
  return !copy.topic->accepts_compaction &&
         now().wall_ms - std::max({followed_ms(copy), stored_ms, copy.first_fetch_ms}) >
             copy.topic->tombstone_lifetime_ms();
}

void RecordCopy::report(const meta::MirroredTopic& topic, MirroredTopicStatus& out) const {
  const Now time = now();
  for (auto at = copies_.lower_bound({topic.source_id, PartitionId(0)});
       at != copies_.end() && at->first.topic_id == topic.source_id; ++at) {
    const Copy& copy = at->second;
    const auto offsets = copy.partition->offsets({copy.epoch});
    if (!offsets || !offsets->end_known || copy.topic->id != topic.id) continue;
    const bool is_current = is_at_end(copy) && time.mono_ms - copy.fetcher->asked.mono_ms < kCopyCurrentMs;
    const bool is_stable = offsets->last_stable == offsets->log_end;
    MirroredPartitionStatus& status = out.partitions.at(static_cast<size_t>(copy.key.partition.v));
    status.leader_epoch = copy.epoch.v;
    status.end = std::min(offsets->high_watermark, copy.position.next).v;
    status.source_end = copy.source_end.v;
    status.followed_ms = followed_ms(copy);
    status.lag_ms =
        is_current ? 0 : std::max<int64_t>(time.wall_ms - std::max(status.followed_ms, copy.began_ms), 0);
    status.aborted = copy.aborted.value_or(0);
    status.is_settled = is_stable && copy.topic->phase_revision == topic.phase_revision &&
                        (topic.phase == meta::MirrorPhase::sealing ? copy.aborted.has_value()
                         : topic.awaits_comparison() ? copy.is_at_switch
                                                     : is_current || !copies_records(topic.phase));

    const bool is_quiet = is_current && time.wall_ms - copy.target_ms > kCopyCurrentMs &&
                          offsets->high_watermark == offsets->log_end;
    std::string_view problem = copy.problem;
    if (is_quiet && copy.is_source_stable && !is_stable)
      problem = "the source has ended a transaction whose marker it no longer has";
    // This holds back a promotion until another replica leads, or the topic is stopped.
    if (has_damage_that_matters(copy)) problem = kCopyIsDamaged;
    if (out.problem.empty() && !problem.empty())
      out.problem = fmt::format("partition {}: {}", copy.key.partition.v, problem);
  }
}

// --- which partitions are fetched ---

void RecordCopy::detach(Copy& copy) {
  copy.followed_ms = followed_ms(copy);
  copy.is_answered = false;
  if (copy.fetcher != nullptr) std::exchange(copy.fetcher, nullptr)->session.remove(copy.key);
}

void RecordCopy::wait(Copy& copy, int64_t ms, std::string problem) {
  detach(copy);
  copy.problem = std::move(problem);
  waiting_[copy.key] = now().mono_ms + ms;
  if (ms > 0 || std::exchange(has_short_wait_, true)) return;
  loop().call_after(kCopyShortWaitMs, guarded([this] {
                      has_short_wait_ = false;
                      attach_due();
                    }));
}

void RecordCopy::attach_due() {
  const int64_t now_ms = now().mono_ms;
  for (const auto& [key, due_ms] : std::exchange(waiting_, {})) {
    if (!copies_.contains(key)) continue;
    if (due_ms > now_ms) waiting_[key] = due_ms;
    if (due_ms <= now_ms) attach(copies_.at(key));
  }
  refresh();
  for (auto& [id, fetcher] : fetchers_) fetch(fetcher);
}

void RecordCopy::attach(Copy& copy) {
  if (copy.fetcher != nullptr || copy.must_stop || !copies_records(copy.topic->phase)) return;
  if (copy.topic->awaits_comparison()) return check_switch(copy);
  // A repaired log leads only after an unclean election, and its horizon then reaches its end.
  if (had_unclean_election(copy)) {
    const auto local = log_with_horizon(copy);
    const auto offsets = copy.partition->offsets({copy.epoch});
    if (!local || !offsets) return wait(copy, kCopyRetryMs);
    if (offsets->log_start < local->ends.log_end && local->horizon.removed_end >= local->ends.log_end)
      return stop(copy, kMayLackRecords);
  }
  if (copy.window_bytes >= kCopyWindowBytes) {
    const auto offsets = copy.partition->offsets({copy.epoch});
    if (!offsets || offsets->high_watermark < copy.awaited)
      return wait(copy,
                  now().wall_ms - copy.target_ms > kCopyCurrentMs && copy.partition->gate().refusal_likely()
                      ? kCopyRetryMs
                      : 0);
  }
  const std::string& name = copy.partition->name().topic;
  const client::TopicInfo* topic = has_metadata_ ? source_.client().view().topic(name) : nullptr;
  const client::PartitionInfo* known =
      topic != nullptr && topic->id == copy.key.topic_id ? topic->partition(copy.key.partition.v) : nullptr;
  if (known == nullptr || known->leader < 0) {
    outdated_topics_.insert(name);
    const ErrorCode code = has_metadata_ ? source_.client().view().topic_error(name) : ErrorCode::none;
    std::string problem = copy.problem;
    if (topic != nullptr) problem = "it has no leader in the source";
    if (code != ErrorCode::none) problem = fmt::format("the source answers {}", error_name(code));
    if (code == ErrorCode::unknown_topic_or_partition)
      problem =
          "the topic was deleted in the source. A promotion keeps the copy as it is, unless you delete it";
    return wait(copy, 1, source_problem_.empty() ? problem : source_problem_);
  }
  if (copy.position.next == Offset(0) && copy.topic->initial_end(copy.key.partition) == kNoOffset)
    return wait(copy, kCopyRetryMs, "the source has not said yet where it ends");
  copy.source_epoch = known->leader_epoch;
  copy.fetcher = &fetchers_.try_emplace(known->leader, Fetcher{known->leader}).first->second;
  put_position(copy);
}

void RecordCopy::read_position(Copy& copy) {
  if (const auto local = copy.partition->as_follower().local_log())
    copy.position = {local->ends.log_end, local->last_epoch};
}

// A log at rest does not know how far it has been compacted. The result is empty until it has been opened.
std::optional<replica::LocalLog> RecordCopy::log_with_horizon(const Copy& copy) {
  const auto local = copy.partition->as_follower().local_log();
  const auto offsets = copy.partition->offsets({copy.epoch});  // its start includes the tiered records
  if (!local || (offsets && offsets->log_start == local->ends.log_end)) return local;
  if (!copy.partition->gate().wake(loop(), [](const Status&) {})) return std::nullopt;
  return copy.partition->as_follower().local_log();
}

// After `reverse`, the log can still get markers until its transactions have ended. It must then end exactly where the source's copy of it
// had ended: a shorter one may lack tombstones that the source has removed since.
void RecordCopy::check_switch(Copy& copy) {
  const meta::MirroredTopic& topic = *copy.topic;
  const auto number = static_cast<size_t>(copy.key.partition.v);
  const auto offsets = copy.partition->offsets({copy.epoch});
  if (!offsets || offsets->high_watermark < offsets->log_end) return wait(copy, kCopyRetryMs);
  if (offsets->last_stable < offsets->log_end)
    return wait(copy, kCopyRetryMs, "it waits for the end of a transaction that was begun in this cluster");
  if (number >= std::min(topic.ends.size(), topic.own_epochs.size()))
    return stop(copy, "it was added here after the switch");
  const auto local = log_with_horizon(copy);
  if (!local) return wait(copy, kCopyRetryMs);
  if (local->ends.log_end.v > topic.ends[number] || local->last_epoch.v >= topic.own_epochs[number])
    return stop(copy, reason_of_own_records(topic));
  if (local->ends.log_end.v < topic.ends[number])
    return stop(copy,
                fmt::format("this cluster has lost records: it ends at offset {}, and the switch was at {}",
                            local->ends.log_end.v, topic.ends[number]));
  // The gap of a repair looks like compaction, but a repaired log leads only after an unclean election.
  const bool may_have_gaps = copy.partition->config()->log.compact_policy && !had_unclean_election(copy);
  if (!may_have_gaps && local->horizon.compacted_end > offsets->log_start)
    return stop(copy,
                "an earlier compaction or repair here may have deleted records that the source still has");
  read_position(copy);
  copy.problem.clear();
  copy.is_at_switch = true;
}

void RecordCopy::put_position(Copy& copy) {
  SourceSession::Position position;
  position.partition = copy.key.partition.v;
  // A replaced leader, whose log may be shorter than the copy, rejects this epoch.
  position.current_leader_epoch = std::max(copy.source_epoch, copy.position.last_epoch.v);
  position.fetch_offset = std::max(copy.position.next, copy.first).v;
  position.last_fetched_epoch = copy.position.last_epoch.v;
  position.partition_max_bytes = kCopyPartitionBytes;
  copy.fetcher->session.put(copy.key, position);
}

void RecordCopy::refresh() {
  if (outdated_topics_.empty() || now().mono_ms < next_refresh_ms_) return;
  next_refresh_ms_ = INT64_MAX;
  const std::set<std::string> topics = std::exchange(outdated_topics_, {});
  source_.refresh(*mirror_, std::vector(topics.begin(), topics.end()), [this](const Status& refreshed) {
    next_refresh_ms_ = now().mono_ms + (refreshed ? 1 : 5) * kCopyRetryMs;
    has_metadata_ = has_metadata_ || refreshed.ok();
    source_problem_ = refreshed ? "" : text_of_error(refreshed.error());
  });
}

// --- fetches ---

void RecordCopy::fetch(Fetcher& fetcher) {
  const Now asked = now();
  if (fetcher.is_busy || fetcher.session.partitions().empty()) return;
  fetcher.is_busy = true;
  const auto again = guarded([this, &fetcher] {
    fetcher.is_busy = false;
    fetch(fetcher);
  });
  const int64_t rate = mirror_->bytes_per_second;
  if (const int64_t pause_ms =
          std::max(fetcher.idle_until_ms, rate > 0 ? throttled_until_us_ / 1'000 : 0) - asked.mono_ms;
      pause_ms > 0) {
    loop().call_after(std::min(pause_ms, kCopyRetryMs), again);
    return;
  }
  wire::FetchRequest request = fetcher.session.next_request();
  request.max_wait_ms = has_short_wait_ ? kCopyShortWaitMs : kCopyWaitMs;
  request.min_bytes = 1;
  request.max_bytes = static_cast<int32_t>(rate > 0 ? std::min(rate, kCopyFetchBytes) : kCopyFetchBytes);
  source_.client().call<wire::FetchRequest>(
      client::Target::broker(fetcher.broker, client::Purpose::fetch), std::move(request),
      {.timeout_ms = kCopyFetchMs, .once = true}, nullptr,
      [this, &fetcher, asked, again](const Result<wire::FetchResponse>& response) {
        on_fetched(fetcher, asked, response);
        again();
      });
}

void RecordCopy::on_fetched(Fetcher& fetcher, Now asked, const Result<wire::FetchResponse>& response) {
  if (!response || response->error_code != 0) {
    const Error error = response ? Error(error_from_wire(response->error_code), "") : response.error();
    fetcher.session.reset();
    while (!fetcher.session.partitions().empty()) {
      Copy& copy = copies_.at(fetcher.session.partitions().begin()->first);
      source_.client().forget_topic(copy.partition->name().topic);
      wait(copy, 1, text_of_error(error));
    }
    return;
  }
  // Over its quota, Kafka sends an empty response instead of the one that it had prepared (KIP-219).
  if (response->throttle_time_ms > 0)
    fetcher.idle_until_ms = now().mono_ms + std::min<int64_t>(response->throttle_time_ms, kCopyFetchMs);
  fetcher.session.on_response(response->session_id);
  std::vector<Key> out_of_range;
  int64_t bytes = 0;
  for (const auto& topic : response->responses) {
    for (const Answer& answer : topic.partitions) {
      const Key key{topic.topic_id, PartitionId(answer.partition_index)};
      bytes += std::ssize(answer.records.view);
      if (!fetcher.session.was_sent(key)) continue;
      if (error_from_wire(answer.error_code) == ErrorCode::offset_out_of_range) {
        out_of_range.push_back(key);
      } else {
        on_answer(copies_.at(key), answer, asked);
      }
    }
  }
  if (!out_of_range.empty()) ask_for_starts(out_of_range);
  if (response->throttle_time_ms == 0) fetcher.asked = asked;
  if (mirror_->bytes_per_second > 0)
    throttled_until_us_ =
        std::max(throttled_until_us_, asked.mono_ms * 1'000) + bytes * 1'000'000 / mirror_->bytes_per_second;
}

void RecordCopy::on_answer(Copy& copy, const Answer& answer, Now asked) {
  if (answer.error_code != 0) {
    source_.client().forget_topic(copy.partition->name().topic);
    return wait(copy, 1,
                fmt::format("the source answers {}", error_name(error_from_wire(answer.error_code))));
  }
  if (answer.diverging_epoch.end_offset >= 0)
    return stop(copy, fmt::format("the source has lost records that the copy has, probably in an unclean "
                                  "election. Its leader epoch {} ends at offset {}, and the copy at {}",
                                  answer.diverging_epoch.epoch, answer.diverging_epoch.end_offset,
                                  copy.position.next.v));
  copy.followed_ms = followed_ms(copy);
  copy.source_end = Offset(answer.high_watermark);
  copy.is_source_stable = answer.last_stable_offset == answer.high_watermark;

  Bytes filler;  // for a source that has deleted all its records
  if (answer.records.view.empty() && copy.position.next < copy.first && copy.source_end == copy.first)
    filler = log::filler_batch(copy.first - 1, copy.first, LeaderEpoch(0), -1);
  if (const ByteView records = filler.empty() ? ByteView(answer.records.view) : ByteView(filler);
      !records.empty()) {
    copy.is_answered = false;
    const auto woken = [this, key = copy.key](const Status&) {
      waiting_[key] = 0;
      attach_due();
    };
    if (!copy.partition->gate().awake_for(loop()) && !copy.partition->gate().wake(loop(), guarded(woken)))
      return wait(copy, kMirrorCallMs);
    if (copy.position.next == Offset(0)) copy.first_fetch_ms = asked.wall_ms;
    const Status appended = append(copy, records);
    if (appended.code() == ErrorCode::offset_out_of_range) return stop(copy, appended.error().message);
    if (appended.code() == ErrorCode::unsupported_for_message_format)
      return stop(copy, "the source has records in the format of Kafka 0.10 or earlier");
    if (!appended) return wait(copy, 5 * kCopyRetryMs, text_of_error(appended.error()));
    put_position(copy);
  }
  copy.is_answered = true;
  copy.problem.clear();
  if (copy.position.next >= copy.target) {
    copy.followed_ms = std::max(copy.followed_ms, std::exchange(copy.target_ms, asked.wall_ms));
    copy.target = copy.source_end;
  }

  const auto offsets = copy.partition->offsets({copy.epoch});
  if (!offsets) return wait(copy, kCopyRetryMs);
  const Offset start =
      std::min(mirror_->follows_start ? Offset(answer.log_start_offset) : copy.first, copy.position.next);
  if (start > offsets->log_start) new_starts_[copy.key] = start;
  if (copy.window_bytes < kCopyWindowBytes) return;
  if (offsets->high_watermark < copy.awaited) return wait(copy, 0);
  copy.awaited = copy.position.next;
  copy.window_bytes = 0;
}

// The error is offset_out_of_range if the source does not continue the copy.
Status RecordCopy::append(Copy& copy, ByteView records) {
  const bool is_empty = copy.position.next == Offset(0);
  const Now time = now();
  SourceBatches batches(records, copy.position, copy.epoch);
  while (true) {
    TRY_ASSIGN(const ByteView part, batches.take());
    if (part.empty()) return {};
    if (batches.was_compacted() && !is_empty && may_lack_tombstones(copy))
      return Error(ErrorCode::offset_out_of_range, kMissedTombstones);
    TRY(copy.partition->mirror().append(part, copy.position.next, copy.epoch, loop(), time));
    copy.position = batches.end();
    copy.window_bytes += part.size();
  }
}

// Kafka does not say on which side the offset is out of range.
void RecordCopy::ask_for_starts(const std::vector<Key>& keys) {
  std::map<client::TopicPartition, int64_t> wanted;
  std::map<Key, Offset> rejected;
  for (const Key& key : keys) {
    Copy& copy = copies_.at(key);
    wanted[{copy.partition->name().topic, key.partition.v}] = client::kEarliest;
    rejected[key] = copy.position.next;
    wait(copy, kMirrorCallMs);
  }
  client::list_offsets(
      source_.client(), wanted, false, 0, guarded([this, rejected](const auto& starts) {
        for (const auto& [key, next] : rejected) {
          if (!starts || !copies_.contains(key)) continue;
          Copy& copy = copies_.at(key);
          const auto found = starts->find({copy.partition->name().topic, key.partition.v});
          if (found == starts->end() || found->second.error != ErrorCode::none ||
              copy.position.next != next || !copies_records(copy.topic->phase))
            continue;
          const Offset start(found->second.offset);
          if (next == Offset(0) && had_unclean_election(copy)) {
            stop(copy, kMayLackRecords);  // it may have had the records that the source has deleted
          } else if (next == Offset(0) && start <= copy.topic->initial_end(key.partition)) {
            wait(copy, std::exchange(copy.first, start) == start ? kCopyRetryMs : 0);
          } else if (start > next) {
            stop(copy, fmt::format("the source has deleted the offsets {} to {} before they were copied",
                                   next.v, start.v - 1));
          } else {
            stop(copy, fmt::format("the source has lost records that the copy has: it ends before offset {}",
                                   next.v));
          }
        }
      }));
}

}  // namespace millrace::broker
