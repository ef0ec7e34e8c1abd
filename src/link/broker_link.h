// The connection to one broker address: connects when it is used, and again after a loss. Both brokers and
// clients use this class to reach a broker. Use it only on its loop.
//
// This class keeps the state between two connections: the callbacks that wait for the connection, and the
// pause after a failed attempt. Requests that are unanswered when the connection breaks fail with an error;
// their senders decide whether to send them again.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "io/clock.h"
#include "io/loop.h"
#include "io/network.h"
#include "link/addressee.h"
#include "link/api_ranges.h"
#include "link/client_connection.h"

namespace millrace::security {
class ClientLogin;
}

namespace millrace::link {

/// The state of a connection to another node. Refused: the node's machine is up, but its process is not
/// running.
enum class PeerNews : uint8_t { reached, lost, refused };

/// Follows the address of a broker that has answered ApiVersions, and nothing else, to a client without a login.
inline constexpr std::string_view kClosedWithoutLogin =
    " closes the connection at the first request; it probably requires a login (SASL)";

class BrokerLink final : public std::enable_shared_from_this<BrokerLink> {
 public:
  struct Negotiation {
    std::string software_version;
    int64_t timeout_ms = 30'000;
    /// If set, it gets the cluster id of each new connection before any request of the owner is sent. Its error fails the
    /// attempt. This costs a Metadata request, because few brokers can compare the id in ApiVersions (KIP-1242).
    std::function<Status(const std::string& cluster_id)> check_cluster{};
  };
  struct Options {
    std::string client_id;
    int64_t connect_timeout_ms = 5'000;
    size_t frame_bytes_max = size_t{256} << 20;
    /// The pause after a failed attempt starts at backoff_ms and doubles up to backoff_max_ms. 0: no pause.
    /// Clients use 0, because each of their calls has its own backoff.
    int64_t backoff_ms = 0;
    int64_t backoff_max_ms = 0;
    /// Reconnects at once after a loss, even if nothing uses the connection: a refusal then shows that the
    /// broker's process has ended. Not needed if a request is always in flight, because that request fails
    /// when the connection is lost.
    bool reconnects = false;
    /// Requests the broker's API versions first. For clients, which may use any Kafka broker; the brokers of
    /// one cluster use fixed versions among themselves.
    std::optional<Negotiation> negotiation{};
    /// Logs in by SASL before the link is ready. Null: no login.
    std::shared_ptr<const security::ClientLogin> login{};
    /// Each connection begins with an ApiVersions request that names the result. Later requests need not wait, because any other broker serves
    /// none of them. A connection with neither this nor `negotiation` is for the private APIs of nodes: only such a one begins with
    /// SaslHandshake, by which the other node recognizes it.
    std::function<Addressee()> addressee{};
  };

  BrokerLink(io::Loop& loop, io::Network& network, const io::Clock& clock, io::Endpoint endpoint,
             Options options);

  /// Calls `done` when the connection is ready for requests, which may be immediately. Errors: closed
  /// (refused or lost), timed_out, not_found (no such host), corrupt, unsupported_version, those of is_login_error(); the message names
  /// the address. Connects even during the pause after a failed attempt: see may_connect().
  void when_ready(std::function<void(Status)> done);
  bool ready() const { return !connecting_ && connection_ != nullptr && connection_->open(); }
  bool connecting() const { return connecting_; }
  /// False during the pause after a failed attempt, which ends at retry_at_ms() (monotonic clock).
  bool may_connect() const { return connecting_ || clock_.now().mono_ms >= retry_at_ms_; }
  int64_t retry_at_ms() const { return retry_at_ms_; }

  /// Not null while ready(). Each new connection is a new object, so callers can detect a reconnect.
  const std::shared_ptr<ClientConnection>& connection() const { return connection_; }
  /// Empty without negotiation.
  const ApiRanges& ranges() const { return ranges_; }
  const io::Endpoint& endpoint() const { return endpoint_; }
  std::string name() const { return to_string(endpoint_); }

  /// `f` is called when the connection is made or refused. A loss is reported when it is noticed: at once
  /// with Options::reconnects, otherwise by drop() or by the next attempt that fails.
  void on_news(std::function<void(PeerNews)> f) { news_ = std::move(f); }
  /// Reports the connection as lost and closes it. The next attempt may follow at once.
  void drop() { end_connection(false); }
  /// Closes the connection. An attempt that has begun continues while the link exists.
  void close();

 private:
  void connect();
  void connected(Result<std::unique_ptr<io::Stream>> stream);
  void negotiate(int16_t version);
  void log_in();
  void identify_cluster();
  void finish(const Status& outcome, bool refused = false);
  void end_connection(bool refused);
  void watch();
  void on_lost();
  void tell(PeerNews news) {
    if (news_) news_(news);
  }

  io::Loop& loop_;
  io::Network& network_;
  const io::Clock& clock_;
  const io::Endpoint endpoint_;
  const Options options_;
  std::shared_ptr<ClientConnection> connection_;
  ApiRanges ranges_;
  std::vector<std::function<void(Status)>> waiting_;
  std::function<void(PeerNews)> news_;
  bool connecting_ = false;
  int64_t backoff_ms_ = 0;
  int64_t retry_at_ms_ = 0;
};

}  // namespace millrace::link
