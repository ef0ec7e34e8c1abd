#include "broker/cluster/log_reports.h"

#include <algorithm>

#include "broker/storage/partition_host.h"

namespace millrace::broker {
namespace {

constexpr size_t kLogReportsPerBeat = 5'000;

}  // namespace

void LogReports::on_applied(const View& view, const std::vector<Uuid>& topics) {
  for (const Uuid& id : topics) {
    unserved_.erase(unserved_.lower_bound({id, PartitionId(0)}),
                    unserved_.upper_bound({id, PartitionId(INT32_MAX)}));
    const meta::Topic* topic = view.image->topic(id);
    for (size_t i = 0; topic != nullptr && i < topic->partitions.size(); ++i) {
      const meta::Partition& p = topic->partitions[i];
      const PartitionId number(static_cast<int32_t>(i));
      const bool leaderless = p.leader == kNoBroker && std::ranges::contains(p.replicas, self_);
      if (leaderless || (p.leader == self_ && view.partition(id, number.v) == nullptr))
        unserved_.insert({id, number});
    }
  }
}

std::vector<control::LogReport> LogReports::next(const View& view) {
  std::vector<control::LogReport> reports;
  auto at = unserved_.upper_bound(last_reported_);
  while (reports.size() < std::min(unserved_.size(), kLogReportsPerBeat)) {
    if (at == unserved_.end()) at = unserved_.begin();
    last_reported_ = *at++;
    reports.push_back(report(view, last_reported_));
  }
  return reports;
}

control::LogReport LogReports::report(const View& view, const control::PartitionKey& key) const {
  control::LogReport out{key};
  const meta::Partition* state = view.image->partition(key.topic, key.partition);
  if (state == nullptr) return out;
  out.leader_epoch = state->leader_epoch;

  if (const PartitionRef* partition = view.partition(key.topic, key.partition.v)) {
    const std::optional<replica::LocalLog> log = (*partition)->as_follower().local_log();
    if (!log) return out;
    const partition::FollowerRole& replica = (*partition)->as_follower();
    out.state = control::LogReport::State::open;
    out.log_start = log->log_start;
    out.log_end = log->ends.log_end;
    out.last_epoch = out.log_start < out.log_end ? log->last_epoch : replica.epoch_of(out.log_end);
    out.last_epoch_start = replica.start_of(out.last_epoch);
    out.high_watermark = (*partition)->usage().offsets.high_watermark;
    out.committed_epoch = replica.epoch_of(std::max(out.high_watermark - 1, out.log_start));
    out.incomplete = log->incomplete();
    return out;
  }
  const bool all_readable =
      std::ranges::none_of(host_.data_directories().states(), [](const auto& s) { return s->failed(); });
  const bool missed =
      host_.missing().is_missed({view.image->topic(key.topic)->name, key.partition}, key.topic);
  if (all_readable && (missed || host_.damaged().contains({key.topic, key.partition})))
    out.state = control::LogReport::State::lost;
  return out;
}

}  // namespace millrace::broker
