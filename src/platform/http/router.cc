#include "platform/http/router.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>

#include "base/assert.h"
#include "base/strings/json_string.h"
#include "base/strings/text.h"
#include "millrace/version.h"

namespace millrace::http {
namespace {

constexpr size_t kQueryParametersMax = 256;

bool parse_query(std::string_view target, Fields& parameters) {
  take_until(target, '?');
  while (!target.empty()) {
    std::string pair(take_until(target, '&'));
    std::ranges::replace(pair, '+', ' ');
    std::string_view rest = pair;
    auto name = percent_decode(take_until(rest, '='));
    auto value = percent_decode(rest);
    if (!name || !value || parameters.size() == kQueryParametersMax) return false;
    parameters.emplace_back(std::move(*name), std::move(*value));
  }
  return true;
}

void add_item(std::string& list, std::string_view item) {
  list.append(list.empty() ? "" : ",").append(item);
}

}  // namespace

Router::Router(const Api& api) : api_(api) {
  for (const Route& route : api.routes) {
    ASSERT((route.immediate != nullptr) + (route.blocking != nullptr) + (route.deferred != nullptr) == 1);
    ASSERT(!route.streams_body || route.deferred != nullptr);
    Pattern& pattern = patterns_.emplace_back(Pattern{&route, {}});
    for (std::string_view rest = route.path; !rest.empty();) {
      std::string_view text = take_until(rest, '/');
      if (text.empty()) continue;
      const std::string_view parameter = take_prefix(text, "{") ? take_until(text, '}') : "";
      pattern.segments.push_back({parameter, text});
    }
  }
  // The first pattern that fits wins. So a literal segment sorts before a parameter with a suffix, and that
  // before a bare parameter.
  const auto vagueness = [](const Segment& s) { return !s.parameter.empty() + s.text.empty(); };
  std::ranges::stable_sort(patterns_, [&](const Pattern& a, const Pattern& b) {
    return std::ranges::lexicographical_compare(a.segments, b.segments, {}, vagueness, vagueness);
  });
}

Router::Match Router::match(Request& request) const {
  if (!parse_query(request.target, request.query_params)) return {.status = 400};
  std::vector<std::string> parts;
  for (std::string_view rest = request.path(); !rest.empty();) {
    // Decoded after the split, so that %2F is part of a segment.
    auto part = percent_decode(take_until(rest, '/'));
    if (!part) return {.status = 400};
    if (!part->empty()) parts.push_back(std::move(*part));
  }
  const auto fits = [](const Segment& s, const std::string& part) {
    return s.parameter.empty() ? part == s.text : part.size() > s.text.size() && part.ends_with(s.text);
  };
  Match missed;
  for (const auto& [route, segments] : patterns_) {
    if (!std::ranges::equal(segments, parts, fits)) continue;
    if (route->method != request.method && !(route->method == "GET" && request.method == "HEAD")) {
      missed.status = 405;
      if (!missed.allowed.contains(route->method)) add_item(missed.allowed, route->method);
      continue;
    }
    for (size_t i = 0; i < parts.size(); ++i) {
      if (segments[i].parameter.empty()) continue;
      parts[i].resize(parts[i].size() - segments[i].text.size());
      request.path_params.emplace_back(segments[i].parameter, std::move(parts[i]));
    }
    return {.route = route};
  }
  return missed;
}

std::string Router::operation_of(const Pattern& pattern) const {
  const Route& route = *pattern.route;
  std::string parameters;
  const auto add = [&](std::string_view name, std::string_view place) {
    add_item(parameters, fmt::format(R"({{"name":{},"in":"{}","required":{},"schema":{{"type":"string"}}}})",
                                     json_quoted(name), place, place == "path"));
  };
  for (const Segment& segment : pattern.segments) {
    if (!segment.parameter.empty()) add(segment.parameter, "path");
  }
  for (const std::string& name : route.query) add(name, "query");
  const std::string content = fmt::format(R"("content":{{{}:{{}}}})", json_quoted(api_.content_type));
  const bool has_body = route.method == "POST" || route.method == "PUT" || route.method == "PATCH";
  return fmt::format(R"("{}":{{"summary":{},"parameters":[{}],{})"
                     R"("responses":{{"default":{{"description":"The result or an error.",{}}}}}}})",
                     lower_case(route.method), json_quoted(route.summary), parameters,
                     has_body ? fmt::format(R"("requestBody":{{{}}},)", content) : "", content);
}

std::string Router::openapi() const {
  std::map<std::string, std::string> operations;
  for (const Pattern& pattern : patterns_) add_item(operations[pattern.route->path], operation_of(pattern));
  std::string paths;
  for (const auto& [path, list] : operations)
    add_item(paths, fmt::format("\n{}:{{{}}}", json_quoted(path), list));
  return fmt::format(R"({{"openapi":"3.0.3","info":{{"title":{},"version":"{}"}},"paths":{{{}}}}})",
                     json_quoted("Millrace " + api_.name), kVersion, paths);
}

}  // namespace millrace::http
