#include "client/consumer.h"

#include <algorithm>

namespace millrace::client {
namespace {

constexpr int64_t kCommitTimeoutMs = 10'000;
constexpr int64_t kEndOffsetAgeMaxMs = 100;

}  // namespace

Consumer::Consumer(Client& client, ConsumerOptions options) : client_(client), options_(std::move(options)) {}

Consumer::~Consumer() {
  if (poll_.timer != 0) client_.loop().cancel(poll_.timer);
  if (commit_timer_ != 0) client_.loop().cancel(commit_timer_);
}

void Consumer::assign(const std::map<TopicPartition, int64_t>& offsets) {
  reassign(partitions(), offsets);
}

void Consumer::enlarge_fetches(int32_t factor) {
  options_.fetch_bytes_max *= factor;
  options_.partition_bytes_max *= factor;
  options_.buffered_bytes_max *= static_cast<size_t>(factor);
  for (auto& [where, p] : partitions_) p.bytes_max = std::max(p.bytes_max, options_.partition_bytes_max);
}

void Consumer::reassign(const Partitions& removed, const std::map<TopicPartition, int64_t>& added) {
  remove_partitions(removed);
  active_ms_ = client_.now_ms();
  for (const auto& [where, offset] : added) set_position(partitions_[where], std::max(offset, kEarliest));
  has_assignment_ = true;
  pump();
}

void Consumer::subscribe(GroupOptions group, RebalanceListener listener) {
  ASSERT(member_ == nullptr);
  listener_ = std::move(listener);
  GroupMember::Events events;
  events.on_giving_up = [this](const Partitions& revoked, auto ready) { give_up(revoked, std::move(ready)); };
  events.on_lost = [this](std::function<void()> ready) {
    const Partitions lost = partitions();
    remove_partitions(lost);
    if (lost.empty() || !listener_.on_lost) return ready();
    listener_.on_lost(lost, std::move(ready));
  };
  events.on_assigned = [this](const Partitions& added) { add_partitions(added); };
  events.on_failed = [this](Error why) { fail(std::move(why)); };
  member_ = std::make_unique<GroupMember>(client_, std::move(group), std::move(events));
  member_->start();
  arm_commit();
}

void Consumer::add_partitions(const Partitions& added) {
  ++assignment_;
  has_assignment_ = true;
  for (const TopicPartition& where : added) {
    set_position(partitions_[where], kCommitted);
    // The group's leader may know partitions that were created after this client's last Metadata response.
    const TopicInfo* topic = client_.view().topic(where.topic);
    if (topic != nullptr && topic->partition(where.partition) == nullptr) client_.forget_topic(where.topic);
  }
  const std::weak_ptr<void> life = life_;
  if (!added.empty() && listener_.on_assigned) listener_.on_assigned(added);
  if (!life.expired()) pump();
}

// Records that the reader has not finished are read again by the next owner of their partition.
void Consumer::give_up(const Partitions& revoked, std::function<void()> ready) {
  for (const TopicPartition& where : revoked) {
    partitions_[where].revoked = true;
    drop_prefetched(partitions_[where]);
  }
  const auto outdated = [this, life = std::weak_ptr<void>(life_), mine = assignment_] {
    return life.expired() || mine != assignment_;
  };
  const auto release = [this, outdated, revoked, ready = std::move(ready)](const Status&) {
    if (outdated()) return;
    remove_partitions(revoked);
    ready();
  };
  const auto commit_and_release = [this, outdated, release] {
    if (outdated()) return;
    if (!options_.commit) return release({});
    commit(release);
  };
  pump_later(0);  // there may be room for other partitions now
  if (revoked.empty() || !listener_.on_revoked) return commit_and_release();
  listener_.on_revoked(revoked, commit_and_release);
}

void Consumer::remove_partitions(const Partitions& removed) {
  ++assignment_;
  for (const TopicPartition& where : removed) partitions_.erase(where);
  has_assignment_ = !partitions_.empty();
}

void Consumer::drop_prefetched(Partition& p) {
  p.fetch_offset = p.position();
  p.ready.clear();
  p.ready_bytes = 0;
  p.connections = 0;
  if (options_.stops_at_gaps) p.reset_to = -1;
  p.version = ++last_version_;
  p.busy = false;
}

void Consumer::set_position(Partition& p, int64_t offset) {
  drop_prefetched(p);
  p.begun_at = p.fetch_offset = std::max<int64_t>(offset, -1);
  p.look_up = offset < 0 ? std::optional(offset) : std::nullopt;
  p.commit_start = false;
  p.reset_to = -1;
  p.bytes_max = options_.partition_bytes_max;
  if (p.done_with > offset) p.done_with = -1;
}

Status Consumer::seek(const TopicPartition& where, int64_t offset) {
  const auto found = partitions_.find(where);
  if (found == partitions_.end())
    return Error(ErrorCode::invalid_argument, to_string(where) + " is not assigned");
  if (offset < kEarliest) return Error(ErrorCode::invalid_argument, "the offset is negative");
  set_position(found->second, offset);
  pump_later(0);
  return {};
}

// Prefetched records are dropped: they could fill the buffer and stop the other partitions.
void Consumer::pause(const Partitions& which) {
  for (const TopicPartition& where : which) {
    const auto found = partitions_.find(where);
    if (found == partitions_.end() || found->second.paused) continue;
    found->second.paused = true;
    drop_prefetched(found->second);
  }
  pump_later(0);
}

void Consumer::resume(const Partitions& which) {
  for (const TopicPartition& where : which) {
    if (const auto found = partitions_.find(where); found != partitions_.end()) found->second.paused = false;
  }
  pump_later(0);
}

void Consumer::poll(int64_t wait_ms, size_t records_max, Done<std::vector<ConsumedRecord>> done) {
  const auto copy = [done = std::move(done)](Result<std::vector<FetchedBatch>> batches) {
    if (!batches.ok()) return done(std::move(batches).error());
    done(copy_records(*batches));
  };
  start_poll(wait_ms, {.done = copy, .records_max = records_max});
}

void Consumer::poll_batches(int64_t wait_ms, size_t records_max, Done<std::vector<FetchedBatch>> done) {
  start_poll(wait_ms, {.done = std::move(done), .records_max = records_max, .ends_at_gap = true});
}

Result<std::vector<FetchedPartition>> Consumer::take_fetched(const Partitions& which) {
  if (failed_) return *failed_;
  std::vector<FetchedPartition> out;
  for (const TopicPartition& where : which) {
    ASSERT(partitions_.contains(where));
    Partition& p = partitions_[where];
    p.awaited = p.ready.empty();
    out.push_back({{std::move_iterator(p.ready.begin()), std::move_iterator(p.ready.end())},
                   p.fetch_offset,
                   p.end_offset,
                   std::exchange(p.reset_to, -1)});
    if (p.awaited) continue;
    active_ms_ = client_.now_ms();
    // The partition was not fetched while these records waited, at most since the previous ones were taken.
    if (active_ms_ - p.taken_ms > kEndOffsetAgeMaxMs && p.fetch_offset >= p.end_offset) p.end_offset = -1;
    p.taken_ms = active_ms_;
    p.ready.clear();
    p.ready_bytes = 0;
  }
  pump();
  return out;
}

void Consumer::start_poll(int64_t wait_ms, Poll request) {
  ASSERT(!poll_.done && request.records_max > 0);
  poll_ = std::move(request);
  poll_.timer = client_.loop().call_after(wait_ms, [this] {
    poll_.timer = 0;
    wake();
  });
  answer_poll();
}

void Consumer::wake() {
  end_poll(std::vector<FetchedBatch>{});
}

void Consumer::end_poll(Result<std::vector<FetchedBatch>> result) {
  if (!poll_.done) return;
  const Poll ended = std::exchange(poll_, {});
  if (ended.timer != 0) client_.loop().cancel(ended.timer);
  advanced_ = false;
  ended.done(std::move(result));
}

void Consumer::answer_poll() {
  if (!poll_.done) return;
  std::vector<FetchedBatch> out;
  size_t room = poll_.records_max;
  auto at = partitions_.upper_bound(last_given_);
  for (size_t seen = 0; seen < partitions_.size() && room > 0; ++seen, ++at) {
    if (at == partitions_.end()) at = partitions_.begin();
    Partition& p = at->second;
    while (!p.ready.empty() && room > 0) {
      FetchedBatch& next = p.ready.front();
      const size_t count = std::min(room, next.records.size());
      out.emplace_back(next).records = next.records.first(count);
      next.records = next.records.subspan(count);
      next.after_reconnect = false;
      room -= count;
      if (!next.records.empty()) break;
      p.ready_bytes -= next.storage_bytes;
      p.ready.pop_front();
    }
  }
  if (out.empty()) {
    if (failed_) return end_poll(*failed_);
    if (advanced_ && poll_.ends_at_gap) wake();
    return;
  }
  last_given_ = out.back().where;
  const std::weak_ptr<void> life = life_;
  end_poll(std::move(out));
  if (!life.expired()) pump();
}

// The poll is answered later, because its callback may destroy the consumer.
void Consumer::fail(Error why) {
  if (failed_ || closed_) return;
  failed_ = std::move(why);
  if (options_.on_fetched) options_.on_fetched();
  client_.loop().post([this, life = std::weak_ptr<void>(life_)] {
    if (!life.expired()) answer_poll();
  });
}

Partitions Consumer::partitions() const {
  Partitions out;
  for (const auto& [where, p] : partitions_) out.push_back(where);
  return out;
}

bool Consumer::assigned() const {
  return has_assignment_ &&
         std::ranges::all_of(partitions_, [](const auto& entry) { return entry.second.fetch_offset >= 0; });
}

std::map<TopicPartition, int64_t> Consumer::positions() const {
  std::map<TopicPartition, int64_t> out;
  for (const auto& [where, p] : partitions_) {
    if (p.fetch_offset >= 0) out[where] = p.position();
  }
  return out;
}

std::map<TopicPartition, int64_t> Consumer::gaps() const {
  std::map<TopicPartition, int64_t> out;
  for (const auto& [where, p] : partitions_) {
    if (p.reset_to >= 0 && p.ready.empty()) out[where] = p.reset_to;
  }
  return out;
}

void Consumer::done_with(const std::map<TopicPartition, int64_t>& next_offsets) {
  for (const auto& [where, next] : next_offsets) {
    const auto found = partitions_.find(where);
    if (found == partitions_.end()) continue;
    Partition& p = found->second;
    if (p.fetch_offset >= 0 && next >= p.begun_at) p.done_with = next;
  }
}

void Consumer::commit(std::function<void(Status)> done) {
  std::map<TopicPartition, int64_t> offsets;
  for (const auto& [where, p] : partitions_) {
    if (p.done_with >= 0 && p.done_with != p.committed) offsets[where] = p.done_with;
  }
  if (member_ == nullptr || offsets.empty()) return done({});
  const auto committed = [this, life = std::weak_ptr<void>(life_), offsets, mine = assignment_,
                          done = std::move(done)](const Result<std::map<TopicPartition, ErrorCode>>& result) {
    if (life.expired()) return;
    const Status status = status_of_commit(result);
    if (status.ok() && mine == assignment_) {
      for (const auto& [where, offset] : offsets) partitions_[where].committed = offset;
    }
    done(status);
  };
  // A cooperative member also commits while its JoinGroup occupies the group's connection.
  commit_offsets(client_, member_->identity(), offsets, kCommitTimeoutMs, committed,
                 member_->cooperative() ? Purpose::general : Purpose::group);
}

void Consumer::arm_commit() {
  if (!options_.commit) return;
  commit_timer_ =
      client_.loop().call_after(options_.commit_interval_ms, [this, life = std::weak_ptr<void>(life_)] {
        commit_timer_ = 0;
        if (closed_ || failed_) return;
        // After a failure the next commit includes the same offsets, or the membership ends.
        commit([this, life](Status) {
          if (!life.expired() && !closed_) arm_commit();
        });
      });
}

void Consumer::close(std::function<void(Status)> done) {
  ASSERT(!closed_);
  closed_ = true;
  end_poll(Error(ErrorCode::closed, "the consumer was closed"));
  if (member_ == nullptr) return done({});
  const auto leave = [this, life = std::weak_ptr<void>(life_), done = std::move(done)](Status committed) {
    if (life.expired()) return;
    const auto outcome = std::make_shared<Status>(std::move(committed));
    member_->leave([outcome, done] { done(std::move(*outcome)); });
  };
  if (!options_.commit) return leave({});
  commit(leave);
}

}  // namespace millrace::client
