// A connection that reads partitions, one Fetch at a time, with an incremental fetch session (KIP-227) if
// `session` is set.
//
// Answers are parsed as they arrive. Only the batch headers are read, which with `stamped` have the
// send time. All other bytes are discarded; the kernel discards long ranges without copying
// them. With `verify` every batch is collected completely, and its CRC and the order of offsets are checked.
// Transaction markers and, with `read_committed`, aborted records count as bytes but not as records.
#pragma once

#include <string>
#include <vector>

#include "cli/perf/channel.h"
#include "cli/perf/frames.h"

namespace millrace::cli::perf {

class FetchChannel final : public Channel {
 public:
  struct Options {
    std::string topic;
    FetchLimits limits;
    std::vector<FetchPosition> positions;  // where reading begins in each partition
    /// For each entry of `positions`, the offset at which reading stops (-1: never). May be empty.
    std::vector<int64_t> ends;
    bool read_committed = false;
    bool session = true;
    bool verify = false;
    bool stamped = false;
  };

  FetchChannel(const SocketPtr& socket, Options options, Tally& tally);

  /// Sends the first request.
  void begin() { ask(); }
  Status flush() override;
  bool wants_write() const override { return sent_ < request_.size(); }
  void stop() override { stopped_ = true; }
  bool quiet() const override { return !asked_; }
  /// Whether every partition was read to its end.
  bool at_ends() const { return reading_ == 0; }
  /// The next offset to read in each partition.
  std::vector<FetchPosition> positions() const;

 private:
  enum class State : uint8_t { head, topic, partition, batch, skip, partition_end, topic_end };
  struct Position {
    int32_t partition = 0;
    int64_t offset = 0;
    int64_t end = -1;
    bool moved = false;  // the offset has changed since the last request
  };
  struct FetchSession {
    int32_t id = 0;
    int32_t epoch = 0;
  };
  struct Aborted {
    std::vector<std::pair<int64_t, int64_t>> ahead;  // first offset and producer id, descending
    std::vector<int64_t> open;  // producer ids of the transactions whose marker is still to come
  };
  static constexpr size_t kBufferBytes = size_t{256} << 10;
  static constexpr size_t kDiscardBytes = size_t{1} << 20;
  static constexpr size_t kDiscardMin = size_t{16} << 10;
  static constexpr size_t kHeadBytesMax = size_t{4} << 10;  // limit for the response fields between records
  static constexpr size_t kBatchBytesMax = size_t{128} << 20;

  void ask();
  Status receive() override;
  /// Parses a part of the buffer. True: the next part can be tried.
  Result<bool> step();
  Result<bool> read_head();
  Result<bool> read_partition();
  Result<bool> read_batch();
  /// Whether a consumer would pass the records of this batch on. Call it for every batch, in order.
  bool is_visible(const uint8_t* header, int64_t last_offset);
  Status finish();
  size_t kept() const { return end_ - begin_; }
  void make_room(size_t wanted);

  const Options options_;
  Tally& tally_;
  std::vector<Position> positions_;
  std::vector<size_t> place_;  // partition number to index in positions_
  size_t reading_ = 0;         // partitions that are not at their end

  Bytes request_;
  size_t sent_ = 0;
  std::vector<FetchPosition> asked_positions_;
  int32_t correlation_id_ = 0;
  FetchSession session_;
  bool asked_ = false;
  int64_t asked_ns_ = 0;
  bool stopped_ = false;

  Bytes buffer_;
  size_t begin_ = 0;
  size_t end_ = 0;
  State state_ = State::head;
  uint64_t frame_left_ = 0;  // bytes of the answer from begin_ on
  uint32_t topics_left_ = 0;
  uint32_t partitions_left_ = 0;
  uint64_t records_left_ = 0;  // bytes of the partition's records from begin_ on
  uint64_t skip_left_ = 0;     // bytes of the batch from begin_ on
  Position* current_ = nullptr;
  Aborted aborted_;  // transactions of the current partition
  bool fruitful_ = false;
};

}  // namespace millrace::cli::perf
