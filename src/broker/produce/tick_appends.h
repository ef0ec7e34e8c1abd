// Small batches that one event loop receives during one iteration (a "tick"), collected by partition. Each
// partition gets one write for all its batches, in the order in which they arrived. This pays off because a
// system call costs more than copying a small batch. A tick often has several batches for a partition if
// there are many producers, or if one does not wait for replies.
//
// Owned by a loop's AppendQueue and used on that loop. No collected batch outlives the tick.
#pragma once

#include <cstdint>
#include <vector>

#include "base/bytes.h"
#include "base/time.h"
#include "base/uuid.h"
#include "broker/request/view.h"
#include "io/loop.h"

namespace millrace::broker {

class TickAppends {
 public:
  /// Larger batches are written directly from the request: copying them would cost more than it saves.
  static constexpr size_t kBatchBytesMax = 4096;
  /// The maximum bytes collected at a time. This memory is allocated with the first batch and then kept.
  static constexpr size_t kBytesMax = size_t{2} << 20;
  static constexpr size_t kGroupsMax = 1024;

  struct Batch {
    ByteView bytes;  // validated; add() copies them
    int32_t partition = 0;
    int32_t last_offset_delta = 0;
    int64_t log_append_time_ms = -1;
    bool acks_all = false;
    uint64_t ticket = 0;
  };

  bool empty() const { return groups_.empty(); }
  /// Whether there is room for one more batch of this size, of any partition.
  bool has_room(size_t bytes) const {
    return bytes_.size() + bytes <= kBytesMax && groups_.size() < kGroupsMax;
  }
  bool holds(const Uuid& topic, int32_t partition) const {
    return !groups_.empty() && find(topic, partition) != nullptr;
  }
  /// Requires has_room().
  void add(const PartitionRef& door, const Uuid& topic, const Batch& batch);

  /// Appends all batches and calls `told(ticket, partition, result)` for each, in order within a partition;
  /// `told` must not call add(). Before a batch is appended, `refused(ticket)` is called: it returns the
  /// error with which the batch must be refused because of an earlier one, or none.
  template <class Refused, class Told>
  void run(io::Loop& loop, Now now, Refused refused, Told told) {
    for (Group& g : groups_) {
      for (uint32_t i = g.first; i != kNone;) i = run_some(g, i, loop, now, refused, told);
    }
    clear();
  }

 private:
  static constexpr uint32_t kNone = UINT32_MAX;
  static constexpr size_t kSlots = 4 * kGroupsMax;

  struct Entry {
    size_t at = 0;  // in bytes_
    size_t size = 0;
    int64_t log_append_time_ms = -1;
    uint64_t ticket = 0;
    int32_t last_offset_delta = 0;
    uint32_t next = kNone;
    bool acks_all = false;
  };
  struct Group {
    PartitionRef partition;
    Uuid topic;
    int32_t number = 0;
    uint32_t slot = 0;
    uint32_t first = kNone;
    uint32_t last = kNone;
  };

  // Appends the batches from entry `i` on that can be written together; returns the entry after them.
  template <class Refused, class Told>
  uint32_t run_some(Group& g, uint32_t i, io::Loop& loop, Now now, Refused& refused, Told& told) {
    const uint32_t begin = i;
    const bool acks_all = entries_[i].acks_all;
    pieces_.clear();
    ErrorCode behind = ErrorCode::none;
    for (; i != kNone && entries_[i].acks_all == acks_all; i = entries_[i].next) {
      behind = refused(entries_[i].ticket);
      if (behind != ErrorCode::none) break;
      pieces_.push_back(bytes_of(i));
    }
    if (!pieces_.empty()) append_pieces(g, begin, i, loop, now, refused, told);
    if (behind == ErrorCode::none) return i;
    told(entries_[i].ticket, g.partition, Result<partition::Appended>(Error(behind)));
    return entries_[i].next;
  }

  template <class Refused, class Told>
  void append_pieces(Group& g, uint32_t begin, uint32_t end, io::Loop& loop, Now now, Refused& refused,
                     Told& told) {
    const bool acks_all = entries_[begin].acks_all;
    Result<partition::Appended> all = g.partition->append(pieces_, acks_all, loop, now);
    if (pieces_.size() == 1) {
      told(entries_[begin].ticket, g.partition, all);
      return;
    }
    // The write failed half-way: any of its batches may be in the log after a power failure.
    const bool in_doubt = all.code() == ErrorCode::request_timed_out;
    for (uint32_t e = begin; e != end; e = entries_[e].next) {
      if (in_doubt) {
        told(entries_[e].ticket, g.partition, all);
        continue;
      }
      if (!all.ok()) {
        // Nothing was written. Each batch is tried alone, so that its producer gets the error of its own
        // batch.
        const ErrorCode behind = refused(entries_[e].ticket);
        told(entries_[e].ticket, g.partition,
             behind == ErrorCode::none ? g.partition->append(bytes_of(e), acks_all, loop, now)
                                       : Result<partition::Appended>(Error(behind)));
        continue;
      }
      Result<partition::Appended> own = *all;
      own->last_offset = own->base_offset + entries_[e].last_offset_delta;
      own->log_append_time_ms = entries_[e].log_append_time_ms;
      all->base_offset = own->last_offset + 1;
      told(entries_[e].ticket, g.partition, own);
    }
    ASSERT(!all.ok() || all->base_offset == all->last_offset + 1);
  }

  MutableByteView bytes_of(uint32_t entry) {
    return MutableByteView(bytes_).subspan(entries_[entry].at, entries_[entry].size);
  }
  /// The slot that holds this partition's group, or the free one where it belongs.
  size_t slot_of(const Uuid& topic, int32_t partition) const;
  const Group* find(const Uuid& topic, int32_t partition) const;
  void clear();

  Bytes bytes_;  // never grows beyond kBytesMax, so it is never reallocated
  std::vector<Entry> entries_;
  std::vector<Group> groups_;    // in the order of their first batches
  std::vector<uint32_t> slots_;  // open addressing: an index into groups_, or kNone
  std::vector<MutableByteView> pieces_;
};

}  // namespace millrace::broker
