#include "tier/range_cache.h"

#include "base/binary/crc32c.h"
#include "tier/block.h"
#include "tier/manifest.h"

namespace millrace::tier {
namespace {

constexpr int64_t kRoomRetryMs = 20;
constexpr int64_t kErrorKeptMs = 1'000;
constexpr int64_t kUnusedMs = 60'000;

// The minimum also limits the number of entries and of downloads.
size_t weight_of(const meta::ObjectRange& range) {
  return std::max<size_t>(range.size, 16 << 10);
}

void wake_later(const WaiterRef& waiter) {
  if (std::exchange(waiter->has_timer, true)) return;
  waiter->loop.call_after(kRoomRetryMs, [weak = std::weak_ptr(waiter)] {
    const WaiterRef alive = weak.lock();
    if (!alive) return;
    alive->has_timer = false;
    alive->wake();
  });
}

}  // namespace

Status verify_range(const meta::ObjectRange& range, const Slice& bytes) {
  if (bytes.size() == range.size && crc32c(bytes.view()) == range.crc) return {};
  return Error(ErrorCode::corrupt,
               "the checksum does not match at position " + std::to_string(range.position));
}

void retry_while_pending(io::Loop& loop, int64_t timeout_ms, std::function<Status(const WaiterRef&)> attempt,
                         std::function<void(Status)> done) {
  const auto waiter = std::make_shared<Waiter>(Waiter{loop});
  const auto finish = std::make_shared<std::function<void(Status)>>(std::move(done));
  // The timer owns the waiter.
  const io::TimerId timer = loop.call_after(timeout_ms, [waiter, finish] {
    if (*finish)
      std::exchange(
          *finish, nullptr)(Error(ErrorCode::request_timed_out, "the object store has not answered in time"));
  });
  waiter->wake = [&loop, timer, finish, weak = std::weak_ptr(waiter), attempt = std::move(attempt)] {
    if (!*finish) return;
    const Status status = attempt(weak.lock());
    if (status.code() == kPending) return;
    loop.cancel(timer);
    std::exchange(*finish, nullptr)(status);
  };
  waiter->wake();
}

template <class Content>
auto RangeCache<Content>::get(const meta::ObjectRange& range, const WaiterRef& waiter) -> Result<Ref> {
  if (range.size == 0 || range.size > kRangeBytesMax)
    return Error(ErrorCode::corrupt, range.key + ": the size of a range is impossible");
  const std::lock_guard lock(mutex_);
  const int64_t now_ms = clock_.now().mono_ms;
  Entry* entry = nullptr;
  if (const auto known = places_.find(range); known != places_.end()) {
    const Place place = known->second;
    if (place->result && !place->result->ok()) {
      if (now_ms - place->used_ms < kErrorKeptMs) return *place->result;
      evict_locked(place);
    } else {
      entries_.splice(entries_.end(), entries_, place);
      entry = &*place;
    }
  }
  if (entry == nullptr) entry = download_locked(range, waiter->loop);
  if (entry == nullptr) {
    wake_later(waiter);
    return kPending;
  }
  entry->used_ms = now_ms;
  entry->is_released = false;
  if (std::exchange(entry->is_unread, false)) unread_bytes_ -= weight_of(range);
  if (entry->result) return *entry->result;
  // Without lock(): the waiter of another loop must not be destroyed here.
  std::erase_if(entry->waiters, [&](const std::weak_ptr<Waiter>& other) {
    return other.expired() || (!other.owner_before(waiter) && !waiter.owner_before(other));
  });
  entry->waiters.push_back(waiter);
  return kPending;
}

template <class Content>
void RangeCache<Content>::read_ahead(const meta::ObjectRange& range, io::Loop& loop) {
  const std::lock_guard lock(mutex_);
  if (range.size == 0 || places_.contains(range) || unread_bytes_ + weight_of(range) > options_.bytes_max / 2)
    return;
  if (Entry* entry = download_locked(range, loop)) {
    entry->was_read_ahead = entry->is_unread = true;
    unread_bytes_ += weight_of(range);
  }
}

template <class Content>
bool RangeCache<Content>::was_read_ahead(const meta::ObjectRange& range) const {
  const std::lock_guard lock(mutex_);
  const auto known = places_.find(range);
  return known != places_.end() && known->second->was_read_ahead;
}

template <class Content>
void RangeCache<Content>::release(const meta::ObjectRange& range) {
  const std::lock_guard lock(mutex_);
  if (const auto known = places_.find(range); known != places_.end()) known->second->is_released = true;
}

template <class Content>
void RangeCache<Content>::expire() {
  const std::lock_guard lock(mutex_);
  const int64_t now_ms = clock_.now().mono_ms;
  for (Place entry = entries_.begin(); entry != entries_.end();)
    entry = entry->result && now_ms - entry->used_ms > kUnusedMs ? evict_locked(entry) : std::next(entry);
}

template <class Content>
void RangeCache<Content>::clear() {
  const std::lock_guard lock(mutex_);
  for (Place entry = entries_.begin(); entry != entries_.end();)
    entry = entry->result ? evict_locked(entry) : std::next(entry);
}

template <class Content>
void RangeCache<Content>::set_rate(int64_t bytes_per_second) {
  const std::lock_guard lock(mutex_);
  if (std::exchange(bytes_per_second_, bytes_per_second) != bytes_per_second) next_download_us_ = 0;
}

// Null if the download has to wait for room or for the rate limit.
template <class Content>
auto RangeCache<Content>::download_locked(const meta::ObjectRange& range, io::Loop& loop) -> Entry* {
  constexpr int64_t kSecondUs = 1'000'000;
  const int64_t now_ms = clock_.now().mono_ms;
  if (now_ms * 1'000 < next_download_us_) return nullptr;
  const auto fits = [&] { return bytes_ == 0 || bytes_ + weight_of(range) <= options_.bytes_max; };
  for (const bool only_released : {true, false}) {
    for (Place entry = entries_.begin(); entry != entries_.end() && !fits();) {
      const bool is_old = !only_released && now_ms - entry->used_ms > options_.protected_ms;
      entry = entry->result && (entry->is_released || is_old) ? evict_locked(entry) : std::next(entry);
    }
  }
  if (!fits()) return nullptr;
  next_download_us_ =
      std::max(next_download_us_, now_ms * 1'000 - kSecondUs) + range.size * kSecondUs / bytes_per_second_;
  bytes_ += weight_of(range);
  places_[range] = entries_.insert(entries_.end(), Entry{range});
  const auto decoded = std::make_shared<Ref>();
  const auto decode = [range, decoded](const Slice& bytes) -> Status {
    TRY(verify_range(range, bytes));
    TRY_ASSIGN(Content content, Content::decode(bytes));
    *decoded = std::make_shared<const Content>(std::move(content));
    return {};
  };
  store_.get(range.key, range.position, range.size, decode, loop,
             [self = this->shared_from_this(), range, decoded](const Result<Slice>& bytes) {
               self->on_downloaded(range, bytes ? Result<Ref>(std::move(*decoded)) : bytes.error());
             });
  return &entries_.back();
}

template <class Content>
void RangeCache<Content>::on_downloaded(const meta::ObjectRange& range, Result<Ref> result) {
  if (!result) {
    result = Error(result.code(), "the object " + range.key + " cannot be read: " + result.error().message);
    report(range, result.error());
  }
  const std::lock_guard lock(mutex_);
  Entry& entry = *places_.at(range);
  entry.result = std::move(result);
  entry.used_ms = clock_.now().mono_ms;
  for (const std::weak_ptr<Waiter>& weak : std::exchange(entry.waiters, {})) {
    WaiterRef waiter = weak.lock();
    if (!waiter) continue;
    io::Loop& loop = waiter->loop;
    loop.post([waiter = std::move(waiter)] { waiter->wake(); });
  }
}

template <class Content>
auto RangeCache<Content>::evict_locked(Place entry) -> Place {
  bytes_ -= weight_of(entry->range);
  if (entry->is_unread) unread_bytes_ -= weight_of(entry->range);
  places_.erase(entry->range);
  return entries_.erase(entry);
}

template class RangeCache<Block>;
template class RangeCache<Manifest>;

}  // namespace millrace::tier
