// Metadata (3), versions 0-13.
//   0 an empty list means all topics | 1 null means all; rack, controller, internal flag | 2 cluster id
//   4 allow_auto_topic_creation | 5 offline replicas | 7 leader epoch
//   8 authorized operations of topics and (until 10) the cluster | 9 flexible | 10 topic ids in the response
//   12 topics by id | 13 top-level error, with which a proxy can ask for a new bootstrap (KIP-1102)
// Addresses are those of the listener on which the request arrived.
//
// A broker that is cut off from the others sends clients to brokers with newer metadata. It names no controller.
// If it can serve no partition, it does not include itself. If its outdated metadata leave the client without a
// leader, and the client asks again, it closes the connection after that response.
//
// When a leader has just refused a connection, the controller will soon replace it, and the answer waits a
// short time for the new leader. Without this, clients that get a lost leader, or none, ask again only after
// up to a second. A client may notice the loss before this broker does, so a client that asks again always
// waits a moment.
#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "base/strings/topic_name.h"
#include "broker/handlers/handlers.h"
#include "broker/request/authorization.h"
#include "broker/request/handler_context.h"
#include "broker/request/internal_topics.h"
#include "wire/messages/metadata.h"

namespace millrace::broker {
namespace {

constexpr int64_t kNewsMs = 5;  // after this time, a loss that a client noticed is known here, too

using MetadataTopic = wire::MetadataResponse::MetadataResponseTopic;

// The Java client sends an id with the name's default, which is empty and not null.
bool by_id(const wire::MetadataRequest::MetadataRequestTopic& asked) {
  return !asked.name || (asked.name->empty() && !asked.topic_id.is_zero());
}

class MetadataRun {
 public:
  MetadataRun(Call& call, const wire::MetadataRequest& request)
      : call_(call), request_(request), image_(*call.view().image) {}

  wire::MetadataResponse run() {
    wire::MetadataResponse r;
    add_brokers(r);
    r.cluster_id = call_.broker().cluster_id();
    const BrokerId self = call_.broker().config().node_id;
    r.controller_id = (call_.lacks_controller() ? kNoBroker : controller_for_clients(call_.view(), self)).v;
    r.cluster_authorized_operations =
        call_.authorized_operations(Resource::cluster(), request_.include_cluster_authorized_operations);
    const bool all = !request_.topics || (call_.version() == 0 && request_.topics->empty());
    if (all) {
      image_.topics().for_each([&](const std::string& name, const meta::TopicRef& t) {
        if (call_.may_quietly(Operation::describe, Resource::topic(name))) r.topics.push_back(describe(*t));
      });
      return r;
    }
    // A topic that is named twice is described once, so that the answer is never larger than one for all
    // topics.
    std::set<std::string_view> names;
    std::set<Uuid> ids;
    for (const auto& asked : *request_.topics) {
      if (by_id(asked) ? ids.insert(asked.topic_id).second : names.insert(*asked.name).second)
        r.topics.push_back(one(asked));
    }
    return r;
  }

  /// Not 0: a leader does not answer, and by this time the controller should have named another.
  int64_t doubt_until_ms() const { return doubt_until_ms_; }

  /// Sends the result of run(). `asked_before`: the client has had a response with the other brokers.
  void reply(const wire::MetadataResponse& r, bool asked_before) {
    const auto has_error = [](const MetadataTopic& t) {
      return t.error_code != 0 ||
             std::ranges::any_of(t.partitions, [](const auto& p) { return p.error_code != 0; });
    };
    // A broker that still serves partitions may have produce requests on this connection: it keeps the connection
    // unless the client needs a partition that another broker may lead by now.
    const bool useless = call_.broker().lease().aside() && std::ranges::any_of(r.topics, has_error);
    if (asked_before && (useless || maybe_replaced_) && !r.brokers.empty()) call_.close_after_reply();
    call_.reply(r);
  }

 private:
  void add_brokers(wire::MetadataResponse& r) const {
    image_.brokers().for_each([&](BrokerId id, const meta::BrokerRef& b) {
      if (!call_.view().names(*b, call_.now().mono_ms)) return;
      if (id == call_.broker().config().node_id && call_.broker().lease().aside()) return;
      for (const meta::Endpoint& e : b->endpoints) {
        if (e.name == call_.connection().listener) r.brokers.push_back({id.v, e.host, e.port, b->rack});
      }
    });
  }

  MetadataTopic one(const wire::MetadataRequest::MetadataRequestTopic& asked) {
    MetadataTopic t;
    t.name = asked.name;
    t.topic_id = asked.topic_id;
    const auto refuse = [&](ErrorCode code) {
      t.error_code = static_cast<int16_t>(code);
      return t;
    };
    if (call_.version() < 12 && (!asked.topic_id.is_zero() || !asked.name)) {
      if (!t.name) t.name = "";
      return refuse(ErrorCode::invalid_request);
    }
    if (by_id(asked)) {
      t.name.reset();
      const meta::Topic* known = image_.topic(asked.topic_id);
      if (known == nullptr) return refuse(ErrorCode::unknown_topic_id);
      return call_.may(Operation::describe, Resource::topic(known->name))
                 ? describe(*known)
                 : refuse(ErrorCode::topic_authorization_failed);
    }
    t.topic_id = {};
    if (!call_.may(Operation::describe, Resource::topic(*asked.name)))
      return refuse(ErrorCode::topic_authorization_failed);
    if (const meta::Topic* known = image_.topic(*asked.name)) return describe(*known);
    t.topic_authorized_operations = operations_on(*asked.name);
    if (!is_topic_name(*asked.name)) return refuse(ErrorCode::invalid_topic_exception);
    const bool may_create = call_.version() < 4 || request_.allow_auto_topic_creation;
    if (may_create) {
      if (meta::is_coordinator_topic(*asked.name) ||
          call_.broker().config().setting_bool(image_, "auto.create.topics.enable")) {
        if (!may_create_topic(call_, *asked.name)) return refuse(ErrorCode::topic_authorization_failed);
        call_.audit("automatic creation of topic " + *asked.name, ErrorCode::none);
        call_.broker().create_automatically(*asked.name);  // the client asks again until it exists
      }
    }
    return refuse(ErrorCode::unknown_topic_or_partition);
  }

  int32_t operations_on(std::string_view topic) const {
    return call_.authorized_operations(Resource::topic(topic), request_.include_topic_authorized_operations);
  }

  MetadataTopic describe(const meta::Topic& topic) {
    MetadataTopic t;
    t.name = topic.name;
    t.topic_authorized_operations = operations_on(topic.name);
    t.topic_id = topic.id;
    t.is_internal = meta::is_coordinator_topic(topic.name);
    t.partitions.reserve(topic.partitions.size());
    int32_t index = 0;
    for (const meta::Partition& p : topic.partitions) {
      auto& out = t.partitions.emplace_back();
      out.partition_index = index++;
      out.leader_id = p.leader.v;
      out.leader_epoch = p.leader_epoch.v;
      out.replica_nodes = broker_numbers(p.replicas);
      out.isr_nodes = broker_numbers(p.isr);
      if (call_.view().live_broker(p.leader) == nullptr) {
        note_doubt(p.leader);
        out.error_code = static_cast<int16_t>(ErrorCode::leader_not_available);
        out.leader_id = -1;
      } else if (endpoint_of(image_, p.leader, call_.connection().listener) == nullptr) {
        out.error_code = static_cast<int16_t>(call_.version() >= 6 ? ErrorCode::listener_not_found
                                                                   : ErrorCode::leader_not_available);
      }
      const bool here = p.leader == call_.broker().config().node_id;
      const bool doubtful = here && doubtful_here(topic, out.partition_index);
      maybe_replaced_ = maybe_replaced_ || doubtful;
      if (doubtful || (here && offline_here(topic, out.partition_index))) {
        out.error_code = static_cast<int16_t>(ErrorCode::leader_not_available);
        out.leader_id = -1;
      }
      for (size_t i = 0; i < p.replicas.size(); ++i) {
        const bool own = here && p.replicas[i] == p.leader;
        if (replica_is_offline(image_, p, i) || (own && offline_here(topic, out.partition_index)))
          out.offline_replicas.push_back(p.replicas[i].v);
      }
    }
    return t;
  }

  void note_doubt(BrokerId leader) {
    const meta::Broker* b = leader == kNoBroker ? nullptr : image_.broker(leader);
    const View::Gone* gone = b == nullptr || b->fenced ? nullptr : call_.view().in_doubt(*b);
    if (gone != nullptr) doubt_until_ms_ = std::max(doubt_until_ms_, gone->settled_mono_ms);
  }

  /// This broker should have the partition, but its directory failed or was missing at the start.
  bool offline_here(const meta::Topic& topic, int32_t number) const {
    const PartitionRef* p = call_.view().partition(topic.id, number);
    return p == nullptr || (*p)->offline();
  }

  /// Another broker may lead the partition by now. A client that is sent elsewhere finds the new leader.
  bool doubtful_here(const meta::Topic& topic, int32_t number) const {
    const PartitionRef* p = call_.view().partition(topic.id, number);
    return p != nullptr && (*p)->in_doubt(call_.now());
  }

  Call& call_;
  const wire::MetadataRequest& request_;
  const meta::Image& image_;
  int64_t doubt_until_ms_ = 0;
  bool maybe_replaced_ = false;  // as the leader of a partition in the response
};

/// A Metadata request that waits for the next view, at most until a given time, and is then evaluated again.
class WaitingMetadata : public std::enable_shared_from_this<WaitingMetadata> {
 public:
  WaitingMetadata(Call call, wire::MetadataRequest request, bool asked_before)
      : call_(std::move(call)), request_(std::move(request)), asked_before_(asked_before) {}

  void wait(int64_t until_mono_ms) {
    timer_ = call_.loop().call_after(std::max<int64_t>(until_mono_ms - call_.now().mono_ms, 0),
                                     [self = shared_from_this()] {
                                       self->timer_ = 0;
                                       self->look();
                                     });
    wait_ = call_.loop_state().view_waits.add([weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->look();
    });
  }

 private:
  void look() {
    call_.loop_state().view_waits.remove(wait_);
    if (timer_ != 0) call_.loop().cancel(std::exchange(timer_, 0));
    MetadataRun run(call_, request_);
    const wire::MetadataResponse response = run.run();
    if (run.doubt_until_ms() > call_.now().mono_ms && call_.connected()) return wait(run.doubt_until_ms());
    run.reply(response, asked_before_);
  }

  Call call_;
  wire::MetadataRequest request_;
  const bool asked_before_;
  io::TimerId timer_ = 0;
  uint64_t wait_ = 0;
};

}  // namespace

void handle(Call call, wire::MetadataRequest& request) {
  MetadataRun run(call, request);
  const wire::MetadataResponse response = run.run();
  const bool asked_before =
      request.topics && !request.topics->empty() && std::exchange(call.connection().asked_metadata, true);
  const bool for_news = asked_before && call.view().image->brokers().size() > 1;
  const int64_t now_ms = call.now().mono_ms;
  const int64_t until_ms = std::max(run.doubt_until_ms(), for_news ? now_ms + kNewsMs : now_ms);
  if (until_ms <= now_ms) return run.reply(response, asked_before);
  std::make_shared<WaitingMetadata>(std::move(call), std::move(request), asked_before)->wait(until_ms);
}

}  // namespace millrace::broker
