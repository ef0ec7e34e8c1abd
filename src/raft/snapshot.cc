// Snapshots: thesis 5. This file takes and receives them; followers.h sends them.
#include <algorithm>

#include "base/assert.h"
#include "raft/raft.h"

namespace millrace::raft {

std::optional<SnapshotMeta> Raft::snapshot_meta(LogIndex index) const {
  ASSERT(index <= delivered_);
  const std::optional<Term> term = log_.term_at(index);
  if (!term) return std::nullopt;
  return SnapshotMeta{index, *term, log_.membership_at(index)};
}

void Raft::snapshot_taken(Snapshot snapshot) {
  const LogIndex index = snapshot.meta.index;
  ASSERT(index <= delivered_);
  if (snapshot_ && snapshot_->meta.index >= index) return;
  snapshot_ = std::make_shared<const Snapshot>(std::move(snapshot));
  // Entries that were not yet handed out for writing are kept.
  LogIndex upto = index - options_.trailing_entries;
  if (const std::optional<LogIndex> first = writes_.first_untaken()) upto = std::min(upto, *first - 1);
  log_.compact_to(upto);
}

// --- the follower ---

void Raft::on_snapshot_request(const Message& m, SnapshotRequest& request) {
  if (request.meta.index <= commit_) {
    incoming_.reset();
    send(m.from, hard_.term, AppendReply{true, request.meta.index, commit_, {}, {}}, true);
    return;
  }
  if (request.total > options_.snapshot_bytes_max || request.meta.membership.voters.empty()) return;
  if (!incoming_ || incoming_->meta != request.meta || incoming_->total != request.total) {
    incoming_ = Incoming{request.meta, request.total, {}};
  }
  Bytes& data = incoming_->data;
  if (request.offset == data.size() && request.data.size() <= incoming_->total - data.size()) {
    data.insert(data.end(), request.data.view().begin(), request.data.view().end());
  }
  if (data.size() < incoming_->total) {
    send(m.from, hard_.term, SnapshotReply{request.meta.index, data.size()}, true);
    return;
  }
  Snapshot whole{std::move(incoming_->meta), Slice(std::move(data))};
  incoming_.reset();
  const LogIndex index = whole.meta.index;
  if (log_.term_at(index) == whole.meta.term) {
    commit_ = index;  // the log already has all of its entries
  } else {
    install(std::move(whole));
  }
  send(m.from, hard_.term, AppendReply{true, index, index, {}, {}}, true);
}

void Raft::install(Snapshot snapshot) {
  ASSERT(role_ == Role::follower && snapshot.meta.index > commit_);
  log_ = EntryLog(snapshot.meta);
  commit_ = snapshot.meta.index;
  snapshot_ = std::make_shared<const Snapshot>(snapshot);
  writes_.installed(std::move(snapshot));
}

}  // namespace millrace::raft
