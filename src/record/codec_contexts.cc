#include "record/codec_contexts.h"

#include <cstring>
#include <utility>

namespace millrace::record {

namespace {

constexpr size_t kFirstOutputMin = 4096;
constexpr size_t kFirstOutputRatio = 4;
constexpr size_t kInflationBufferSize = size_t{1} << 20;  // most batches inflate to less

}  // namespace

// --- InflatedOutput ---

InflatedOutput::InflatedOutput(size_t inflated_max) : limit_(inflated_max + 1), left_(limit_) {
  ASSERT(inflated_max <= kInflatedBytesMax);
}

Status InflatedOutput::check_limit() const {
  if (left_ > 0) return {};
  return Error(ErrorCode::limit_exceeded, "decompressed batch exceeds the limit");
}

Status InflatedOutput::make_room(size_t wanted) {
  ASSERT(wanted > 0);
  if (room() >= wanted) return {};
  if (wanted > left_) return Error(ErrorCode::limit_exceeded, "decompressed batch exceeds the limit");
  TRY(extend(wanted));
  ASSERT(room() >= wanted);
  return {};
}

// --- InflatedBytes ---

InflatedBytes::InflatedBytes(size_t compressed_size, size_t inflated_max)
    : InflatedOutput(inflated_max),
      first_size_(
          std::max(kFirstOutputMin, std::min(compressed_size, kInflatedBytesMax) * kFirstOutputRatio)) {}

Status InflatedBytes::extend(size_t wanted) {
  const size_t size = std::max({first_size_, 2 * bytes_.size(), used_ + wanted});
  bytes_.resize(std::min(size, used_ + left()));
  buffer_ = bytes_;
  return {};
}

Result<Bytes> InflatedBytes::finish() && {
  TRY(check_limit());
  bytes_.resize(used_);
  return std::move(bytes_);
}

// --- InflatedPieces ---

InflatedPieces::InflatedPieces(InflationBuffer& buffer, size_t inflated_max, InflatedReader& reader)
    : InflatedOutput(inflated_max), kept_(buffer), reader_(reader) {
  buffer_ = {kept_.bytes.get(), kept_.size};
}

InflatedPieces::~InflatedPieces() {
  if (kept_.size > kInflationBufferSize) kept_ = {};
}

Status InflatedPieces::extend(size_t wanted) {
  TRY_ASSIGN(const size_t taken, reader_.take(buffer_.first(used_), false));
  ASSERT(taken <= used_);
  const uint8_t* const rest = buffer_.data() + taken;
  used_ -= taken;
  if (used_ <= buffer_.size() / 2 && wanted <= buffer_.size() - used_) {
    if (used_ > 0) std::memmove(buffer_.data(), rest, used_);
    return {};
  }
  const size_t size = std::max({kInflationBufferSize, 2 * buffer_.size(), used_ + wanted});
  std::unique_ptr<uint8_t[]> larger = std::make_unique_for_overwrite<uint8_t[]>(size);
  if (used_ > 0) std::memcpy(larger.get(), rest, used_);
  kept_ = {std::move(larger), size};
  buffer_ = {kept_.bytes.get(), size};
  return {};
}

Status InflatedPieces::finish() {
  TRY(check_limit());
  TRY_ASSIGN(const size_t taken, reader_.take(buffer_.first(used_), true));
  ASSERT(taken <= used_);
  return {};
}

}  // namespace millrace::record
