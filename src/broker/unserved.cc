#include "broker/unserved.h"

#include <algorithm>
#include <array>

#include "base/error.h"
#include "wire/messages/init_producer_id.h"
#include "wire/messages/update_raft_voter.h"
#include "wire/reader.h"
#include "wire/writer.h"

namespace millrace::broker {
namespace {

constexpr auto kUnsupported = static_cast<int16_t>(ErrorCode::unsupported_version);

// One error for the whole request.
template <class Request>
Status refuse(const Request&, typename Request::Response& response) {
  response.error_code = kUnsupported;
  return {};
}

struct Answer {
  wire::ApiKey key;
  std::optional<Bytes> (*encode)(int16_t version, MutableByteView body);
};

template <class Request, auto kRefuse>
std::optional<Bytes> encode_answer(int16_t version, MutableByteView body) {
  wire::Reader reader(body);
  reader.limit_memory();
  Request request;
  typename Request::Response response;
  if (!decode(reader, version, request).ok() || !kRefuse(request, response).ok()) return std::nullopt;
  wire::Writer writer;
  encode(writer, version, response);
  return writer.take_bytes();
}

template <class Request>
constexpr Answer whole() {
  return {Request::kApiKey, &encode_answer<Request, &refuse<Request>>};
}

constexpr auto kAnswers = std::to_array<Answer>({
    whole<wire::UpdateRaftVoterRequest>(),
    // Served, but not in their latest versions.
    whole<wire::InitProducerIdRequest>(),
});

}  // namespace

std::optional<Bytes> answer_unserved(const wire::ApiInfo& api, int16_t version, MutableByteView body) {
  // Versions older than those served may have the error in another place.
  if (version < api.min || version > api.max || (api.served() && version < api.served_max))
    return std::nullopt;
  const auto at = std::ranges::find_if(kAnswers, [&](const Answer& a) { return a.key == api.key; });
  return at == kAnswers.end() ? std::nullopt : at->encode(version, body);
}

}  // namespace millrace::broker
