#include "broker/tiering/remote_reads.h"

#include "tier/remote_log.h"

namespace millrace::broker {
namespace {

constexpr int64_t kRemoteReadWaitMs = 500;

// `use` gets the records below `local_start`. The cache logs why a download has failed.
template <class Use>
Status with_remote_log(const BrokerEnvironment& env, const partition::Partition& partition,
                       Offset local_start, const tier::WaiterRef& waiter, const Use& use) {
  const meta::TierRef state = partition.config()->tier;
  if (env.remote == nullptr || state == nullptr) return ErrorCode::kafka_storage_error;
  const Status status = use(tier::RemoteLog(*env.remote, *state, local_start, waiter));
  return status || status.code() == tier::kPending ? status : ErrorCode::kafka_storage_error;
}

}  // namespace

Result<tier::Batches> read_remote(const BrokerEnvironment& env, const ColdRead& read,
                                  const tier::WaiterRef& waiter, partition::Offsets& offsets) {
  TRY_ASSIGN(offsets, read.partition->offsets({read.check.current}));
  if (read.from < offsets.log_start) return ErrorCode::offset_out_of_range;
  tier::Batches batches;
  TRY(with_remote_log(env, *read.partition, offsets.local_start, waiter,
                      [&](const tier::RemoteLog& log) -> Status {
                        TRY_ASSIGN(batches, log.read(read.from, read.bytes_max, read.at_least_one));
                        return {};
                      }));
  if (read.isolation != partition::Isolation::read_committed) batches.aborted.clear();
  return batches;
}

void read_either_tier(const BrokerEnvironment& env, io::Loop& loop, const ColdRead& read,
                      std::function<void(Result<partition::Fetched>, const partition::Offsets&)> done) {
  struct Job {
    Result<partition::Fetched> fetched = ErrorCode::unknown_server_error;
    partition::Offsets offsets{};
  };
  const auto job = std::make_shared<Job>();
  const auto from_disk = [job, read] { job->fetched = read.from_disk(job->offsets); };
  const auto from_store = [&env, job, read](const tier::WaiterRef& waiter) -> Status {
    Result<tier::Batches> batches = read_remote(env, read, waiter, job->offsets);
    if (batches.code() == ErrorCode::kafka_storage_error) return tier::kPending;
    TRY(batches);
    job->fetched = partition::Fetched();
    job->fetched->offsets = job->offsets;
    job->fetched->aborted = std::move(batches->aborted);
    job->fetched->bytes = batches->bytes.size();
    job->fetched->verified = to_bytes(batches->bytes.view());
    return {};
  };
  const auto finish = [job, done = std::move(done)](const Status& status) {
    if (!status) job->fetched = status.error();
    done(std::move(job->fetched), job->offsets);
  };
  env.disk->run_in(io::Lane::read, loop, from_disk, [&loop, job, from_store, finish] {
    if (job->fetched.code() != ErrorCode::offset_moved_to_tiered_storage) return finish({});
    tier::retry_while_pending(loop, kRemoteReadWaitMs, from_store, finish);
  });
}

void TimeSearch::search_remote(const BrokerEnvironment& env, io::Loop& loop, int64_t timeout_ms,
                               std::function<void()> done) {
  if (partition->config()->tier == nullptr) return done();
  const auto attempt = [this, &env](const tier::WaiterRef& waiter) -> Status {
    TRY_ASSIGN(searched, partition->offsets(check));
    if (searched.log_start >= searched.local_start) return {};
    return with_remote_log(
        env, *partition, searched.local_start, waiter, [this](const tier::RemoteLog& log) -> Status {
          TRY_ASSIGN(remote_timestamp, timestamp ? *timestamp : log.max_data_timestamp());
          TRY_ASSIGN(candidates, log.first_batches_since(std::max<int64_t>(remote_timestamp, 0), !timestamp));
          return {};
        });
  };
  tier::retry_while_pending(loop, timeout_ms, attempt, [this, done = std::move(done)](const Status& outcome) {
    status = outcome;
    done();
  });
}

Result<partition::TimestampAnswer> TimeSearch::finish() const {
  TRY(status);
  partition::TimestampAnswer remote;
  for (const Bytes& batch : candidates) {
    TRY_ASSIGN(const auto found, log::find_in_batch(batch, remote_timestamp, !timestamp, searched.log_start));
    if (!found) continue;
    remote = {found->offset, found->timestamp, found->leader_epoch};
    if (timestamp) return remote;
    break;
  }
  TRY_ASSIGN(const partition::TimestampAnswer local,
             timestamp ? partition->lookup().offset_for_timestamp(*timestamp, isolation, check)
                       : partition->lookup().offset_of_max_timestamp(isolation, check));
  // Records that left the disk between the two searches were seen by neither. The client asks again.
  TRY_ASSIGN(const partition::Offsets now, partition->offsets(check));
  if (now.log_start < now.local_start && now.local_start > searched.local_start)
    return ErrorCode::not_leader_or_follower;
  return remote.offset != kNoOffset && remote.timestamp_ms >= local.timestamp_ms ? remote : local;
}

}  // namespace millrace::broker
