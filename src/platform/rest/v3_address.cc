#include "platform/rest/v3_address.h"

namespace millrace::rest {

Address Address::of_cluster(const ProxyCall& call, const std::string& id) {
  return {id, call.proxy.base_url(call.request) + "/v3/clusters/" + http::percent_encode(id),
          "crn:///kafka=" + id};
}

Address Address::item(const std::string& noun, const std::string& id) const {
  const std::string encoded = http::percent_encode(id);
  return {cluster_id, url + "/" + noun + "s/" + encoded, crn + "/" + noun + "=" + encoded};
}

Json Address::link(const char* path) const {
  return {{"related", url + path}};
}

Json Address::resource(const std::string& kind, const Json& fields) const {
  Json out = {
      {"kind", kind}, {"metadata", {{"self", url}, {"resource_name", crn}}}, {"cluster_id", cluster_id}};
  out.update(fields);
  return out;
}

http::Response list_response(const ProxyCall& call, const std::string& kind, Resources items) {
  const Json metadata = {{"self", call.proxy.base_url(call.request) + call.request.target},
                         {"next", nullptr}};
  return json_response({{"kind", kind + "List"}, {"metadata", metadata}, {"data", std::move(items)}});
}

Answer item_response(const ProxyCall& call, const Resources& items) {
  const http::Fields& params = call.request.path_params;
  for (const Json& item : items) {
    const auto matches = [&](const auto& param) {
      const Result<std::string> value = text_in(item, param.first);
      return value.ok() && *value == param.second;
    };
    if (std::ranges::all_of(params, matches)) return json_response(item);
  }
  return problem(Problem::not_found, std::string(call.request.path()) + " cannot be found.");
}

}  // namespace millrace::rest
