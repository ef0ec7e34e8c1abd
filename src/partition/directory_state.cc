#include "partition/directory_state.h"

#include <algorithm>

#include "io/disk.h"
#include "log/segment/file_names.h"

namespace millrace::partition {
namespace {

// A full directory accepts batches again when its free space exceeds the floor by a sixteenth of the floor,
// at most by this.
constexpr uint64_t kResumeMarginMax = uint64_t{64} << 20;

// If more partitions than this are unreadable at the same time, the whole disk is failing.
constexpr size_t kUnreadableMax = 8;

uint64_t resume_above(uint64_t floor) {
  return floor + std::min(floor / 16, kResumeMarginMax);
}

}  // namespace

bool DirectoryState::fail(const Error& why) {
  const std::lock_guard lock(failure_mutex_);
  if (state_.load(std::memory_order_relaxed) == State::failed) return false;
  failure_ = why.message;
  state_.store(State::failed, std::memory_order_release);
  return true;
}

std::string DirectoryState::failure() const {
  const std::lock_guard lock(failure_mutex_);
  return failure_;
}

bool DirectoryState::confine(const std::string& file, const Error& why) {
  const std::string directory = io::parent_path(file);
  const std::string name = directory.substr(directory.rfind('/') + 1);
  const std::optional<log::PartitionName> partition = log::parse_partition_directory(name);
  if (why.code != ErrorCode::corrupt || directory != io::join_path(path_, name) || !partition ||
      partition->topic == "__cluster_metadata")
    return false;
  const std::lock_guard lock(failure_mutex_);
  if (unreadable_.size() >= kUnreadableMax && !unreadable_.contains(name)) return false;
  unreadable_.insert(name);
  note_damage();
  return true;
}

bool DirectoryState::is_unreadable(const std::string& name) const {
  const std::lock_guard lock(failure_mutex_);
  return unreadable_.contains(name);
}

void DirectoryState::forget_unreadable(const std::string& name) {
  const std::lock_guard lock(failure_mutex_);
  unreadable_.erase(name);
}

bool DirectoryState::note_room(uint64_t free_bytes, uint64_t total_bytes, uint64_t floor_bytes) {
  free_bytes_.store(free_bytes, std::memory_order_relaxed);
  total_bytes_.store(total_bytes, std::memory_order_relaxed);
  floor_bytes_.store(floor_bytes, std::memory_order_relaxed);
  State known = state_.load(std::memory_order_relaxed);
  State next = known;
  if (known == State::serving && free_bytes < floor_bytes) next = State::full;
  if (known == State::full && free_bytes >= resume_above(floor_bytes)) next = State::serving;
  // A directory that failed meanwhile stays failed.
  return next != known && state_.compare_exchange_strong(known, next, std::memory_order_relaxed);
}

void DirectoryState::note_no_space() {
  no_space_.fetch_add(1, std::memory_order_relaxed);
  if (floor_bytes_.load(std::memory_order_relaxed) == 0) return;
  State known = State::serving;
  (void)state_.compare_exchange_strong(known, State::full, std::memory_order_relaxed);
}

Status DirectoryState::refusal(Origin origin) const {
  switch (state_.load(std::memory_order_acquire)) {
    case State::serving:
      return {};
    case State::full:
      if (origin == Origin::broker) return {};
      return Error(ErrorCode::kafka_storage_error,
                   "log dir " + path_ + " has " + std::to_string(free_bytes()) +
                       " bytes free, below the minimum of " + std::to_string(floor_bytes()) +
                       " (log.dirs.free.bytes.min)");
    case State::failed:
      return Error(ErrorCode::kafka_storage_error, "log dir " + path_ + " is offline: " + failure());
  }
  ASSERT(false);
}

}  // namespace millrace::partition
