// The base of a sink that sends records as text, one request at a time and in their order.
//
// If the target refuses a batch because of its content, the halves are sent until the record at fault is alone. A slow
// target can need minutes for the records of one put(), so the offsets are also committed during it and before an error.
#pragma once

#include <map>

#include "platform/connect/api/plugin.h"

namespace millrace::connectors {

/// For a sink that cannot delete anything. `or_else` names further remedies.
Error unwanted_tombstone(std::string_view or_else = "");

class BatchSink : public connect::SinkTask {
 public:
  Status put(std::span<const connect::Record> records) final;

 protected:
  struct Item {
    const connect::Record* record = nullptr;
    std::string target{};  ///< a batch has only neighbours with the same target
    std::string text{};
  };

  /// With `skips`, a rejected record becomes a dead letter whatever errors.tolerance says.
  BatchSink(connect::SinkContext& context, int64_t batch_records, bool skips = false)
      : context_(context), batch_records_(static_cast<size_t>(batch_records)), skips_(skips) {}

  /// Fills in the target and the text. False leaves out a tombstone, as the settings ask. The error invalid_record rejects the record.
  virtual Result<bool> encode(Item& item) = 0;
  /// Returns when the target has stored the batch. The error invalid_record means that one of its records is at fault.
  virtual Status send(std::span<const Item> batch) = 0;
  /// For send(), if the target names the record. send() must return its error.
  Status reject(const connect::Record& record, const Error& why);

  /// The texts, with `separator` between them.
  static std::string joined(std::span<const Item> batch, std::string_view separator);

  connect::SinkContext& context_;

 private:
  static constexpr size_t kBatchBytesMax = 4 << 20;  // unless one record is larger
  static constexpr int64_t kCommitIntervalMs = 5000;

  Status put_in_batches(std::span<const connect::Record> records);
  Status deliver(std::span<const Item> batch);
  Status commit_progress();

  const size_t batch_records_;
  const bool skips_;
  const connect::Record* uncommitted_ = nullptr;  // the first such record of the running put()
  const connect::Record* undelivered_ = nullptr;
  int64_t committed_ms_ = 0;
  bool rejection_failed_ = false;
  // Since the task has started.
  size_t taken_ = 0;
  size_t rejected_ = 0;
  size_t tombstones_ = 0;
};

}  // namespace millrace::connectors
