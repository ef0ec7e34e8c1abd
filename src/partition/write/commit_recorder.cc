#include "partition/write/commit_recorder.h"

#include <utility>
#include <vector>

namespace millrace::partition {
namespace {

// The file is at most 50 ms behind: this delay, then the write and its sync. A write that failed on a full disk
// is tried again after the same delay.
constexpr int64_t kWriteDelayMs = 25;

}  // namespace

Result<std::shared_ptr<CommitRecorder>> CommitRecorder::open(Environment environment,
                                                             std::string data_directory) {
  ASSERT(environment.disk != nullptr);
  std::shared_ptr<CommitRecorder> out(new CommitRecorder(std::move(environment), std::move(data_directory)));
  TRY_ASSIGN(out->file_, log::CommitFile::open(*out->env_.disk, out->directory_, nullptr));
  if (out->file_->was_damaged()) {
    out->env_.trace.warn("{}: damaged, some durable ends may be unknown; the readable entries were rewritten",
                         io::join_path(out->directory_, log::kCommitFileName));
  }
  out->known_ends_ = out->file_->ends();
  out->known_caps_ = out->file_->caps();
  out->known_starts_ = out->file_->starts();
  out->known_presences_ = out->file_->presences();
  out->was_incomplete_ = out->file_->was_damaged() || out->known_presences_.empty();
  for (const auto& [key, cap] : out->known_caps_) out->capped_[key] = 0;
  out->size_bytes_ = out->file_->size_bytes();
  return out;
}

std::optional<log::CommitEntry> CommitRecorder::known(const log::CommitKey& key) const {
  const std::lock_guard lock(mutex_);
  const std::optional<Offset> end = log::offset_in(known_ends_, key);
  const std::optional<Offset> cap = log::offset_in(known_caps_, key);
  const std::optional<Offset> start = log::offset_in(known_starts_, key);
  if (!end && !cap && !start) return std::nullopt;
  return log::CommitEntry{end.value_or(Offset(0)), cap, start};
}

Status CommitRecorder::adopt(const log::CommitKey& key, Offset end, std::optional<Offset> log_start) {
  const std::lock_guard file_lock(file_mutex_);
  if (log_start) {
    const std::pair start(key, *log_start);  // it may be lower than the recorded one
    TRY(judge(file_->record_starts({&start, 1}, true)));
  }
  {
    const std::lock_guard lock(mutex_);
    noted_.ends[key] = end;
  }
  TRY(write_offsets());
  const std::lock_guard lock(mutex_);
  known_ends_[key] = end;
  if (log_start) known_starts_[key] = *log_start;
  return {};
}

void CommitRecorder::note(const log::CommitKey& key, Offset end, Offset log_start) {
  const std::lock_guard lock(mutex_);
  if (closed_) return;
  noted_.ends[key] = end;
  noted_.raise_start(key, log_start);  // advance_start() may be about to write a higher one
  arm_locked();
}

void CommitRecorder::note_served(const log::CommitKey& key) {
  const std::lock_guard lock(mutex_);
  const auto known = known_presences_.find(key);
  if (closed_ || (known != known_presences_.end() && known->second == log::Presence::served)) return;
  noted_presences_[key] = log::Presence::served;
  arm_locked();
}

// A timer can be set only on its own loop, so this posts to the loop first.
void CommitRecorder::arm_locked() {
  if (armed_ || env_.loop == nullptr) return;
  armed_ = true;
  env_.loop->post([self = shared_from_this()] {
    self->env_.loop->call_after(kWriteDelayMs, [self] {
      {
        const std::lock_guard lock(self->mutex_);
        if (self->closed_) return;  // the disk may be stopped already
      }
      self->env_.disk->run_in(io::Lane::sync, *self->env_.loop, [self] { self->write_noted(); }, [] {});
    });
  });
}

void CommitRecorder::write_noted() {
  {
    const std::lock_guard lock(mutex_);
    armed_ = false;
    if (closed_) return;
  }
  // The error was already reported in judge().
  (void)flush();
}

Status CommitRecorder::flush() {
  const std::lock_guard file_lock(file_mutex_);
  TRY(write_offsets());
  return write_presences();
}

// No response and no other entry depends on these entries, so a full disk only delays them.
Status CommitRecorder::write_presences() {
  log::Presences changes;
  {
    const std::lock_guard lock(mutex_);
    changes.swap(noted_presences_);
  }
  if (changes.empty()) return {};
  Status written = judge(file_->record_presences(changes));
  if (written.code() != ErrorCode::no_space) return written;
  const std::lock_guard lock(mutex_);
  noted_presences_.merge(changes);  // those reported meanwhile are newer and are kept
  if (!closed_) arm_locked();
  return {};
}

void CommitRecorder::Noted::forget(const log::CommitKey& key) {
  forgotten.insert(key);
  starts.erase(key);
  ends.erase(key);
}

void CommitRecorder::Noted::raise_start(const log::CommitKey& key, Offset log_start) {
  starts[key] = std::max(starts[key], log_start);
}

Status CommitRecorder::write_offsets() {
  if (failed_) return Error(ErrorCode::kafka_storage_error, directory_ + ": the commit file failed earlier");
  Noted taken;
  {
    const std::lock_guard lock(mutex_);
    taken = std::exchange(noted_, {});
    departing_ = taken.forgotten;
  }
  Status written = write(taken);
  if (written.code() != ErrorCode::no_space) return written;
  // What was reported meanwhile is newer.
  const std::lock_guard lock(mutex_);
  for (const log::CommitKey& key : noted_.forgotten) taken.forget(key);
  noted_.forgotten.merge(taken.forgotten);
  noted_.ends.merge(taken.ends);
  for (const auto& [key, start] : taken.starts) noted_.raise_start(key, start);
  if (!closed_) arm_locked();
  return written;
}

Status CommitRecorder::write(Noted& changes) {
  if (!changes.forgotten.empty()) {
    const Result<std::vector<log::CommitKey>> capped = file_->forget(changes.forgotten);
    TRY(judge(capped.ok() ? Status() : Status(capped.error())));
    changes.forgotten.clear();
    const std::lock_guard lock(mutex_);
    departing_.clear();
    for (const log::CommitKey& key : *capped) capped_[key] = ++serial_;
  }
  // Log starts are written first: with a new durable end but without its new log start, a log that was
  // restarted at a higher offset would seem to lack segments.
  std::vector<std::pair<log::CommitKey, Offset>> list;
  for (const auto& [key, start] : changes.starts) {
    if (log::offset_in(file_->starts(), key) < start) list.emplace_back(key, start);
  }
  if (!list.empty()) TRY(judge(file_->record_starts(list, true)));
  list.assign(changes.ends.begin(), changes.ends.end());
  return list.empty() ? Status() : judge(file_->record(list, true));
}

Status CommitRecorder::advance_start(const log::CommitKey& key, Offset log_start) {
  const std::lock_guard file_lock(file_mutex_);
  {
    const std::lock_guard lock(mutex_);
    noted_.raise_start(key, log_start);
  }
  return write_offsets();
}

Status CommitRecorder::judge(Status written) {
  size_bytes_.store(file_->size_bytes(), std::memory_order_relaxed);
  if (written.ok()) {
    if (std::exchange(full_told_, false))
      env_.trace.info("{}: the commit file is writable again", directory_);
    return written;
  }
  if (written.code() == ErrorCode::no_space) {
    if (!std::exchange(full_told_, true)) {
      env_.trace.warn("{}: no space for the commit file: durable ends are kept in memory and tried again: {}",
                      directory_, written.error().message);
    }
    return written;
  }
  // Never retried: after a failed sync it is unknown what is on the disk.
  failed_ = true;
  env_.trace.error("{}: the commit file: {}", directory_, written.error().message);
  if (env_.on_storage_failure) env_.on_storage_failure(directory_, written.error());
  return written;
}

Status CommitRecorder::lower(const log::CommitKey& key, Offset end, std::optional<Offset> new_start) {
  const std::lock_guard file_lock(file_mutex_);
  {
    const std::lock_guard lock(mutex_);
    capped_[key] = ++serial_;
  }
  TRY(write_offsets());  // so that nothing reported earlier overwrites the lower offsets
  const auto known = file_->starts().find(key);
  if (!new_start && known != file_->starts().end() && known->second > end) new_start = end;
  return judge(file_->record_truncation(key, end, new_start));
}

void CommitRecorder::forget(const log::CommitKey& key) {
  const std::lock_guard lock(mutex_);
  noted_.forget(key);
  known_ends_.erase(key);
  known_caps_.erase(key);
  known_starts_.erase(key);
  known_presences_.erase(key);
  noted_presences_[key] = log::Presence::left;
}

Status CommitRecorder::flush_departure(const log::CommitKey& key) {
  {
    const std::lock_guard lock(mutex_);
    if (!noted_.forgotten.contains(key) && !departing_.contains(key)) return {};
  }
  return flush();
}

std::optional<log::Presence> CommitRecorder::presence(const log::CommitKey& key) const {
  const std::lock_guard lock(mutex_);
  const auto known = known_presences_.find(key);
  return known == known_presences_.end() ? std::nullopt : std::optional(known->second);
}

void CommitRecorder::keep_only(const std::function<bool(const log::CommitKey&)>& wanted) {
  const std::lock_guard lock(mutex_);
  const auto drop_unwanted = [&](auto& known) {
    std::erase_if(known, [&](const auto& entry) {
      if (wanted(entry.first)) return false;
      noted_.forget(entry.first);
      noted_presences_[entry.first] = log::Presence::left;
      return true;
    });
  };
  drop_unwanted(known_ends_);
  drop_unwanted(known_caps_);
  drop_unwanted(known_starts_);
  drop_unwanted(known_presences_);
}

uint64_t CommitRecorder::serial() const {
  const std::lock_guard lock(mutex_);
  return serial_;
}

Status CommitRecorder::checkpointed(uint64_t serial, const std::set<log::CommitKey>& listed) {
  const std::lock_guard file_lock(file_mutex_);
  file_->forget_left_except(listed);
  std::vector<std::pair<log::CommitKey, Offset>> lifted;
  {
    const std::lock_guard lock(mutex_);
    for (auto it = capped_.begin(); it != capped_.end();) {
      if (it->second > serial) {
        ++it;
        continue;
      }
      lifted.emplace_back(it->first, Offset(-1));
      it = capped_.erase(it);
    }
  }
  if (lifted.empty() || failed_) return {};
  Status written = judge(file_->record_caps(lifted, true));
  // A cap that stays too long only makes the next recovery scan longer.
  return written.code() == ErrorCode::no_space ? Status() : written;
}

Status CommitRecorder::close() {
  Status written = flush();
  const std::lock_guard lock(mutex_);
  closed_ = true;
  return written;
}

}  // namespace millrace::partition
