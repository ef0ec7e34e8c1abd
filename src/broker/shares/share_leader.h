// Runs one share-partition (share/share_partition.h) for one leader epoch of its partition: loads its state
// from the share coordinator, reads the log for it, ends its locks on time and stores its changes. One write
// is under way at a time, and the next one combines all changes made meanwhile. A write is repeated until it
// succeeds or is fenced. Everything runs on the loop of the group's share sessions.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>

#include "broker/request/view.h"
#include "broker/shares/share_settings.h"
#include "share/state_request.h"

namespace millrace::broker {

class DelayedReader;
class ShareRead;
struct LoopState;

/// What one ShareFetch gets from one partition.
struct ShareDelivery {
  std::vector<share::Acquired> acquired;
  Payload records;
  bool cold = false;  // nothing was acquired, because the records are not in the page cache: see read_cold()
};

class ShareLeader final : public std::enable_shared_from_this<ShareLeader> {
 public:
  /// `on_ready` is called when records may have become available, and when the object was closed.
  ShareLeader(LoopState& state, share::StateKey key, PartitionRef partition,
              std::shared_ptr<const ShareSettings> settings, std::function<void(ShareLeader&)> on_ready);
  ~ShareLeader();

  void start();
  void configure(std::shared_ptr<const ShareSettings> settings);
  /// Delivers nothing until the coordinator has confirmed that the state in memory is still the group's
  /// state. Call it for each new session: the offsets of an empty group may have been changed or deleted.
  void confirm();

  const share::TopicIdPartition& at() const { return key_.at; }
  /// False if the leader epoch has ended or the state was fenced. The object is then closed for good.
  bool check();
  bool closed() const { return closed_; }
  /// Whether nothing would be lost by destroying the object, and no search of the log is likely to be needed again.
  bool idle() const;
  /// Answers the acknowledgements that are stored or have waited too long. Call it about once a second.
  void end_waits();

  /// How many bytes could be acquired now, counted up to `bytes_max`. Also asks for a call of `on_ready` when
  /// the log grows.
  size_t ready_bytes(size_t bytes_max);
  /// Acquires records from the page cache, after ready_bytes() has found some. `bytes_max` may be exceeded by one batch, if `demand.any` is
  /// false. Errors: those of Partition::fetch().
  Result<ShareDelivery> acquire(share::Holder holder, share::Demand& demand, size_t bytes_max);
  /// Reads the next records on the disk's pool, within the broker's budget for cold reads. Call it right
  /// after a cold result of acquire(). False, without a call of `done`, if the budget is used up.
  bool read_cold(size_t bytes_max, std::function<void(Result<ShareRead>)> done);
  /// Acquires those records of `read` that are still available.
  ShareDelivery acquire(share::Holder holder, share::Demand& demand, const ShareRead& read);

  /// `done` is called at once or later: with none when the acknowledgements are stored, request_timed_out if
  /// that is unknown, or an error of SharePartition::acknowledge().
  void acknowledge(share::Holder holder, std::span<const share::Acknowledgement> acknowledgements,
                   bool may_renew, std::function<void(ErrorCode)> done);
  /// Releases the records of `holder`.
  void release_all(share::Holder holder);

 private:
  class Watch;
  struct Wait {
    uint64_t version = 0;
    int64_t deadline_ms = 0;
    std::function<void(ErrorCode)> done;
  };

  template <class F>
  auto while_open(F f);
  Now now() const;
  void close();
  void retry(const char* what, const Error& why, int& failures, std::function<void()> again);

  void load();
  void choose_start();
  void on_loaded(const share::State& stored);
  std::optional<Offset> next_offset() const;
  bool may_deliver() const { return !closed_ && records_ && stored_version_ >= needed_version_; }
  size_t ready_bytes_in_order(size_t bytes_max);
  DelayedReader& delayed_reader();
  /// Returns how far `read` may be acquired; nullopt if its records are not in the page cache.
  std::optional<Offset> schedule(const ShareRead& read);

  void step_soon();
  void step();
  void when_stored(std::function<void(ErrorCode)> done);
  void write(const share::State& changes, uint64_t version);
  void write_dead_letters();

  LoopState& state_;
  const share::StateKey key_;
  const PartitionRef partition_;
  const LeaderEpoch epoch_;
  std::shared_ptr<const ShareSettings> settings_;
  const std::function<void(ShareLeader&)> on_ready_;
  partition::DataWatches::Id watch_ = 0;

  Offset latest_ = kNoOffset;  // the end of the log at the first fetch
  int32_t state_epoch_ = 0;
  std::optional<share::SharePartition> records_;  // nullopt while loading
  std::shared_ptr<DelayedReader> delayed_;        // null until a record is delayed
  int64_t asked_mono_ms_ = 0;                     // when a fetch last looked for records
  uint64_t stored_version_ = 0;
  uint64_t needed_version_ = 0;  // nothing is delivered before this version is stored
  std::deque<Wait> waits_;
  size_t record_bytes_ = 256;  // estimate from the last read

  io::TimerId lock_timer_ = 0;
  int64_t lock_timer_ms_ = kNoDeadline;
  int state_failures_ = 0;  // consecutive ones
  int dead_letter_failures_ = 0;
  bool step_posted_ = false;
  bool delivered_delayed_ = false;  // in the last turn
  bool writing_ = false;
  bool archiving_ = false;
  bool closed_ = false;
};

}  // namespace millrace::broker
