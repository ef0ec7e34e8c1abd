#include "partition/write/shared_sync.h"

#include <algorithm>
#include <ranges>
#include <utility>

namespace millrace::partition {
namespace {

// Pause before the journal is used again after no_space.
constexpr int64_t kRetryMs = 10'000;
// The journal is not used if the directory has less free space than this number of journal files.
constexpr uint64_t kRoomForFiles = 8;
// A full file stays in use while the other one is being emptied, and until it has this age, because emptying a file syncs
// all its partitions. But it grows only to a multiple of its size, and a start must be able to read it.
constexpr int64_t kFileAgeMinNs = 2'000'000'000;
constexpr uint64_t kGrowthMax = 3;
constexpr uint64_t kGrownBytesMax = 512u << 20;
// The most record bytes in one write; further requests wait for the next.
constexpr uint64_t kRoundBytes = 8u << 20;
// So many partitions of a full file are synced at once. The file system then commits their metadata together.
constexpr size_t kSettlesAtOnce = 16;
// Busy processors make a write slow, too: it needs several threads to wake up, and each can wait for a time slice.
// That must not count against the disk, because syncs of segments take much more CPU time than the journal.
constexpr int64_t kTimeSliceNs = 4'000'000;
constexpr int64_t kWakeUpsOfWrite = 4;

}  // namespace

struct SharedSync::Round {
  std::vector<Request> requests;
  Status outcome;
  bool refused = false;  // nothing was written: each partition syncs its own files
  bool without_room = false;
  int64_t queued_ns = 0;
  int64_t waited_ns = 0;  // for a thread and a processor
};

struct SharedSync::Emptying {
  size_t file = 0;
  Settles waiting;
  size_t running = 0;
  std::atomic<bool> failed = false;  // the journal file then stays, because the next start needs it
};

bool SharedSync::takes(uint64_t bytes) {
  if (pace_.is_slow(env_.clock->mono_ns()) && pace_.admit_to_segment(bytes)) return false;
  return available() && bytes <= options_.sync_bytes_max;
}

void SharedSync::add(Request request) {
  io::Loop& loop = *request.loop;
  {
    const std::lock_guard lock(mutex_);
    waiting_.push_back(std::move(request));
    if (std::exchange(round_runs_, true)) return;
  }
  // Other requests of this tick join the same round.
  loop.at_end_of_tick([self = shared_from_this(), &loop] { self->begin_round(loop); });
}

void SharedSync::begin_round(io::Loop& loop) {
  auto round = std::make_shared<Round>();
  round->queued_ns = env_.clock->mono_ns();
  env_.disk->run_in(
      io::Lane::sync, loop, [self = shared_from_this(), round] { self->run_round(*round); },
      [self = shared_from_this(), round, &loop] {
        // First, so that the disk works while the requests of this round are answered.
        self->continue_rounds(loop);
        for (Request& r : round->requests) {
          auto tell = [refused = round->refused, outcome = round->outcome, done = std::move(r.done),
                       alone = std::move(r.alone)] { refused ? alone() : done(outcome); };
          if (r.loop == &loop) {
            tell();
          } else {
            r.loop->post(std::move(tell));
          }
        }
        if (round->without_room)
          loop.call_after(kRetryMs, [self] { self->available_.store(true, std::memory_order_relaxed); });
      });
}

void SharedSync::continue_rounds(io::Loop& loop) {
  {
    const std::lock_guard lock(mutex_);
    round_runs_ = !waiting_.empty();
    if (!round_runs_) return;
  }
  begin_round(loop);
}

void SharedSync::run_round(Round& round) {
  round.waited_ns = env_.clock->mono_ns() - round.queued_ns;
  const std::lock_guard file_lock(file_mutex_);
  {
    const std::lock_guard lock(mutex_);
    uint64_t bytes = 0;
    const auto end = std::ranges::find_if(waiting_, [&](const Request& r) {
      return std::exchange(bytes, bytes + r.records.to - r.records.from) >= kRoundBytes;
    });
    round.requests.assign(std::make_move_iterator(waiting_.begin()), std::make_move_iterator(end));
    waiting_.erase(waiting_.begin(), end);
    taken_ = true;
  }
  if (!round.requests.empty()) {
    round.outcome = failed_
                        ? Error(ErrorCode::kafka_storage_error, directory_ + ": the journal failed earlier")
                        : write(round);
  }
  {
    const std::lock_guard lock(mutex_);
    taken_ = false;
  }
  if (round.outcome.code() != ErrorCode::no_space) return;
  round.refused = round.without_room = true;
  available_.store(false, std::memory_order_relaxed);
}

bool SharedSync::needs_next_file() const {
  const log::JournalFile* journal = files_[current_].journal.get();
  if (journal == nullptr ||
      journal->size_bytes() >= std::min(kGrowthMax * options_.file_bytes, kGrownBytesMax))
    return true;
  return journal->size_bytes() >= options_.file_bytes && !emptying_ &&
         env_.clock->mono_ns() - current_since_ns_ >= kFileAgeMinNs;
}

Status SharedSync::write(Round& round) {
  if (needs_next_file()) {
    if (emptying_) {
      round.refused = true;
      available_.store(false, std::memory_order_relaxed);  // until the other file is emptied
      return {};
    }
    TRY(next_file(*round.requests.front().loop));
    current_since_ns_ = env_.clock->mono_ns();
  }
  File& file = files_[current_];
  {
    // Before the write, because even a failed write may leave records on the disk.
    const std::lock_guard lock(mutex_);
    // An entry of this name may belong to a deleted partition that found no room to leave().
    for (Request& r : round.requests) file.partitions[r.partition] = std::move(r.settle);
  }
  for (Request& r : round.requests) {
    const Status added = file.journal->add(r.partition, r.topic_id, r.records);
    if (added.code() == ErrorCode::corrupt) {
      // Damage of one partition: its request fails, whatever becomes of the round.
      r.alone = [done = std::move(r.done), added] { done(added); };
      r.done = [fail = r.alone](const Status&) { fail(); };
    } else if (added.code() == ErrorCode::corrupt_message) {
      // The journal has no good copy, but the segment is probably intact.
      r.done = [alone = r.alone](const Status&) { alone(); };
    } else if (added.code() != ErrorCode::not_found) {
      TRY(judge(added));  // not_found: a segment removed meanwhile; its records were durable
    }
  }
  const uint64_t bytes_before = file.journal->size_bytes();
  const int64_t begun_ns = env_.clock->mono_ns();
  TRY(judge(file.journal->commit()));
  const int64_t now_ns = env_.clock->mono_ns();
  const int64_t disk_ns = now_ns - begun_ns - kTimeSliceNs - kWakeUpsOfWrite * round.waited_ns;
  const bool was_slow = pace_.is_slow(now_ns);
  pace_.note_write(file.journal->size_bytes() - bytes_before, std::max<int64_t>(disk_ns, 0), now_ns);
  if (!was_slow && pace_.is_slow(now_ns))
    env_.trace.debug("{}: the disk's bytes per second are the limit, so larger syncs bypass the journal",
                     directory_);
  return {};
}

// Switches to the other journal file, which is empty, and starts to empty the full one.
Status SharedSync::next_file(io::Loop& loop) {
  const size_t next = files_[current_].journal == nullptr ? current_ : (current_ + 1) % files_.size();
  if (files_[next].journal == nullptr) {
    TRY_ASSIGN(const uint64_t free, env_.disk->free_bytes(directory_));
    if (free < kRoomForFiles * options_.file_bytes)
      return Error(ErrorCode::no_space, directory_ + ": no disk space for a journal");
    Result<std::unique_ptr<log::JournalFile>> made =
        log::JournalFile::create(*env_.disk, directory_, next, ++last_life_);
    if (!made.ok()) return judge(made.error());
    const std::lock_guard lock(mutex_);
    files_[next].journal = std::move(*made);
  }
  if (next == current_) return {};
  emptying_ = true;
  empty(current_, loop);
  current_ = next;
  return {};
}

void SharedSync::empty(size_t full, io::Loop& loop) {
  loop.post([self = shared_from_this(), full, &loop] {
    const auto emptying = std::make_shared<Emptying>();
    emptying->file = full;
    emptying->waiting = self->settles_of(full);
    self->settle_next(emptying, loop);
  });
}

void SharedSync::settle_next(const std::shared_ptr<Emptying>& emptying, io::Loop& loop) {
  if (emptying->failed) return;
  if (emptying->waiting.empty() && emptying->running == 0) return reset_soon(emptying->file, loop);
  for (; !emptying->waiting.empty() && emptying->running < kSettlesAtOnce; emptying->waiting.pop_back()) {
    ++emptying->running;
    env_.disk->run_in(
        io::Lane::segments, loop,
        [emptying, settle = std::move(emptying->waiting.back())] {
          if (!settle().ok()) emptying->failed = true;
        },
        [self = shared_from_this(), emptying, &loop] {
          --emptying->running;
          self->settle_next(emptying, loop);
        });
  }
}

void SharedSync::reset_soon(size_t full, io::Loop& loop) {
  const auto outcome = std::make_shared<Status>();
  env_.disk->run_in(
      io::Lane::sync, loop, [self = shared_from_this(), full, outcome] { *outcome = self->reset_file(full); },
      [self = shared_from_this(), full, outcome, &loop] {
        if (outcome->code() == ErrorCode::no_space)
          loop.call_after(kRetryMs, [self, full, &loop] { self->reset_soon(full, loop); });
      });
}

Status SharedSync::reset_file(size_t full) {
  const std::lock_guard file_lock(file_mutex_);
  log::JournalFile* journal = files_[full].journal.get();
  if (journal == nullptr || failed_) return {};  // closed meanwhile
  TRY(judge(journal->begin(++last_life_)));
  const std::lock_guard lock(mutex_);
  files_[full].partitions.clear();
  emptying_ = false;
  available_.store(true, std::memory_order_relaxed);
  return {};
}

SharedSync::Settles SharedSync::settles_of(size_t file) const {
  const std::lock_guard lock(mutex_);
  return files_[file].partitions | std::views::values | std::ranges::to<Settles>();
}

bool SharedSync::holds(const std::string& partition) const {
  const std::lock_guard lock(mutex_);
  return taken_ ||
         std::ranges::any_of(files_, [&](const File& f) { return f.partitions.contains(partition); }) ||
         std::ranges::any_of(waiting_, [&](const Request& r) { return r.partition == partition; });
}

void SharedSync::cancel(const std::string& partition, const Status& outcome) {
  std::vector<Request> waited;
  {
    const std::lock_guard lock(mutex_);
    const auto its = std::stable_partition(waiting_.begin(), waiting_.end(),
                                           [&](const Request& r) { return r.partition != partition; });
    waited.assign(std::make_move_iterator(its), std::make_move_iterator(waiting_.end()));
    waiting_.erase(its, waiting_.end());
  }
  for (Request& r : waited) r.loop->post([done = std::move(r.done), outcome] { done(outcome); });
}

Status SharedSync::leave(const std::string& partition, const Status& outcome) {
  const std::lock_guard file_lock(file_mutex_);
  cancel(partition, outcome);
  {
    const std::lock_guard lock(mutex_);
    if (std::ranges::none_of(files_, [&](const File& f) { return f.partitions.contains(partition); }))
      return {};
  }
  if (failed_) return Error(ErrorCode::kafka_storage_error, directory_ + ": the journal failed earlier");
  files_[current_].journal->add_left(partition);
  TRY(judge(files_[current_].journal->commit()));
  const std::lock_guard lock(mutex_);
  for (File& f : files_) f.partitions.erase(partition);
  return {};
}

Status SharedSync::judge(Status written) {
  if (written.ok() || written.code() == ErrorCode::no_space) return written;
  // Never retried: after a failed sync it is unknown what is on the disk.
  failed_ = true;
  available_.store(false, std::memory_order_relaxed);
  env_.trace.error("{}: the journal: {}", directory_, written.error().message);
  if (env_.on_storage_failure) env_.on_storage_failure(directory_, written.error());
  return written;
}

Status SharedSync::close() {
  available_.store(false, std::memory_order_relaxed);
  const auto stays = [&] {
    return Error(ErrorCode::kafka_storage_error, directory_ + ": the next start needs the journal");
  };
  for (size_t i = 0; i < files_.size(); ++i) {
    if (!std::ranges::all_of(settles_of(i), [](const auto& settle) { return settle().ok(); })) return stays();
  }
  const std::lock_guard file_lock(file_mutex_);
  emptying_ = true;  // no new file is begun from now on
  if (failed_) return stays();
  if (files_[current_].journal == nullptr) return {};
  const size_t other = 1 - current_;
  const bool other_is_older =
      files_[other].journal != nullptr && files_[other].journal->life() < files_[current_].journal->life();
  const std::lock_guard lock(mutex_);
  for (File& f : files_) f = {};
  return log::remove_journal(*env_.disk, directory_, other_is_older ? other : current_);
}

}  // namespace millrace::partition
