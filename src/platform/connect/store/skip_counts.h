// How many records the tasks of a connector have skipped. The counts outlast a crash and a move to another worker, and
// end when a user restarts the task or deletes the connector.
//
// The entries are in the store for source offsets, under the connector name "millrace-skipped/NAME": {"task"} has {"count"}.
#pragma once

#include "platform/connect/store/offset_store.h"

namespace millrace::connect {

/// All errors are those of the store's journal.
class SkipCounts {
 public:
  /// `store` must outlive the object.
  SkipCounts(OffsetStore& store, const std::string& connector)
      : store_(store), owner_("millrace-skipped/" + connector) {}

  /// From what has been read of the journal so far.
  uint64_t find(int32_t task) const;
  Status store(int32_t task, uint64_t count);
  /// For the tasks from `first` to before `end`.
  Status forget(int32_t first, int32_t end);

 private:
  OffsetStore& store_;
  const std::string owner_;
};

}  // namespace millrace::connect
