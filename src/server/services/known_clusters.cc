#include "server/services/known_clusters.h"

#include <fmt/format.h>

#include "base/strings/text.h"

namespace millrace::server {

Status KnownClusters::check(const std::string& bootstrap, const std::string& cluster_id) {
  constexpr size_t kClustersMax = 10'000;  // each connector may name other brokers
  std::unique_lock lock(mutex_);
  if (ids_.size() == kClustersMax && !ids_.contains(bootstrap))
    return Error(ErrorCode::limit_exceeded,
                 "this process has used too many different bootstrap servers; restart it");
  std::string& known = ids_[bootstrap];
  if (known.empty()) known = cluster_id;
  if (known == cluster_id) return {};
  if (cluster_id.empty()) return Error(ErrorCode::closed, "the broker does not know its cluster yet");

  const std::string message = fmt::format("a broker of {} now belongs to the cluster {} instead of {}",
                                          bootstrap, bounded_text(cluster_id), bounded_text(known));
  const bool is_first = std::exchange(replacement_, message).empty();
  lock.unlock();
  if (is_first) on_replaced_();
  return Error(ErrorCode::inconsistent_cluster_id, message);
}

std::string KnownClusters::replacement() const {
  const std::lock_guard lock(mutex_);
  return replacement_;
}

}  // namespace millrace::server
