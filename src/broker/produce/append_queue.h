// Decides when each produced batch of one loop is appended. Apart from the verification of transactions
// (broker/produce/txn_produces.h), this is the only place where a batch waits before its append:
//
//   held       The partition cannot append now: its log must be opened first, its leadership is moving to
//              another broker, or its log is moving to another directory. The batch is copied, and is
//              validated and appended when the partition is ready. A batch that names an unknown schema is
//              also held, until the schema table has been refreshed (broker/produce/schema_table.h).
//   collected  The batch is small. It is appended at the end of the loop's current iteration (the "tick"), in
//              one write with the other batches for its partition (broker/produce/tick_appends.h).
//
// Any other batch is appended at once. The batches for one partition keep their order. A request is then
// answered, or becomes a PendingProduce if its reply has to wait. Used only on its loop.
#pragma once

#include <set>
#include <vector>

#include "broker/produce/produce.h"
#include "broker/produce/tick_appends.h"

namespace millrace::broker {

class SchemaTable;

class PendingProduce;

class AppendQueue : public std::enable_shared_from_this<AppendQueue> {
 public:
  explicit AppendQueue(io::Loop& loop) : loop_(loop) {}

  /// Takes all batches of `request`, and answers `call` now or later. Nothing refers to `request` afterwards.
  /// `verdicts`: null, or one for each partition of the request; a batch with an error is refused.
  void submit(Call&& call, wire::ProduceRequest& request, const Status* verdicts = nullptr);
  /// Whether a request of this connection waits for the end of the tick.
  bool any_of(const link::ConnectionContext& connection) const;
  /// Appends the collected batches at once, without waiting for the end of the tick. Call it before an
  /// operation that must be ordered after those batches.
  void append_now();

 private:
  struct Held {
    PartitionRef partition;
    uint64_t tag;
    Bytes records;
    Status refreshed = ErrorCode::not_found;  // the result of SchemaTable::refresh(), if it was awaited
    bool awaits_schemas = false;
    std::shared_ptr<BatchCheck> off_loop{};  // see Produce::check_schemas()
  };
  struct SchemaWait {
    std::shared_ptr<PendingProduce> pending;
    Held held;
  };
  struct Request {
    Produce produce;
    std::vector<Held> held{};
    bool collected = false;  // at least one of its batches was collected
  };
  struct Ticket {
    size_t request = 0;  // position in requests_
    ProducedBatch batch;
  };

  // These functions handle a batch of the last request in requests_.
  void add(const meta::Topic* known, int32_t index, const wire::Records& records, Now now);
  void add_with_schemas(const meta::Topic& topic, uint64_t tag, const wire::Records& records, Now now);
  void hold(const PartitionRef& partition, uint64_t tag, ByteView records, bool awaits_schemas);
  void place(const Uuid& topic, int32_t index, const AcceptedBatch& batch, Now now);
  void collect(const Uuid& topic, int32_t index, const AcceptedBatch& batch);

  void append_collected();
  void finish(Request& request);
  // The steps of a round of schema checks. Only a round with an undecided batch refreshes and checks again.
  void begin_round();
  void check_off_loop(bool fresh, void (AppendQueue::*next)());
  void refresh_schemas();
  void end_round();
  SchemaTable& schema_table() const;
  void await_partition(const std::shared_ptr<PendingProduce>& pending, Held held);
  static void append_held(PendingProduce& pending, Held& held, const Status& ready);

  io::Loop& loop_;
  TickAppends appends_;
  std::vector<Ticket> tickets_;  // one for each batch in appends_
  std::vector<Request> requests_;
  std::vector<Request> spare_;                             // empty; kept for its memory
  std::vector<SchemaWait> this_round_;                     // not empty while a round runs
  std::vector<SchemaWait> next_round_;                     // batches that arrived after that round began
  std::multiset<std::pair<uint64_t, Uuid>> schema_waits_;  // connection and topic of the batches in both
  bool scheduled_ = false;
};

}  // namespace millrace::broker
