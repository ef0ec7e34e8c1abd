// A broker with its listeners and connections: it accepts the connections, puts each on a loop and gives its
// requests to the broker. server::Node runs it on sockets and disks, sim::SimNode on simulated ones.
//
// Connections of clients run on the data loops. The internal listener, for the other nodes, also serves the
// private APIs (Raft messages, requests to the controller): those connections run on the control loop.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/broker.h"
#include "broker/dispatcher.h"
#include "broker/internal_service.h"
#include "link/connection_set.h"
#include "link/login_gate.h"

namespace millrace::broker {

class BrokerServer {
 public:
  struct Options {
    link::ConnectionLimits limits{};
    size_t connections_max = 0;           // of clients, on all loops together
    size_t internal_connections_max = 0;  // of nodes: on the control loop, and again on the data loops
    link::RequestMemory* request_memory = nullptr;  // limits the memory of client requests
    std::function<io::Loop&()> next_loop;           // the data loop of the next new connection
    Trace trace{};                                  // logger for the connections
    std::vector<link::SaslListener> sasl{};         // the listeners that require a login
  };

  BrokerServer(BrokerEnvironment environment, Options options);
  BrokerServer(const BrokerServer&) = delete;
  BrokerServer& operator=(const BrokerServer&) = delete;

  /// Accepts clients; their connections wait until serve(). May be called before make_broker(), so that the
  /// bound ports can go into the broker's configuration. Errors: those of io::Network::listen().
  Status listen(const std::string& listener, const io::Endpoint& at, io::Network& network);
  /// Creates the broker and does not start it. Call it once.
  void make_broker(BrokerConfig config);
  /// Accepts other nodes and serves them without waiting for serve(), because the broker's start needs the
  /// metadata quorum. Call it after make_broker().
  Status listen_internal(const std::string& listener, const io::Endpoint& at, io::Network& network);
  /// Serves the clients, also those that are connected already. Call it once, when the broker has started.
  void serve();
  bool serving() const { return serving_; }

  /// Call these only after make_broker().
  Broker& broker() { return *broker_; }
  const Broker& broker() const { return *broker_; }
  /// The bound address of a listener. Listeners are numbered from 0 in the order in which they were opened.
  io::Endpoint bound(size_t listener) const { return listeners_[listener]->bound(); }

  // The steps of the shutdown, in order. Call Broker::stop() after all connections are closed.
  void close_listeners() { listeners_.clear(); }
  /// Closes the connections of one data loop, on that loop.
  void close_connections(size_t loop_index) { connections_[loop_index]->close_all(true); }
  /// On the control loop.
  void close_internal_connections() { internal_connections_->close_all(true); }
  /// Frees all connections. The loops must have stopped.
  void drop_connections();

 private:
  using Held = std::pair<std::string, std::unique_ptr<io::Stream>>;  // with the name of its listener

  void accept_client(const std::string& listener, io::Loop& loop, std::unique_ptr<io::Stream> stream);
  void require_logins(link::ConnectionSet& set, const std::function<const meta::Image&()>& image);
  size_t index_of(const io::Loop& loop) const;

  const BrokerEnvironment env_;
  const Options options_;
  std::unique_ptr<Broker> broker_;
  std::unique_ptr<Dispatcher> dispatcher_;
  std::unique_ptr<InternalService> internal_service_;
  std::vector<std::unique_ptr<link::ConnectionSet>> connections_;  // one per data loop
  std::unique_ptr<link::ConnectionSet> internal_connections_;      // private APIs, on the control loop
  std::vector<std::unique_ptr<io::Listener>> listeners_;
  std::vector<std::deque<Held>> early_;  // for each data loop, the connections that wait for serve()
  std::atomic<bool> serving_{false};
};

}  // namespace millrace::broker
