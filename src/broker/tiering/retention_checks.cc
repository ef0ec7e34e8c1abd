#include "broker/tiering/retention_checks.h"

#include "broker/request/view_publisher.h"

namespace millrace::broker {
namespace {

constexpr size_t kChecksAtOnce = 4;
constexpr int64_t kCheckManifestMs = 60'000;
constexpr int64_t kCheckRetryMs = 2'000;
// A single failure is normal if the total retention has just deleted the object.
constexpr int kCheckFailuresUntilProblem = 3;

Status has_a_byte(const Slice& bytes) {
  return bytes.empty() ? Error(ErrorCode::corrupt, "it is too short") : Status();
}

}  // namespace

void RetentionChecks::request(const PartitionRef& partition, Offset end, Done done) {
  const meta::TierKey key = tier_key_of(*partition);
  if (end == kNoOffset) return void(checks_.erase(key));
  CheckRef& check = checks_[key];
  if (!check || check->partition != partition) {
    check = std::make_shared<Check>(Check{partition, partition->usage().offsets.local_start, end});
    queue_.push_back(check);
  }
  check->end = std::min(check->end, end);
  check->done = std::move(done);
  start_next();
}

void RetentionChecks::report(std::map<std::string, TieredTopic>& topics) const {
  for (const auto& [key, check] : checks_) {
    const auto topic = topics.find(check->partition->name().topic);
    if (check->failures >= kCheckFailuresUntilProblem && topic != topics.end() &&
        topic->second.problem.empty())
      topic->second.problem = check->problem;
  }
}

/// Null if the check is no longer needed.
meta::TierRef RetentionChecks::state_of(const Check& check) const {
  const meta::TierKey key = tier_key_of(*check.partition);
  const meta::Partition* known = views_.image().partition(key.topic_id, key.partition);
  const auto config = check.partition->config();
  const bool is_needed = known != nullptr && known->leader == config_.node_id && config->tiering &&
                         config->tier && config->tier->start < check.end && check.end <= config->tier->end;
  return is_needed ? config->tier : nullptr;
}

void RetentionChecks::start_next() {
  while (!queue_.empty() && !stopping_ && running_ < kChecksAtOnce) {
    const CheckRef check = queue_.front().lock();
    queue_.pop_front();
    if (!check) continue;
    if (const meta::TierRef state = state_of(*check)) {
      ++running_;
      find_next_object(check, state);
    } else {
      checks_.erase(tier_key_of(*check->partition));
    }
  }
}

void RetentionChecks::find_next_object(const CheckRef& check, const meta::TierRef& state) {
  check->next = std::max(check->next, state->start);
  if (check->next >= check->end) return probe(check, state->manifest, state->end);
  const auto block = std::make_shared<Result<tier::Extent>>(tier::kPending);
  const auto find = [this, check, state, block](const tier::WaiterRef& waiter) -> Status {
    TRY_ASSIGN(*block,
               tier::RemoteLog(*env_.remote, *state, check->end, waiter).last_block_in_piece(check->next));
    return {};
  };
  tier::retry_while_pending(
      *env_.control_loop, kCheckManifestMs, find, [this, check, block](const Status& found) {
        found ? probe(check, (*block)->range, (*block)->end) : end_turn(check, found, false);
      });
}

// Not through the cache, which may have an object that the store has lost.
void RetentionChecks::probe(const CheckRef& check, const meta::ObjectRange& range, Offset range_end) {
  const bool is_manifest = check->next >= check->end;
  const auto on_read = [this, check, key = range.key, range_end, is_manifest](const Result<Slice>& read) {
    if (read) {
      check->next = range_end;
      return end_turn(check, {}, is_manifest);
    }
    std::string why = fmt::format("the object {} cannot be read: {}", key, read.error().message);
    if (tier::is_lost(read.code()))
      why += fmt::format(" (this affects records before offset {})", range_end.v);
    end_turn(check, Error(read.code(), why), false);
  };
  env_.remote->store.get(range.key, range.position + range.size - 1, 1, has_a_byte, *env_.control_loop,
                         on_read);
}

void RetentionChecks::end_turn(const CheckRef& check, const Status& status, bool is_complete) {
  check->failures = status ? 0 : std::min(check->failures + 1, kCheckFailuresUntilProblem);
  if (!status)
    check->problem = fmt::format("{} keeps its records on the disks beyond the local retention, because {}",
                                 check->partition->name().text(), status.error().message);
  const auto next_turn = [this, weak = std::weak_ptr(check), is_complete] {
    const CheckRef wanted = weak.lock();
    if (!wanted || stopping_) return;
    if (!is_complete) {
      queue_.push_back(wanted);
      return start_next();
    }
    checks_.erase(tier_key_of(*wanted->partition));
    wanted->done(wanted->end);
  };
  env_.control_loop->call_after(status ? 0 : kCheckRetryMs, next_turn);
  env_.control_loop->post([this] {
    --running_;
    start_next();
  });
}

}  // namespace millrace::broker
