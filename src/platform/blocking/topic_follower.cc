#include "platform/blocking/topic_follower.h"

#include <algorithm>
#include <chrono>

#include "client/admin/topics/records.h"
#include "platform/blocking/consumer.h"
#include "platform/blocking/without_exceptions.h"

namespace millrace::blocking {

namespace {

constexpr int64_t kFollowPollMs = 1'000;
constexpr int64_t kFollowRetryMs = 200;
constexpr int64_t kFollowMetadataAgeMs = 30'000;

// A fetch from a leader that has stopped answering would end only at its timeout.
bool same_leaders(const client::TopicInfo& a, const client::TopicInfo& b) {
  return std::equal(a.partitions.begin(), a.partitions.end(), b.partitions.begin(), b.partitions.end(),
                    [](const auto& x, const auto& y) { return x.leader == y.leader; });
}

}  // namespace

TopicFollower::TopicFollower(const Session& session, std::string topic, Events events)
    : session_(session.sibling()),
      topic_(std::move(topic)),
      events_(std::move(events)),
      thread_([this] { run(); }) {}

TopicFollower::~TopicFollower() {
  stop();
}

void TopicFollower::stop() {
  {
    const std::lock_guard lock(mutex_);
    session_->cancel();
  }
  changed_.notify_all();
  if (thread_.joinable()) thread_.join();
}

void TopicFollower::run() {
  while (true) {
    const Status ended = without_exceptions([this] { return follow(); });
    if (session_->cancelled()) return;
    if (ended.ok()) continue;
    if (std::exchange(reported_, ended.code()) != ended.code() && events_.on_error)
      events_.on_error(ended.error());
    // After an exception, a batch may be applied in part.
    if (ended.code() == ErrorCode::offset_out_of_range || ended.code() == ErrorCode::internal) reset();
    if (!session_->pause(kFollowRetryMs).ok()) return;
  }
}

void TopicFollower::reset() {
  if (applied_.empty()) return;
  {
    const std::lock_guard lock(mutex_);
    caught_up_ = false;
    applied_.clear();
  }
  events_.on_reset();
}

Status TopicFollower::follow() {
  TRY_ASSIGN(const client::TopicInfo topic, current_topic(0));
  if (topic.id != topic_id_) reset();
  TRY_ASSIGN(Offsets positions, offsets_of(topic, client::kEarliest, 0));
  TRY_ASSIGN(const Offsets ends, offsets_of(topic, client::kLatest, 0));
  for (const auto& [where, offset] : applied_) positions[where] = offset;
  Consumer consumer(*session_,
                    {.read_committed = true, .start = client::StartAt::fail, .same_topic_id = topic.id});
  consumer.assign(positions);
  for (int64_t checked_ms = session_->mono_ms();;) {
    std::unique_lock lock(mutex_);
    topic_id_ = topic.id;
    applied_ = positions;
    const bool catches_up = reached(ends) && !caught_up_.exchange(true);
    lock.unlock();
    if (catches_up && events_.on_caught_up) events_.on_caught_up();
    changed_.notify_all();

    const bool old = session_->mono_ms() - checked_ms > kFollowMetadataAgeMs;
    if (old) checked_ms = session_->mono_ms();
    TRY_ASSIGN(const client::TopicInfo now, old ? current_topic(0) : session_->topic(topic_));
    if (now.id != topic.id || !same_leaders(now, topic)) return {};

    TRY_ASSIGN(const auto batches, consumer.poll(kFollowPollMs));
    reported_ = ErrorCode::none;
    for (const client::FetchedBatch& batch : batches) {
      events_.on_batch(batch);
      if (!std::exchange(restart_, false)) continue;
      reset();
      return {};
    }
    positions = consumer.positions();
  }
}

Result<client::TopicInfo> TopicFollower::current_topic(int64_t timeout_ms) {
  return session_->wait<client::TopicInfo>([&](auto done) {
    session_->client().forget_topic(topic_);
    session_->client().with_topic(topic_, false, timeout_ms, std::move(done));
  });
}

Result<TopicFollower::Offsets> TopicFollower::offsets_of(const client::TopicInfo& topic, int64_t timestamp,
                                                         int64_t timeout_ms) {
  client::Partitions partitions;
  for (const client::PartitionInfo& p : topic.partitions) partitions.push_back({topic_, p.id});
  // The high watermark: an open transaction holds the last stable offset below acknowledged records.
  return client::log_offsets(*session_, partitions, timestamp, false, timeout_ms);
}

bool TopicFollower::reached(const Offsets& ends) const {
  return std::ranges::all_of(ends, [this](const auto& end) {
    const auto at = applied_.find(end.first);
    return at != applied_.end() && at->second >= end.second;
  });
}

Status TopicFollower::wait_until(const std::function<bool()>& condition, int64_t timeout_ms) {
  std::unique_lock lock(mutex_);
  changed_.wait_for(lock, std::chrono::milliseconds(timeout_ms),
                    [&] { return condition() || session_->cancelled(); });
  if (condition()) return {};
  return Error(session_->cancelled() ? ErrorCode::cancelled : ErrorCode::timed_out,
               "topic " + topic_ + " has not been read far enough");
}

Status TopicFollower::wait_for(int32_t partition, int64_t next_offset, int64_t timeout_ms) {
  const Offsets ends{{{topic_, partition}, next_offset}};
  return wait_until([&] { return reached(ends); }, timeout_ms);
}

Status TopicFollower::sync(int64_t timeout_ms) {
  const int64_t deadline_ms = session_->mono_ms() + timeout_ms;
  const auto left_ms = [&] { return std::max<int64_t>(1, deadline_ms - session_->mono_ms()); };
  TRY_ASSIGN(const client::TopicInfo topic, current_topic(left_ms()));
  TRY_ASSIGN(const Offsets ends, offsets_of(topic, client::kLatest, left_ms()));
  return wait_until([&] { return topic_id_ == topic.id && reached(ends); }, left_ms());
}

}  // namespace millrace::blocking
