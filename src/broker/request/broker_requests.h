// Sends Kafka requests from one data loop to any broker of the cluster. Other brokers are reached on their
// internal listener; a request to this broker goes to its handler without a socket.
//
// A connection returns responses in order, so a request that waits would delay those behind it. Therefore
// each API has its own connections, and a request shares one only if kConnectionsMax are busy. Requests may
// overtake each other. Nothing is retried.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "wire/api_key.h"
#include "wire/reader.h"
#include "wire/writer.h"

namespace millrace::broker {

struct LoopState;

class BrokerRequests : public std::enable_shared_from_this<BrokerRequests> {
 public:
  static constexpr size_t kConnectionsMax = 16;  // for one API and one broker
  static constexpr size_t kOutstandingMax = 100'000;

  explicit BrokerRequests(LoopState& state) : state_(state) {}

  /// `done` is called once, on this loop, never from within send(). Errors: broker_not_available (nothing was
  /// sent); closed, timed_out and others of the connection (the request may still be executed). Record batches
  /// in the response are valid only during the call of `done`.
  template <class Request>
  void send(BrokerId to, int16_t version, const Request& request, int64_t timeout_ms,
            std::function<void(Result<typename Request::Response>)> done) {
    wire::Writer writer;
    encode(writer, version, request);
    send_bytes(to, {Request::kApiKey, version, writer.take_bytes(), timeout_ms},
               [version, then = std::move(done)](Result<Bytes> body) {
                 if (!body.ok()) return then(std::move(body).error());
                 wire::Reader reader{MutableByteView(*body)};
                 typename Request::Response response;
                 const Status parsed = decode(reader, version, response);
                 if (!parsed.ok()) return then(parsed.error());
                 then(std::move(response));
               });
  }

  /// Closes the connections when the broker stops. No callback is called afterwards.
  void close();

 private:
  using Done = std::function<void(Result<Bytes>)>;
  struct Encoded {
    wire::ApiKey api;
    int16_t version;
    Bytes body;
    int64_t timeout_ms;
  };
  struct Connection;
  struct Outstanding {
    Done done;
    uint64_t timer = 0;
    std::shared_ptr<Connection> connection{};  // null for a request to this broker
  };

  void send_bytes(BrokerId to, Encoded request, Done done);
  /// The least busy connection, or a new one. Null if the broker has no address or refused a moment ago.
  std::shared_ptr<Connection> connection_to(BrokerId to, wire::ApiKey api);
  void finish(uint64_t id, Result<Bytes> body);

  LoopState& state_;
  std::map<std::pair<BrokerId, wire::ApiKey>, std::vector<std::shared_ptr<Connection>>> pools_;
  std::map<uint64_t, Outstanding> outstanding_;
  uint64_t last_id_ = 0;
  bool closed_ = false;
};

/// The loop's BrokerRequests, which is made at its first use. On that loop.
BrokerRequests& requests_of(LoopState& state);

}  // namespace millrace::broker
