#include "broker/shares/delayed_reader.h"

#include <algorithm>

#include "broker/request/handler_context.h"
#include "broker/request/loop_state.h"
#include "broker/shares/share_read.h"
#include "broker/shares/share_sessions.h"
#include "broker/tiering/remote_reads.h"
#include "share/timed_batch.h"

namespace millrace::broker {
namespace {

constexpr int64_t kCopyAheadMs = 60'000;
constexpr int64_t kCopyPauseMsMin = 100;
constexpr size_t kDelayedReadBytes = 1 << 20;
constexpr size_t kDelayedGapBytesMax = 64 * 1024;  // a read goes on through so many bytes that are not wanted
constexpr size_t kCopyOverheadBytes = 96;
constexpr int64_t kDelayedBudgetStepMs = 20;

}  // namespace

struct DelayedReader::Pass {
  bool& is_running;
  std::vector<share::Due> wanted;  // by offset
  size_t bytes_left = 0;
  size_t next = 0;
  Status failure{};
  std::vector<std::pair<Offset, Bytes>> copies{};  // of the last read, by offset
  Offset first_omitted{INT64_MAX};                 // the record for which there was no memory

  /// Runs on the pool.
  void copy_from(const ShareRead& read) {
    record::Codecs codecs;
    read.for_each_batch(read.from(), [&](const record::BatchView& batch) {
      if (batch.base_offset() >= first_omitted) return;
      share::for_each_record_at(
          batch, codecs, std::span(wanted).subspan(next), [&](const auto& opened, const auto& record) {
            if (bytes_left == 0) {
              first_omitted = std::min(first_omitted, opened.offset_of(record));
              return;
            }
            copies.emplace_back(opened.offset_of(record), share::batch_of_one(opened, record));
            bytes_left -= std::min(bytes_left, copies.back().second.size() + kCopyOverheadBytes);
          });
    });
  }
};

void DelayedReader::step(Now now, bool has_consumers) {
  if (has_consumers) records_.release_due(now);
  if (!is_searching_ && records_.waiting().search()) search();
  if (!has_consumers || records_.empty()) {
    if (memory_ || !copies_.empty()) copies_ = decltype(copies_)();
    memory_ = nullptr;
    copy_bytes_ = 0;
    next_ahead_mono_ms_ = 0;
    return;
  }
  if (!memory_) memory_ = ShareSessions::of(state_).copy_memory();
  if (!is_copying_due_) copy_due(now);
  if (!is_copying_ahead_ && !is_searching_ && now.mono_ms >= next_ahead_mono_ms_) copy_ahead(now);
}

// --- copies ---

size_t DelayedReader::room() const {
  const auto& memory = ShareSessions::of(state_).copy_memory();
  const size_t own = DelayedCopyMemory::kBytes / static_cast<size_t>(memory.use_count() - (memory_ ? 1 : 0));
  return own - std::min(own, copy_bytes_);
}

void DelayedReader::keep(Offset offset, Bytes copy) {
  const size_t bytes = copy.size() + kCopyOverheadBytes;
  bytes_per_copy_ = (7 * bytes_per_copy_ + bytes) / 8;
  if (copies_.emplace(offset.v, std::move(copy)).second) copy_bytes_ += bytes;
}

Bytes DelayedReader::take(Offset offset) {
  const auto node = copies_.extract(offset.v);
  if (node.empty()) return {};
  copy_bytes_ -= node.mapped().size() + kCopyOverheadBytes;
  return std::move(node.mapped());
}

// Half of the memory is left to copy_ahead(), which knows which records are the earliest.
void DelayedReader::offer(share::Due due, const record::OpenedBatch& batch, const record::Record& record,
                          Now now) {
  const int64_t soon_ms = 2 * std::max(next_ahead_mono_ms_ - now.mono_ms, kCopyPauseMsMin);
  if (due.time_ms <= now.wall_ms || due.time_ms > now.wall_ms + soon_ms) return;
  if (room() < std::max(record.encoded.size(), copy_bytes_)) {
    next_ahead_mono_ms_ = std::min(next_ahead_mono_ms_, now.mono_ms + (due.time_ms - now.wall_ms) / 2);
    return;
  }
  keep(due.offset, share::batch_of_one(batch, record));
  offered_.push_back(due);
}

void DelayedReader::keep_offered_if_delayed() {
  for (const share::Due& due : std::exchange(offered_, {})) {
    if (due.offset >= records_.waiting().scanned_end() || !records_.is_ahead(due)) take(due.offset);
  }
}

bool DelayedReader::has_due(Now now) const {
  bool found = false;
  if (copies_.empty()) return found;
  records_.for_each_due(now, [&](share::Due due) {
    found = copies_.contains(due.offset.v);
    return !found;
  });
  return found;
}

ShareDelivery DelayedReader::deliver(share::Holder holder, share::Demand& demand, size_t bytes_max, Now now) {
  std::vector<share::Acquired> chosen;
  size_t bytes = 0;
  records_.for_each_due(now, [&](share::Due due) {
    const auto copy = copies_.find(due.offset.v);
    if (copy == copies_.end()) return true;
    bytes += copy->second.size();
    if (bytes > bytes_max && (demand.any || !chosen.empty())) return false;
    chosen.push_back({due.offset, due.offset});
    return std::ssize(chosen) < demand.records;
  });
  for (share::Acquired& one : chosen) one.deliveries = records_.acquire(holder, one.first, demand, now);
  std::erase_if(chosen, [](const share::Acquired& one) { return one.deliveries == 0; });
  std::ranges::sort(chosen, {}, &share::Acquired::first);
  Bytes batches;
  for (const share::Acquired& one : chosen) batches.append_range(take(one.first));
  return {std::move(chosen), Payload(Slice(std::move(batches)))};
}

// --- passes ---

void DelayedReader::copy_due(Now now) {
  std::vector<share::Due> missing;
  bool has_some = false;
  records_.for_each_due(now, [&](share::Due due) {
    const bool is_copied = copies_.contains(due.offset.v);
    if (!is_copied) missing.push_back(due);
    has_some = has_some || is_copied;
    return true;
  });
  if (!has_some || room() > 0) begin(is_copying_due_, std::move(missing), kDelayedReadBytes);
}

// The next pass begins when half of the time that this one covers is over.
void DelayedReader::copy_ahead(Now now) {
  next_ahead_mono_ms_ = now.mono_ms + kCopyPauseMsMin;
  if (room() < copy_bytes_ / 2) return;
  const size_t count_max = copies_.size() + room() / bytes_per_copy_ + 1;
  std::vector<share::Due> wanted = records_.upcoming(now.wall_ms + kCopyAheadMs, count_max);
  const int64_t covered_ms = wanted.size() < count_max ? kCopyAheadMs : wanted.back().time_ms - now.wall_ms;
  next_ahead_mono_ms_ = now.mono_ms + std::max(covered_ms / 2, kCopyPauseMsMin);
  std::erase_if(wanted, [this](share::Due due) { return copies_.contains(due.offset.v); });
  begin(is_copying_ahead_, std::move(wanted), room());
}

void DelayedReader::begin(bool& is_running, std::vector<share::Due> wanted, size_t bytes_max) {
  if (wanted.empty()) return;
  is_running = true;
  std::ranges::sort(wanted, {}, &share::Due::offset);
  advance(std::make_shared<Pass>(Pass{is_running, std::move(wanted), bytes_max}));
}

void DelayedReader::advance(const PassRef& pass) {
  const std::span<const share::Due> rest = std::span(pass->wanted).subspan(pass->next);
  if (rest.empty() || pass->bytes_left == 0) {
    const auto end = [weak = weak_from_this(), pass] {
      const auto self = weak.lock();
      if (!self) return;
      pass->is_running = false;
      self->owner_.on_change();
    };
    if (!pass->failure) return owner_.retry(pass->failure.error(), failures_, end);
    failures_ = 0;
    return end();
  }
  size_t bytes = record_bytes_;
  for (size_t i = 1; i < rest.size() && bytes < kDelayedReadBytes; ++i) {
    const auto gap = static_cast<size_t>(rest[i].offset - rest[i - 1].offset);
    if (gap > kDelayedGapBytesMax / record_bytes_ + 1) break;
    bytes += gap * record_bytes_;
  }
  const auto on_read = [this, pass](const Result<Offset>& to) {
    if (to) {
      take_copies(*pass, std::min(*to, pass->first_omitted));
    } else {
      pass->failure = to.error();
      // One damaged batch must not hold up the other records. Other errors are those of the whole partition.
      pass->next = to.code() == ErrorCode::kafka_storage_error ? pass->next + 1 : pass->wanted.size();
    }
    advance(pass);
  };
  read(
      rest.front().offset, std::min(bytes, kDelayedReadBytes),
      [pass](const ShareRead& batches) { pass->copy_from(batches); }, on_read);
}

void DelayedReader::take_copies(Pass& pass, Offset end) {
  auto copy = pass.copies.begin();
  for (; pass.next < pass.wanted.size() && pass.wanted[pass.next].offset < end; ++pass.next) {
    const share::Due due = pass.wanted[pass.next];
    if (copy == pass.copies.end() || copy->first != due.offset) {
      records_.forget(due.offset);
      continue;
    }
    if (records_.is_ahead(due)) keep(due.offset, std::move(copy->second));
    ++copy;
  }
  pass.copies.clear();
  owner_.on_change();
}

void DelayedReader::search() {
  is_searching_ = true;
  const auto found = std::make_shared<std::vector<share::Due>>();
  const auto find = [found](const ShareRead& batches) {
    record::Codecs codecs;
    batches.for_each_batch(batches.from(), [&](const record::BatchView& batch) {
      share::for_each_timed_record(batch, codecs,
                                   [&](share::Due due, const auto&, const auto&) { found->push_back(due); });
    });
  };
  read(records_.waiting().search()->from, kDelayedReadBytes, find, [this, found](const Result<Offset>& to) {
    if (!to) {
      return owner_.retry(to.error(), failures_, [weak = weak_from_this()] {
        if (const auto self = weak.lock()) self->search();
      });
    }
    failures_ = 0;
    records_.on_searched(*found, *to);
    is_searching_ = false;
    next_ahead_mono_ms_ = 0;
    owner_.on_change();
  });
}

void DelayedReader::read(Offset from, size_t bytes, std::function<void(const ShareRead&)> work,
                         std::function<void(Result<Offset>)> done) {
  const auto budget =
      std::make_shared<ColdReadBudget::Share>(ColdReadBudget::take(state_.broker.cold_reads(false), bytes));
  if (!*budget) {
    bytes = std::min(bytes, kDelayedGapBytesMax);
    *budget = ColdReadBudget::take(state_.broker.last_cold_reads(), bytes);
  }
  if (!*budget) {
    state_.loop->call_after(kDelayedBudgetStepMs, [=, weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->read(from, bytes, work, done);
    });
    return;
  }
  const BrokerEnvironment& env = state_.broker.environment();
  const partition::Isolation isolation = owner_.isolation();
  const auto on_fetched = [=, &env, weak = weak_from_this()](Result<partition::Fetched> fetched,
                                                             const partition::Offsets& offsets) {
    const auto self = weak.lock();
    if (!self) return;
    // A record beyond the end of the log was lost in an unclean election.
    const Offset beyond(INT64_MAX);
    if (fetched.code() == ErrorCode::offset_out_of_range)
      return done(from < offsets.log_start ? offsets.log_start : beyond);
    if (!fetched) return done(fetched.error());
    if (fetched->verified.empty()) {
      const Offset end = readable_end(offsets, isolation);
      if (from >= offsets.log_end) return done(beyond);
      if (from < end && from >= offsets.local_start) return done(end);  // compaction has removed the rest
      return done(ErrorCode::offset_not_available);
    }
    budget->resize(fetched->bytes);
    const auto batches = std::make_shared<const ShareRead>(
        ShareRead::of_cold(from, *fetched, budget->keep(Slice(std::move(fetched->verified)))));
    if (batches->to() <= from) return done(ErrorCode::offset_not_available);
    self->record_bytes_ = batches->record_bytes();
    env.disk->run_in(
        io::Lane::read, *self->state_.loop, [batches, work] { work(*batches); },
        [weak, done, to = batches->to()] {
          if (const auto alive = weak.lock()) done(to);
        });
  };
  read_either_tier(env, *state_.loop, {partition_, from, bytes, true, isolation, {epoch_}}, on_fetched);
}

}  // namespace millrace::broker
