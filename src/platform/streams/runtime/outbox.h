// Everything that one thread writes: results, changelogs and committed offsets. Records are encoded into batches
// on that thread, and only whole batches go to the producer on the session's loop.
//
// Without transactions, changelog batches are held until the results before them are delivered. If the state were
// ahead after a failure, the replay would not repeat a tombstone or an unjoined record that was never written.
#pragma once

#include <array>

#include "client/fetched_batch.h"
#include "client/offsets.h"
#include "platform/streams/runtime/instance.h"
#include "record/builder.h"

namespace millrace::client {
class Producer;
}

namespace millrace::streams {

class Outbox final : public TaskOutput {
 public:
  /// `name` identifies the thread in the application. `wakeup` is notified when a batch has been delivered.
  Outbox(blocking::Session& session, const Instance& instance, const TopicLayout& layout, Wakeup& wakeup,
         const std::string& name);
  /// Tries briefly to abort an open transaction, which would block readers until its timeout.
  ~Outbox() override;

  /// Reads the limits of the result topics. With exactly-once, also fences the previous producer of this name and
  /// ends its transaction. Only the first call acts.
  Status open();
  /// Without transactions, brokers accept the records of a member that has lost its tasks, and old values would
  /// replace newer ones. So sending fails when `has_lease` returns false.
  void require_lease(std::function<bool()> has_lease) { has_lease_ = std::move(has_lease); }
  /// Thread-safe. False if the tasks may have moved to another member.
  bool has_lease() const { return !has_lease_ || has_lease_(); }
  Status admit(const OutputRecord& output) override;
  /// Waits while too many bytes are in flight. After an error records are dropped, and the calls below fail.
  void send(const OutputRecord& output) override;
  Status report(const Problem& problem) override;
  int32_t partitions(size_t topic) const override { return static_cast<int32_t>(lanes_[topic].size()); }
  /// Sends the batches that are not full, unless their partition has one in flight.
  Status dispatch();
  /// Waits until all records are delivered.
  Status flush();
  /// Flushes and commits the offsets; with exactly-once, both in one transaction.
  Status commit(const client::GroupIdentity& member, const Offsets& offsets,
                const client::OffsetMetadata& metadata);
  /// A header for changelog records, with a random value. After a broker has lost records, another writer may put an
  /// equal record at the same offset; this tells the two apart.
  record::HeaderRange writer_tag() const { return {writer_tag_, 1}; }
  /// Since the first record that is not committed was sent; 0 without one, or without transactions.
  int64_t transaction_age_ms() const;
  /// The offset after the last record that was delivered to the partition, or 0.
  int64_t delivered_end(size_t topic, int32_t partition) const;
  /// A transient application's repartition topics exist only here. Returns their dispatched batches.
  std::vector<client::FetchedBatch> take_local() { return std::exchange(local_, {}); }

 private:
  struct Lane {
    client::TopicPartition where;
    bool local = false;
    bool follows_results = false;
    record::BatchBuilder batch;
    size_t last_bytes = 0;  // of the batch before, which the next one probably resembles
    std::atomic<int> in_flight{0};
    std::atomic<int64_t> end{0};
  };

  [[gnu::noinline]] Status admit_large(const OutputRecord& output);
  void hand_over(Lane& lane);
  /// Hands over the batches of all lanes or of the idle ones, then calls transmit().
  void hand_over_gathered(bool all);
  /// Sends what was handed over, and waits for room.
  void transmit();
  /// Waits for all that is not held, then sends the held batches.
  void release_held();
  void await_delivery();
  void note(const Status& outcome);
  Status status() const;

  blocking::Session& session_;
  const Instance& instance_;
  Wakeup& wakeup_;
  const bool transactional_;
  std::function<bool()> has_lease_;
  std::array<uint8_t, 7> writer_tag_{2, 'w', 8};  // the sizes 1 and 4 as zigzag varints
  bool opened_ = false;
  std::optional<int64_t> transaction_began_ms_;
  std::vector<size_t> batch_bytes_max_;   // by topic: max.message.bytes, if it is known
  std::vector<std::vector<Lane>> lanes_;  // by topic and partition
  size_t keyless_turn_ = 0;               // chooses the partition of records without a key
  size_t gathered_bytes_ = 0;
  std::atomic<size_t> in_flight_bytes_{0};
  std::vector<std::pair<Lane*, record::BatchBuilder>> handed_over_;
  std::vector<std::pair<Lane*, record::BatchBuilder>> held_;
  size_t held_bytes_ = 0;
  std::vector<client::FetchedBatch> local_;
  record::Codecs codecs_;
  std::unique_ptr<client::Producer> producer_;  // used on the loop only

  mutable std::mutex mutex_;  // for the rest
  Status status_;
};

}  // namespace millrace::streams
