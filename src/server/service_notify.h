// Reports the state of a node to systemd (sd_notify(3)): readiness, the line that `systemctl status` shows,
// and the watchdog's heartbeat. Does nothing if NOTIFY_SOCKET is not set. Used on the main thread.
#pragma once

#include <atomic>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "net/socket.h"

namespace millrace::server {

class Node;

class ServiceNotifier {
 public:
  explicit ServiceNotifier(Node& node);

  /// How often poll() must be called; nullopt if no service manager listens.
  std::optional<std::chrono::milliseconds> interval() const;
  /// Once per interval: posts a probe to every event loop. Sends the heartbeat and the status only if all
  /// loops have run the previous probe, so systemd restarts a node of which a single loop is stuck.
  void poll();

  void ready() { send("READY=1\nSTATUS=" + status_line()); }
  void reloading() { send("RELOADING=1"); }
  /// An error stays in the status line until the next reload.
  void reloaded(const Status& outcome);
  void stopping() { send("STOPPING=1\nSTATUS=stopping"); }

 private:
  void send(std::string_view lines) const;
  std::string status_line();

  Node& node_;
  std::string socket_path_;
  net::SocketDescriptor socket_;  // stays open: heartbeats must not fail when descriptors run out
  std::chrono::milliseconds interval_{2'000};
  std::chrono::steady_clock::time_point next_poll_;
  /// The number of loops that have not yet run the last probe.
  std::shared_ptr<std::atomic<size_t>> unanswered_ = std::make_shared<std::atomic<size_t>>(0);
  std::string reload_error_;
};

}  // namespace millrace::server
