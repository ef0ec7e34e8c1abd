// `millrace backup verify`: reads all records of a point (backup_job.h).
#include "broker/backup/backup_job.h"
#include "broker/request/view_publisher.h"
#include "meta/topic_config.h"
#include "record/batch_iterator.h"

namespace millrace::broker {

tier::Task<> BackupJob::verify() {
  CO_TRY_ASSIGN(const meta::Image point, co_await load_cluster());
  describe(point);
  warn_of_borrowing(point);
  for (auto& out : response_.topics) {
    const meta::Topic& topic = *point.topic(out.name);
    for (size_t number = 0; number < out.ends.size(); ++number) {
      const meta::TierRef state = state_with_cut(point, topic, number);
      if (!state) continue;
      Offset next = state->start;
      const Status read = co_await read_records(*state, next);
      if (read) continue;
      if (c_.stopping || c_.now_ms() >= deadline_ms_)
        co_return Error(ErrorCode::request_timed_out, "The time was over before all records were read.");
      out.problem = fmt::format("partition {}: {}", number, read.error().message);
      const meta::TierKey key{topic.id, PartitionId(static_cast<int32_t>(number))};
      CO_TRY_ASSIGN(const bool renews, co_await renew_if_damaged(key, next));
      if (renews)
        out.problem +=
            ". Its leader is uploading the records again; run `millrace backup now`, and verify the new "
            "point";
    }
  }
  co_return {};
}

// The cache checks the checksum of each block, and a read fails at a gap in the manifest.
tier::Task<> BackupJob::read_records(const meta::TierState& state, Offset& next) {
  const tier::Store store = c_.store();
  while (next < state.cut->end) {
    if (c_.stopping || c_.now_ms() >= deadline_ms_) co_return ErrorCode::request_timed_out;
    CO_TRY(co_await store.read_cached([&](const tier::WaiterRef& waiter) -> Status {
      const tier::RemoteLog log(*c_.env.remote, state, state.cut->end, waiter);
      TRY_ASSIGN(const tier::Batches read, log.read(next, SIZE_MAX, true));
      record::BatchIterator batches(read.bytes.view());
      for (auto batch = batches.next(); batch && *batch; batch = batches.next())
        next = (*batch)->next_offset();
      return {};
    }));
  }
  co_return {};
}

// Each later point would lack the same object, although the brokers still have its records. The point that was verified may be
// an old one, so the leader uploads again only if its current backup is damaged too.
tier::Task<bool> BackupJob::renew_if_damaged(meta::TierKey key, Offset damaged) {
  const meta::Topic* topic = c_.views.image().topic(key.topic_id);
  const meta::TierRef state = c_.views.image().tier(key.topic_id, key.partition);
  if (!is_own_cluster() || topic == nullptr || meta::is_tiered(c_.views.image(), topic->name) || !state ||
      std::max(damaged, state->start) >= state->end)
    co_return false;
  const tier::Store store = c_.store();
  const Status read = co_await store.read_cached([&](const tier::WaiterRef& waiter) -> Status {
    TRY(tier::RemoteLog(*c_.env.remote, *state, state->end, waiter)
            .read(std::max(damaged, state->start), 1, true));
    return {};
  });
  const meta::Partition* partition = c_.views.image().partition(key.topic_id, key.partition);
  if (!tier::is_lost(read.code()) || partition == nullptr || partition->leader == kNoBroker) co_return false;
  const tier::CutMessage request{.step = tier::CutMessage::Step::renew, .positions = {{key, {}}}};
  const Result<tier::CutMessage> reply = co_await ask_participant(c_, partition->leader, request);
  co_return reply && reply->step == tier::CutMessage::Step::renew;
}

}  // namespace millrace::broker
