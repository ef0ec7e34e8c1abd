#include "sim/world/file_content.h"

#include <algorithm>
#include <utility>

namespace millrace::sim {

void FileContent::store(ByteChange change) {
  const size_t size_before = data_.size();
  sim::apply(data_, change);
  if (!lost_sectors_.empty()) {
    for (uint64_t s = change.position / kSector; s * kSector < change.position + change.bytes.size(); ++s)
      lost_sectors_.erase(s);
  }
  if (!change.bytes.empty()) {
    const uint64_t end = change.position + change.bytes.size();
    flips_.erase(flips_.lower_bound(change.position), flips_.lower_bound(end));
    cold_pages_.erase(cold_pages_.lower_bound(change.position / kPage),
                      cold_pages_.lower_bound((end + kPage - 1) / kPage));
  } else if (change.is_truncate) {
    flips_.erase(flips_.lower_bound(change.position), flips_.end());
    // A truncation that makes the file longer keeps the blocks below the new end.
    reserved_ = std::min(reserved_, change.position);
    // Only reserved blocks were released: no page is dirty, and the cache may still be evicted.
    if (pending_.empty() && change.position == size_before && size_before == durable_.size()) return;
  }
  pending_.push_back(std::move(change));
}

size_t FileContent::whole_sectors(uint64_t position, size_t count) const {
  const uint64_t sector = (position + count) / kSector * kSector;
  if (sector >= durable_.size()) return count;
  return sector > position ? static_cast<size_t>(sector - position) : 0;
}

void FileContent::sync() {
  for (const ByteChange& c : pending_) sim::apply(durable_, c);
  pending_.clear();
  std::erase_if(rot_, [&](const auto& r) { return !is_there(r.first, r.second); });
}

void FileContent::fail_sync(Dice& dice, DiskCounters& counters) {
  survive(dice, counters);
  pending_.clear();
}

// --- what a power cut leaves ---

void FileContent::cut_power(bool lossless, Dice& dice, DiskCounters& counters) {
  if (lossless) {
    for (const ByteChange& c : pending_) sim::apply(durable_, c);
  } else if (!pending_.empty()) {
    survive(dice, counters);
  }
  pending_.clear();
  // Where `data` differs from `durable` without a pending change, a failed sync has dropped the change.
  data_ = durable_;
  reserved_ = 0;
  flips_.clear();
  evict();
}

void FileContent::survive(Dice& dice, DiskCounters& counters) {
  const size_t moments = pending_.size();
  // How many of the pending changes reached the medium, by page; the next one may be torn.
  struct Fate {
    size_t applied = 0;
    uint64_t torn_sectors = 0;  // of the next change
    bool garbage = false;
  };
  std::map<uint64_t, Fate> fates;
  for (const ByteChange& c : pending_) {
    if (c.is_truncate || c.bytes.empty()) continue;
    for (uint64_t page = c.position / kPage; page <= (c.position + c.bytes.size() - 1) / kPage; ++page) {
      if (fates.contains(page)) continue;
      Fate& fate = fates[page];
      const uint64_t roll = dice.below(100);
      if (roll < 35) {
        fate.applied = moments;
        ++counters.pages_kept;
      } else if (roll < 60) {
        ++counters.pages_dropped;
      } else if (roll < 70) {
        fate.applied = dice.index(moments);
        ++counters.pages_between;
      } else if (roll < 88) {
        fate.applied = dice.index(moments);
        fate.torn_sectors = 1 + dice.below(kPage / kSector - 1);
        ++counters.pages_torn;
      } else {
        fate.garbage = true;
        ++counters.pages_garbage;
      }
    }
  }
  const size_t durable_size = durable_.size();
  const uint64_t size_roll = dice.below(100);
  const size_t size_moment = size_roll < 50 ? moments : size_roll < 70 ? 0 : dice.index(moments + 1);
  Bytes out = durable_;
  size_t final_size = durable_size;
  std::set<uint64_t> written_sectors;
  for (size_t i = 0; i < moments; ++i) {
    const ByteChange& c = pending_[i];
    if (i < size_moment) {
      final_size = c.is_truncate ? static_cast<size_t>(c.position)
                                 : std::max(final_size, static_cast<size_t>(c.position) + c.bytes.size());
    }
    if (c.is_truncate) {
      // Where the truncation reached the medium, the truncated bytes read as zeros.
      if (i < size_moment) {
        const size_t back = out.size();
        out.resize(static_cast<size_t>(c.position));
        out.resize(std::max(back, out.size()));
      }
      continue;
    }
    if (out.size() < c.position + c.bytes.size())
      out.resize(static_cast<size_t>(c.position) + c.bytes.size());
    for (uint64_t at = c.position; at < c.position + c.bytes.size();) {
      const uint64_t end = std::min((at / kSector + 1) * kSector, c.position + c.bytes.size());
      const Fate& fate = fates[at / kPage];
      const uint64_t sector_of_page = at % kPage / kSector;
      const bool reaches = i < fate.applied || (i == fate.applied && sector_of_page < fate.torn_sectors);
      if (!fate.garbage && reaches) {
        std::copy_n(c.bytes.begin() + static_cast<std::ptrdiff_t>(at - c.position), end - at,
                    out.begin() + static_cast<std::ptrdiff_t>(at));
        written_sectors.insert(at / kSector);
      } else if (fate.garbage) {
        const bool holds_durable = at / kSector * kSector < durable_size;
        const uint64_t kind = holds_durable ? 2 : dice.below(3);
        for (uint64_t b = at; b < end; ++b) {
          if (kind == 0) out[static_cast<size_t>(b)] = static_cast<uint8_t>(dice.next());
          if (kind == 1) out[static_cast<size_t>(b)] = 0;
        }
      }
      at = end;
    }
  }
  if (final_size > durable_size && !written_sectors.contains((final_size - 1) / kSector)) {
    ++counters.sizes_without_data;
  }
  out.resize(final_size);
  durable_ = std::move(out);
}

// --- the page cache ---

bool FileContent::is_cached(uint64_t position, size_t length) const {
  if (cold_pages_.empty() || length == 0) return true;
  const auto cold = cold_pages_.lower_bound(position / kPage);
  return cold == cold_pages_.end() || *cold * kPage >= position + length;
}

void FileContent::cache(uint64_t position, uint64_t end) {
  cold_pages_.erase(cold_pages_.lower_bound(position / kPage),
                    cold_pages_.lower_bound((end + kPage - 1) / kPage));
}

void FileContent::evict(uint64_t position, uint64_t end) {
  const auto first = flips_.lower_bound(position / kPage * kPage);
  const auto last = flips_.lower_bound((end + kPage - 1) / kPage * kPage);
  for (auto flip = first; flip != last; ++flip) {
    if (flip->first < data_.size()) data_[static_cast<size_t>(flip->first)] ^= flip->second;
  }
  flips_.erase(first, last);
  for (uint64_t page = position / kPage; page * kPage < end; ++page) cold_pages_.insert(page);
}

void FileContent::evict() {
  evict(0, data_.size());
  flips_.clear();
}

// --- damage ---

void FileContent::flip_in_cache(uint64_t position, uint8_t mask) {
  data_[static_cast<size_t>(position)] ^= mask;
  flips_[position] ^= mask;
  if (flips_[position] == 0) flips_.erase(position);
}

void FileContent::flip_on_medium(uint64_t position, uint8_t mask) {
  const auto at = static_cast<size_t>(position);
  const Bytes& flipped = at < durable_.size() ? durable_ : data_;
  if (at < flipped.size()) {
    const uint8_t now = flipped[at];
    Rot& rot = rot_.try_emplace(position, Rot{now, now}).first->second;
    rot.wrong = now ^ mask;
    if (rot.wrong == rot.right) rot_.erase(position);
  }
  if (at < durable_.size()) durable_[at] ^= mask;
  if (at >= data_.size()) return;
  if (cold_pages_.contains(position / kPage)) {
    data_[at] ^= mask;
  } else if (flips_[position] ^= mask; flips_[position] == 0) {
    flips_.erase(position);
  }
}

bool FileContent::is_rotten() const {
  return std::ranges::any_of(rot_, [&](const auto& r) { return is_there(r.first, r.second); });
}

bool FileContent::is_there(uint64_t position, const Rot& rot) const {
  const auto holds = [&](const Bytes& bytes) {
    return position < bytes.size() && bytes[static_cast<size_t>(position)] == rot.wrong;
  };
  return holds(durable_) || holds(data_);
}

bool FileContent::has_lost_sector(uint64_t position, size_t length) const {
  const auto lost = lost_sectors_.lower_bound(position / kSector);
  return lost != lost_sectors_.end() && *lost * kSector < position + length;
}

void FileContent::cut(uint64_t size) {
  if (size < data_.size()) data_.resize(static_cast<size_t>(size));
  if (size < durable_.size()) durable_.resize(static_cast<size_t>(size));
}

void FileContent::fill_with(uint8_t byte) {
  std::fill(data_.begin(), data_.end(), byte);
  std::fill(durable_.begin(), durable_.end(), byte);
}

}  // namespace millrace::sim
