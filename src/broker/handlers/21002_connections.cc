// Connections (21002), version 0: Millrace's own request that lists or closes the client connections of this broker.
//
// DESCRIBE on the cluster shows all users; without it a user sees its own connections. Topics are named only to those who
// may describe them. Closing needs ALTER on the cluster. The connections between nodes are neither shown nor closed.
#include <algorithm>
#include <ranges>

#include "broker/handlers/security_change.h"
#include "broker/request/authorization.h"
#include "link/connection_set.h"
#include "security/ip_address.h"
#include "wire/messages/connections.h"

namespace millrace::broker {
namespace {

using link::ClientTraffic;
using ClientEntry = wire::ConnectionsResponse::ClientEntry;

constexpr int32_t kClientEntriesMax = 10'000;

auto load_of(const ClientEntry& client) {
  return std::pair(client.produced_byte_rate + client.fetched_byte_rate, client.request_rate);
}

// The address of the client itself, if a service acts for it.
std::string_view caller_host(const link::ConnectionContext& client) {
  return client.caller_addresses.empty() ? client.peer.host : client.caller_addresses.front();
}

// Visits the loops in turn, and is used by one of them at a time.
class ConnectionSurvey : public std::enable_shared_from_this<ConnectionSurvey> {
 public:
  ConnectionSurvey(Call call, wire::ConnectionsRequest request)
      : broker_(call.broker()),
        home_(call.loop()),
        own_(&call.connection()),
        call_(share(std::move(call))),
        request_(std::move(request)) {}

  void start() {
    const Status prepared = prepare();
    put_outcome(control::Outcome::of(prepared), response_);
    prepared.ok() ? visit(0) : call_->reply(response_);
  }

 private:
  Status prepare() {
    if (request_.closes) TRY(check_cluster_permission(*call_, Operation::alter));
    response_.sees_all_users = call_->may_quietly(Operation::describe, Resource::cluster());
    if (!response_.sees_all_users) {
      if (!request_.principal.empty() && request_.principal != call_->principal().text)
        TRY(check_cluster_permission(*call_, Operation::describe));
      request_.principal = call_->principal().text;
    }
    if (!request_.host.empty()) hosts_ = security::AddressRange::parse(request_.host);
    if (!request_.host.empty() && !hosts_)
      return Error(ErrorCode::invalid_request,
                   "The host must be an IP address, or a range such as 10.0.0.0/8.");
    if (request_.closes && (request_.lists_producers || closed_subject().empty()))
      return Error(ErrorCode::invalid_request, "Name a user, a client id, an address or a topic.");
    if (request_.topic.empty()) return {};
    if (!call_->may(Operation::describe, Resource::topic(request_.topic)))
      return Error(ErrorCode::topic_authorization_failed, kNotAuthorized);
    const meta::Topic* topic = call_->view().image->topic(request_.topic);
    if (topic == nullptr) return Error(ErrorCode::unknown_topic_or_partition, "There is no such topic.");
    topic_ = topic->id;
    return {};
  }

  std::string closed_subject() const {
    std::string subject;
    for (const std::string* part :
         {&request_.principal, &request_.client_id, &request_.host, &request_.topic})
      subject += part->empty() ? "" : " " + *part;
    return subject;
  }

  void visit(size_t index) {
    if (index == broker_.environment().loops.size())
      return home_.post([self = shared_from_this()] { self->finish(); });
    LoopState& state = broker_.loop_state(index);
    state.loop->post([self = shared_from_this(), &state, index] {
      self->now_ms_ = self->broker_.environment().clock->now().mono_ms;
      if (state.connections != nullptr)
        self->request_.lists_producers ? self->add_producers(state) : self->add_connections(state);
      self->visit(index + 1);
    });
  }

  bool is_chosen(const ClientTraffic::Topic& topic) const {
    return ClientTraffic::recent(topic, now_ms_) && (!topic_ || topic.id == *topic_);
  }

  bool is_among_hosts(std::string_view host) const {
    const auto address = security::AddressRange::parse(host);
    return address && hosts_->contains(*address);
  }

  bool matches(const link::ConnectionContext& client) const {
    return &client != own_ && !on_internal_listener(broker_.config(), client) &&
           (request_.principal.empty() || request_.principal == client.principal.text) &&
           (request_.client_id.empty() || request_.client_id == client.traffic->client_id()) &&
           (request_.port == 0 || request_.port == client.peer.port) &&
           (!request_.only_old_passwords || client.has_old_password) &&
           (!hosts_ || is_among_hosts(client.peer.host) || is_among_hosts(caller_host(client))) &&
           (!topic_ ||
            std::ranges::any_of(client.traffic->topics(), [this](const auto& t) { return is_chosen(t); }));
  }

  ClientEntry entry_of(const link::ConnectionContext& client) const {
    ClientEntry entry;
    entry.principal = client.principal.text;
    entry.client_id = client.traffic->client_id();
    if (!client.software_name.empty()) entry.software = client.software_name + " " + client.software_version;
    entry.listener = client.listener;
    entry.host = client.peer.host;
    entry.port = client.peer.port;
    if (caller_host(client) != client.peer.host) entry.caller_host = caller_host(client);
    entry.has_old_password = client.has_old_password;
    entry.age_ms = now_ms_ - client.traffic->opened_ms();
    entry.idle_ms = now_ms_ - client.traffic->request_ms();
    return entry;
  }

  size_t limit() const { return static_cast<size_t>(std::clamp(request_.limit, 0, kClientEntriesMax)); }

  void add_connections(LoopState& state) {
    struct Ranked {
      std::pair<double, double> load;
      std::shared_ptr<link::ServerConnection> connection;
    };
    std::vector<Ranked> found;
    for (const auto& [id, connection] : state.connections->open()) {
      if (!matches(connection->context())) continue;
      const ClientTraffic& traffic = *connection->context().traffic;
      double bytes = 0;
      for (const ClientTraffic::Topic& t : traffic.topics()) {
        if (is_chosen(t))
          bytes += traffic.rate(t.produced_bytes, now_ms_) + traffic.rate(t.fetched_bytes, now_ms_);
      }
      found.push_back({{bytes, traffic.rate(traffic.requests(), now_ms_)}, connection});
    }
    response_.matched += static_cast<int32_t>(found.size());
    const size_t shown = std::min(limit(), found.size());
    std::ranges::partial_sort(found, found.begin() + static_cast<std::ptrdiff_t>(shown), std::greater(),
                              &Ranked::load);
    for (const Ranked& ranked : std::span(found).first(shown))
      add_connection(state, ranked.connection->context());
    keep_busiest(limit());
    if (!request_.closes) return;
    for (const Ranked& ranked : found) ranked.connection->close(false);
  }

  void add_connection(const LoopState& state, const link::ConnectionContext& client) {
    const ClientTraffic& traffic = *client.traffic;
    ClientEntry& entry = response_.clients.emplace_back(entry_of(client));
    entry.connections = 1;
    entry.request_rate = traffic.rate(traffic.requests(), now_ms_);
    for (const ClientTraffic::Topic& t : traffic.topics()) {
      if (!is_chosen(t)) continue;
      const double produced = traffic.rate(t.produced_bytes, now_ms_);
      const double fetched = traffic.rate(t.fetched_bytes, now_ms_);
      entry.produced_byte_rate += produced;
      entry.fetched_byte_rate += fetched;
      if (const meta::Topic* topic = state.view->image->topic(t.id))
        entry.topics.push_back({topic->name, t.produces, t.fetches, produced,
                                traffic.rate(t.produced_records, now_ms_), fetched});
    }
  }

  // Entries are made only for the busiest, because there can be as many producers as connections.
  void add_producers(LoopState& state) {
    struct Sum {
      const link::ConnectionContext* example = nullptr;
      Uuid topic;
      int32_t connections = 0;
      double bytes = 0;
      double records = 0;
    };
    std::map<std::tuple<Uuid, std::string_view, std::string_view>, Sum> sums;
    const auto add = [&](const link::ConnectionContext& client, bool is_open) {
      if (!matches(client)) return;
      const ClientTraffic& traffic = *client.traffic;
      for (const ClientTraffic::Topic& t : traffic.topics()) {
        if (!t.produces || !is_chosen(t)) continue;
        Sum& sum = sums[{t.id, client.principal.text, traffic.client_id()}];
        sum = {&client, t.id, sum.connections + (is_open ? 1 : 0),
               sum.bytes + traffic.rate(t.produced_bytes, now_ms_),
               sum.records + traffic.rate(t.produced_records, now_ms_)};
      }
    };
    for (const link::ConnectionContext& client : state.connections->closed_producers()) add(client, false);
    for (const auto& [id, connection] : state.connections->open()) add(connection->context(), true);
    auto ranked = sums | std::views::values | std::ranges::to<std::vector>();
    std::ranges::sort(ranked, std::greater(), &Sum::bytes);
    for (const Sum& sum : ranked | std::views::take(kClientEntriesMax)) {
      const meta::Topic* topic = state.view->image->topic(sum.topic);
      if (topic == nullptr) continue;
      const link::ConnectionContext& client = *sum.example;
      const auto [place, is_new] = producers_.try_emplace(
          {sum.topic, client.principal.text, client.traffic->client_id()}, response_.clients.size());
      if (is_new) response_.clients.emplace_back(entry_of(client)).topics.push_back({topic->name, true});
      ClientEntry& entry = response_.clients[place->second];
      entry.connections += sum.connections;
      entry.topics[0].produced_byte_rate = entry.produced_byte_rate += sum.bytes;
      entry.topics[0].produced_record_rate += sum.records;
    }
  }

  void keep_busiest(size_t count) {
    std::ranges::stable_sort(response_.clients, std::greater(), load_of);
    if (response_.clients.size() > count) response_.clients.resize(count);
  }

  void finish() {
    const SharedCall call = std::move(call_);  // it must end on its own loop
    for (ClientEntry& client : response_.clients) {
      std::erase_if(client.topics, [&](const auto& topic) {
        return !call->may_quietly(Operation::describe, Resource::topic(topic.name));
      });
    }
    if (request_.lists_producers) {
      std::erase_if(response_.clients, [](const ClientEntry& client) { return client.topics.empty(); });
      response_.matched = static_cast<int32_t>(response_.clients.size());
      keep_busiest(limit());
    }
    if (request_.closes)
      call->audit(fmt::format("closed {} connections:{}", response_.matched, closed_subject()),
                  ErrorCode::none);
    call->reply(response_);
  }

  HandlerContext& broker_;
  io::Loop& home_;
  const link::ConnectionContext* const own_;
  SharedCall call_;
  wire::ConnectionsRequest request_;
  std::optional<security::AddressRange> hosts_;
  std::optional<Uuid> topic_;
  int64_t now_ms_ = 0;
  wire::ConnectionsResponse response_;
  std::map<std::tuple<Uuid, std::string, std::string>, size_t> producers_;  // their places in the response
};

}  // namespace

void handle(Call call, wire::ConnectionsRequest& request) {
  std::make_shared<ConnectionSurvey>(std::move(call), std::move(request))->start();
}

}  // namespace millrace::broker
