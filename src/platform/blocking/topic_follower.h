// Reads the committed records of a topic from its start and keeps following it, for state that is built from
// a topic. Has its own thread and connections. Retries after every error, also while the cluster or the topic
// does not exist. Thread-safe.
#pragma once

#include <condition_variable>
#include <mutex>
#include <thread>

#include "client/fetched_batch.h"
#include "platform/blocking/session.h"

namespace millrace::blocking {

class TopicFollower {
 public:
  /// The functions run on the follower's thread, possibly before its constructor has returned.
  struct Events {
    /// Gets every record once, in the order of its partition.
    std::function<void(const client::FetchedBatch&)> on_batch;
    /// The topic was created again or truncated. Discard the state: reading restarts from the beginning.
    std::function<void()> on_reset;
    /// Optional: all records that existed at the start, or at the last reset, have been applied.
    std::function<void()> on_caught_up{};
    /// Optional: reading has failed and will be retried; unknown_topic_or_partition if there is no such topic.
    /// An error that repeats is reported once.
    std::function<void(const Error&)> on_error{};
  };

  TopicFollower(const Session& session, std::string topic, Events events);
  ~TopicFollower();

  /// True from on_caught_up until the next reset.
  bool caught_up() const { return caught_up_; }
  /// Waits until the partition's records before `next_offset` have been applied. Errors: timed_out, cancelled.
  Status wait_for(int32_t partition, int64_t next_offset, int64_t timeout_ms);
  /// Waits until every record that was acknowledged (acks=all) before this call has been applied; that includes
  /// waiting for open transactions. Errors: timed_out, cancelled, and those of client::list_offsets().
  Status sync(int64_t timeout_ms);
  /// Only inside on_batch: on_reset follows instead of the next batch.
  void restart() { restart_ = true; }
  /// Cancels waiting calls and ends the thread. Only for the owner; the destructor calls it, too.
  void stop();

 private:
  using Offsets = std::map<client::TopicPartition, int64_t>;

  void run();
  /// Returns after an error, or when the topic's id, partitions or leaders have changed.
  Status follow();
  void reset();
  Result<client::TopicInfo> current_topic(int64_t timeout_ms);
  Result<Offsets> offsets_of(const client::TopicInfo& topic, int64_t timestamp, int64_t timeout_ms);
  bool reached(const Offsets& ends) const;
  Status wait_until(const std::function<bool()>& condition, int64_t timeout_ms);

  const std::unique_ptr<Session> session_;
  const std::string topic_;
  const Events events_;
  std::atomic<bool> caught_up_{false};
  bool restart_ = false;
  ErrorCode reported_ = ErrorCode::none;

  std::mutex mutex_;  // for the next two, which only the follower's thread writes
  Uuid topic_id_;
  Offsets applied_;
  std::condition_variable changed_;
  std::thread thread_;
};

}  // namespace millrace::blocking
