// A client's connections, and which brokers can be used. Only on the client's loop.
//
// A broker that is paused or cut off from the other brokers keeps its connections open, so no error shows the
// fault. A probe does: a Metadata request without topics. A broker is healthy if it answers the probe and names
// a controller. Brokers are probed before they get a request that any broker could serve, and while a response
// is overdue. A slow broker loses a request only if another broker can serve it:
//
//   request                          given up when its broker is not healthy, and
//   a read that any broker serves    another broker is healthy
//   every other one                  a healthy broker reports that the cluster has fenced this one
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/client_options.h"
#include "client/cluster_view.h"
#include "io/clock.h"
#include "io/loop.h"
#include "link/broker_link.h"

namespace millrace::wire {
struct DescribeClusterResponse;
}

namespace millrace::client {

/// Each purpose has its own connection. Responses come in order, so a long poll or a JoinGroup would delay
/// other requests on a shared connection. `any` is for requests that any broker serves.
enum class Purpose : uint8_t { general, fetch, group, any, probe };

using Link = std::shared_ptr<link::BrokerLink>;

class Connections {
 public:
  /// Probes update the brokers and the controller of `view`. `on_fenced` gets the id of a broker before its
  /// requests are given up.
  Connections(io::Loop& loop, io::Network& network, const io::Clock& clock, const ClientOptions& options,
              ClusterView& view, std::function<void(int32_t)> on_fenced);
  ~Connections();
  Connections(const Connections&) = delete;
  Connections& operator=(const Connections&) = delete;

  /// Connects to this broker. Errors: closed, those of link::is_login_error().
  void reach(const BrokerInfo& broker, Purpose purpose, Done<Link> done);
  /// Connects to a healthy broker, if possible the controller (with `controller`) or the one chosen last. If
  /// none is healthy, any broker that answers is taken. Errors: closed, timed_out, those of
  /// link::is_login_error().
  void reach_any(bool controller, int64_t deadline_ms, Done<Link> done);

  struct Watch {
    Link link;
    int64_t wait_ms = 0;   // how long the request itself lets the broker wait
    bool movable = false;  // a read that any broker serves
    std::function<void(Error)> give_up;
  };
  /// Watches a request until unwatch() gets the returned number, or `give_up` is called with timed_out.
  uint64_t watch(Watch request);
  /// False if the request was given up; its response must then be ignored.
  bool unwatch(uint64_t number) { return watched_.erase(number) > 0; }

  /// Takes the outcome of each request. A SASL listener answers ApiVersions but closes the connection at any
  /// other request of a client without a login. Returns `closed` if only this has happened, several times.
  Status check_admitted(ErrorCode outcome, const std::string& peer);
  /// False if no broker was ever reached, or the brokers seem to require a login.
  bool worth_retrying() const;
  /// Reports an error that outdated metadata can cause. If such errors go on for 500 ms, reach_any() changes
  /// the broker: one that is cut off may look healthy, as Apache Kafka's do.
  void note_retriable_error();
  /// The next reach_any() probes, however recent the last probe is.
  void probe_again();
  /// A number that grows whenever a connection for fetches has been opened.
  uint64_t fetch_connections() const { return fetch_connections_; }

 private:
  static constexpr int64_t kNever = INT64_MIN / 2;

  /// What is known about the broker at one address.
  struct Peer {
    io::Endpoint endpoint;
    std::optional<int32_t> id;  // unknown for a bootstrap address that no broker advertises
    std::map<Purpose, Link> links;
    bool healthy = false;  // the last probe has succeeded, and nothing has put that in doubt
    bool listing = false;  // a DescribeCluster request is unanswered
    std::optional<int64_t> probing_since_ms;
    int64_t probed_ms = kNever;   // when the last probe ended
    int64_t doubted_ms = kNever;  // of the last failed probe or series of errors; a good probe resets it
    std::vector<std::function<void(const Status&)>> probe_waiters;

    bool connected() const;
  };
  struct Watched {
    Watch request;
    int64_t due_ms = 0;
  };
  struct Search;

  int64_t now_ms() const { return clock_.now().mono_ms; }
  Peer& peer_at(const io::Endpoint& endpoint);
  Link link_to(Peer& peer, Purpose purpose);
  /// A connection on which a request does not wait behind others.
  Link idle_link_to(Peer& peer);

  void probe(Peer& peer, std::function<void(const Status&)> done);
  void take_probe(Peer& peer, const Result<wire::MetadataResponse>& answer);
  void end_probe(Peer& peer, bool healthy, const Status& outcome);
  bool is_silent(const Peer& peer) const;
  /// Whether the current probe is overdue, or the last one has failed a moment ago.
  bool is_failing(const Peer& peer) const;

  /// All known addresses, the most promising first.
  std::vector<Peer*> candidates(bool controller);
  void choose(bool controller, int64_t deadline_ms, Done<Peer*> done);
  void advance(const std::shared_ptr<Search>& search);
  void on_probed(const std::shared_ptr<Search>& search, Peer& peer, const Status& outcome);
  void end_search(Search& search, Result<Peer*> outcome);

  void arm_watch();
  void look_at_overdue();
  void leave_failing(Peer& healthy);
  void leave_fenced(const wire::DescribeClusterResponse& cluster);
  void give_up(const std::function<bool(const Watch&)>& chosen, const std::string& why);

  io::Loop& loop_;
  io::Network& network_;
  const io::Clock& clock_;
  const ClientOptions& options_;
  ClusterView& view_;
  const std::function<void(int32_t)> on_fenced_;
  std::map<std::string, Peer> peers_;  // by address; never erased, so pointers stay valid
  Peer* chosen_ = nullptr;
  int64_t none_healthy_ms_ = kNever;  // when a search last took a broker that is not healthy
  int64_t errors_since_ms_ = kNever;
  int64_t last_error_ms_ = kNever;
  std::map<uint64_t, Watched> watched_;
  uint64_t watches_ = 0;
  uint64_t fetch_connections_ = 0;
  io::TimerId watch_timer_ = 0;
  bool leaving_ = false;  // look_at_overdue() searches for a healthy broker
  bool ever_reached_ = false;
  bool ever_answered_ = false;
  int64_t closed_unanswered_ = 0;
  std::shared_ptr<void> life_ = std::make_shared<char>();
};

}  // namespace millrace::client
