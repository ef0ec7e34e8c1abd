// Finds the route of a request, and describes all routes.
#pragma once

#include "platform/http/routes.h"

namespace millrace::http {

class Router {
 public:
  struct Match {
    const Route* route = nullptr;
    int status = 404;       // without a route: 400, 404 or 405
    std::string allowed{};  // with 405: the methods that the path has
  };

  /// `api` must outlive the router.
  explicit Router(const Api& api);
  /// Also sets the request's path and query parameters.
  Match match(Request& request) const;
  /// An OpenAPI 3.0 document with the paths, methods and parameters.
  std::string openapi() const;

 private:
  /// "{parameter}text", or only the text.
  struct Segment {
    std::string_view parameter;
    std::string_view text;
  };
  struct Pattern {
    const Route* route;
    std::vector<Segment> segments;
  };

  std::string operation_of(const Pattern& pattern) const;

  const Api& api_;
  std::vector<Pattern> patterns_;  // the most specific first
};

}  // namespace millrace::http
