// A connection with one request in flight, for loads in which a request depends on the previous response:
// transactions and share groups. Messages pass through the generated codec.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "cli/perf/channel.h"
#include "wire/api_key.h"
#include "wire/reader.h"
#include "wire/writer.h"

namespace millrace::cli::perf {

class RequestChannel final : public Channel {
 public:
  explicit RequestChannel(const SocketPtr& socket) : Channel(socket) {}

  /// Queues the request; flush() sends it once `delay_ms` has passed. The channel must be quiet.
  /// `on_response` may queue the next request; if it returns an error, the run ends.
  template <class Request>
  void send(int16_t version, const Request& request, int64_t delay_ms,
            std::function<Status(const typename Request::Response&)> on_response) {
    wire::Writer writer;
    write_header(writer, Request::kApiKey, version);
    encode(writer, version, request);
    queue(writer, delay_ms, [version, handle = std::move(on_response)](wire::Reader& reader) -> Status {
      typename Request::Response response;
      TRY(decode(reader, version, response));
      return handle(response);
    });
  }
  /// When a delayed request is due, as now_ns(); INT64_MAX if there is none.
  int64_t due_ns() const { return due_ns_; }

  Status flush() override;
  bool wants_write() const override { return due_ns_ == INT64_MAX && sent_ < request_.size(); }
  /// Ends the delay of a queued request. The channel's LoadClient decides which request is the last.
  void stop() override { due_ns_ = INT64_MAX; }
  bool quiet() const override { return on_body_ == nullptr; }

 private:
  static constexpr int32_t kResponseBytesMax = 128 << 20;

  void write_header(wire::Writer& writer, wire::ApiKey key, int16_t version);
  void queue(wire::Writer& writer, int64_t delay_ms, std::function<Status(wire::Reader&)> on_body);
  Status receive() override;

  wire::ApiKey key_{};
  int16_t version_ = 0;
  int32_t correlation_id_ = 0;
  Bytes request_;
  size_t sent_ = 0;
  int64_t due_ns_ = INT64_MAX;
  std::function<Status(wire::Reader&)> on_body_;
  Bytes response_ = Bytes(4096);
  size_t received_ = 0;
};

/// A producer or consumer that uses several request channels. It has ended when all of them are quiet.
class LoadClient {
 public:
  virtual ~LoadClient() = default;

  /// Queues the first requests.
  virtual void begin() = 0;
  /// From now on the client sends only the requests that are needed for an orderly end.
  void stop() { stopped_ = true; }
  const std::vector<std::unique_ptr<RequestChannel>>& channels() const { return channels_; }

 protected:
  RequestChannel& add_channel(const SocketPtr& socket) {
    return *channels_.emplace_back(std::make_unique<RequestChannel>(socket));
  }
  bool stopped() const { return stopped_; }

 private:
  std::vector<std::unique_ptr<RequestChannel>> channels_;
  bool stopped_ = false;
};

}  // namespace millrace::cli::perf
