// What the routes of one cluster share.
#pragma once

#include "platform/console/attempts.h"
#include "platform/console/single_sign_on.h"
#include "platform/console/survey/surveyor.h"
#include "platform/console/upstream.h"
#include "platform/console/visitor.h"
#include "platform/service/service.h"

namespace millrace::console {

/// A rebalance or a drain. It runs on when its page is closed.
struct ReplicaMoves {
  std::mutex mutex;  // guards the members below
  bool running = false;
  std::string report;                          ///< its progress, then its outcome
  std::shared_ptr<blocking::Session> session;  ///< of its user; cancelling it ends the thread
  std::unique_ptr<blocking::Thread> thread;

  bool is_running() {
    const std::lock_guard lock(mutex);
    return running;
  }
};

/// What the clusters of one console have in common.
struct Site {
  std::vector<ConsoleConfig> clusters;
  std::unique_ptr<http::Sessions> sessions{};
};

struct Console {
  /// `authenticator` checks logins at this cluster.
  Console(const Site& whole, const ConsoleConfig& settings, const blocking::SessionSetup& setup,
          http::Authenticator authenticator, service::Faults dev_faults, Trace log);
  /// Ends the calls that wait for brokers and services. Then stop the server, and destroy this object.
  void cancel();

  const Site& site;
  const ConsoleConfig& config;
  const service::Faults faults;
  const Trace trace;
  std::atomic<bool> stopping{false};
  blocking::Session root;
  service::Callers<Visitor> visitors;
  Upstream registry, connect, sql;
  UserSlots streams{config.streams_max, 1};
  Attempts attempts{root.mono_ms()};
  Surveyor surveyor;
  ReplicaMoves moves;
  std::optional<SingleSignOn> single_sign_on;
};

}  // namespace millrace::console
