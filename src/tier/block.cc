#include "tier/block.h"

#include <algorithm>
#include <map>

#include "base/binary/byte_reader.h"
#include "log/segment/batch_header.h"
#include "record/batch_iterator.h"
#include "record/control_batch.h"

namespace millrace::tier {
namespace {

constexpr size_t kAbortedBytes = 24;
constexpr size_t kCountBytes = 4;

}  // namespace

std::vector<log::AbortedTxn> split_at(std::vector<log::AbortedTxn> aborted, Offset end) {
  std::erase_if(aborted,
                [&](const log::AbortedTxn& txn) { return txn.first_offset >= end || txn.last_offset < end; });
  return aborted;
}

std::vector<log::AbortedTxn> overlapping_aborts(const Batches& batches,
                                                const std::vector<log::AbortedTxn>& split) {
  std::map<ProducerId, Offset> open;  // the first offsets of those that have no batch here so far
  for (const log::AbortedTxn& txn : split) open.emplace(txn.producer_id, txn.first_offset);
  std::vector<log::AbortedTxn> all = batches.aborted;
  const auto listed_at = [&](ProducerId producer, Offset offset) {
    return std::ranges::find_if(all, [&](const log::AbortedTxn& txn) {
      return txn.producer_id == producer && txn.first_offset <= offset && offset <= txn.last_offset;
    });
  };

  Offset end{0};
  for (record::BatchIterator iterator(batches.bytes.view()); !open.empty();) {
    const auto next = iterator.next();
    if (!next || !*next) break;
    const record::BatchView& batch = **next;
    end = batch.next_offset();
    if (log::BatchHeader::of(batch).is_seal()) open.clear();
    if (!batch.is_transactional()) continue;
    const auto continued = open.extract(batch.producer_id());
    if (!continued) continue;
    if (const auto listed = listed_at(continued.key(), batch.base_offset()); listed != all.end()) {
      listed->first_offset = std::min(listed->first_offset, continued.mapped());
    } else if (const auto marker = record::read_marker(batch); marker && !marker->commit) {
      all.push_back({continued.key(), continued.mapped(), batch.base_offset()});
    }
  }
  // Where their markers lie does not matter here, as long as it is beyond these batches.
  for (const auto& [producer, first] : open) {
    if (listed_at(producer, end - 1) == all.end()) all.push_back({producer, first, end});
  }
  return all;
}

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
