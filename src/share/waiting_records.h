// The records of a share-partition whose delivery time has not come, or that have not had their turn since.
//
// Memory has only the earliest ones, with 16 bytes each. The others are found again by a search of the log, and so are
// all after a change of leader (see WaitingSpan).
#pragma once

#include <algorithm>
#include <deque>
#include <optional>
#include <span>

#include "share/state.h"

namespace millrace::share {

/// If there are more than `count`, removes the later ones, and moves the latest of the rest to the end.
void keep_earliest(std::vector<Due>& records, size_t count);

class WaitingRecords {
 public:
  static constexpr size_t kKeptMax = 1'500'000;

  /// The offsets whose delivery times have to be passed to on_searched(); `to` is excluded.
  struct Search {
    Offset from;
    Offset to;
  };

  explicit WaitingRecords(const WaitingSpan& stored, size_t kept_max = kKeptMax);

  Offset scanned_end() const { return span_.scanned_end; }
  void set_scanned_end(Offset end) { span_.scanned_end = std::max(span_.scanned_end, end); }
  bool is_released(Due due) const { return due <= span_.released; }
  /// Takes a record from scanned_end() on that is not released. False: it need not wait, and is released.
  bool add(Due due, int64_t wall_ms);
  /// Releases and returns the earliest record, if its time has come.
  std::optional<Due> take_due(int64_t wall_ms);

  /// The earliest record in memory.
  std::optional<Due> earliest() const { return heap_.empty() ? std::nullopt : std::optional(heap_.front()); }
  /// No record up to this one is missing in memory, except those that are set aside.
  Due complete_to() const { return search_ ? std::min(searched_above_, horizon_) : horizon_; }
  /// The earliest `count_max` records in memory after `after` and up to `last`, in any order.
  std::vector<Due> upcoming(Due after, Due last, size_t count_max) const;
  bool empty() const { return heap_.empty() && dropped_ == 0 && !search_ && span_.aside.empty(); }
  WaitingSpan span() const;

  const std::optional<Search>& search() const { return search_; }
  /// `found`: the records with delivery times from Search::from up to `to`, and perhaps others.
  void on_searched(std::span<const Due> found, Offset to);

  const AsideSpan& aside() const { return span_.aside; }
  /// Forgets the records at these offsets, which cannot be read, and continues without them. False if other offsets are set
  /// aside already, or if no record waits there.
  bool set_aside(Offset first, Offset end);
  /// Only without a search. Takes a record that was set aside and is not released.
  void take_back(Due due);
  /// Only without a search. The records that were set aside below this offset are taken back, or need not be.
  void set_aside_first(Offset first);

 private:
  static constexpr Due kNever{INT64_MAX, Offset(INT64_MAX)};

  void keep(Due due);
  void drop(Due due);
  void refill();
  void begin_search(Due above);
  void continue_search(Offset from);
  void find_first();

  const size_t kept_max_;
  WaitingSpan span_;      // `first` may be lower than necessary, and has no meaning while empty()
  std::deque<Due> heap_;  // the earliest at the front
  Due horizon_ = kNever;  // later records are not kept in memory
  int64_t dropped_ = 0;   // their number, and their lowest offset
  Offset first_dropped_ = kNever.offset;
  std::optional<Search> search_;
  Due searched_above_{};          // the search is for later records than this one
  size_t taken_since_first_ = 0;  // since the record at `first` was taken, including it
};

}  // namespace millrace::share
