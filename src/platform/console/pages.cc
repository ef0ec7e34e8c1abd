#include "platform/console/pages.h"

#include <fmt/core.h>

#include <algorithm>

#include "base/assert.h"

namespace millrace::console {
namespace {

constexpr std::string_view kViews[] = {"/",           "/flow",
                                       "/topics",     "/topics/{name}",
                                       "/groups",     "/groups/{name}",
                                       "/brokers",    "/backups",
                                       "/mirrors",    "/mirrors/{name}",
                                       "/schemas",    "/schemas/{name}",
                                       "/connectors", "/connectors/{name}",
                                       "/sql",        "/clients",
                                       "/access"};

std::string_view web_file(std::string_view start, std::string_view end) {
  const auto files = web_files();
  const auto found = std::ranges::find_if(
      files, [&](const http::StaticFile& f) { return f.name.starts_with(start) && f.name.ends_with(end); });
  ASSERT(found != files.end());
  return found->name;
}

http::Response page(const std::string& prefix, const std::string& cluster, const http::Request& request) {
  // The base is relative, so that the page works under a prefix of which the console knows nothing.
  std::string base = prefix.empty() ? "./" : prefix + "/";
  for (auto up = std::ranges::count(request.path(), '/') - 1; prefix.empty() && up > 0; --up) base += "../";
  if (!cluster.empty()) base += cluster.substr(1) + '/';
  return {200,
          fmt::format(R"(<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>Millrace</title>
<base href="{}">
<link rel="icon" href="assets/{}">
<link rel="stylesheet" href="assets/{}">
<script type="module" src="assets/{}"></script>
</head>
<body><noscript>The console needs JavaScript.</noscript></body>
</html>
)",
                      base, web_file("icon-", ".svg"), web_file("style-", ".css"), web_file("main-", ".js")),
          "text/html; charset=utf-8"};
}

}  // namespace

void add_pages(const std::string& prefix, const std::string& cluster, std::vector<http::Route>& routes) {
  routes.push_back(http::static_files_route(prefix + cluster + "/assets", web_files()));
  for (const std::string_view view : kViews) {
    routes.push_back(
        {.method = "GET",
         .path = prefix + cluster + std::string(view),
         .summary = "A page",
         .immediate = [prefix,
                       cluster](const http::Request& request) { return page(prefix, cluster, request); },
         .open = true});
  }
}

}  // namespace millrace::console
