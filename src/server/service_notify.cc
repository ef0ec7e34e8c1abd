#include "server/service_notify.h"

#include <fmt/core.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <nlohmann/json.hpp>

#include "io/posix_host.h"
#include "server/node.h"

namespace millrace::server {
namespace {

constexpr int64_t kHeartbeatsPerTimeout = 4;
constexpr size_t kStatusBytesMax = 1'000;  // systemd drops a message of more than 4 KiB

std::string cluster_summary(const broker::View& view) {
  return view.controller == kNoBroker ? "no active controller is known"
                                      : fmt::format("node {} is the active controller", view.controller.v);
}

}  // namespace

ServiceNotifier::ServiceNotifier(Node& node) : node_(node) {
  socket_path_ = io::environment_text("NOTIFY_SOCKET");
  if (socket_path_.size() >= sizeof(sockaddr_un::sun_path)) socket_path_.clear();
  if (socket_path_.starts_with('@')) socket_path_[0] = '\0';  // abstract socket address
  if (!socket_path_.empty()) socket_ = net::SocketDescriptor(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  if (const auto timeout_us = io::environment_variable("WATCHDOG_USEC")) {
    const std::chrono::milliseconds wanted(std::strtoll(timeout_us->c_str(), nullptr, 10) / 1'000 /
                                           kHeartbeatsPerTimeout);
    if (wanted.count() > 0) interval_ = std::min(interval_, wanted);
  }
}

std::optional<std::chrono::milliseconds> ServiceNotifier::interval() const {
  if (!socket_) return std::nullopt;
  return interval_;
}

void ServiceNotifier::poll() {
  const auto now = std::chrono::steady_clock::now();
  if (!socket_ || now < next_poll_) return;
  next_poll_ = now + interval_;
  if (*unanswered_ > 0) return send("STATUS=an event loop does not respond");
  for (io::Loop* loop : node_.all_loops()) {
    ++*unanswered_;
    loop->post([unanswered = unanswered_] { --*unanswered; });
  }
  send("WATCHDOG=1\nSTATUS=" + status_line());
}

void ServiceNotifier::reloaded(const Status& outcome) {
  reload_error_ = outcome.ok() ? "" : outcome.error().message;
  ready();
}

std::string ServiceNotifier::status_line() {
  if (!socket_) return {};
  const std::optional<http::Response> reply = node_.ask_health(interval_);
  const auto health = nlohmann::json::parse(reply ? reply->body : "", nullptr, false);
  if (!health.is_object()) return "busy";
  std::string line = health.value("status", "");
  if (line == "ok") {
    const auto view = node_.view(interval_);
    line = view ? "serving; " + cluster_summary(*view) : "serving";
  }
  if (health.contains("reason")) line += ": " + health.value("reason", "");
  if (!reload_error_.empty()) line += "; reload failed: " + reload_error_;
  // A line end would begin another assignment, and systemd ignores a status that is not valid UTF-8.
  std::replace_if(line.begin(), line.end(), [](char c) { return c < ' ' || c > '~'; }, ' ');
  return line.substr(0, kStatusBytesMax);
}

void ServiceNotifier::send(std::string_view lines) const {
  if (!socket_) return;
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  socket_path_.copy(address.sun_path, socket_path_.size());
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + socket_path_.size());
  // The node also runs if nobody receives the message.
  (void)::sendto(socket_.get(), lines.data(), lines.size(), MSG_NOSIGNAL,
                 reinterpret_cast<const sockaddr*>(&address), size);
}

}  // namespace millrace::server
