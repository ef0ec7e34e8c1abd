#include "partition/write/buffered_file.h"

#include <algorithm>
#include <utility>

#include "partition/write/tail_store.h"

namespace millrace::partition {
namespace {

// A file with much to write makes room for the others after this many times TailBuffer::write_bytes().
constexpr uint64_t kWritesPerTurn = 4;
// A file collects only so much that it is written this often between two checks. Producers fill their
// partitions evenly, so all files come due together, and a journal write would wait behind a large burst.
constexpr uint64_t kWritesPerCheck = 16;
// The size of a write while the buffer yields to syncs, each step of which waits for one such write.
constexpr uint64_t kYieldingWritePieces = 4;
// With this many writes waiting in one file, one more writer is started.
constexpr uint64_t kOverdueWrites = 2;
// An append writes at most this share of the buffer to the page cache itself, unless it has no other way.
constexpr uint64_t kOwnWriteShare = 16;
// Blocks are reserved for so many writes, or for the traffic of so many checks if that is more.
constexpr uint64_t kReservedWrites = 8;
constexpr uint64_t kReservedChecks = 4;
// The traffic is heavy if the directory gets this share of the buffer between two checks.
constexpr uint64_t kHeavyTrafficShare = 3;
constexpr uint32_t kLateReaderChecks = 60;
constexpr uint32_t kFrequentSyncs = 8;  // within about two checks

}  // namespace

BufferedFile::BufferedFile(const std::shared_ptr<TailBuffer>& buffer, std::shared_ptr<io::File> plain,
                           log::SegmentName name)
    : buffer_(buffer), options_(buffer->options_), plain_(std::move(plain)), name_(std::move(name)) {}

// --- appends ---

Result<bool> BufferedFile::append(uint64_t position, std::span<const ByteView> pieces, size_t bytes,
                                  bool wanted) {
  const std::shared_ptr<TailBuffer> buffer = buffer_.lock();
  ASSERT(buffer != nullptr);  // the log's TailFileFactory owns it
  Lock lock(mutex_);
  TRY(failure_);
  ASSERT(written_ == end_ || position == end_);
  if (sealed_at_) {  // the roll has failed
    lock.unlock();
    TRY(drain());
    lock.lock();
  }
  enrolled_ = enrolled_ || (wanted && buffer->enroll(shared_from_this()));
  if (wanted && enrolled_) {
    offered_end_ = position + bytes;
    offered_bytes_ += bytes;
    leaving_ = false;
  }
  Result<bool> stored = place(*buffer, lock, position, pieces, bytes, wanted);
  if (!lock.owns_lock()) lock.lock();
  schedule(*buffer, lock);
  return stored;
}

Result<bool> BufferedFile::place(TailBuffer& buffer, Lock& lock, uint64_t position,
                                 std::span<const ByteView> pieces, size_t bytes, bool wanted) {
  const bool may_store = store_ != nullptr && position + bytes <= reserved_;
  if (may_store && wanted &&
      store_->held_bytes() + bytes <= options_.bytes / 4 * TailBuffer::kQuartersForAppends) {
    TRY_ASSIGN(const bool stored, store_locked(buffer, position, pieces, bytes));
    if (stored) return true;
  }
  if (written_ == end_) {
    TRY(retire_locked(true));
    return false;
  }
  Lock writing(write_mutex_, std::defer_lock);
  if (end_ - written_ > options_.bytes / kOwnWriteShare || !writing.try_lock()) {
    TRY_ASSIGN(const bool stored, may_store ? store_locked(buffer, position, pieces, bytes) : false);
    if (stored) return true;
  }
  lock.unlock();
  if (!writing.owns_lock() && !writing.try_lock()) {
    if (buffer.env_.waits != nullptr) buffer.env_.waits->add();
    writing.lock();
  }
  TRY(write_and_retire_all(false));
  return false;
}

// False, without any effect, if there are too few pieces.
Result<bool> BufferedFile::store_locked(TailBuffer& buffer, uint64_t position,
                                        std::span<const ByteView> pieces, size_t bytes) {
  const uint64_t piece_bytes = options_.piece_bytes;
  const bool continues =
      position == end_ && !slots_.empty() && (position % piece_bytes == 0 || slots_.back().held != nullptr);
  const uint64_t covered =
      continues ? slots_from_ + slots_.size() * piece_bytes : position - position % piece_bytes;
  TailBuffer::Pieces fresh;
  if (position + bytes > covered &&
      !buffer.take(*store_, (position + bytes - covered + piece_bytes - 1) / piece_bytes, fresh))
    return false;
  if (!continues) {
    ASSERT(written_ == end_);
    TRY(retire_locked(true));
    slots_.clear();
    slots_from_ = retired_ = covered;
    from_ = written_ = end_ = position;
  }
  for (std::shared_ptr<TailPiece>& piece : fresh) {
    const Status begun = piece->begin(name_, std::max(position, slots_from_ + slots_.size() * piece_bytes));
    if (!begun.ok()) return fail_locked(begun.error());
    slots_.push_back({piece, piece});
  }
  if (const Status copied = copy_locked(pieces); !copied.ok()) return fail_locked(copied.error());
  return true;
}

Status BufferedFile::copy_locked(std::span<const ByteView> pieces) {
  const uint64_t piece_bytes = options_.piece_bytes;
  uint64_t at = end_;
  for (ByteView rest : pieces) {
    while (!rest.empty()) {
      const size_t count = std::min<size_t>(rest.size(), piece_bytes - at % piece_bytes);
      TRY(slots_[slot_of(at)].held->add(rest.first(count)));
      rest = rest.subspan(count);
      at += count;
    }
  }
  for (size_t i = slot_of(end_); i < slots_.size(); ++i) TRY(slots_[i].held->publish());
  end_ = at;
  return {};
}

Status BufferedFile::seal(uint64_t size) {
  const std::shared_ptr<TailBuffer> buffer = buffer_.lock();
  ASSERT(buffer != nullptr);
  Lock lock(mutex_);
  TRY(failure_);
  if (!enrolled_) {
    lock.unlock();
    const std::lock_guard resizing(size_mutex_);
    return plain_->truncate(size);
  }
  sealed_at_ = size;
  leaving_ = true;
  schedule(*buffer, lock);
  return {};
}

// --- the disk's threads ---

bool BufferedFile::has_work_locked() const {
  return enrolled_ && failure_.ok() && (leaving_ || must_prepare_locked() || waiting_writes_locked() > 0);
}

uint64_t BufferedFile::waiting_writes_locked() const {
  if (store_ == nullptr) return 0;
  const uint64_t least = TailBuffer::kWritePiecesMin * options_.piece_bytes;
  return (end_ - written_) / std::clamp<uint64_t>(traffic_locked() / kWritesPerCheck, least, write_bytes_);
}

bool BufferedFile::must_prepare_locked() const {
  return enrolled_ && !leaving_ && !stalled_ &&
         (store_ == nullptr || offered_end_ + reserve_ahead_locked() / 2 > reserved_);
}

void BufferedFile::schedule(TailBuffer& buffer, Lock& lock) {
  const bool starts = has_work_locked() && !std::exchange(scheduled_, true);
  const bool overdue = waiting_writes_locked() >= kOverdueWrites && !std::exchange(overdue_, true);
  lock.unlock();
  if (starts) buffer.schedule(shared_from_this());
  if (overdue && !buffer.yields()) buffer.add_writer(TailBuffer::kWritersMax);
}

void BufferedFile::check(TailBuffer& buffer) {
  Lock lock(mutex_);
  offered_before_ = std::exchange(offered_bytes_, 0);
  recent_syncs_ /= 2;
  if (late_reader_checks_ > 0) --late_reader_checks_;
  stalled_ = false;
  leaving_ = leaving_ || offered_before_ == 0;
  schedule(buffer, lock);
}

// Errors have fenced the directory, and end the work.
bool BufferedFile::work(TailBuffer& buffer) {
  Lock lock(mutex_);
  const bool leaves = leaving_;
  lock.unlock();
  if (leaves) {
    (void)withdraw(buffer);
  } else {
    const std::lock_guard writing(write_mutex_);
    prepare(buffer);
    lock.lock();
    const uint64_t end =
        waiting_writes_locked() > 0 ? std::min(end_, written_ + kWritesPerTurn * write_bytes_) : 0;
    lock.unlock();
    (void)write_up_to(end - end % options_.piece_bytes, true);
  }
  lock.lock();
  overdue_ = false;
  return scheduled_ = has_work_locked();
}

// No more can be reserved while a write runs, so this is how long a write may take before appends wait.
uint64_t BufferedFile::reserve_ahead_locked() const {
  return std::min(std::max(kReservedChecks * traffic_locked(), kReservedWrites * write_bytes_),
                  options_.bytes);
}

// Fresh memory for the page cache can cost more than all else that an append does. So under heavy traffic the same
// pages are used again, unless a reader needs them. Frequent syncs of a segment show that the disk is the limit.
bool BufferedFile::recycles_pages_locked(const TailBuffer& buffer) const {
  const std::lock_guard lock(buffer.mutex_);
  return late_reader_checks_ == 0 && recent_syncs_ < kFrequentSyncs &&
         traffic_locked() * buffer.enrolled_.size() >= options_.bytes / kHeavyTrafficShare;
}

// Gets all that buffering needs. Without it, appends go through the page cache, and meet any error there.
void BufferedFile::prepare(TailBuffer& buffer) {
  const size_t write_bytes = buffer.write_bytes();
  Lock lock(mutex_);
  write_bytes_ = write_bytes;
  const bool must_prepare = must_prepare_locked();
  const uint64_t wanted = offered_end_ + reserve_ahead_locked();
  std::shared_ptr<TailStore> store = store_;
  lock.unlock();
  if (must_prepare && store == nullptr) store = buffer.open_store();
  if (store != nullptr) store->touch_ahead();
  if (!must_prepare) return;
  const bool ready = store != nullptr && plain_->reserve(wanted);
  lock.lock();
  stalled_ = !ready;
  if (!ready) return;
  store_ = std::move(store);
  reserved_ = std::max(reserved_, wanted);
}

Status BufferedFile::write_up_to(uint64_t end, bool may_pace) {
  const std::shared_ptr<TailBuffer> buffer = buffer_.lock();
  const bool yields = buffer && buffer->yields();
  Lock lock(mutex_);
  TRY(failure_);
  const uint64_t from = written_;
  if (end <= from) return {};
  // A paced write could take the error that a running sync has to report.
  const bool paced = may_pace && syncs_ == 0 && (yields || store_->held_bytes() <= options_.bytes / 2);
  const bool recycles = paced && buffer && recycles_pages_locked(*buffer);
  const std::shared_ptr<const TailStore> store = store_;
  lock.unlock();
  const uint64_t step = paced && yields ? kYieldingWritePieces * options_.piece_bytes : end - from;
  Status written;
  for (uint64_t at = from; at < end && written.ok(); at += step) {
    const uint64_t to = std::min(at + step, end);
    written = write_range(at, to);
    if (written.ok() && paced) written = plain_->write_out(at, to - at);
  }
  if (recycles) plain_->forget_cached(from, end - from);
  if (written.ok()) written = store->check_intact();
  if (written.ok() && paced && buffer && buffer->env_.paced_bytes != nullptr)
    buffer->env_.paced_bytes->add(end - from);
  lock.lock();
  // not_found: retention has removed the segment.
  if (!written.ok() && written.code() != ErrorCode::not_found) return fail_locked(written.error());
  written_ = end;
  return retire_locked(false);
}

// The pieces stay held meanwhile, because written_ is below them.
Status BufferedFile::write_range(uint64_t from, uint64_t to) const {
  std::vector<ByteView> pieces;
  for (uint64_t at = from; at < to; at += pieces.back().size()) {
    const Run run = run_at(at, static_cast<size_t>(to - at));
    pieces.push_back(run.piece->view(at, run.length));
  }
  return plain_->write_at(from, pieces);
}

Status BufferedFile::write_all(bool may_pace) {
  Lock lock(mutex_);
  const uint64_t end = end_;
  lock.unlock();
  return write_up_to(end, may_pace);
}

// If more is appended meanwhile, the last piece stays held.
Status BufferedFile::write_and_retire_all(bool may_pace) {
  TRY(write_all(may_pace));
  const std::lock_guard lock(mutex_);
  return retire_locked(written_ == end_);
}

// Retires the pieces that are full and written; with `also_last` all, which must be written.
Status BufferedFile::retire_locked(bool also_last) {
  if (slots_.empty()) return {};
  const std::shared_ptr<TailBuffer> buffer = buffer_.lock();
  for (; slot_of(retired_) < slots_.size() && (also_last || retired_ + options_.piece_bytes <= written_);
       retired_ += options_.piece_bytes) {
    std::shared_ptr<TailPiece>& held = slots_[slot_of(retired_)].held;
    if (const Status retired = held->retire(); !retired.ok()) return fail_locked(retired.error());
    if (buffer) buffer->keep_for_readers(held);
    held = nullptr;
  }
  while (!slots_.empty() && slots_.front().piece.expired()) {
    slots_.pop_front();
    slots_from_ += options_.piece_bytes;
  }
  from_ = slots_.empty() ? end_ : std::max(from_, slots_from_);
  return {};
}

Status BufferedFile::finish_seal() {
  Lock lock(mutex_);
  if (!sealed_at_ || written_ < end_) return {};
  const uint64_t size = *sealed_at_;
  lock.unlock();
  const Status cut = plain_->truncate(size);
  lock.lock();
  if (!cut.ok() && cut.code() != ErrorCode::not_found) return fail_locked(cut.error());
  sealed_at_.reset();
  reserved_ = 0;
  return {};
}

Status BufferedFile::drain() {
  const std::lock_guard writing(write_mutex_);
  TRY(write_and_retire_all(false));
  return finish_seal();
}

Status BufferedFile::withdraw(TailBuffer& buffer) {
  const std::lock_guard writing(write_mutex_);
  TRY(write_and_retire_all(true));
  TRY(finish_seal());
  Lock lock(mutex_);
  if (!enrolled_ || sealed_at_ || written_ < end_) return {};
  ASSERT(slots_.empty() || slots_.back().held == nullptr);
  enrolled_ = leaving_ = false;
  const std::shared_ptr<TailStore> store = std::exchange(store_, nullptr);
  const bool has_reserved = std::exchange(reserved_, 0) > 0;
  buffer.withdraw(*this);
  lock.unlock();
  if (has_reserved) release_reserved();
  return {};
}

// Only a truncation frees blocks beyond the end. If it fails, they stay until the segment is closed.
void BufferedFile::release_reserved() {
  const std::lock_guard resizing(size_mutex_);
  if (const Result<uint64_t> size = plain_->size(); size.ok()) (void)plain_->truncate(*size);
}

// The buffered bytes stay readable, and the next start writes them to the segment.
Error BufferedFile::fail_locked(const Error& why) {
  failure_ = Error(ErrorCode::io_error, why.message);
  if (const std::shared_ptr<TailBuffer> buffer = buffer_.lock()) buffer->fail(why);
  return failure_.error();
}

// --- the file ---

Status BufferedFile::write_at(uint64_t position, std::span<const ByteView> pieces) {
  const std::lock_guard resizing(size_mutex_);
  return plain_->write_at(position, pieces);
}

Status BufferedFile::sync() {
  {
    const std::lock_guard writing(write_mutex_);
    TRY(write_all(false));
    TRY(finish_seal());
    ++syncs_;
    const std::lock_guard lock(mutex_);
    ++recent_syncs_;
  }
  Status synced = plain_->sync();
  --syncs_;
  return synced;
}

Status BufferedFile::truncate(uint64_t size) {
  const std::lock_guard writing(write_mutex_);
  TRY(write_and_retire_all(false));
  {
    const std::lock_guard lock(mutex_);
    slots_.clear();
    from_ = written_ = end_ = offered_end_ = size;
    reserved_ = 0;
    sealed_at_.reset();
    leaving_ = true;  // no blocks are reserved again before the next append
  }
  return plain_->truncate(size);
}

Result<uint64_t> BufferedFile::size() const {
  uint64_t buffered_end = 0;
  {
    const std::lock_guard lock(mutex_);
    TRY(failure_);  // a part of the failed append may be in the buffer
    if (written_ < end_) buffered_end = end_;
  }
  TRY_ASSIGN(const uint64_t plain, plain_->size());
  return std::max(plain, buffered_end);
}

// --- reads ---

BufferedFile::Run BufferedFile::run_at(uint64_t position, size_t length) const {
  const std::lock_guard lock(mutex_);
  const auto up_to = [&](uint64_t end) {
    return static_cast<size_t>(std::min<uint64_t>(length, end - position));
  };
  if (position >= end_ || from_ == end_) return {nullptr, length};
  if (position < from_) return {nullptr, up_to(from_)};
  size_t slot = slot_of(position);
  std::shared_ptr<const TailPiece> piece = slots_[slot++].piece.lock();
  while (piece == nullptr && slot < slots_.size() && slots_[slot].piece.expired()) ++slot;
  return {std::move(piece), up_to(std::min(end_, slots_from_ + slot * options_.piece_bytes))};
}

bool BufferedFile::is_late(uint64_t position) const {
  const std::lock_guard lock(mutex_);
  return position + traffic_locked() < end_;
}

io::ByteSource BufferedFile::source_of(uint64_t position, size_t length) const {
  Run run = run_at(position, length);
  if (run.piece == nullptr) return {plain_.get(), run.length};
  const ByteView view = run.piece->view(position, run.length);
  return {nullptr, run.length, Slice(std::move(run.piece), view)};
}

Result<std::optional<size_t>> BufferedFile::read(uint64_t position, MutableByteView out,
                                                 bool cached_only) const {
  size_t done = 0;
  while (done < out.size()) {
    const Run run = run_at(position + done, out.size() - done);
    const MutableByteView part = out.subspan(done, run.length);
    std::optional<size_t> got = part.size();
    if (run.piece != nullptr) {
      TRY(run.piece->load(position + done, part));
    } else if (cached_only) {
      TRY_ASSIGN(got, plain_->read_at_cached(position + done, part));
    } else {
      TRY_ASSIGN(got, plain_->read_at(position + done, part));
    }
    if (run.piece == nullptr && (!got || late_reader_checks_ > 0) && is_late(position))
      late_reader_checks_ = kLateReaderChecks;
    if (!got) return got;
    done += *got;
    if (*got < part.size()) break;
  }
  return std::optional(done);
}

Result<size_t> BufferedFile::read_at(uint64_t position, MutableByteView out) const {
  TRY_ASSIGN(const std::optional<size_t> got, read(position, out, false));
  return *got;
}

Result<std::optional<size_t>> BufferedFile::read_at_cached(uint64_t position, MutableByteView out) const {
  return read(position, out, true);
}

void BufferedFile::forget_cached(uint64_t position, size_t length) const {
  Lock lock(mutex_);
  for (size_t i = slot_of(std::max(position, slots_from_));
       i < slots_.size() && slots_from_ + i * options_.piece_bytes < position + length; ++i) {
    if (slots_[i].held == nullptr) slots_[i].piece.reset();
  }
  lock.unlock();
  plain_->forget_cached(position, length);
}

}  // namespace millrace::partition
