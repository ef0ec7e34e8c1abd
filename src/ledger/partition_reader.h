// Reads a whole partition to load a coordinator's state machine. It reads in steps on the disk's pool and
// delivers the records in order on the loop.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "io/disk.h"
#include "partition/partition.h"

namespace millrace::ledger {

/// The record header that names the user for whom a record counts (stored_bytes.h).
inline constexpr std::string_view kUserHeader = "millrace.user";

struct StoredRecord {
  Offset offset;
  int64_t timestamp_ms = 0;
  ByteView key;
  std::optional<ByteView> value;        // nullopt: tombstone
  ProducerId producer = kNoProducerId;  // set if the record is part of a transaction
  std::string_view user{};              // from kUserHeader
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
};

class PartitionReader final : public std::enable_shared_from_this<PartitionReader> {
 public:
  using OnRecord = std::function<void(const StoredRecord&)>;
  using OnMarker = std::function<void(ProducerId producer, bool committed)>;
  using OnEnd = std::function<void(Status, uint64_t records)>;

  PartitionReader(io::Disk& disk, io::Loop& loop, std::shared_ptr<partition::Partition> partition)
      : disk_(disk), loop_(loop), partition_(std::move(partition)) {}

  /// Reads from the log start offset to the high watermark. Callbacks run on the loop.
  void run(OnRecord on_record, OnEnd on_end, OnMarker on_marker = nullptr);

 private:
  struct Step;
  void next();
  void deliver(Step& step);

  io::Disk& disk_;
  io::Loop& loop_;
  const std::shared_ptr<partition::Partition> partition_;
  OnRecord on_record_;
  OnEnd on_end_;
  OnMarker on_marker_;
  Offset at_{-1};
  uint64_t records_ = 0;
};

}  // namespace millrace::ledger
