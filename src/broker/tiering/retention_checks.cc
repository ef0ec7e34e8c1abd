#include "broker/tiering/retention_checks.h"

#include "broker/request/view_publisher.h"
#include "broker/tiering/tier_commit.h"

namespace millrace::broker {
namespace {

constexpr size_t kChecksAtOnce = 4;
constexpr int64_t kCheckManifestMs = 60'000;
constexpr int64_t kCheckRetryMs = 2'000;
// A short wait is normal if the store is busy, or if the total retention has just deleted the object.
constexpr int64_t kCheckLongWaitMs = 15'000;

constexpr size_t kCheckReadBytes = size_t{16} << 20;

Status verify_ranges(const std::vector<meta::ObjectRange>& ranges, const Slice& bytes) {
  for (const meta::ObjectRange& range : ranges) {
    const uint64_t position = range.position - ranges[0].position;
    if (position + range.size > bytes.size()) return Error(ErrorCode::corrupt, "it is too short");
    TRY(tier::verify_range(range, bytes.sub(position, range.size)));
  }
  return {};
}

}  // namespace

void RetentionChecks::request(const PartitionRef& partition, Offset end, Done done) {
  const meta::TierKey key = tier_key_of(*partition);
  if (end == kNoOffset) return void(checks_.erase(key));
  CheckRef& check = checks_[key];
  if (!check || check->partition != partition || !is_current(*check)) {
    check =
        std::make_shared<Check>(Check{partition, end, partition->leader_epoch(), partition->tier_resets()});
    queue_.push_back(check);
  }
  check->end = std::min(check->end, end);
  check->done = std::move(done);
  start_next();
}

void RetentionChecks::report(std::map<std::string, TieredTopic>& topics) const {
  for (const auto& [key, check] : checks_) {
    const auto topic = topics.find(check->partition->name().topic);
    const bool is_delayed = check->has_begun_again || has_waited_long(*check);
    if (!is_delayed || topic == topics.end() || !topic->second.problem.empty()) continue;
    topic->second.problem =
        fmt::format("{} keeps its records on the disks beyond the local retention, because {}",
                    check->partition->name().text(),
                    check->failure.empty() ? "the object store does not answer in time" : check->failure);
  }
}

bool RetentionChecks::has_waited_long(const Check& check) const {
  return check.waits_since_ms && env_.clock->now().mono_ms - *check.waits_since_ms >= kCheckLongWaitMs;
}

bool RetentionChecks::is_current(const Check& check) const {
  const meta::TierKey key = tier_key_of(*check.partition);
  const meta::Partition* known = views_.image().partition(key.topic_id, key.partition);
  return known != nullptr && known->leader == config_.node_id && known->leader_epoch == check.leader_epoch &&
         check.partition->tier_resets() == check.tier_resets;
}

/// Null if the check is no longer needed, or no longer current.
meta::TierRef RetentionChecks::state_of(const Check& check) const {
  if (!is_current(check)) return nullptr;
  const auto config = check.partition->config();
  const bool is_needed =
      config->tiering && config->tier && config->tier->start < check.end && check.end <= config->tier->end;
  return is_needed ? config->tier : nullptr;
}

void RetentionChecks::start_next() {
  while (!queue_.empty() && !stopping_ && running_ < kChecksAtOnce) {
    const CheckRef check = queue_.front().lock();
    queue_.pop_front();
    if (!check) continue;
    if (const meta::TierRef state = state_of(*check)) {
      ++running_;
      take_turn(check, state);
    } else {
      checks_.erase(tier_key_of(*check->partition));
    }
  }
}

void RetentionChecks::take_turn(const CheckRef& check, const meta::TierRef& state) {
  if (!check->waits_since_ms) check->waits_since_ms = env_.clock->now().mono_ms;
  const auto object = std::make_shared<Object>();
  const auto find = [this, check, state, object](const tier::WaiterRef& waiter) -> Status {
    TRY_ASSIGN(*object, next_object(*check, *state, waiter));
    return {};
  };
  tier::retry_while_pending(*env_.control_loop, kCheckManifestMs, find,
                            [this, check, object](const Status& found) {
                              found ? probe(check, *object) : end_turn(check, found, false);
                            });
}

auto RetentionChecks::next_object(const Check& check, const meta::TierState& state,
                                  const tier::WaiterRef& waiter) const -> Result<Object> {
  const tier::RemoteLog log(*env_.remote, state, check.end, waiter);
  const Offset start = std::max(state.start, check.partition->usage().offsets.local_start);
  TRY_ASSIGN(const std::optional<tier::Extent> page, log.first_page_from(std::max(start, check.pages_end)));
  if (page) return Object{Object::Kind::page, {page->range}, page->end};
  const Offset next = std::max(start, check.pieces_end);
  if (next >= check.end) return Object{Object::Kind::manifest, {state.manifest}, state.end};
  TRY_ASSIGN(const std::vector<tier::Extent> blocks, log.adjacent_blocks(next, kCheckReadBytes));
  Object piece{Object::Kind::piece, {}, blocks.back().end};
  for (const tier::Extent& block : blocks) piece.ranges.push_back(block.range);
  return piece;
}

// Not through the cache, which may have an object that the store has lost.
void RetentionChecks::probe(const CheckRef& check, const Object& object) {
  const auto on_read = [this, check, object](const Result<Slice>& read) {
    if (read) {
      if (object.kind == Object::Kind::manifest) return sync_metadata(check);
      (object.kind == Object::Kind::page ? check->pages_end : check->pieces_end) = object.end;
      return end_turn(check, {}, false);
    }
    std::string why =
        fmt::format("the object {} cannot be read: {}", object.ranges[0].key, read.error().message);
    if (tier::is_lost(read.code()))
      why += fmt::format(" (this affects records before offset {})", object.end.v);
    end_turn(check, Error(read.code(), why), false);
  };
  const meta::ObjectRange& first = object.ranges.front();
  const uint64_t size = object.ranges.back().position + object.ranges.back().size - first.position;
  env_.remote->store.get(first.key, first.position, size, std::bind_front(verify_ranges, object.ranges),
                         *env_.control_loop, on_read);
}

// After a pause, this broker may not know yet that the objects which it has found are no longer those of the partition.
void RetentionChecks::sync_metadata(const CheckRef& check) {
  // On a full disk, the entry would wait for the space that this check is to free.
  if (controller_.is_only_voter()) return end_turn(check, {}, true);
  controller_.ask(control::CommitPoints{}, [this, check](const Result<control::CommitPointsReply>& reply) {
    end_turn(check, seen_outcome(reply, views_.image()), true);
  });
}

// What was found before a long wait may be gone by now. So a check keeps its place while its objects are found in time,
// and begins again after a long wait, whether for the store or in the queue.
void RetentionChecks::end_turn(const CheckRef& check, const Status& status, bool is_complete) {
  check->failure = status ? "" : status.error().message;
  const bool is_in_time = status && !has_waited_long(*check);
  if (is_in_time) {
    check->waits_since_ms = env_.clock->now().mono_ms;
  } else if (status) {
    check->pages_end = check->pieces_end = Offset(0);
    check->waits_since_ms.reset();
    check->has_begun_again = true;
  }
  const std::weak_ptr<Check> weak = check;
  if (!is_in_time) {
    env_.control_loop->call_after(kCheckRetryMs, [this, weak] {
      queue_.push_back(weak);
      start_next();
    });
  }
  env_.control_loop->post([this, weak, is_in_time, is_complete] {
    --running_;
    if (const CheckRef wanted = weak.lock(); wanted && is_in_time && !stopping_)
      is_complete ? confirm(wanted) : queue_.push_front(weak);
    start_next();
  });
}

void RetentionChecks::confirm(const CheckRef& check) {
  checks_.erase(tier_key_of(*check->partition));
  if (state_of(*check)) check->done(check->end);
}

}  // namespace millrace::broker
