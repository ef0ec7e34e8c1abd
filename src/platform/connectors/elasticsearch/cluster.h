// The HTTP interface of a cluster of Elasticsearch or OpenSearch. It sends plain media types, because OpenSearch refuses
// Elastic's `compatible-with`.
#pragma once

#include "platform/connectors/transport/http_caller.h"
#include "platform/serde/json/document.h"

namespace millrace::connectors::elasticsearch {

/// The member `error` of a response, or of an item of a bulk response.
struct Refusal {
  int64_t status = 0;
  std::string type{};    ///< such as "mapper_parsing_exception"
  std::string reason{};  ///< with its causes

  static Refusal of(int64_t status, const serde::Json& holder);
  static Refusal of(const http::Response& response);

  /// The server is overloaded, or the index is closed or blocked.
  bool is_transient() const;
  /// Whether the content of a record is the cause. False if in doubt: such a record may be skipped, and a wrong alias
  /// or pipeline must not make the sink skip all of them.
  bool blames_record() const;
  /// unavailable() if it may pass. `subject` begins the message.
  Error to_error(std::string_view subject) const;
};

class Cluster {
 public:
  /// Does not connect. Error: wrong_setting(). Requests are repeated as the settings say, but a connection test tries
  /// each address once, for some seconds.
  static Result<std::unique_ptr<Cluster>> of(const service::Options& options, connect::Context& context,
                                             bool is_connection_test = false);

  /// Errors: unavailable() after the last attempt, and those of TLS. Every status that will not pass is a success.
  Result<http::Response> send(std::string_view method, std::string_view path, std::string body = {});
  /// Pauses after the failed attempt 0, 1, ... Returns `why` if that was the last.
  Status wait_to_repeat(int64_t attempt, Error why) {
    return caller_.wait_to_repeat(attempt, std::move(why));
  }

  Cluster(HttpCaller::Config config, bool compress, connect::Context& context)
      : caller_(std::move(config), context), compress_(compress) {}

 private:
  HttpCaller caller_;
  const bool compress_;
};

}  // namespace millrace::connectors::elasticsearch
