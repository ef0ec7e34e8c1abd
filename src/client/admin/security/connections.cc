#include "client/admin/security/connections.h"

#include <fmt/format.h>

#include <algorithm>

#include "client/ask_each.h"

namespace millrace::client {
namespace {

void add_up_producers(ClientConnections& found) {
  std::map<std::tuple<std::string, std::string, std::string>, ClientConnections::Entry> sums;
  for (const ClientConnections::Entry& entry : found.entries) {
    if (entry.topics.empty()) continue;
    const auto [at, is_new] =
        sums.try_emplace({entry.topics[0].name, entry.principal, entry.client_id}, entry);
    if (is_new) continue;
    ClientConnections::Entry& sum = at->second;
    sum.connections += entry.connections;
    sum.topics[0].produced_byte_rate = sum.produced_byte_rate += entry.produced_byte_rate;
    sum.topics[0].produced_record_rate += entry.topics[0].produced_record_rate;
    --found.matched;
  }
  found.entries.clear();
  for (auto& [key, sum] : sums) found.entries.push_back(std::move(sum));
}

}  // namespace

Status ClientConnections::check_complete() const {
  if (silent_brokers.empty()) return {};
  return Error(ErrorCode::broker_not_available,
               fmt::format("these brokers did not answer: {}", fmt::join(silent_brokers, ", ")));
}

Result<ClientConnections> ask_connections(Session& session, const wire::ConnectionsRequest& request) {
  TRY_ASSIGN(const ClusterView view, session.metadata(std::vector<std::string>()));
  std::map<int32_t, wire::ConnectionsRequest> requests;
  for (const auto& [id, broker] : view.brokers()) requests[id] = request;
  TRY_ASSIGN(const auto responses, ask_each(session, requests));
  // ask_each() drops the errors. A request that selects nothing finds out whether the cluster has this API.
  if (responses.empty()) TRY(session.call(Target::any(), wire::ConnectionsRequest()));
  ClientConnections found;
  for (const auto& [id, asked] : requests) {
    const auto response = responses.find(id);
    if (response == responses.end()) {
      found.silent_brokers.push_back(id);
      continue;
    }
    TRY(status_of_result(response->second));
    found.matched += response->second.matched;
    found.has_all_users = found.has_all_users && response->second.sees_all_users;
    for (const auto& client : response->second.clients) found.entries.push_back({client, id});
  }
  if (request.lists_producers) add_up_producers(found);
  std::ranges::stable_sort(found.entries, std::greater(), [](const ClientConnections::Entry& e) {
    return std::pair(e.produced_byte_rate + e.fetched_byte_rate, e.request_rate);
  });
  if (std::ssize(found.entries) > request.limit) found.entries.resize(static_cast<size_t>(request.limit));
  return found;
}

Status check_old_password_unused(Session& session, const std::string& user) {
  wire::ConnectionsRequest request;
  request.principal = "User:" + user;
  request.only_old_passwords = true;
  TRY_ASSIGN(const ClientConnections found, ask_connections(session, request));
  if (found.matched == 0) return found.check_complete();
  return Error(ErrorCode::policy_violation,
               fmt::format("the old password is still used by {} connection{}; see \"millrace connections "
                           "list --old-password\", or lock them out with --force",
                           found.matched, found.matched == 1 ? "" : "s"));
}

Result<ClientConnections> describe_producing_clients(Session& session, const std::string& topic,
                                                     int32_t limit) {
  wire::ConnectionsRequest request;
  request.topic = topic;
  request.lists_producers = true;
  request.limit = limit;
  return ask_connections(session, request);
}

}  // namespace millrace::client
