#include "platform/registry/client/client.h"

#include <nlohmann/json.hpp>

#include "platform/http/server.h"
#include "support/catch.h"

namespace millrace::registry {

TEST_CASE("the registry client caches and retries") {
  std::atomic<int> requests{0};
  const http::Handler handler = [&](const http::Request& request) -> http::Response {
    ++requests;
    if (request.path().starts_with("/down/")) return http::error_response(503, 50301, "loading");
    if (request.method == "POST") return {200, R"({"id":5})"};
    if (request.param("last") == "9") return http::error_response(404, 40403, "Schema 9 not found");
    if (request.param("subject") == "a/b")
      return {200, R"({"schema":"{\"type\":\"fixed\",\"name\":\"F\",\"size\":1}"})"};
    return {200, R"({"schema":"[\"F\"]","references":[{"name":"F","subject":"a/b","version":1}]})"};
  };
  const http::Api api{"fake",
                      {{"GET", "/{state}/schemas/ids/{last}", "", handler},
                       {"DELETE", "/{state}/config", "", handler},
                       {"GET", "/{state}/subjects/{subject}/versions/{last}", "", handler},
                       {"POST", "/{state}/subjects/{subject}/versions", "", handler}}};
  const auto server = http::Server::start({.listeners = {{false, {"127.0.0.1", 0}}}}, api, {}).value();
  const std::string url = server->bound()[0].to_string();
  const auto sent_for = [&](const Result<RegisteredSchema>& result) {
    return result.ok() && result->parsed ? requests.exchange(0) : -1;
  };
  Client client({.urls = url + "/down," + url + "/up/", .cache_bytes_max = 4000, .latest_cache_ms = 0});

  SECTION("reads") {
    CHECK(sent_for(client.by_id(1)) == 3);  // the failure, the schema and its reference
    CHECK(sent_for(client.by_id(1)) == 0);
    CHECK(sent_for(client.by_id(2)) == 1);
    CHECK(sent_for(client.by_id(3)) == 1);
    CHECK(sent_for(client.by_id(1)) == 1);  // the cache holds three entries
    for (int i = 0; i < 2; ++i) CHECK(sent_for(client.by_version("s")) == 1);
    CHECK(client.by_id(9).error().message == "Schema 9 not found");
    CHECK(client.by_id(9).code() == ErrorCode::not_found);
    CHECK(requests == 2);
  }
  SECTION("changes") {
    CHECK(client.call("DELETE", "/config").code() == ErrorCode::io_error);
    for (int i = 0; i < 2; ++i) CHECK(client.register_schema("s", {.text = "\"int\""})->id == 5);
    CHECK(requests == 2);
  }
}

TEST_CASE("cached ids expire, but outlast a registry that is down") {
  std::atomic<int> requests{0};
  std::atomic<int> status{200};
  std::atomic<bool> changed{false};
  const http::Handler handler = [&](const http::Request&) -> http::Response {
    ++requests;
    if (status == 404 && changed) return {404, R"({"error_code":40403})"};
    return {status, changed ? R"({"id":2,"schema":"\"long\""})" : R"({"id":1,"schema":"\"int\""})"};
  };
  const http::Api api{
      "fake", {{"GET", "/schemas/ids/1", "", handler}, {"POST", "/subjects/s/versions", "", handler}}};
  const auto server = http::Server::start({.listeners = {{false, {"127.0.0.1", 0}}}}, api, {}).value();
  Client client({.urls = server->bound()[0].to_string(), .cache_ms = 0});
  const auto meaning = [&] { return client.by_id(1).value().parsed->canonical_text(); };
  const auto id = [&] { return client.register_schema("s", {.text = "\"int\""}).value().id; };

  CHECK((meaning() == "\"int\"" && id() == 1));
  changed = true;
  status = 503;
  CHECK((meaning() == "\"int\"" && id() == 1));
  CHECK(requests == 4);  // a refresh is not repeated
  status = 200;
  CHECK((meaning() == "\"long\"" && id() == 2));
  status = 404;
  CHECK(client.by_id(1).code() == ErrorCode::not_found);
  changed = false;  // a 404 without the registry's code comes from a wrong URL
  CHECK(client.by_id(1).code() == ErrorCode::invalid_argument);
}

}  // namespace millrace::registry
