#include "partition/write/tail_store.h"

#include <utility>

namespace millrace::partition {
namespace {

// The blocks are reserved, because a store into a mapping cannot report a full disk as such.
Result<std::shared_ptr<io::File>> create_zeroed(io::Disk& disk, const std::string& path, uint64_t bytes) {
  TRY_ASSIGN(std::shared_ptr<io::File> file, disk.open(path, io::OpenMode::create));
  TRY(file->truncate(0));
  if (!file->reserve(bytes)) return Error(ErrorCode::no_space, path + ": no blocks could be reserved");
  TRY(file->truncate(bytes));
  return file;
}

}  // namespace

Result<std::shared_ptr<TailStore>> TailStore::create(io::Disk& disk, const std::string& data_directory,
                                                     size_t pieces, size_t piece_bytes) {
  const std::shared_ptr<TailStore> store(new TailStore(pieces, piece_bytes));
  TRY_ASSIGN(const std::shared_ptr<io::File> buffer,
             create_zeroed(disk, io::join_path(data_directory, log::kTailBufferName), pieces * piece_bytes));
  TRY_ASSIGN(store->buffer_, buffer->map());
  TRY_ASSIGN(store->index_file_, create_zeroed(disk, io::join_path(data_directory, log::kTailIndexName),
                                               pieces * log::kTailEntryBytes));
  TRY_ASSIGN(store->index_, store->index_file_->map());
  return store;
}

std::shared_ptr<TailPiece> TailStore::take() {
  const std::lock_guard lock(mutex_);
  if (free_.empty() && touched_ < pieces_) free_.push(touched_++);
  if (free_.empty()) return nullptr;
  auto piece = std::make_shared<TailPiece>(shared_from_this(), free_.top());
  free_.pop();
  return piece;
}

void TailStore::touch_ahead() {
  constexpr size_t kAheadShare = 32;
  std::unique_lock lock(mutex_);
  while (free_.size() < pieces_ / kAheadShare && touched_ < pieces_) {
    const uint32_t number = touched_++;
    lock.unlock();
    const uint8_t zero = 0;
    (void)buffer_->store(uint64_t{number} * piece_bytes_,
                         {&zero, 1});  // an append would meet the error again
    lock.lock();
    free_.push(number);
  }
}

TailPiece::TailPiece(std::shared_ptr<TailStore> store, uint32_t number)
    : store_(std::move(store)), number_(number) {}

TailPiece::~TailPiece() {
  if (begun_) return;
  const std::lock_guard lock(store_->mutex_);
  store_->free_.push(number_);
}

uint64_t TailPiece::buffer_position(uint64_t position) const {
  return uint64_t{number_} * store_->piece_bytes_ + position % store_->piece_bytes_;
}

Status TailPiece::begin(const log::SegmentName& segment, uint64_t position) {
  ASSERT(!begun_ && bytes_ == 0);
  first_ = position;
  TRY_ASSIGN(crc_, store_->index_->store(entry_position() + log::kTailExtentBytes,
                                         log::encode_tail_place(buffer_position(first_), segment, first_)));
  begun_ = true;
  store_->held_.fetch_add(1, std::memory_order_relaxed);
  return {};
}

Status TailPiece::add(ByteView bytes) {
  ASSERT(begun_ && first_ % store_->piece_bytes_ + bytes_ + bytes.size() <= store_->piece_bytes_);
  TRY_ASSIGN(crc_, store_->buffer_->store(buffer_position(first_) + bytes_, bytes, crc_));
  bytes_ += static_cast<uint32_t>(bytes.size());
  return {};
}

Status TailPiece::publish() {
  return store_->index_->store_atomically(entry_position(), log::tail_extent(bytes_, crc_));
}

Status TailPiece::retire() {
  ASSERT(begun_);
  TRY(store_->index_->store_atomically(entry_position(), 0));
  begun_ = false;
  store_->held_.fetch_sub(1, std::memory_order_relaxed);
  return {};
}

Status TailPiece::load(uint64_t position, MutableByteView out) const {
  return store_->buffer_->load(buffer_position(position), out);
}

ByteView TailPiece::view(uint64_t position, size_t length) const {
  return store_->buffer_->view(buffer_position(position), length);
}

}  // namespace millrace::partition
