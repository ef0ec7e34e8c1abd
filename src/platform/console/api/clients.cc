// The connections of clients, and the producers of topics.
#include "client/admin/security/connections.h"
#include "platform/console/api/call.h"

namespace millrace::console {
namespace {

constexpr int32_t kClientsShown = 500;

Json clients_json(const client::ClientConnections& found) {
  Json rows = Json::array();
  for (const auto& c : found.entries) {
    Json writes = Json::array(), reads = Json::array();
    double records = 0;
    for (const auto& topic : c.topics) {
      if (topic.produces) writes.push_back(topic.name);
      if (topic.fetches) reads.push_back(topic.name);
      records += topic.produced_record_rate;
    }
    rows.push_back({{"broker", c.broker},
                    {"principal", c.principal},
                    {"old_password", c.has_old_password},
                    {"client", c.client_id},
                    {"software", c.software},
                    {"host", c.host},
                    {"port", c.port},
                    {"caller", c.caller_host},
                    {"connections", c.connections},
                    {"requests", c.request_rate},
                    {"records", records},
                    {"bytes_in", c.produced_byte_rate},
                    {"bytes_out", c.fetched_byte_rate},
                    {"writes", first_of(writes)},
                    {"reads", first_of(reads)}});
  }
  return {{"rows", std::move(rows)},
          {"total", found.matched},
          {"only_own", !found.has_all_users},
          {"silent", found.silent_brokers}};
}

/// Apache Kafka does not report its clients, which is no failure of the page.
Answer clients_answer(const Result<client::ClientConnections>& found) {
  if (found.ok()) return json_answer(clients_json(*found));
  if (found.code() != ErrorCode::unsupported_version) return found.error();
  Json nothing = clients_json({});
  nothing["disabled"] = "These brokers do not report their clients.";
  return json_answer(nothing);
}

Answer list_connections(const Call& call) {
  wire::ConnectionsRequest request;
  request.principal = call.query("principal");
  request.client_id = call.query("client");
  request.limit = kClientsShown;
  return clients_answer(client::ask_connections(call.session(), request));
}

Answer list_producing_clients(const Call& call) {
  return clients_answer(
      client::describe_producing_clients(call.session(), call.query("topic"), kClientsShown));
}

Answer close_connections(const Call& call) {
  wire::ConnectionsRequest request;
  request.closes = true;
  request.principal = call.text("principal");
  request.host = call.text("host");
  TRY_ASSIGN(const int64_t port, call.number("port", 0, 0, UINT16_MAX));
  request.port = static_cast<int32_t>(port);
  TRY_ASSIGN(const client::ClientConnections closed, client::ask_connections(call.session(), request));
  TRY(closed.check_complete());
  return json_answer({{"closed", closed.matched}});
}

}  // namespace

void add_client_routes(Routes& routes) {
  routes.add("GET", "/connections", "List the busiest connections", list_connections);
  routes.add("POST", "/connections/close", "Close connections", close_connections);
  routes.add("GET", "/producers", "List the busiest producers of topics", list_producing_clients);
}

}  // namespace millrace::console
