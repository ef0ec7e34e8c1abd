// A topic whose records, applied in order, are the state of a service. Every instance follows it.
// The owner decodes the records and holds the state; this class creates, checks, follows and appends. Thread-safe.
//
// A topic that does not exist counts as empty. The owner creates it for the first change and not at the start, when
// only some brokers of a new cluster may be running. A topic that disappears after it had records is an error.
#pragma once

#include "base/monitoring/trace.h"
#include "platform/blocking/producer.h"
#include "platform/blocking/topic_follower.h"

namespace millrace::service {

struct StateTopicOptions {
  std::string name;
  int64_t replication_factor = 3;  ///< lowered to the number of brokers
  /// The settings without which the topic would lose records, such as its cleanup.policy.
  std::map<std::string, std::string> required{};
  std::map<std::string, std::string> configs{};  ///< further settings of a new topic
  /// For an owner that remembers what the topic held and records the loss. Once this instance has read a record,
  /// it creates a deleted topic again at once, and a missing topic never again counts as empty.
  bool recreates = false;
  /// If set, the records are spread by their keys over all partitions, and only those of one key have an order. A new
  /// topic gets so many partitions; -1 is the broker's default. Otherwise the topic must have one.
  std::optional<int32_t> keyed_partitions{};
};

class StateTopic {
 public:
  /// The functions run on the follower's thread, possibly before the constructor has returned.
  struct Fold {
    /// Gets every committed record once, in order.
    std::function<void(const client::FetchedBatch&)> apply;
    /// The state is complete and may be shown: at the end of the topic, and from then on after each batch.
    std::function<void()> publish;
    /// The topic was created again or truncated. Withdraw and discard the state: reading restarts.
    std::function<void()> reset;
    /// Optional; follows the first publish() of an existing topic. It may block, but not in sync() or append().
    std::function<void()> caught_up{};
  };

  /// `session` must outlive this object. Declare it after the members that `fold` uses.
  StateTopic(blocking::Session& session, StateTopicOptions options, Trace trace, Fold fold);

  const std::string& name() const { return options_.name; }
  /// Whether this instance has read a record; without `recreates`, since the last reset.
  bool has_records() const { return has_records_; }
  /// Whether the topic had records and does not exist any more.
  bool is_deleted() const { return has_records_ && last_error_ == ErrorCode::unknown_topic_or_partition; }
  /// Why no state has been published yet, for Service::health().
  std::string loading_reason() const;

  /// Succeeds if the topic exists already. Errors: those of client::create_topic().
  Status create();
  /// Whether the topic has the right partitions and the required settings. Errors: those of the requests.
  Result<bool> is_safe();
  /// The log start offset (client::kEarliest) or the high watermark (kLatest). Errors: as client::log_offset().
  Result<int64_t> offset(int64_t which);

  /// Waits until the published state has every record that was acknowledged before this call. Errors:
  /// unknown_topic_or_partition (it had records and was deleted), and those of TopicFollower::sync().
  Status sync(int64_t timeout_ms);
  /// Waits until the published state has the records before `next_offset`. Errors: timed_out, cancelled.
  Status wait_for(int64_t next_offset, int32_t partition = 0);
  /// Writes a record (nullopt: a tombstone) and waits until it is published. A retry may write it twice. After an
  /// error other than message_too_large, it may still be in the topic.
  Status append(std::string_view key, std::optional<std::string_view> value);
  using Entry = std::pair<std::string_view, std::optional<std::string_view>>;
  /// The same for several records, of which any may be in the topic after an error.
  Status append(std::span<const Entry> entries);
  /// Ends waiting calls and the follower.
  void stop() { follower_.stop(); }

  // Only inside Fold::apply.
  /// Logs that a record cannot be used; at most ten lines a minute.
  void skip(int64_t offset, std::string_view why);
  /// Fold::reset follows, instead of publish() and the next batch.
  void restart();

 private:
  blocking::TopicFollower::Events events();
  void on_error(const Error& error);
  Status await_loaded(int64_t deadline_ms);

  blocking::Session& session_;
  const StateTopicOptions options_;
  const Trace trace_;
  const Fold fold_;
  blocking::Producer producer_;
  std::atomic<bool> has_records_{false};
  std::atomic<bool> loaded_{false};
  std::atomic<ErrorCode> last_error_{ErrorCode::none};
  TraceLimit skipped_{10, 60'000};  // on the follower's thread
  blocking::TopicFollower follower_;
};

}  // namespace millrace::service
