#include "tier/block.h"

#include <algorithm>

#include "base/binary/byte_reader.h"
#include "record/batch_iterator.h"

namespace millrace::tier {
namespace {

constexpr size_t kAbortedBytes = 24;
constexpr size_t kCountBytes = 4;

}  // namespace

Bytes Block::encode_trailer(const std::vector<log::AbortedTxn>& aborted) {
  Bytes out(aborted.size() * kAbortedBytes + kCountBytes);
  uint8_t* at = out.data();
  for (const log::AbortedTxn& txn : aborted) {
    for (const int64_t number : {txn.producer_id.v, txn.first_offset.v, txn.last_offset.v}) {
      store_be(at, number);
      at += sizeof number;
    }
  }
  store_be(at, static_cast<uint32_t>(aborted.size()));
  return out;
}

Result<Block> Block::decode(const Slice& bytes) {
  const auto damaged = [] { return Error(ErrorCode::corrupt, "this is not a block of record batches"); };
  if (bytes.size() < kCountBytes) return damaged();
  const uint64_t count = big_endian(bytes.view().last(kCountBytes));
  const uint64_t trailer_bytes = count * kAbortedBytes + kCountBytes;
  if (trailer_bytes >= bytes.size()) return damaged();

  Block block;
  block.all_.bytes = bytes.sub(0, bytes.size() - trailer_bytes);
  ByteReader trailer(bytes.view().last(trailer_bytes));
  const auto number = [&] { return trailer.big_endian<int64_t>(); };
  while (block.all_.aborted.size() < count)
    block.all_.aborted.push_back({ProducerId(number()), Offset(number()), Offset(number())});
  for (record::BatchIterator batches(block.all_.bytes.view());
       batches.position() < block.all_.bytes.size();) {
    const auto batch = batches.next();
    if (!batch || !*batch) return damaged();
    block.ends_.push_back({(*batch)->next_offset(), batches.position()});
  }
  return block;
}

Batches Block::read(Offset from, Offset to, size_t bytes_max, bool at_least_one, Offset& next) const {
  auto batch = std::ranges::upper_bound(ends_, from, {}, &BatchEnd::offset);
  const size_t begin = batch == ends_.begin() ? 0 : std::prev(batch)->position;
  size_t size = 0;
  for (next = from; batch != ends_.end() && next < to; ++batch) {
    if (batch->position - begin > bytes_max && !(at_least_one && size == 0)) break;
    size = batch->position - begin;
    next = batch->offset;
  }
  Batches out{.bytes = all_.bytes.sub(begin, size), .block_bytes = all_.bytes.size()};
  std::ranges::copy_if(all_.aborted, std::back_inserter(out.aborted), [&](const log::AbortedTxn& txn) {
    return txn.first_offset < next && txn.last_offset >= from;
  });
  return out;
}

}  // namespace millrace::tier
