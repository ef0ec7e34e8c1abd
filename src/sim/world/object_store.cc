#include "sim/world/object_store.h"

#include <algorithm>

#include "base/binary/crc32c.h"

namespace millrace::sim {

template <class T>
void SimObjectStore::serve(io::Loop& home, Done<T> done, std::function<Result<T>()> effect) {
  constexpr uint32_t kStoreEvent = 0x53;
  const int64_t now_us = scheduler_.now_us();
  if (is_faulty && now_us > outage_until_us_ && dice_.per_million(2'000))
    outage_until_us_ = now_us + dice_.skewed(500'000, 15'000'000);
  const int64_t answer_ms = fault(3) ? dice_.between(100, 3'000) : dice_.between(2, 40);
  // An effect that comes after the answer leaves the caller with this error.
  const auto result = std::make_shared<Result<T>>(Error(ErrorCode::closed, "HTTP 503"));
  if (!(is_faulty && now_us < outage_until_us_) && !fault(2)) {
    const int64_t effect_us = fault(2) ? dice_.between(0, 20'000'000) : dice_.between(0, answer_ms * 500);
    scheduler_.at(now_us + effect_us, kStoreEvent, [this, generation = generation_, result, effect] {
      if (generation == generation_) *result = effect();
    });
  }
  home.call_after(answer_ms, [result, done] { done(*result); });
}

void SimObjectStore::put(std::string key, Payload content, io::Loop& home, Done<void> done) {
  const Slice bytes(content.flatten());
  const uint32_t crc = crc32c(bytes.view());
  ASSERT(written_.emplace(key, crc).first->second == crc);
  serve<void>(home, std::move(done), [this, key, bytes] {
    objects_[key] = {bytes, scheduler_.now_us() + (fault(10) ? dice_.between(0, 3'000'000) : 0)};
    return Status();
  });
}

void SimObjectStore::get(std::string key, uint64_t position, size_t size, Check check, io::Loop& home,
                         Done<Slice> done) {
  ++gets;
  serve<Slice>(home, std::move(done), [=, this]() -> Result<Slice> {
    const auto found = objects_.find(key);
    if (found == objects_.end()) return ErrorCode::not_found;
    Bytes bytes = to_bytes(found->second.bytes.sub(position, size).view());
    if (fault(2)) bytes[dice_.index(size)] ^= 1;
    if (fault(1)) bytes.resize(dice_.index(size));
    const Slice read(std::move(bytes));
    if (check) TRY(check(read));
    return read;
  });
}

void SimObjectStore::list(std::string folder, std::string after, io::Loop& home,
                          Done<io::ObjectListing> done) {
  serve<io::ObjectListing>(home, std::move(done), [=, this] {
    io::ObjectListing listing;
    const size_t count_max = 2 + dice_.index(60);
    for (auto at = objects_.upper_bound(std::max(folder, after));
         at != objects_.end() && at->first.starts_with(folder) && listing.next.empty(); ++at) {
      if (at->second.listed_from_us <= scheduler_.now_us())
        listing.objects.push_back({at->first, at->second.bytes.size()});
      if (listing.objects.size() == count_max) listing.next = at->first;
    }
    if (dice_.percent(50)) std::ranges::reverse(listing.objects);
    return listing;
  });
}

void SimObjectStore::remove(std::string key, io::Loop& home, Done<void> done) {
  serve<void>(home, std::move(done), [this, key] {
    removals += objects_.erase(key);
    return Status();
  });
}

}  // namespace millrace::sim
