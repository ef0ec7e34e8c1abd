#include "link/broker_link.h"

#include <algorithm>
#include <utility>

#include "link/client_session.h"
#include "wire/messages/metadata.h"

namespace millrace::link {
namespace {

// Every broker since Kafka 2.4 supports version 3. Later versions add nothing that is needed here, and with
// older brokers a lower first version saves a round trip.
constexpr int16_t kFirstApiVersionsVersion = 3;
constexpr int64_t kLoginRequestTimeoutMs = 10'000;

}  // namespace

BrokerLink::BrokerLink(io::Loop& loop, io::Network& network, const io::Clock& clock, io::Endpoint endpoint,
                       Options options)
    : loop_(loop),
      network_(network),
      clock_(clock),
      endpoint_(std::move(endpoint)),
      options_(std::move(options)) {}

void BrokerLink::when_ready(std::function<void(Status)> done) {
  if (ready()) {
    done({});
    return;
  }
  waiting_.push_back(std::move(done));
  connect();
}

void BrokerLink::connect() {
  if (connecting_) return;
  connecting_ = true;
  network_.connect(loop_, endpoint_, options_.connect_timeout_ms,
                   [weak = weak_from_this()](Result<std::unique_ptr<io::Stream>> stream) {
                     if (auto self = weak.lock()) self->connected(std::move(stream));
                   });
}

void BrokerLink::connected(Result<std::unique_ptr<io::Stream>> stream) {
  if (!stream.ok()) {
    finish(Error(stream.error().code, "cannot connect to " + name() + ": " + stream.error().message),
           stream.code() == ErrorCode::closed);
    return;
  }
  connection_ = ClientConnection::create(loop_, std::move(stream).value(), options_.client_id,
                                         options_.frame_bytes_max);
  if (options_.negotiation) return negotiate(kFirstApiVersionsVersion);
  if (options_.addressee)
    connection_->send_bytes(
        wire::ApiKey::api_versions, 0, {}, kLoginRequestTimeoutMs, [](Result<MutableByteView>) {},
        options_.addressee().id_suffix());
  log_in();
}

void BrokerLink::negotiate(int16_t version) {
  wire::ApiVersionsRequest request;
  request.client_software_name = "millrace";
  request.client_software_version = options_.negotiation->software_version;
  if (options_.login) request.forwarded_for = options_.login->config().forwarded_for;
  connection_->send(
      version, request, options_.negotiation->timeout_ms,
      [weak = weak_from_this(), version](Result<wire::ApiVersionsResponse> response) {
        auto self = weak.lock();
        if (!self) return;
        // A broker that does not support this version answers in version 0 (KIP-511). That reads
        // as error code 35, or as corrupt data, so the request is sent again in version 0.
        const bool refused = response.ok()
                                 ? error_from_wire(response->error_code) == ErrorCode::unsupported_version
                                 : response.code() == ErrorCode::corrupt;
        if (refused && version > 0 && self->connection_->open()) {
          self->negotiate(0);
          return;
        }
        // With TLS 1.3 a refused client certificate shows only at the first request.
        if (response.code() == ErrorCode::permission_denied) {
          self->finish(
              Error(response.code(), self->name() + " refused this client: " + response.error().message));
          return;
        }
        if (!response.ok()) {
          self->finish(Error(
              response.error().code,
              self->name() +
                  " does not answer like a Kafka broker (perhaps it uses TLS, or waits for its quorum): " +
                  response.error().message));
          return;
        }
        if (response->error_code != 0) {
          const ErrorCode code = error_from_wire(response->error_code);
          self->finish(Error(code, self->name() + " refused ApiVersions: " + std::string(error_name(code))));
          return;
        }
        self->ranges_ = ApiRanges(*response);
        self->log_in();
      });
}

void BrokerLink::log_in() {
  if (!options_.login) return identify_cluster();
  ClientSession::Options session{.login = options_.login,
                                 .host = endpoint_.host,
                                 .timeout_ms = kLoginRequestTimeoutMs,
                                 .exclusive = options_.negotiation.has_value()};
  if (options_.negotiation) {
    const Result<int16_t> version = ranges_.choose(wire::ApiKey::sasl_authenticate, 0, 1, name());
    if (!version.ok()) return finish(version.error());
    session.authenticate_version = *version;
  }
  ClientSession::start(connection_, std::move(session), [weak = weak_from_this()](const Status& outcome) {
    const auto self = weak.lock();
    if (!self) return;
    if (outcome.ok()) return self->identify_cluster();
    self->close();  // so that this counts as a failed attempt, which is followed by a pause
    self->finish(Error(outcome.code(), "cannot log in to " + self->name() + ": " + outcome.error().message));
  });
}

void BrokerLink::identify_cluster() {
  if (!options_.negotiation || !options_.negotiation->check_cluster) return finish({});
  constexpr int16_t kFirstVersionWithClusterId = 2;
  const Result<int16_t> version = ranges_.choose(wire::ApiKey::metadata, kFirstVersionWithClusterId,
                                                 wire::MetadataRequest::kMaxVersion, name());
  if (!version.ok()) return finish(version.error());
  wire::MetadataRequest request;
  request.topics.emplace();
  const auto answered = [weak = weak_from_this()](const Result<wire::MetadataResponse>& response) {
    const auto self = weak.lock();
    if (!self) return;
    if (response.ok())
      return self->finish(self->options_.negotiation->check_cluster(response->cluster_id.value_or("")));
    const bool may_need_login = response.code() == ErrorCode::closed && !self->options_.login;
    self->finish(
        Error(response.code(), self->name() + (may_need_login ? std::string(kClosedWithoutLogin)
                                                              : ", Metadata: " + response.error().message)));
  };
  connection_->send(*version, request, options_.negotiation->timeout_ms, answered);
}

void BrokerLink::finish(const Status& outcome, bool refused) {
  const auto self = shared_from_this();
  connecting_ = false;
  if (outcome.ok()) {
    backoff_ms_ = 0;
    if (options_.reconnects) watch();
    tell(PeerNews::reached);
  } else {
    end_connection(refused);
  }
  for (auto& done : std::exchange(waiting_, {})) done(outcome);
}

// The first attempt after a lost connection follows without a pause.
void BrokerLink::end_connection(bool refused) {
  const std::shared_ptr<ClientConnection> broken = std::exchange(connection_, nullptr);
  backoff_ms_ = broken ? 0 : std::clamp(backoff_ms_ * 2, options_.backoff_ms, options_.backoff_max_ms);
  retry_at_ms_ = clock_.now().mono_ms + backoff_ms_;
  if (refused) tell(PeerNews::refused);
  if (!broken) return;
  tell(PeerNews::lost);
  broken->close();
}

void BrokerLink::watch() {
  connection_->on_lost([weak = weak_from_this(), watched = connection_.get()] {
    const auto self = weak.lock();
    if (!self || self->connection_.get() != watched) return;  // closed by its owner
    self->loop_.post([weak] {
      if (const auto link = weak.lock()) link->on_lost();
    });
  });
}

void BrokerLink::on_lost() {
  if (connection_ != nullptr && connection_->open()) return;  // connected again meanwhile
  connection_ = nullptr;
  tell(PeerNews::lost);
  connect();
}

void BrokerLink::close() {
  if (const auto open = std::exchange(connection_, nullptr)) open->close();
}

}  // namespace millrace::link
