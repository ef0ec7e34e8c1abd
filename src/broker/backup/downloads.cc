#include "broker/backup/downloads.h"

#include "broker/image_applier.h"
#include "broker/request/view_publisher.h"

namespace millrace::broker {
namespace {

constexpr size_t kDownloadsAtOnce = 8;
constexpr int64_t kDownloadTimeoutMs = 60'000;  // of one block
constexpr int64_t kDownloadRetryMs = 1'000;
constexpr int64_t kLeadTogetherMs = 10;  // a topic is planned as a whole

}  // namespace

/// One block of one partition.
struct Downloads::Job {
  meta::TierKey key;
  PartitionRef partition{};
  LeaderEpoch epoch{};
  meta::TierRef state{};
  Slice batches{};
  Status appended{};
};

void Downloads::add(const meta::TierKey& key) {
  if (!unfinished_.try_emplace(key).second) return;
  queue_.push_back(key);
  env_.control_loop->post([this] { start_next(); });
}

void Downloads::start_next() {
  while (!queue_.empty() && running_ < kDownloadsAtOnce && !stopping_) {
    const auto job = std::make_shared<Job>(Job{queue_.front()});
    queue_.pop_front();
    ++running_;
    download(job);
  }
}

void Downloads::download(const std::shared_ptr<Job>& job) {
  const auto& [topic, number] = job->key;
  const meta::Partition* assignment = views_.image().partition(topic, number);
  const PartitionRef* hosted = views_.newest().partition(topic, number.v);
  job->state = views_.image().tier(topic, number);
  if (assignment == nullptr || assignment->leader != config_.node_id || hosted == nullptr || !job->state ||
      stopping_)
    return finish(job->key, {});
  job->partition = *hosted;
  job->epoch = assignment->leader_epoch;
  const std::optional<Offset> from = job->partition->restore().missing_from(*job->state);
  if (!from) {
    lead_soon(topic);
    return finish(job->key, {});
  }
  job->batches = {};
  if (*from >= job->state->cut->end) return append(job);
  if (env_.remote == nullptr)
    return finish(job->key, Error(ErrorCode::invalid_config, "this broker has no remote.log.storage.url"));
  const auto read = [this, job, from](const tier::WaiterRef& waiter) -> Status {
    TRY_ASSIGN(
        tier::Batches batches,
        tier::RemoteLog(*env_.remote, *job->state, job->state->cut->end, waiter).read(*from, SIZE_MAX, true));
    job->batches = std::move(batches.bytes);
    return {};
  };
  tier::retry_while_pending(*env_.control_loop, kDownloadTimeoutMs, read, [this, job](const Status& status) {
    status && !stopping_ ? append(job) : finish(job->key, status);
  });
}

void Downloads::append(const std::shared_ptr<Job>& job) {
  const auto work = [job]() -> Status {
    TRY(job->partition->open(true));
    job->partition->follow(job->epoch, kNoBroker);
    return job->partition->restore().append(*job->state, job->epoch, job->batches.view());
  };
  env_.disk->run(
      *env_.control_loop, [job, work] { job->appended = work(); },
      [this, job] {
        if (!job->appended) return finish(job->key, job->appended);
        unfinished_[job->key].clear();
        download(job);
      });
}

void Downloads::finish(const meta::TierKey& key, const Status& status) {
  --running_;
  if (stopping_) return;
  env_.control_loop->post([this] { start_next(); });
  if (status) return void(unfinished_.erase(key));
  unfinished_[key] = status.error().message.empty() ? error_name(status.code()) : status.error().message;
  env_.control_loop->call_after(kDownloadRetryMs, [this, key] {
    queue_.push_back(key);
    start_next();
  });
}

void Downloads::lead_soon(const Uuid& topic) {
  if (to_lead_.empty())
    env_.control_loop->call_after(kLeadTogetherMs,
                                  [this] { applier_.plan_again(std::exchange(to_lead_, {})); });
  to_lead_.insert(topic);
}

void Downloads::report(std::map<std::string, TieredTopic>& topics) const {
  for (const auto& [key, failure] : unfinished_) {
    const meta::Topic* known = views_.image().topic(key.topic_id);
    if (known == nullptr) continue;
    TieredTopic& topic = topics[known->name];
    ++topic.partitions;
    ++topic.restoring;
    const meta::TierRef state = views_.image().tier(key.topic_id, key.partition);
    topic.borrowing += state && state->borrowed.needs_copying() ? 1u : 0u;
    if (!failure.empty())
      topic.problem = fmt::format("{}-{} cannot be restored: {}", known->name, key.partition.v, failure);
  }
}

}  // namespace millrace::broker
