#include "log/producers/snapshot_markers.h"

#include "log/producers/producer_state.h"
#include "log/segment/file_names.h"

namespace millrace::log {

Result<bool> SnapshotMarkers::needed(ProducerId producer, Offset offset) {
  if (offset > last_marker_) {
    for (; next_snapshot_ < snapshots_.size() && snapshots_[next_snapshot_] <= offset; ++next_snapshot_)
      TRY(read(snapshots_[next_snapshot_]));
    if (open_.erase(producer) > 0) needed_.insert(offset);
    last_marker_ = offset;
  }
  return needed_.contains(offset);
}

// No replay starts from a snapshot that is missing or damaged.
Status SnapshotMarkers::read(Offset snapshot) {
  const Result<Bytes> file =
      disk_.read_file(io::join_path(directory_, file_name(snapshot, FileKind::snapshot)), kSnapshotBytesMax);
  if (!file) return file.code() == ErrorCode::io_error ? Status(file.error()) : Status();
  const Result<std::vector<ProducerEntry>> entries = ProducerState::decode_snapshot(*file);
  if (!entries) return {};
  for (const ProducerEntry& entry : *entries) {
    if (entry.in_transaction()) open_.insert(entry.id);
  }
  return {};
}

}  // namespace millrace::log
