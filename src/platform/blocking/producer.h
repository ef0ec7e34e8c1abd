// client::Producer for code on its own threads. Thread-safe. Calls that wait can also fail with `cancelled`.
#pragma once

#include <atomic>

#include "client/producer.h"
#include "platform/blocking/session.h"

namespace millrace::blocking {

/// The outcome of each record, in the order of the records.
using Deliveries = std::vector<Result<client::Delivery>>;

class Producer {
 public:
  Producer(Session& session, client::ProducerOptions options, size_t queued_bytes_max = size_t{64} << 20);
  /// Drops records in flight and their callbacks.
  ~Producer();

  /// Sends without lingering and waits for the outcome.
  Result<client::Delivery> send(const client::ProducerRecord& record);
  Deliveries send(const std::vector<client::ProducerRecord>& records);
  /// Never waits. `done` runs on the session's loop and must not block. Errors: limit_exceeded (earlier calls
  /// hold queued_bytes_max; nothing is sent and `done` is not called; flush() makes room).
  Status enqueue(std::vector<client::ProducerRecord>&& records, std::function<void(Deliveries)> done);
  /// Waits until no record is outstanding.
  Status flush();

  // See client::Producer.
  Status init_transactions();
  Status send_offsets(const client::GroupIdentity& group,
                      const std::map<client::TopicPartition, int64_t>& offsets);
  Status commit_transaction();
  Status abort_transaction();

 private:
  void send_on_loop(const std::vector<client::ProducerRecord>& records, std::function<void(Deliveries)> done);

  Session& session_;
  const size_t queued_bytes_max_;
  std::atomic<size_t> queued_bytes_{0};
  std::unique_ptr<client::Client> client_;
  std::unique_ptr<client::Producer> producer_;
};

}  // namespace millrace::blocking
