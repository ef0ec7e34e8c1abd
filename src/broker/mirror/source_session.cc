#include "broker/mirror/source_session.h"

#include <algorithm>

namespace millrace::broker {

void SourceSession::put(const Key& key, const Position& position) {
  // The broker has not learned of the removal, and so would not report the partition's offsets again.
  if (!partitions_.contains(key) && changed_.contains(key)) reset();
  partitions_[key] = position;
  changed_.insert(key);
}

void SourceSession::remove(const Key& key) {
  if (partitions_.erase(key) > 0) changed_.insert(key);
}

wire::FetchRequest SourceSession::next_request() {
  std::vector<Key> keys(changed_.begin(), changed_.end());
  changed_.clear();
  if (std::exchange(needs_all_, false)) {
    epoch_ = 0;
    keys.clear();
    for (const auto& [key, position] : partitions_) keys.push_back(key);
    // A broker that grants no session would fill each response with the same first partitions.
    if (!keys.empty())
      std::ranges::rotate(keys, keys.begin() + static_cast<ptrdiff_t>(full_requests_++ % keys.size()));
  }
  wire::FetchRequest request;
  request.session_id = id_;
  request.session_epoch = epoch_;
  for (const Key& key : keys) {
    const auto add = [&](auto& topics, const auto& partition) {
      if (topics.empty() || topics.back().topic_id != key.topic_id)
        topics.emplace_back().topic_id = key.topic_id;
      topics.back().partitions.push_back(partition);
    };
    const auto found = partitions_.find(key);
    found == partitions_.end() ? add(request.forgotten_topics_data, key.partition.v)
                               : add(request.topics, found->second);
  }
  return request;
}

void SourceSession::on_response(int32_t session_id) {
  id_ = session_id;
  if (id_ == 0 || ++epoch_ == INT32_MAX) reset();
}

}  // namespace millrace::broker
