// The state of one event loop: its view of the cluster, codec contexts, metrics.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <utility>

#include "base/monitoring/metrics.h"
#include "base/monitoring/trace.h"
#include "base/monitoring/trace_limits.h"
#include "broker/fetch/fetch_sessions.h"
#include "broker/request/refused_batches.h"
#include "broker/request/view.h"
#include "io/loop.h"
#include "record/codec.h"
#include "security/acls/audit_log.h"
#include "wire/api_key.h"

namespace millrace::link {
class ConnectionSet;
}

namespace millrace::broker {

class AppendQueue;
class BrokerRequests;
class ClientSubscriptions;
class HandlerContext;
class MarkerSender;
class Mirrors;
class ShareSessions;
class ShareStateChannel;
class TxnProduces;

inline constexpr size_t kKafkaApiSlots = 96;  // every Kafka api key is below this
inline constexpr size_t kApiSlots = kKafkaApiSlots + 3;

/// Whether only Millrace has this API for clients.
constexpr bool is_own_api(wire::ApiKey key) {
  return key == wire::ApiKey::backup || key == wire::ApiKey::mirror || key == wire::ApiKey::connections;
}
/// The place of an API in tables. Millrace's own ones come after Kafka's.
constexpr size_t slot_of(wire::ApiKey key) {
  return static_cast<size_t>(key) -
         (is_own_api(key) ? static_cast<size_t>(wire::ApiKey::backup) - kKafkaApiSlots : 0);
}

struct ApiMetrics {
  Counter* requests = nullptr;
  Histogram* latency = nullptr;
};

struct LoopMetrics {
  std::array<ApiMetrics, kApiSlots> apis;
  Counter* bytes_in = nullptr;   // produced record bytes accepted
  Counter* bytes_out = nullptr;  // record bytes sent to consumers
  Counter* replicated_bytes = nullptr;
  Counter* records_in = nullptr;
  Counter* batches_in = nullptr;
  Counter* produce_rejected = nullptr;
  Counter* denials = nullptr;  // operations that were not authorized
  Counter* fetch_rejected = nullptr;
  Counter* requests_refused = nullptr;  // unparsable or of an unsupported version
};

/// A replica's fetch that waits for data.
class ParkedFetch {
 public:
  virtual ~ParkedFetch() = default;
  virtual void answer_now() = 0;
};

/// The callbacks that wait on a loop for the next view. Each is called once.
class ViewWaits {
 public:
  uint64_t add(std::function<void()> f) {
    waits_.emplace(++last_, std::move(f));
    return last_;
  }
  void remove(uint64_t id) { waits_.erase(id); }
  void tell() {
    // A callback that is added meanwhile waits for the view after this one.
    for (auto& [id, f] : std::exchange(waits_, {})) f();
  }
  size_t size() const { return waits_.size(); }

 private:
  std::map<uint64_t, std::function<void()>> waits_;
  uint64_t last_ = 0;
};

/// Images share what has not changed, so equal maps are recognised without reading them.
inline bool has_same_logins(const meta::Image& a, const meta::Image& b) {
  return a.users().shares_all_with(b.users()) && a.tokens().shares_all_with(b.tokens());
}

struct LoopState {
  /// Installs the next view. Call it on `loop`.
  void show(std::shared_ptr<const View> next) {
    const std::shared_ptr<const View> before = std::exchange(view, std::move(next));
    if (on_logins_changed && !has_same_logins(*view->image, *before->image)) on_logins_changed();
    view_waits.tell();
  }

  HandlerContext& broker;
  size_t index;
  io::Loop* loop;
  std::shared_ptr<const View> view;
  record::Codecs codecs;
  LoopMetrics metrics;
  Trace trace;
  bool checks_acls = false;  // the broker has an authorizer
  security::AuditLog audit{trace};
  TraceLimits complaints{5, 10'000};
  FetchSessions fetch_sessions{};
  /// The waiting fetches of followers, by the id of their connection.
  std::map<uint64_t, std::weak_ptr<ParkedFetch>> parked_replicas{};
  ViewWaits view_waits{};
  /// By the name of the report; see broker/monitoring/reports.cc.
  std::map<std::string, std::vector<std::function<void(std::string_view)>>> report_waits{};
  std::shared_ptr<AppendQueue> appends{};
  RefusedBatches refused_batches{};
  std::shared_ptr<BrokerRequests> requests{};         // null until requests_of() is called
  std::shared_ptr<MarkerSender> markers{};            // null until the first marker is sent
  std::shared_ptr<ShareStateChannel> share_states{};  // these two are null until a share group uses the loop
  std::shared_ptr<ShareSessions> share_sessions{};
  std::shared_ptr<ClientSubscriptions> client_subscriptions{};  // null until a client asks for its own
  std::shared_ptr<TxnProduces> txn_produces{};  // null until the first transactional produce request
  std::function<void()> on_logins_changed{};
  std::shared_ptr<Mirrors> mirrors{};          // the same object on all loops
  link::ConnectionSet* connections = nullptr;  // null for a broker without listeners
};

}  // namespace millrace::broker
