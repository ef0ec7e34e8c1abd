#include "client/client.h"

#include "wire/messages/find_coordinator.h"
#include "wire/messages/metadata.h"

namespace millrace::client {
namespace {

// FindCoordinator's key types.
constexpr int8_t kGroupKey = 0;
constexpr int8_t kTransactionKey = 1;

bool lost_connection(ErrorCode code) {
  return code == ErrorCode::closed || code == ErrorCode::timed_out || code == ErrorCode::io_error;
}

bool about_topic(ErrorCode code) {
  return code == ErrorCode::unknown_topic_or_partition || code == ErrorCode::unknown_topic_id;
}

bool lacks_a_leader(const wire::MetadataResponse& response) {
  return std::ranges::any_of(response.topics, [](const auto& topic) {
    return std::ranges::any_of(topic.partitions, [](const auto& p) { return p.leader_id < 0; });
  });
}

}  // namespace

bool is_temporary(ErrorCode code) {
  return is_retriable(code) || lost_connection(code);
}

Client::Client(io::Loop& loop, io::Network& network, const io::Clock& clock, ClientOptions options)
    : loop_(loop),
      clock_(clock),
      options_(std::move(options)),
      connections_(loop, network, clock, options_, view_, [this](int32_t id) { forget_broker(id); }) {
  ASSERT(!options_.bootstrap.empty());
}

bool Client::is_movable(const Target& target, wire::ApiKey api, const CallOptions& options) {
  if (target.kind != Target::Kind::any && target.kind != Target::Kind::controller) return false;
  if (!options.repeat_after_loss || options.once) return false;
  const std::string_view name = wire::api_name(api);
  return name.starts_with("Describe") || name.starts_with("List") || api == wire::ApiKey::metadata ||
         api == wire::ApiKey::find_coordinator || api == wire::ApiKey::init_producer_id;
}

void Client::forget_broker(int32_t id) {
  std::erase_if(coordinators_, [id](const auto& entry) { return entry.second == id; });
  view_.forget_broker(id);
}

bool Client::repeat_later(Retry& retry, const Target& target, ErrorCode code, bool allowed,
                          std::function<void()> again) {
  if (!allowed || !(is_temporary(code) || code == ErrorCode::not_found)) return false;
  // If no broker has ever been reached, the caller must decide whether to wait for one.
  if (!connections_.worth_retrying()) return false;
  if (lost_connection(code)) {
    if (target.kind == Target::Kind::broker && view_.broker(target.number) == nullptr)
      return false;  // fenced
    invalidate(target, code);
  } else {
    connections_.note_retriable_error();
  }
  const int64_t now = now_ms();
  int64_t deadline = retry.deadline_ms;
  if (about_topic(code)) {
    if (retry.topic_deadline_ms == 0) retry.topic_deadline_ms = now + options_.unknown_topic_grace_ms;
    deadline = std::min(deadline, retry.topic_deadline_ms);
  }
  const int shift = std::min(retry.attempts++, 10);
  const int64_t pause = std::min(options_.retry_backoff_ms << shift, options_.retry_backoff_ms_max);
  if (now + pause >= deadline) return false;
  loop_.call_after(pause, [life = life(), again = std::move(again)] {
    if (!life.expired()) again();
  });
  return true;
}

void Client::invalidate(const Target& target, ErrorCode code) {
  switch (target.kind) {
    case Target::Kind::leader:
      if (is_temporary(code)) view_.forget_topic(target.name);
      break;
    case Target::Kind::group_coordinator:
    case Target::Kind::transaction_coordinator:
      if (code == ErrorCode::not_coordinator || code == ErrorCode::coordinator_not_available ||
          lost_connection(code)) {
        coordinators_.erase({target.kind, target.name});
      }
      break;
    case Target::Kind::controller:
      if (code == ErrorCode::not_controller || lost_connection(code)) connections_.probe_again();
      break;
    case Target::Kind::any:
    case Target::Kind::broker:
      break;
  }
}

void Client::reach(const Target& target, int64_t deadline_ms, LinkDone done) {
  switch (target.kind) {
    case Target::Kind::any:
    case Target::Kind::controller:
      // Other brokers forward requests to the controller, or answer that they know none.
      return connections_.reach_any(target.kind == Target::Kind::controller, deadline_ms, std::move(done));
    case Target::Kind::broker:
      return reach_broker(target.number, target.purpose, deadline_ms, std::move(done));
    case Target::Kind::leader:
      return reach_leader(target, deadline_ms, std::move(done));
    case Target::Kind::group_coordinator:
    case Target::Kind::transaction_coordinator:
      return reach_coordinator(target, deadline_ms, std::move(done));
  }
}

void Client::reach_broker(int32_t id, Purpose purpose, int64_t deadline_ms, LinkDone done) {
  if (const BrokerInfo* known = view_.broker(id)) return connections_.reach(*known, purpose, std::move(done));
  refresh(std::vector<std::string>{}, false, deadline_ms - now_ms(),
          [this, life = life(), id, purpose, done = std::move(done)](Status s) {
            if (life.expired()) return;
            if (!s.ok()) return done(std::move(s).error());
            if (const BrokerInfo* found = view_.broker(id)) return connections_.reach(*found, purpose, done);
            done(Error(ErrorCode::broker_not_available,
                       "broker " + std::to_string(id) + " is not part of the cluster now"));
          });
}

void Client::reach_leader(const Target& target, int64_t deadline_ms, LinkDone done) {
  const auto go = [this, target, deadline_ms, life = life()](const TopicInfo& topic, LinkDone then) {
    const PartitionInfo* partition = topic.partition(target.number);
    if (partition == nullptr) {
      return then(Error(ErrorCode::unknown_topic_or_partition,
                        "topic " + topic.name + " has no partition " + std::to_string(target.number)));
    }
    if (partition->leader < 0 || view_.broker(partition->leader) == nullptr) {
      view_.forget_topic(target.name);  // may delete `topic`
      return then(
          Error(ErrorCode::leader_not_available,
                "partition " + target.name + "-" + std::to_string(target.number) + " has no leader now"));
    }
    reach_broker(partition->leader, target.purpose, deadline_ms, std::move(then));
  };
  if (const TopicInfo* known = view_.topic(target.name)) return go(*known, std::move(done));
  with_topic(target.name, false, deadline_ms - now_ms(),
             [life = life(), go, done = std::move(done)](Result<TopicInfo> topic) {
               if (life.expired()) return;
               if (!topic.ok()) return done(std::move(topic).error());
               go(*topic, done);
             });
}

void Client::reach_coordinator(const Target& target, int64_t deadline_ms, LinkDone done) {
  if (const auto known = coordinators_.find({target.kind, target.name});
      known != coordinators_.end() && view_.broker(known->second) != nullptr) {
    return reach_broker(known->second, target.purpose, deadline_ms, std::move(done));
  }
  wire::FindCoordinatorRequest request;
  request.key = target.name;
  request.key_type = target.kind == Target::Kind::group_coordinator ? kGroupKey : kTransactionKey;
  request.coordinator_keys = {target.name};
  CallOptions options;
  options.timeout_ms = std::max<int64_t>(1, deadline_ms - now_ms());
  // Since v4 the response has a list (KIP-699).
  const auto error_of = [](const wire::FindCoordinatorResponse& r) {
    return error_from_wire(r.coordinators.empty() ? r.error_code : r.coordinators[0].error_code);
  };
  call<wire::FindCoordinatorRequest>(
      Target::any(), std::move(request), options, error_of,
      [this, life = life(), target, deadline_ms, error_of,
       done = std::move(done)](Result<wire::FindCoordinatorResponse> response) {
        if (life.expired()) return;
        if (!response.ok()) return done(std::move(response).error());
        const ErrorCode code = error_of(*response);
        if (code != ErrorCode::none) {
          const std::string what =
              target.kind == Target::Kind::group_coordinator ? "group " : "transactional id ";
          return done(
              Error(code, "no coordinator for " + what + target.name + ": " + std::string(error_name(code))));
        }
        BrokerInfo broker;
        int32_t port = 0;
        if (response->coordinators.empty()) {
          broker.id = response->node_id;
          broker.endpoint.host = response->host;
          port = response->port;
        } else {
          broker.id = response->coordinators[0].node_id;
          broker.endpoint.host = response->coordinators[0].host;
          port = response->coordinators[0].port;
        }
        if (broker.id < 0 || port <= 0 || port > UINT16_MAX) {
          return done(Error(ErrorCode::corrupt, "the broker names a coordinator without an address"));
        }
        broker.endpoint.port = static_cast<uint16_t>(port);
        coordinators_[{target.kind, target.name}] = broker.id;
        const int32_t id = broker.id;
        if (view_.broker(id) == nullptr) view_.add_broker(std::move(broker));
        reach_broker(id, target.purpose, deadline_ms, done);
      });
}

void Client::refresh(std::optional<std::vector<std::string>> topics, bool create, int64_t timeout_ms,
                     std::function<void(Status)> done) {
  wire::MetadataRequest request;
  const bool all = !topics.has_value();
  if (all) {
    request.topics.reset();
  } else {
    for (std::string& name : *topics) {
      auto& topic = request.topics->emplace_back();
      topic.name = std::move(name);
    }
  }
  request.allow_auto_topic_creation = create;
  CallOptions options;
  options.timeout_ms = timeout_ms;
  call<wire::MetadataRequest>(
      Target::any(), std::move(request), options,
      [](const wire::MetadataResponse& r) { return error_from_wire(r.error_code); },
      [this, life = life(), all, done = std::move(done)](Result<wire::MetadataResponse> response) {
        if (life.expired()) return;
        if (!response.ok()) return done(std::move(response).error());
        if (response->error_code != 0)
          return done(Error(error_from_wire(response->error_code), "Metadata failed"));
        view_.update(*response, all);
        if (response->controller_id < 0) connections_.probe_again();
        if (lacks_a_leader(*response)) connections_.note_retriable_error();
        done({});
      });
}

void Client::with_topic(const std::string& topic, bool create, int64_t timeout_ms, Done<TopicInfo> done) {
  if (const TopicInfo* known = view_.topic(topic)) return done(*known);
  auto wait = std::make_shared<TopicWait>();
  wait->topic = topic;
  wait->create = create;
  wait->retry.deadline_ms = deadline_after(timeout_ms);
  // A topic that the broker is about to create is unknown at first.
  if (create) wait->retry.topic_deadline_ms = wait->retry.deadline_ms;
  wait->done = std::move(done);
  poll_topic(std::move(wait));
}

void Client::poll_topic(std::shared_ptr<TopicWait> wait) {
  refresh(std::vector<std::string>{wait->topic}, wait->create,
          std::max<int64_t>(1, wait->retry.deadline_ms - now_ms()), [this, life = life(), wait](Status s) {
            if (life.expired()) return;
            if (!s.ok()) return wait->done(std::move(s).error());
            if (const TopicInfo* found = view_.topic(wait->topic)) return wait->done(*found);
            ErrorCode code = view_.topic_error(wait->topic);
            if (code == ErrorCode::none) code = ErrorCode::unknown_topic_or_partition;
            if (is_retriable(code) &&
                repeat_later(wait->retry, Target::any(), code, true, [this, wait] { poll_topic(wait); })) {
              return;
            }
            wait->done(Error(code, about_topic(code)
                                       ? "there is no topic " + wait->topic
                                       : "topic " + wait->topic + ": " + std::string(error_name(code))));
          });
}

}  // namespace millrace::client
