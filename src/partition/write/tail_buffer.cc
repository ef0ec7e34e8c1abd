#include "partition/write/tail_buffer.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "partition/write/buffered_file.h"
#include "partition/write/tail_store.h"

namespace millrace::partition {
namespace {

// Bytes that wait until they fill a write may take this share of the buffer. This also limits the files.
constexpr uint64_t kWaitingShare = 4;
// Written pieces that are kept for readers may take this share.
constexpr uint64_t kKeptShare = 4;
// If most appends wait for syncs, pieces are kept only for this part of one or two checks.
constexpr size_t kKeptPartWithSyncs = 8;
// The files are removed after this many checks without a busy log.
constexpr size_t kIdleChecksMax = 30;
// If the files could not be created, this many checks pass before the next attempt.
constexpr size_t kPausedChecks = 300;
// The buffer is not created if the directory has less free space than this multiple of its size.
constexpr uint64_t kRoomForBuffers = 4;
// Appends without syncs are heavy from this share of the buffer on, within about two checks.
constexpr uint64_t kHeavyShare = 4;
// Throttling begins above what files hold while they collect their writes. It reaches kThrottleMsMax where appends begin
// to go through the page cache.
constexpr double kThrottleFrom = 0.375;
constexpr double kThrottleMsMax = 500;

}  // namespace

TailBuffer::TailBuffer(Environment environment, Options options, std::string data_directory)
    : env_(std::move(environment)), options_(options), directory_(std::move(data_directory)) {}

TailBuffer::~TailBuffer() = default;

log::TailFileFactory TailBuffer::files_of(std::string partition, const Uuid& topic_id) {
  names_unsynced_.store(true, std::memory_order_release);
  return [self = shared_from_this(), partition = std::move(partition), topic_id](
             std::shared_ptr<io::File> file, Offset base) {
    return std::make_shared<BufferedFile>(self, std::move(file), log::SegmentName{partition, topic_id, base});
  };
}

// --- sharing the disk ---

bool TailBuffer::yields() const {
  const uint64_t synced = synced_bytes_.load(std::memory_order_relaxed);
  return synced > 0 &&
         unsynced_bytes_.load(std::memory_order_relaxed) > std::max(synced, options_.bytes / kHeavyShare);
}

int64_t TailBuffer::charge(size_t bytes, bool synced) {
  (synced ? synced_bytes_ : unsynced_bytes_).fetch_add(bytes, std::memory_order_relaxed);
  if (synced || !yields()) return 0;
  const std::lock_guard lock(mutex_);
  const double full =
      store_ ? static_cast<double>(store_->held_bytes()) / static_cast<double>(options_.bytes) : 0;
  if (full <= kThrottleFrom) return 0;
  if (env_.throttles != nullptr) env_.throttles->add();
  const double excess = std::min(1.0, (full - kThrottleFrom) / (kQuartersForAppends / 4.0 - kThrottleFrom));
  return static_cast<int64_t>(std::ceil(kThrottleMsMax * excess * excess));
}

// --- files ---

bool TailBuffer::enroll(std::shared_ptr<BufferedFile> file) {
  const uint64_t files_max = options_.bytes / kWaitingShare / (kWritePiecesMin * options_.piece_bytes);
  {
    const std::lock_guard lock(mutex_);
    if (unavailable_ || enrolled_.size() >= files_max) return false;
    enrolled_.push_back(std::move(file));
    idle_checks_ = 0;
    if (std::exchange(checking_, true)) return true;
    synced_bytes_ = unsynced_bytes_ = 0;  // no check has aged them
  }
  env_.loop->post([weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->arm_check();
  });
  return true;
}

void TailBuffer::withdraw(const BufferedFile& file) {
  const std::lock_guard lock(mutex_);
  std::erase_if(enrolled_, [&](const auto& f) { return f.get() == &file; });
}

size_t TailBuffer::write_bytes() const {
  const std::lock_guard lock(mutex_);
  const uint64_t share = options_.bytes / kWaitingShare / std::max<size_t>(enrolled_.size(), 1);
  return std::clamp<size_t>(share / options_.piece_bytes, kWritePiecesMin, kWritePiecesMax) *
         options_.piece_bytes;
}

void TailBuffer::schedule(std::shared_ptr<BufferedFile> file) {
  {
    const std::lock_guard lock(mutex_);
    scheduled_.push_back(std::move(file));
  }
  add_writer(1);
}

void TailBuffer::add_writer(size_t writers_max) {
  {
    const std::lock_guard lock(mutex_);
    if (scheduled_.empty() || writers_ >= writers_max) return;
    ++writers_;
  }
  env_.disk->run_in(
      io::Lane::write, *env_.loop, [self = shared_from_this()] { self->run_writer(); }, nullptr);
}

void TailBuffer::run_writer() {
  while (true) {
    std::shared_ptr<BufferedFile> file;
    {
      const std::lock_guard lock(mutex_);
      if (scheduled_.empty() || (writers_ > 1 && yields())) {
        --writers_;
        return;
      }
      file = std::move(scheduled_.front());
      scheduled_.pop_front();
    }
    if (!file->work(*this)) continue;
    const std::lock_guard lock(mutex_);
    scheduled_.push_back(std::move(file));
  }
}

// --- pieces ---

std::shared_ptr<TailStore> TailBuffer::open_store() {
  const std::lock_guard files(files_mutex_);
  // The index names only partition directories that are on disk. A start that lacks one then knows that it was
  // moved away, and not lost in a power failure.
  if (names_unsynced_.exchange(false, std::memory_order_acquire) &&
      !env_.disk->sync_directory(directory_).ok()) {
    names_unsynced_.store(true, std::memory_order_release);
    return nullptr;
  }
  if (store_) return store_;
  {
    const std::lock_guard lock(mutex_);
    if (unavailable_ || paused_checks_ > 0) return nullptr;
  }
  const Result<uint64_t> free = env_.disk->free_bytes(directory_);
  if (!free.ok() || *free < kRoomForBuffers * options_.bytes) return nullptr;
  Result<std::shared_ptr<TailStore>> made =
      TailStore::create(*env_.disk, directory_, static_cast<size_t>(options_.bytes / options_.piece_bytes),
                        options_.piece_bytes);
  if (made.ok()) {
    const std::lock_guard lock(mutex_);
    return store_ = std::move(*made);
  }
  env_.trace.info("{}: no tail buffer, all appends go through the page cache: {}", directory_,
                  made.error().message);
  (void)log::remove_tail_buffer(*env_.disk, directory_);  // its index names nothing
  const std::lock_guard lock(mutex_);
  if (made.code() == ErrorCode::invalid_argument) unavailable_ = true;
  paused_checks_ = kPausedChecks;
  return nullptr;
}

bool TailBuffer::take(TailStore& store, size_t count, Pieces& out) {
  const std::lock_guard lock(mutex_);
  while (out.size() < count) {
    if (std::shared_ptr<TailPiece> piece = store.take()) {
      out.push_back(std::move(piece));
    } else if (kept_.empty()) {
      out.clear();
      return false;
    } else {
      kept_.pop_front();
    }
  }
  return true;
}

// Now and then the kernel writes all changed pages of the buffer to the disk at once, and syncs wait behind that.
size_t TailBuffer::kept_pieces_max() const {
  const uint64_t share = options_.bytes / kKeptShare;
  const uint64_t synced = synced_bytes_.load(std::memory_order_relaxed);
  if (synced <= unsynced_bytes_.load(std::memory_order_relaxed)) return share / options_.piece_bytes;
  return std::clamp(synced / kKeptPartWithSyncs, share / kKeptPartWithSyncs, share) / options_.piece_bytes;
}

void TailBuffer::keep_for_readers(std::shared_ptr<TailPiece> retired) {
  const std::lock_guard lock(mutex_);
  kept_.push_back(std::move(retired));
  ++kept_since_check_;
  for (const size_t most = kept_pieces_max(); kept_.size() > most;) kept_.pop_front();
}

// --- housekeeping ---

void TailBuffer::arm_check() {
  env_.loop->call_after(options_.check_ms, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->check();
  });
}

// Pieces are kept for readers during one or two checks only. The kernel writes every page of the buffer that
// was changed to the disk twice a minute, so few pages should be in use.
void TailBuffer::check() {
  std::vector<std::shared_ptr<BufferedFile>> files;
  bool idle = false;
  {
    const std::lock_guard lock(mutex_);
    while (kept_.size() > kept_since_check_) kept_.pop_front();
    kept_since_check_ = 0;
    synced_bytes_ = synced_bytes_ / 2;
    unsynced_bytes_ = unsynced_bytes_ / 2;
    if (paused_checks_ > 0) --paused_checks_;
    files = enrolled_;
    idle = files.empty() && ++idle_checks_ >= kIdleChecksMax;
    checking_ = !idle && !failed_;
    if (failed_) return;
  }
  for (const std::shared_ptr<BufferedFile>& file : files) file->check(*this);
  if (!idle) return arm_check();
  // After an error the directory is fenced, or a log has just become busy.
  env_.disk->run_in(
      io::Lane::background, *env_.loop, [self = shared_from_this()] { (void)self->remove_store(); }, nullptr);
}

Status TailBuffer::remove_store() {
  std::shared_ptr<TailStore> store;
  const std::lock_guard files(files_mutex_);
  {
    const std::lock_guard lock(mutex_);
    if (!store_ && !failed_) return {};
    if (failed_ || !enrolled_.empty())
      return Error(ErrorCode::io_error, directory_ + ": the tail buffer is still needed");
    kept_.clear();
    store = std::exchange(store_, nullptr);
  }
  ASSERT(store->held_bytes() == 0);
  store = nullptr;
  Status removed = log::remove_tail_buffer(*env_.disk, directory_);
  if (!removed.ok()) fail(removed.error());
  return removed;
}

Status TailBuffer::leave(const std::string& partition) {
  std::vector<std::shared_ptr<BufferedFile>> files;
  {
    const std::lock_guard lock(mutex_);
    std::ranges::copy_if(enrolled_, std::back_inserter(files),
                         [&](const auto& file) { return file->partition() == partition; });
  }
  const Status left = [&]() -> Status {
    for (const std::shared_ptr<BufferedFile>& file : files) TRY(file->withdraw(*this));
    const std::lock_guard lock(files_mutex_);
    if (store_) TRY(store_->sync_index());
    return {};
  }();
  if (!left.ok()) fail(left.error());
  const std::lock_guard lock(mutex_);
  if (!failed_) return {};
  return Error(ErrorCode::io_error, directory_ + ": the tail buffer has failed");
}

Status TailBuffer::close() {
  std::vector<std::shared_ptr<BufferedFile>> files;
  {
    const std::lock_guard lock(mutex_);
    unavailable_ = true;
    files = enrolled_;
  }
  for (const std::shared_ptr<BufferedFile>& file : files) TRY(file->withdraw(*this));
  return remove_store();
}

void TailBuffer::fail(const Error& error) {
  {
    const std::lock_guard lock(mutex_);
    unavailable_ = true;
    if (std::exchange(failed_, true)) return;
  }
  if (env_.on_storage_failure)
    env_.on_storage_failure(directory_, Error(ErrorCode::io_error, "the tail buffer: " + error.message));
}

}  // namespace millrace::partition
