// ApiVersions (18), versions 0-5.
//   3 flexible, client software name and version (KIP-511), features (KIP-584)
//   4 features whose lowest level is 0 | 5 the cluster and the node that the client expects (KIP-1242)
// An unknown version does not close the connection: it is answered in the v0 layout with UNSUPPORTED_VERSION
// and the range that is served (KIP-511). Clients take a closed connection for a broker older than 0.10.
#include <algorithm>
#include <array>

#include "base/strings/text.h"
#include "broker/dispatcher.h"
#include "broker/handlers/handlers.h"
#include "broker/request/authorization.h"
#include "broker/request/handler_context.h"
#include "control/features.h"
#include "security/acls/forwarded_addresses.h"
#include "wire/messages/api_versions.h"

namespace millrace::broker {
namespace {

// Clients are refused these whatever their ACLs are (83_share_group_state.cc), so they are not offered them.
constexpr auto kOnlyForBrokers =
    std::to_array({wire::ApiKey::initialize_share_group_state, wire::ApiKey::read_share_group_state,
                   wire::ApiKey::write_share_group_state, wire::ApiKey::delete_share_group_state});

// Letters and digits, with '-' and '.' inside.
bool is_software_text(std::string_view text) {
  const auto alnum = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
  };
  if (text.empty() || !alnum(text.front()) || !alnum(text.back())) return false;
  return std::ranges::all_of(text, [&](char c) { return alnum(c) || c == '-' || c == '.'; });
}

// A client names both the cluster and the node, or neither. If its connection has reached another node, for
// example through an old DNS entry, the client must go back to its bootstrap servers.
ErrorCode check_client(const wire::ApiVersionsRequest& request, const HandlerContext& broker) {
  if (!is_software_text(request.client_software_name) || !is_software_text(request.client_software_version))
    return ErrorCode::invalid_request;
  if (request.cluster_id.has_value() != (request.node_id != kNoBroker.v)) return ErrorCode::invalid_request;
  const bool misrouted = request.cluster_id && (*request.cluster_id != broker.cluster_id() ||
                                                request.node_id != broker.config().node_id.v);
  return misrouted ? ErrorCode::rebootstrap_required : ErrorCode::none;
}

// Clients that speak version 3 may refuse the whole response because of a feature range that begins at 0.
void add_features(const meta::Image& image, int16_t version, wire::ApiVersionsResponse& r) {
  const control::FeatureRanges& supported = control::supported_features();
  for (const auto& [name, range] : supported) {
    if (range.min_level > 0 || version >= 4)
      r.supported_features.push_back({name, range.min_level, range.max_level});
  }
  if (image.cluster_id().is_zero()) return;  // nothing is known of the cluster yet
  r.finalized_features_epoch = image.applied_index().v;
  for (const auto& [name, range] : supported) {
    const int16_t level = control::feature_level(image, supported, name);
    if (level > 0) r.finalized_features.push_back({name, level, level});
  }
}

}  // namespace

wire::ApiVersionsResponse unsupported_api_versions() {
  wire::ApiVersionsResponse r;
  r.error_code = static_cast<int16_t>(ErrorCode::unsupported_version);
  const wire::ApiInfo* self = wire::find_api(wire::ApiKey::api_versions);
  r.api_keys.push_back({static_cast<int16_t>(self->key), self->advertised_min, self->served_max});
  return r;
}

void handle(Call call, wire::ApiVersionsRequest& request) {
  wire::ApiVersionsResponse r;
  if (call.version() >= 3) {
    r.error_code = static_cast<int16_t>(check_client(request, call.broker()));
    if (r.error_code != 0) return call.reply(r);
    call.connection().software_name = bounded_text(request.client_software_name);
    call.connection().software_version = bounded_text(request.client_software_version);
    if (!request.forwarded_for.empty()) {
      call.connection().caller_addresses = security::deciding_addresses(
          request.forwarded_for, call.connection().peer.host, call.broker().config().forwarding_secret);
    }
    add_features(*call.view().image, call.version(), r);
  }
  const bool internal = on_internal_listener(call.broker().config(), call.connection());
  for (const wire::ApiInfo& api : wire::all_apis()) {
    if (!internal && std::ranges::contains(kOnlyForBrokers, api.key)) continue;
    if (is_own_api(api.key) && request.client_software_name != "millrace") continue;
    if (!api.served() || !is_handled(static_cast<int16_t>(api.key))) continue;
    r.api_keys.push_back({static_cast<int16_t>(api.key), api.advertised_min, api.served_max});
  }
  call.reply(r);
}

}  // namespace millrace::broker
