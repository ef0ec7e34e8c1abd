// The coordinator of the transactional ids of one `__transaction_state` partition, as a state machine for
// ledger/machine_runner.h. It uses no clock, network or disk. draft.h has the rules of the protocol; this
// class has the table of ids, their deadlines, and the markers that remain to be written.
//
// EndTxn is answered when its decision is committed; the markers follow. A request that needs them to be
// finished is held until they are. Kafka answers it with CONCURRENT_TRANSACTIONS, and the client backs off.
#pragma once

#include <map>

#include "base/monitoring/trace.h"
#include "txn/draft.h"

namespace millrace::txn {

struct Settings {
  int64_t timeout_ms_max = 900'000;        // transaction.max.timeout.ms
  int64_t id_expiration_ms = 604'800'000;  // transactional.id.expiration.ms
  /// False if the partition was deleted, and so needs no marker. The metadata behind it must not be older
  /// than the metadata against which partitions were added. Null: all partitions exist.
  std::function<bool(const TopicPartition&)> exists{};
  /// Whether stored times may be compared with this time. If not, timeouts begin again after a load. Null: always.
  std::function<bool(Now)> clock_trusted{};
};

class Coordinator {
 public:
  /// A request is held for at most this time, and then answered with concurrent_transactions.
  static constexpr int64_t kHoldMs = 1'000;
  static constexpr size_t kHeldMax = 256;  // for one transactional id
  /// make_room() deletes only ids that have been unused for this time.
  static constexpr int64_t kDropAfterMs = 3'600'000;

  explicit Coordinator(Trace trace = {}) : trace_(std::move(trace)) {}
  Coordinator(const Coordinator&) = delete;
  Coordinator& operator=(const Coordinator&) = delete;

  void configure(Settings settings) { settings_ = std::move(settings); }

  /// Each token is answered exactly once, in this Output or a later one.
  void handle(Token token, const Request& request, const RequestContext&, Now now, Output& out);
  void handle(Token token, const List& request, const RequestContext&, Now now, Output& out) const;
  void on_event(const MarkersWritten& written, Now now, Output& out);
  /// The records of `refused` were not appended, and its markers were not sent.
  void on_refused(const Output& refused, Now now, Output& out);
  /// The user's share has no room for `out`. Adds tombstones for the user's ids that have been unused longest.
  void make_room(std::string_view user, const std::function<bool(ByteView key)>& is_own, Now now,
                 Output& out);
  /// The key of an id that cannot exist.
  static Bytes barrier_key() { return encode_key(""); }

  void apply(ByteView key, std::optional<ByteView> value, Now now);
  /// Later records of this key may have been lost; see Transaction::distrusted.
  void distrust(ByteView key);
  /// Call it after the last apply() of a load. The markers of prepared transactions are sent again.
  void on_loaded(Now now);

  /// Aborts transactions after their timeout, sends failed markers again and deletes unused ids.
  void tick(Now now, Output& out);
  int64_t next_deadline_mono_ms() const { return timers_.empty() ? kNoDeadline : timers_.begin()->first; }

 private:
  struct Held {
    Token token;
    Request request;
    int64_t until_ms = 0;
  };
  // Times are monotonic. Only `transaction` is replicated.
  struct Entry {
    Transaction transaction;
    LastInit last_init;
    /// Ongoing: the timeout. Prepared: when markers are sent again; kNoDeadline while they are on their way.
    /// Otherwise: when the id expires.
    int64_t due_ms = kNoDeadline;
    int64_t timer_ms = kNoDeadline;  // its time in timers_
    int64_t backoff_ms = 0;
    std::optional<Partitions> unmarked;  // nullopt: all partitions of the transaction
    std::vector<Held> held;
  };
  using Entries = std::map<std::string, Entry, std::less<>>;
  using Slot = Entries::value_type;

  ErrorCode check(const Request& request, bool known) const;
  void on_due(Slot& slot, Now now, Output& out);
  void complete(Slot& slot, Now now, Output& out);
  /// Sets the timer to the entry's next deadline, but not earlier than `not_before_ms`.
  void schedule(Slot& slot, int64_t not_before_ms = INT64_MIN);

  const Trace trace_;
  Settings settings_;
  Entries entries_;
  std::set<std::pair<int64_t, std::string_view>> timers_;  // the views refer to the keys of entries_
  std::set<std::string, std::less<>> searched_;  // users for whom make_room() has recently found nothing
  int64_t searched_until_ms_ = 0;
};

}  // namespace millrace::txn
