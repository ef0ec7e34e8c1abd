// If a request reaches a broker that does not lead the partition, the response names the leader and its
// address (KIP-951), so that the client need not ask for metadata first.
#pragma once

#include <algorithm>
#include <string_view>

#include "broker/request/view.h"

namespace millrace::broker {

/// Adds the current leader, if this broker knows it, to a refused partition of a Produce or Fetch response.
/// Also adds the leader's address to `response`, unless the address is listed already.
template <class Partition, class Response>
void hint_leader(const meta::Image& image, BrokerId self, std::string_view listener, const meta::Topic* topic,
                 int32_t number, Partition& partition, Response& response) {
  const auto error = static_cast<ErrorCode>(partition.error_code);
  if (error != ErrorCode::not_leader_or_follower && error != ErrorCode::fenced_leader_epoch) return;
  if (topic == nullptr || number < 0 || static_cast<size_t>(number) >= topic->partitions.size()) return;
  const meta::Partition& p = topic->partitions[static_cast<size_t>(number)];
  if (p.leader == self) return;  // the local metadata does not show the new leader yet
  partition.current_leader.leader_id = p.leader.v;
  partition.current_leader.leader_epoch = p.leader_epoch.v;
  const auto known = [&](const auto& e) { return e.node_id == p.leader.v; };
  if (std::any_of(response.node_endpoints.begin(), response.node_endpoints.end(), known)) return;
  const meta::Endpoint* at = endpoint_of(image, p.leader, listener);
  if (at == nullptr) return;
  response.node_endpoints.push_back({p.leader.v, at->host, at->port, image.broker(p.leader)->rack});
}

/// Whether hint_leader() has named another leader for every partition. `partitions` is that member of a topic.
template <class Response, class Member>
bool names_only_other_leaders(const Response& response, Member partitions) {
  const auto is_elsewhere = [](const auto& partition) { return partition.current_leader.leader_id >= 0; };
  const auto are_elsewhere = [&](const auto& topic) {
    return std::ranges::all_of(topic.*partitions, is_elsewhere);
  };
  return !response.node_endpoints.empty() && std::ranges::all_of(response.responses, are_elsewhere);
}

}  // namespace millrace::broker
