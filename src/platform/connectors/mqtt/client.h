// One connection to an MQTT server, by libmosquitto, which is loaded at its first use.
//
// The library has no manual acknowledgement. But in its threaded mode reading only queues packets, so the server gets no
// PUBACK before write() is called. No thread is started.
#pragma once

#include <list>

#include "io/descriptor.h"
#include "platform/connectors/transport/channel.h"

struct mosquitto;

namespace millrace::connectors::mqtt {

struct Library;

/// The `check` and the `test_connection` of both plug-ins.
Status check_settings(const service::Options& options, connect::Context& context);
Status test_connection(const service::Options& options, connect::Context& context);
/// Requires that check_settings() has succeeded.
bool is_topic_filter(const std::string& text);
/// The identifier of the task's session.
std::string client_id(const service::Options& options, const connect::Context& context);

/// Errors: unavailable(), and permission_denied or invalid_config if the server refuses something.
class Client {
 public:
  struct Message {
    std::string topic;
    std::string payload;
    int id;
    int qos;
    bool retained;
  };
  /// The server's answer to a request: for each, the id that the request has returned.
  struct Answer {
    int id;
    Status outcome;  ///< invalid_record if a published message is at fault
  };

  /// With `expiry_s` 0 the session is new and ends with the connection.
  static Result<std::unique_ptr<Client>> open(const service::Options& options, connect::Context& context,
                                              const std::string& id, int64_t expiry_s);
  /// Acknowledges nothing while there are `messages`.
  ~Client();

  bool has_resumed() const { return has_resumed_; }
  bool is_version_5() const { return is_version_5_; }
  const std::string& server() const { return server_; }

  // These queue a request and return its id.
  Result<int> subscribe(const std::string& filter, int qos);
  Result<int> unsubscribe(const std::string& filter);
  /// Error also: invalid_record.
  Result<int> publish(const std::string& topic, std::string_view payload, int qos, bool retain);

  /// Sends what is queued, including the acknowledgements of all that was read. Requires that `messages` is empty.
  Status write();
  /// Appends to `messages` and `answers`. With a deadline, it first waits up to 100 ms for input.
  Status read(const Deadline* deadline);

  std::vector<Message> messages;
  std::vector<Answer> answers;

 private:
  Client(const Library& library, std::string server) : library_(library), server_(std::move(server)) {}

  void set_callbacks();
  Status use_tls(const net::TlsContext& tls);
  Status log_in(const service::Options& options, const io::Endpoint& server, int64_t expiry_s,
                const Deadline& deadline);
  Status outcome_of_call(int code) const;
  Status outcome_of_reason(int reason) const;

  const Library& library_;
  const std::string server_;
  ::mosquitto* handle_ = nullptr;
  std::list<io::Descriptor> pem_files_;
  std::optional<Status> login_;
  bool is_version_5_ = true;
  bool has_resumed_ = false;
  bool is_drained_ = true;  // else TLS may hold input that poll() does not show
  int subscribed_qos_ = 0;
  size_t read_bytes_ = 0;
};

}  // namespace millrace::connectors::mqtt
