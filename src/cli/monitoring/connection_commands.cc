#include "cli/monitoring/connection_commands.h"

#include <fmt/format.h>

#include <cmath>

#include "base/strings/text.h"
#include "cli/output/json.h"
#include "cli/units.h"
#include "client/admin/security/connections.h"
#include "security/acls/new_acl.h"
#include "security/ip_address.h"

namespace millrace::cli {
namespace {

using ListedConnection = client::ClientConnections::Entry;

Status read_client_address(std::string_view address, wire::ConnectionsRequest& request) {
  request.host = address;
  if (address.empty() || security::AddressRange::parse(address)) return {};
  const size_t colon = address.rfind(':');
  std::string_view host = address.substr(0, colon);
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  const auto port = parse_integer<int32_t>(address.substr(colon + 1), 1, UINT16_MAX);
  if (!port || !security::canonical_address(host))
    return Error(ErrorCode::invalid_argument,
                 "--address must be like 10.0.0.7, 10.0.0.7:53012 or 10.0.0.0/8");
  request.host = host;
  request.port = *port;
  return {};
}

std::string address_of(const ListedConnection& c) {
  return c.host.contains(':') ? fmt::format("[{}]:{}", c.host, c.port) : fmt::format("{}:{}", c.host, c.port);
}

Cell topics_cell(const ListedConnection& c, bool wire::ConnectionsResponse::TopicEntry::* use) {
  constexpr size_t kNamesMax = 3;
  auto topics = c.topics;
  std::erase_if(topics, [use](const auto& topic) { return !(topic.*use); });
  std::ranges::stable_sort(topics, std::greater(),
                           [](const auto& t) { return t.produced_byte_rate + t.fetched_byte_rate; });
  std::string text;
  for (size_t i = 0; i < std::min(topics.size(), kNamesMax); ++i)
    text += (i == 0 ? "" : ",") + topics[i].name;
  if (topics.size() > kNamesMax) text += fmt::format(",+{}", topics.size() - kNamesMax);
  return text.empty() ? Cell() : Cell(text);
}

std::string connections_text(const std::vector<ListedConnection>& connections) {
  using Topic = wire::ConnectionsResponse::TopicEntry;
  Table table({{"", "BROKER"},
               {"", "USER"},
               {"", "CLIENT ID"},
               {"", "SOFTWARE"},
               {"", "ADDRESS"},
               {"", "AGE", Column::Unit::ms},
               {"", "REQ/s"},
               {"", "IN/s", Column::Unit::bytes},
               {"", "OUT/s", Column::Unit::bytes},
               {"", "WRITES"},
               {"", "READS"}});
  const auto whole = [](double rate) { return Cell(int64_t{std::llround(rate)}); };
  for (const ListedConnection& c : connections) {
    table.add({int64_t{c.broker}, c.principal + (c.has_old_password ? " (old password)" : ""), c.client_id,
               c.software, address_of(c) + (c.caller_host.empty() ? "" : " for " + c.caller_host),
               c.age_ms - c.age_ms % 1000, whole(c.request_rate), whole(c.produced_byte_rate),
               whole(c.fetched_byte_rate), topics_cell(c, &Topic::produces),
               topics_cell(c, &Topic::fetches)});
  }
  return connections.empty() ? "" : table.text();
}

std::string connections_json(const std::vector<ListedConnection>& connections) {
  Json rows = Json::array();
  for (const ListedConnection& c : connections) {
    Json topics = Json::array();
    for (const auto& t : c.topics) {
      topics.push_back({{"topic", t.name},
                        {"writes", t.produces},
                        {"reads", t.fetches},
                        {"in_bytes_per_s", t.produced_byte_rate},
                        {"in_records_per_s", t.produced_record_rate},
                        {"out_bytes_per_s", t.fetched_byte_rate}});
    }
    rows.push_back({{"broker", c.broker},
                    {"principal", c.principal},
                    {"old_password", c.has_old_password},
                    {"client_id", c.client_id},
                    {"software", c.software},
                    {"listener", c.listener},
                    {"address", address_of(c)},
                    {"caller", c.caller_host.empty() ? Json() : Json(c.caller_host)},
                    {"age_ms", c.age_ms},
                    {"idle_ms", c.idle_ms},
                    {"requests_per_s", c.request_rate},
                    {"in_bytes_per_s", c.produced_byte_rate},
                    {"out_bytes_per_s", c.fetched_byte_rate},
                    {"topics", std::move(topics)}});
  }
  return render_json(rows);
}

}  // namespace

Status execute(const ConnectionsCommand& options, const CommandContext& context) {
  wire::ConnectionsRequest request;
  if (!options.user.empty()) {
    TRY_ASSIGN(request.principal, security::principal_of_user(options.user));
  }
  TRY(read_client_address(options.address, request));
  request.client_id = options.client_id;
  request.topic = options.topic;
  request.only_old_passwords = options.only_old_passwords;
  request.limit = options.limit;
  request.closes = options.closes && !options.dry_run;
  if (options.closes && (options.user + options.client_id + options.address + options.topic).empty())
    return Error(ErrorCode::invalid_argument, "specify --user, --client-id, --address or --topic");
  if (request.closes) TRY(confirm(options.yes, "closing connections (--dry-run shows them)"));
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  TRY_ASSIGN(const client::ClientConnections found, client::ask_connections(*session, request));
  TRY(print(context.output == Output::json ? connections_json(found.entries)
                                           : connections_text(found.entries)));
  if (request.closes && found.matched > 0) {
    complain(fmt::format("closed {}; clients connect again unless their login no longer works",
                         counted(found.matched, "connection")));
  } else if (found.matched > std::ssize(found.entries)) {
    complain(
        fmt::format("these are the busiest of {}; --limit shows more", counted(found.matched, "connection")));
  }
  if (!found.has_all_users)
    complain("without DESCRIBE on the cluster, you see only your own user's connections");
  TRY(found.check_complete());
  if (found.matched == 0 && options.closes) return Error(ErrorCode::not_found, "no connection matches");
  if (found.matched == 0 && context.output == Output::text) complain("no connection matches");
  return {};
}

}  // namespace millrace::cli
