#include "platform/connectors/mqtt/client.h"

#include <mosquitto.h>
#include <mqtt_protocol.h>
#include <poll.h>
#include <sys/mman.h>

#include "base/strings/text.h"
#include "io/posix_error.h"
#include "io/shared_library.h"
#include "platform/connectors/database/drivers.h"

namespace millrace::connectors::mqtt {

struct Library {
  io::SharedLibrary library{"libmosquitto.so.1", "libmosquitto1"};
  MILLRACE_IMPORT(, mosquitto_new);
  MILLRACE_IMPORT(mosquitto_, lib_init);
  MILLRACE_IMPORT(mosquitto_, destroy);
  MILLRACE_IMPORT(mosquitto_, threaded_set);
  MILLRACE_IMPORT(mosquitto_, int_option);
  MILLRACE_IMPORT(mosquitto_, username_pw_set);
  MILLRACE_IMPORT(mosquitto_, tls_set);
  MILLRACE_IMPORT(mosquitto_, connect_bind_v5);
  MILLRACE_IMPORT(mosquitto_, disconnect);
  MILLRACE_IMPORT(mosquitto_, property_add_int32);
  MILLRACE_IMPORT(mosquitto_, property_free_all);
  MILLRACE_IMPORT(mosquitto_, connect_with_flags_callback_set);
  MILLRACE_IMPORT(mosquitto_, message_callback_set);
  MILLRACE_IMPORT(mosquitto_, publish_v5_callback_set);
  MILLRACE_IMPORT(mosquitto_, subscribe_callback_set);
  MILLRACE_IMPORT(mosquitto_, unsubscribe_callback_set);
  MILLRACE_IMPORT(mosquitto_, subscribe_v5);
  MILLRACE_IMPORT(mosquitto_, unsubscribe);
  MILLRACE_IMPORT(mosquitto_, publish);
  MILLRACE_IMPORT(mosquitto_, sub_topic_check);
  MILLRACE_IMPORT(mosquitto_, socket);
  MILLRACE_IMPORT(mosquitto_, want_write);
  MILLRACE_IMPORT(mosquitto_, loop_read);
  MILLRACE_IMPORT(mosquitto_, loop_write);
  MILLRACE_IMPORT(mosquitto_, loop_misc);
  MILLRACE_IMPORT(mosquitto_, strerror);
  MILLRACE_IMPORT(mosquitto_, reason_string);
  MILLRACE_IMPORT(mosquitto_, connack_string);

  Library() {
    if (library.status().ok()) lib_init();
  }
};

namespace {

/// Receive Maximum. Without it a server sends few messages ahead, and each such group waits for the log.
constexpr int kUnacknowledgedMax = 2000;
constexpr size_t kReadBytesMax = 4 << 20;

/// mosquitto_lib_init() is not thread-safe, so it runs once.
const Library& loaded_library() {
  static const Library library;
  return library;
}

struct Servers {
  std::vector<io::Endpoint> addresses;
  std::shared_ptr<net::TlsContext> tls;
};

Result<Servers> servers_of(const service::Options& options, connect::Context& context) {
  TRY(loaded_library().library.status());
  Servers servers;
  size_t secure = 0;
  for (const std::string& uri : options.list("mqtt.server.uri")) {
    std::string_view rest = uri;
    const bool is_tls = take_prefix(rest, "ssl://") || take_prefix(rest, "mqtts://");
    const bool is_known = is_tls || take_prefix(rest, "tcp://") || take_prefix(rest, "mqtt://");
    const std::optional<io::Endpoint> address = endpoint_of(rest, is_tls ? 8883 : 1883);
    if (!is_known || !address)
      return connect::wrong_setting("mqtt.server.uri", "an address is tcp://HOST:PORT or ssl://HOST:PORT");
    servers.addresses.push_back(*address);
    secure += is_tls ? 1 : 0;
  }
  if (servers.addresses.empty()) return connect::wrong_setting("mqtt.server.uri", "a value is required");
  security::TlsConfig tls;
  TRY_ASSIGN(tls.truststore_location, path_setting(options, "mqtt.ssl.trust.store.path", context));
  TRY_ASSIGN(tls.keystore_location, path_setting(options, "mqtt.ssl.key.store.path", context));
  if (secure == 0 && tls == security::TlsConfig()) return servers;
  if (secure < servers.addresses.size())
    return connect::wrong_setting("mqtt.server.uri", "with TLS, all addresses must begin with ssl://");
  tls.truststore_password = options.text("mqtt.ssl.trust.store.password");
  tls.keystore_password = options.text("mqtt.ssl.key.store.password");
  tls.key_password = options.text("mqtt.ssl.key.password");
  TRY_ASSIGN(servers.tls, net::TlsContext::load(tls, net::TlsRole::client));
  return servers;
}

const char* null_if_empty(const std::string& text) {
  return text.empty() ? nullptr : text.c_str();
}

}  // namespace

Status check_settings(const service::Options& options, connect::Context& context) {
  TRY(servers_of(options, context));
  return {};
}

Status test_connection(const service::Options& options, connect::Context& context) {
  // With the task's id, this connection would end the task's session. But a server may allow only the id that is set.
  const auto client = Client::open(options, context, client_id(options, context) + "-test", 0);
  if (client.ok()) return {};
  return options.is_set("mqtt.client.id") ? connect::unavailable(client.error().message) : client.error();
}

bool is_topic_filter(const std::string& text) {
  return !text.contains('\0') && loaded_library().sub_topic_check(text.c_str()) == MOSQ_ERR_SUCCESS;
}

std::string client_id(const service::Options& options, const connect::Context& context) {
  std::string id = options.text("mqtt.client.id");
  if (id.empty()) id = "millrace-" + context.connector();
  return context.task() == 0 ? id : fmt::format("{}:{}", id, context.task());
}

Result<std::unique_ptr<Client>> Client::open(const service::Options& options, connect::Context& context,
                                             const std::string& id, int64_t expiry_s) {
  TRY_ASSIGN(const Servers servers, servers_of(options, context));
  Status opened;
  for (const io::Endpoint& address : servers.addresses) {
    std::unique_ptr<Client> client(new Client(loaded_library(), io::to_string(address)));
    client->handle_ = client->library_.mosquitto_new(id.c_str(), expiry_s == 0, client.get());
    if (client->handle_ == nullptr) return connect::wrong_setting("mqtt.client.id", "it is not valid");
    if (servers.tls) TRY(client->use_tls(*servers.tls));
    Deadline deadline(context, 1000 * options.number("mqtt.connect.timeout.seconds"));
    // The library's connect has no time limit, and does not say what is wrong with a certificate. So a probe goes first.
    net::BufferPool pool;
    if (const Result<Channel> probe = Channel::open(address, servers.tls, pool, deadline); !probe.ok()) {
      opened = Error(probe.code(), fmt::format("MQTT server {}: {}", client->server_, probe.error().message));
      continue;
    }
    deadline.renew();
    opened = client->log_in(options, address, expiry_s, deadline);
    if (opened.ok()) return client;
  }
  return opened.error();
}

Client::~Client() {
  if (handle_ == nullptr) return;
  if (messages.empty() && library_.disconnect(handle_) == MOSQ_ERR_SUCCESS) library_.loop_write(handle_, 1);
  library_.destroy(handle_);
}

/// The library reads only PEM files. These are in memory, so that no decrypted key reaches a disk.
Status Client::use_tls(const net::TlsContext& tls) {
  net::TlsPem pem = tls.pem();
  for (std::string* part : {&pem.trusted, &pem.chain, &pem.key}) {
    if (part->empty()) continue;
    const int file = pem_files_.emplace_back(::memfd_create("pem", MFD_CLOEXEC)).get();
    if (file < 0 || ::write(file, part->data(), part->size()) != std::ssize(*part))
      return connect::unavailable(io::posix_message(errno));
    *part = fmt::format("/proc/self/fd/{}", file);
  }
  const char* trusted = pem.trusted.empty() ? database::kSystemAuthorities : pem.trusted.c_str();
  return outcome_of_call(
      library_.tls_set(handle_, trusted, nullptr, null_if_empty(pem.chain), null_if_empty(pem.key), nullptr));
}

void Client::set_callbacks() {
  library_.connect_with_flags_callback_set(handle_, [](::mosquitto*, void* self, int reason, int flags) {
    Client& client = *static_cast<Client*>(self);
    client.has_resumed_ = (flags & 1) != 0;
    client.login_ = client.outcome_of_reason(reason);
    if (reason == 0 || reason >= MQTT_RC_UNSPECIFIED) return;
    client.login_ =
        Error(reason == CONNACK_REFUSED_SERVER_UNAVAILABLE ? ErrorCode::closed : ErrorCode::permission_denied,
              fmt::format("MQTT server {}: {}", client.server_, client.library_.connack_string(reason)));
  });
  library_.message_callback_set(handle_, [](::mosquitto*, void* self, const mosquitto_message* message) {
    Client& client = *static_cast<Client*>(self);
    const std::string_view payload(static_cast<const char*>(message->payload),
                                   static_cast<size_t>(message->payloadlen));
    client.messages.push_back(
        {message->topic, std::string(payload), message->mid, message->qos, message->retain});
    client.read_bytes_ += payload.size() + client.messages.back().topic.size();
  });
  library_.publish_v5_callback_set(
      handle_, [](::mosquitto*, void* self, int id, int reason, const mosquitto_property*) {
        Client& client = *static_cast<Client*>(self);
        client.answers.push_back({id, client.outcome_of_reason(reason)});
      });
  library_.subscribe_callback_set(
      handle_, [](::mosquitto*, void* self, int id, int count, const int* granted) {
        Client& client = *static_cast<Client*>(self);
        const int reason = count != 1                          ? MQTT_RC_PROTOCOL_ERROR
                           : *granted < client.subscribed_qos_ ? MQTT_RC_QOS_NOT_SUPPORTED
                                                               : *granted;
        client.answers.push_back({id, client.outcome_of_reason(reason)});
      });
  library_.unsubscribe_callback_set(handle_, [](::mosquitto*, void* self, int id) {
    static_cast<Client*>(self)->answers.push_back({id, {}});
  });
}

Status Client::log_in(const service::Options& options, const io::Endpoint& server, int64_t expiry_s,
                      const Deadline& deadline) {
  set_callbacks();
  is_version_5_ = options.text("mqtt.protocol.version") == "5";
  library_.threaded_set(handle_, true);
  library_.int_option(handle_, MOSQ_OPT_PROTOCOL_VERSION,
                      is_version_5_ ? MQTT_PROTOCOL_V5 : MQTT_PROTOCOL_V311);
  library_.int_option(handle_, MOSQ_OPT_RECEIVE_MAXIMUM, kUnacknowledgedMax);
  library_.int_option(handle_, MOSQ_OPT_TCP_NODELAY, 1);
  TRY(outcome_of_call(library_.username_pw_set(handle_, null_if_empty(options.text("mqtt.username")),
                                               null_if_empty(options.text("mqtt.password")))));
  mosquitto_property* properties = nullptr;
  if (is_version_5_)
    library_.property_add_int32(&properties, MQTT_PROP_SESSION_EXPIRY_INTERVAL,
                                static_cast<uint32_t>(expiry_s));
  const auto keepalive_s = static_cast<int>(options.number("mqtt.keepalive.interval.seconds"));
  Status status = outcome_of_call(
      library_.connect_bind_v5(handle_, server.host.c_str(), server.port, keepalive_s, nullptr, properties));
  library_.property_free_all(&properties);
  while (status.ok() && !login_) {
    status = messages.empty() && answers.empty() ? write() : outcome_of_call(MOSQ_ERR_PROTOCOL);
    is_drained_ = true;  // so that the deadline applies
    if (status.ok()) status = read(&deadline);
  }
  return login_ && !login_->ok() ? *login_ : status;
}

Result<int> Client::subscribe(const std::string& filter, int qos) {
  // A retained message comes once for a session. mosquitto 2.0.11 would send it to each member of a shared subscription.
  const int retained =
      filter.starts_with("$share/") ? MQTT_SUB_OPT_SEND_RETAIN_NEVER : MQTT_SUB_OPT_SEND_RETAIN_NEW;
  int id = 0;
  subscribed_qos_ = qos;
  TRY(outcome_of_call(
      library_.subscribe_v5(handle_, &id, filter.c_str(), qos, is_version_5_ ? retained : 0, nullptr)));
  return id;
}

Result<int> Client::unsubscribe(const std::string& filter) {
  int id = 0;
  TRY(outcome_of_call(library_.unsubscribe(handle_, &id, filter.c_str())));
  return id;
}

Result<int> Client::publish(const std::string& topic, std::string_view payload, int qos, bool retain) {
  int id = 0;
  const auto size = static_cast<int>(std::min<size_t>(payload.size(), INT32_MAX));
  const int code = topic.contains('\0')
                       ? MOSQ_ERR_INVAL
                       : library_.publish(handle_, &id, topic.c_str(), size, payload.data(), qos, retain);
  if (code == MOSQ_ERR_INVAL || code == MOSQ_ERR_MALFORMED_UTF8)
    return Error(ErrorCode::invalid_record,
                 fmt::format("'{}' is not a valid MQTT topic", bounded_text(topic)));
  if (code == MOSQ_ERR_PAYLOAD_SIZE || code == MOSQ_ERR_OVERSIZE_PACKET)
    return outcome_of_reason(MQTT_RC_PACKET_TOO_LARGE).error();
  TRY(outcome_of_call(code));
  return id;
}

Status Client::write() {
  ASSERT(messages.empty());
  TRY(outcome_of_call(library_.loop_misc(handle_)));
  return outcome_of_call(library_.loop_write(handle_, 1));
}

Status Client::read(const Deadline* deadline) {
  if (deadline != nullptr && is_drained_) {
    const bool writes = login_ && library_.want_write(handle_);
    const Result<bool> waited = deadline->wait(library_.socket(handle_), writes ? POLLIN | POLLOUT : POLLIN);
    if (!waited.ok())
      return connect::unavailable(fmt::format("MQTT server {}: {}", server_, waited.error().message));
  }
  is_drained_ = false;
  read_bytes_ = 0;
  for (int packets = 0; packets < kUnacknowledgedMax && read_bytes_ < kReadBytesMax && !is_drained_;
       ++packets) {
    const size_t before = messages.size() + answers.size();
    errno = 0;
    const int code = library_.loop_read(handle_, 1);
    // Queueing a PUBACK also sets EAGAIN, once the socket that would wake the library's own loop is full.
    is_drained_ = errno == EAGAIN && messages.size() + answers.size() == before;
    TRY(outcome_of_call(code));
  }
  return {};
}

Status Client::outcome_of_call(int code) const {
  if (code == MOSQ_ERR_SUCCESS) return {};
  const bool lasts = code == MOSQ_ERR_QOS_NOT_SUPPORTED || code == MOSQ_ERR_MALFORMED_UTF8;
  return Error(lasts ? ErrorCode::invalid_config : ErrorCode::closed,
               fmt::format("MQTT server {}: {}", server_, library_.strerror(code)));
}

/// MQTT 5, section 2.4.
Status Client::outcome_of_reason(int reason) const {
  if (reason < MQTT_RC_UNSPECIFIED) return {};
  const std::string text = fmt::format("MQTT server {}: {}", server_, library_.reason_string(reason));
  switch (reason) {
    case MQTT_RC_UNSPECIFIED:
    case MQTT_RC_IMPLEMENTATION_SPECIFIC:
    case MQTT_RC_SERVER_UNAVAILABLE:
    case MQTT_RC_SERVER_BUSY:
    case MQTT_RC_QUOTA_EXCEEDED:
    case MQTT_RC_USE_ANOTHER_SERVER:
    case MQTT_RC_CONNECTION_RATE_EXCEEDED:
      return connect::unavailable(text);
    case MQTT_RC_TOPIC_NAME_INVALID:
    case MQTT_RC_PACKET_TOO_LARGE:
    case MQTT_RC_PAYLOAD_FORMAT_INVALID:
      return Error(ErrorCode::invalid_record, text);
    case MQTT_RC_UNSUPPORTED_PROTOCOL_VERSION:
      return connect::wrong_setting("mqtt.protocol.version", text + "; try 3.1.1");
    default:
      return Error(ErrorCode::permission_denied, text);
  }
}

}  // namespace millrace::connectors::mqtt
