// The client's side of an incremental fetch session with one broker of the source (KIP-227). A request names only the partitions
// that have changed, so idle ones cost nothing. One request is in flight at a time.
#pragma once

#include "meta/image.h"
#include "wire/messages/fetch.h"

namespace millrace::broker {

class SourceSession {
 public:
  using Key = meta::TierKey;  ///< with the topic id of the source
  using Position = wire::FetchRequest::FetchPartition;

  /// Adds a partition, or changes its position.
  void put(const Key& key, const Position& position);
  void remove(const Key& key);
  const std::map<Key, Position>& partitions() const { return partitions_; }

  /// The caller sets the limits.
  wire::FetchRequest next_request();
  /// Call it for each successful response.
  void on_response(int32_t session_id);
  /// The next request begins a new session.
  void reset() { needs_all_ = true; }
  /// Whether the last request had the partition's present position.
  bool was_sent(const Key& key) const { return partitions_.contains(key) && !changed_.contains(key); }

 private:
  std::map<Key, Position> partitions_;
  std::set<Key> changed_;
  int32_t id_ = 0;
  int32_t epoch_ = 0;
  bool needs_all_ = true;
  size_t full_requests_ = 0;
};

}  // namespace millrace::broker
