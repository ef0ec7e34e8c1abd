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

constexpr int64_t kCopyPauseMsMin = 100;
constexpr size_t kDelayedReadBytes = 1 << 20;
constexpr size_t kDelayedGapBytesMax = 64 * 1024;  // a read goes on through so many bytes that are not wanted
constexpr int64_t kDelayedBudgetStepMs = 20;

}  // namespace

struct DelayedReader::Pass {
  Job& job;
  std::vector<share::Due> wanted;  // by offset
  share::Due covered;              // for copies ahead: no wanted record is later
  size_t next = 0;
  Status outcome{};
  std::vector<std::pair<Offset, Bytes>> copies{};  // of the last read, by offset
  Offset first_omitted{INT64_MAX};                 // the record for which that read had no memory

  std::span<const share::Due> rest() const { return std::span(wanted).subspan(next); }

  /// Runs on the pool.
  void copy_from(const ShareRead& read, size_t bytes_left) {
    record::Codecs codecs;
    read.for_each_batch(read.from(), [&](const record::BatchView& batch) {
      if (batch.base_offset() >= first_omitted) return;
      share::for_each_record_at(batch, codecs, rest(), [&](const auto& opened, const auto& record) {
        if (bytes_left == 0) {
          first_omitted = std::min(first_omitted, opened.offset_of(record));
          return;
        }
        copies.emplace_back(opened.offset_of(record), share::batch_of_one(opened, record));
        bytes_left -=
            std::min(bytes_left, copies.back().second.size() + share::DelayedCopies::kOverheadBytes);
      });
    });
  }
};

Now DelayedReader::now() const {
  return state_.broker.environment().clock->now();
}

void DelayedReader::step(Now now, bool has_consumers) {
  if (has_consumers) records_.release_due(now);
  const share::WaitingRecords& waiting = records_.waiting();
  if (const auto search = waiting.search(); search && !search_.is_running) {
    find_times(search_, search->from, [this, from = search->from](auto found, Offset to) {
      // The rest of the search may have been set aside meanwhile, and another one begun.
      const auto present = records_.waiting().search();
      if (present && present->from >= from) records_.on_searched(found, to);
    });
  }
  if (records_.can_take_back() && !search_aside_.is_running) {
    find_times(search_aside_, waiting.aside().first, [this](auto found, Offset to) {
      records_.take_back(found, to);
      copies_.reset();  // they are no longer those of the earliest records
    });
  }
  if (!has_consumers || records_.empty()) return copies_.reset();
  if (!copies_) copies_.emplace(records_, ShareSessions::of(state_).copy_memory());
  copies_->trim(now);
  if (!copy_due_.is_running) begin(copy_due_, copies_->plan_due(now));
  if (copy_ahead_.is_running || now.mono_ms < next_ahead_mono_ms_) return;
  next_ahead_mono_ms_ = now.mono_ms + kCopyPauseMsMin;
  begin(copy_ahead_, copies_->plan_ahead(now));
}

void DelayedReader::end(Job& job, const Status& outcome) {
  const auto then = [weak = weak_from_this(), &job] {
    const auto self = weak.lock();
    if (!self) return;
    job.is_running = false;
    self->owner_.on_change();
  };
  if (!outcome) return owner_.retry(outcome.error(), job.failures, then);
  job.failures = 0;
  then();
}

// --- copies ---

void DelayedReader::offer(share::Due due, const record::OpenedBatch& batch, const record::Record& record,
                          Now now) {
  if (!copies_ || due > copies_->covered()) return;
  if (due.time_ms <= now.wall_ms && records_.waiting().is_released(due)) return;
  copies_->keep_ahead(due, share::batch_of_one(batch, record));
  offered_.push_back(due);
}

void DelayedReader::keep_offered_if_delayed() {
  for (const share::Due& due : std::exchange(offered_, {})) {
    if (copies_ && (due.offset >= records_.waiting().scanned_end() || !records_.is_ahead(due)))
      copies_->drop(due);
  }
}

ShareDelivery DelayedReader::deliver(share::Holder holder, share::Demand& demand, size_t bytes_max, Now now) {
  if (!copies_) return {};
  share::DelayedCopies::Delivery delivery = copies_->deliver(holder, demand, bytes_max, now);
  return {std::move(delivery.acquired), Payload(Slice(std::move(delivery.batches)))};
}

void DelayedReader::begin(Job& job, std::vector<share::Due> wanted) {
  if (wanted.empty() || !copies_) return;
  job.is_running = true;
  advance(std::make_shared<Pass>(Pass{job, std::move(wanted), copies_->covered()}));
}

void DelayedReader::advance(const PassRef& pass) {
  const bool is_ahead = &pass->job == &copy_ahead_;
  if (!copies_ || (!is_ahead && pass->next > 0 && copies_->is_over_limit()))
    return end(pass->job, pass->outcome);
  if (is_ahead && copies_->covered() < pass->covered) {
    pass->covered = copies_->covered();
    pass->wanted.erase(pass->wanted.begin(),
                       pass->wanted.begin() + static_cast<std::ptrdiff_t>(std::exchange(pass->next, 0)));
    std::erase_if(pass->wanted, [&](share::Due due) { return due > pass->covered; });
  }
  const std::span<const share::Due> rest = pass->rest();
  if (rest.empty()) return end(pass->job, pass->outcome);
  size_t bytes = record_bytes_;
  for (size_t i = 1; i < rest.size() && bytes < kDelayedReadBytes; ++i) {
    const auto gap = static_cast<size_t>(rest[i].offset - rest[i - 1].offset);
    if (gap > kDelayedGapBytesMax / record_bytes_ + 1) break;
    bytes += gap * record_bytes_;
  }
  const auto behind_damage = [this, pass, is_ahead](const Result<Offset>& to) {
    if (!to) {
      if (is_ahead && copies_) copies_->uncover(std::ranges::min(pass->rest()));
      return end(pass->job, to.error());
    }
    while (!pass->rest().empty() && pass->rest().front().offset < *to) ++pass->next;
    advance(pass);
  };
  const auto on_read = [this, pass, behind_damage](const Result<Offset>& to) {
    if (!to) {
      pass->outcome = to.error();
      return set_aside(pass->rest().front().offset, to.error(), behind_damage);
    }
    take_copies(*pass, std::min(*to, std::exchange(pass->first_omitted, Offset(INT64_MAX))));
    advance(pass);
  };
  const size_t copied_max = std::max(copies_->bytes_max() / 4, size_t{1});
  read(
      rest.front().offset, std::min(bytes, kDelayedReadBytes),
      [pass, copied_max](const ShareRead& batches) { pass->copy_from(batches, copied_max); }, on_read);
}

void DelayedReader::take_copies(Pass& pass, Offset end) {
  const Now time = now();
  auto copy = pass.copies.begin();
  for (; pass.next < pass.wanted.size() && pass.wanted[pass.next].offset < end; ++pass.next) {
    const share::Due due = pass.wanted[pass.next];
    if (copy == pass.copies.end() || copy->first != due.offset) {
      records_.forget(due.offset);
      continue;
    }
    // Not moved: the allocator has an arena for each thread of the pool, and each would grow to the size of all copies.
    Bytes bytes = (copy++)->second;
    if (!copies_ || !records_.is_ahead(due)) continue;
    if (&pass.job == &copy_ahead_) {
      copies_->keep_ahead(due, std::move(bytes));
    } else {
      copies_->keep_due(due, std::move(bytes), time);
    }
  }
  pass.copies.clear();
  owner_.on_change();
}

// --- searches ---

void DelayedReader::find_times(Job& job, Offset from,
                               std::function<void(std::span<const share::Due>, Offset to)> take) {
  job.is_running = true;
  const auto found = std::make_shared<std::vector<share::Due>>();
  const auto find = [found](const ShareRead& batches) {
    record::Codecs codecs;
    batches.for_each_batch(batches.from(), [&](const record::BatchView& batch) {
      share::for_each_timed_record(batch, codecs,
                                   [&](share::Due due, const auto&, const auto&) { found->push_back(due); });
    });
  };
  read(from, kDelayedReadBytes, find,
       [this, &job, from, found, take = std::move(take)](const Result<Offset>& to) {
         if (!to)
           return set_aside(from, to.error(), [this, &job, why = to.error()](const auto&) { end(job, why); });
         take(*found, *to);
         end(job, {});
       });
}

void DelayedReader::set_aside(Offset at, const Error& why, const Reached& done) {
  if (why.code != ErrorCode::kafka_storage_error) return done(why);
  const share::WaitingSpan span = records_.waiting().span();
  if (span.aside.contains(at)) return done(span.aside.end);
  find_edge(at, std::max(span.scanned_end, at + 1), 1, [this, at, span, done](const Result<Offset>& behind) {
    if (!behind) return done(behind);
    find_edge(at, std::min(span.first, at) - 1, 1, [this, behind, done](const Result<Offset>& before) {
      if (!before) return done(before);
      records_.set_aside(*before + 1, *behind);
      done(behind);
    });
  });
}

// Finds the nearest offset that can be read between the two, in either direction; `beyond` if there is none.
void DelayedReader::find_edge(Offset damaged, Offset beyond, int64_t stride, const Reached& done) {
  const int64_t half = (beyond - damaged) / 2;
  if (half == 0) return done(beyond);
  const Offset at = damaged + std::clamp(half, -stride, stride);
  const auto on_read = [=, this](const Result<Offset>& to) {
    if (to) return find_edge(damaged, at, stride, done);
    to.code() == ErrorCode::kafka_storage_error ? find_edge(at, beyond, 2 * std::abs(at - damaged), done)
                                                : done(to);
  };
  read(at, 1, [](const ShareRead&) {}, on_read);
}

void DelayedReader::read(Offset from, size_t bytes, std::function<void(const ShareRead&)> work,
                         Reached done) {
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
