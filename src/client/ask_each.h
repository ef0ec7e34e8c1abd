// Asks several brokers at once, for views of a cluster in which some may be down.
#pragma once

#include <map>

#include "client/session.h"

namespace millrace::client {

/// One attempt for each broker, of at most three seconds. The result lacks the brokers that did not answer.
/// Error: cancelled.
template <class Request, class Response = typename Request::Response>
Result<std::map<int32_t, Response>> ask_each(Session& session, std::map<int32_t, Request> requests,
                                             int16_t version_max = INT16_MAX) {
  using Responses = std::map<int32_t, Response>;
  if (requests.empty()) return Responses();
  const CallOptions options{
      .timeout_ms = std::min<int64_t>(session.timeout_ms(), 3'000), .version_max = version_max, .once = true};
  return session.wait<Responses>([&](Done<Responses> done) {
    const auto gathered = std::make_shared<std::pair<size_t, Responses>>(requests.size(), Responses());
    for (auto& entry : requests) {
      session.client().call<Request>(Target::broker(entry.first), std::move(entry.second), options, nullptr,
                                     [gathered, id = entry.first, done](Result<Response> response) {
                                       if (response.ok()) gathered->second[id] = std::move(*response);
                                       if (--gathered->first == 0) done(std::move(gathered->second));
                                     });
    }
  });
}

}  // namespace millrace::client
