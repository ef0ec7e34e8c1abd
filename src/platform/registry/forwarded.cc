#include "platform/registry/forwarded.h"

#include "base/strings/text.h"

namespace millrace::registry {
namespace {

std::string parameters_line(const http::Fields& parameters) {
  std::string line;
  for (const auto& [name, value] : parameters)
    line += http::percent_encode(name) + "=" + http::percent_encode(value) + "&";
  return line + "\n";
}

std::string take_decoded(std::string_view& text, char separator) {
  return http::percent_decode(take_until(text, separator)).value_or("");
}

http::Fields take_parameters(std::string_view& text) {
  http::Fields parameters;
  for (std::string_view line = take_until(text, '\n'); !line.empty();) {
    std::string name = take_decoded(line, '=');
    parameters.emplace_back(std::move(name), take_decoded(line, '&'));
  }
  return parameters;
}

}  // namespace

std::string encode_forwarded(const Endpoint& endpoint, std::string_view subject,
                             const http::Request& request) {
  const std::string_view lines[] = {endpoint.method, endpoint.path, subject, request.principal.text,
                                    request.target};
  std::string out;
  for (const std::string_view line : lines) out += http::percent_encode(line) + "\n";
  return out + parameters_line(request.path_params) + parameters_line(request.query_params) + request.body;
}

std::optional<Forwarded> decode_forwarded(std::string_view body) {
  Forwarded out;
  out.request.method = take_decoded(body, '\n');
  const std::string path = take_decoded(body, '\n');
  for (const Endpoint& endpoint : endpoints()) {
    if (endpoint.writes() && endpoint.method == out.request.method && endpoint.path == path)
      out.endpoint = &endpoint;
  }
  if (out.endpoint == nullptr) return std::nullopt;
  out.subject = take_decoded(body, '\n');
  out.request.principal.text = take_decoded(body, '\n');
  out.request.target = take_decoded(body, '\n');
  out.request.path_params = take_parameters(body);
  out.request.query_params = take_parameters(body);
  out.request.body = body;
  return out;
}

}  // namespace millrace::registry
