#include "partition/log_copy.h"

#include <algorithm>
#include <utility>

#include "log/segment/file_names.h"
#include "partition/partition.h"
#include "record/batch.h"

namespace millrace::partition {
namespace {

constexpr size_t kPieceBytes = size_t{1} << 20;
// The most that may be missing when the log is to be replaced: appends wait while it is copied.
constexpr uint64_t kLastBytes = uint64_t{8} << 20;
constexpr EpochCheck kInAnyRole{.from_follower = true};

}  // namespace

Status confirm_copy(io::Disk& disk, const std::string& directory) {
  const Status removed = disk.remove(io::join_path(directory, log::kUnconfirmedCopyName));
  if (removed.code() == ErrorCode::not_found) return {};
  TRY(removed);
  return disk.sync_directory(directory);
}

LogCopy::LogCopy(io::Disk& disk, const io::Clock& clock, Trace trace, std::shared_ptr<Partition> partition,
                 LogHome to, const Uuid& id)
    : disk_(disk),
      clock_(clock),
      trace_(std::move(trace)),
      partition_(std::move(partition)),
      to_(std::move(to)),
      id_(id),
      path_(io::join_path(
          to_.path, log::future_directory_name(partition_->name().topic, partition_->name().partition, id))) {
  ASSERT(to_.path != partition_->directory());
  partition_->compaction().pause(true);
}

LogCopy::~LogCopy() {
  partition_->compaction().pause(false);
}

Status LogCopy::begin(Offset base) {
  const std::string name =
      log::partition_directory_name(partition_->name().topic, partition_->name().partition);
  const std::string place = io::join_path(to_.path, name);
  if (disk_.exists(place)) {
    if (!disk_.exists(io::join_path(place, log::kUnconfirmedCopyName)))
      return Error(ErrorCode::already_exists, place + " is there already");
    TRY(disk_.remove_tree(place));  // left by an earlier attempt that failed in its last step
  }
  // Earlier releases left the mark in a log that had been moved. The original must not look like a copy.
  TRY(confirm_copy(disk_, io::join_path(partition_->directory(), name)));
  TRY_ASSIGN(const log::ProducerState producers, partition_->log_exchange().producers_at(base));
  log::OpenParams params;
  params.directory = path_;
  params.config = partition_->config()->log;
  params.now = clock_.now();
  params.clean_shutdown = true;
  params.create = true;
  params.log_start_offset = base;
  params.topic_id = partition_->topic_id();
  TRY_ASSIGN(log_, log::Log::open(disk_, std::move(params), trace_));
  if (producers.size() == 0) return {};
  // Their batches were deleted. Only a snapshot at the beginning of a log outlives crashes and truncations.
  TRY(log_->producer_history().write_snapshot_of(producers, base));
  return log_->producer_history().rebuild(base, clock_.now().mono_ms, nullptr);
}

void LogCopy::abandon() {
  if (log_) (void)log_->close(false);  // it will be deleted
  log_.reset();
  if (const Status gone = disk_.remove_tree(path_); !gone.ok())
    trace_.warn("{}: {}", path_, gone.error().message);
  bytes_ = 0;
  end_ = 0;
}

Result<bool> LogCopy::copy(uint64_t bytes, bool sync) {
  bool all = false;
  for (uint64_t copied = 0; !all && copied < bytes;) {
    if (to_.state) TRY(to_.state->may_append(Origin::client));
    TRY_ASSIGN(const uint64_t cuts, partition_->log_exchange().cuts());
    if (log_ && cuts != cuts_) abandon();
    Offsets offsets;
    if (!log_) {
      cuts_ = cuts;
      TRY_ASSIGN(offsets, partition_->offsets(kInAnyRole));
    }
    const Offset from = log_ ? log_->log_end_offset() : offsets.local_start;
    const size_t piece_bytes =
        std::min(kPieceBytes, static_cast<size_t>(partition_->config()->log.segment_bytes));
    Result<Fetched> piece =
        partition_->fetch_cold(from, piece_bytes, true, Isolation::replica, kInAnyRole, offsets);
    if (piece.code() == ErrorCode::offset_out_of_range && log_) {
      abandon();  // retention has removed the next records
      continue;
    }
    if (!piece.ok()) return std::move(piece).error();
    all = piece->bytes == 0;
    if (!log_) {
      // The log start may lie within a batch, and the whole batch is copied. After compaction it may lie before the first.
      const auto first =
          all ? Result<record::BatchView>(ErrorCode::not_found) : record::BatchView::parse(piece->verified);
      TRY(begin(first.ok() ? std::min(from, first->base_offset()) : from));
    }
    if (all) break;
    TRY(log_->append_as_follower(piece->verified, clock_.now()));
    copied += piece->bytes;
    bytes_ = log_->size_bytes();
    end_ = log_->log_end_offset().v;
  }
  if (log_ && sync) TRY(log_->sync().flush());
  return all;
}

Result<bool> LogCopy::replace() {
  TRY_ASSIGN(const bool all, copy(kLastBytes));
  if (!all) return false;
  const std::string mark = io::join_path(path_, log::kUnconfirmedCopyName);
  if (!disk_.exists(mark)) {
    TRY(disk_.open(mark, io::OpenMode::create));
    TRY(disk_.sync_directory(path_));
  }
  // Few records were appended during that sync. They are synced in replace_log(), when appends have stopped.
  TRY_ASSIGN(const bool still_all, copy(kLastBytes, false));
  if (!still_all) return false;
  const std::string from = partition_->directory();
  const std::string left = io::join_path(
      from, log::deleted_directory_name(partition_->name().topic, partition_->name().partition, id_));
  TRY_ASSIGN(const bool replaced, partition_->log_exchange().replace_log(*log_, to_, cuts_, left));
  if (!replaced) return false;
  log_.reset();
  left_ = left;
  return true;
}

void LogCopy::clean_up() {
  if (const Status gone = disk_.remove_tree(left_); !gone.ok())
    trace_.warn("{}: {}", left_, gone.error().message);
}

}  // namespace millrace::partition
