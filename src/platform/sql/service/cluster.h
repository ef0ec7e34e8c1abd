// Requests between the servers of a service. They know each other from the groups of their queries.
//
// Any member of such a group can announce an address, so a request never carries a password or a token. It is
// signed with ServiceState::secret instead, for one URL and five minutes.
#pragma once

#include "platform/sql/service/call.h"

namespace millrace::sql {

inline constexpr char kReportPath[] = "/lag";
inline constexpr char kForwardedPullPath[] = "/internal/pull";

/// A signed POST. Errors: those of Session::cluster_id().
Result<http::ClientRequest> peer_request(const ClientCall& call, const ServiceState& state,
                                         const std::string& url, std::string body);
/// Also rejects the servers of another cluster.
Status check_peer_signature(const ClientCall& call);

/// By "host:port", for each server with tasks and for this one: an object that has `failing` and
/// `tasks` for each query, or null if the server does not answer.
Json gather_reports(const ClientCall& call);
std::string_view task_role_name(streams::TaskRole role);

}  // namespace millrace::sql
