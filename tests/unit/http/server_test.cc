// The server and the client together, over loopback.
#include <future>

#include "platform/http/client.h"
#include "support/catch.h"
#include "support/http_rig.h"

namespace millrace::test {
namespace {

std::unique_ptr<http::Server> serve(http::Api api) {
  return http::Server::start({.listeners = {{false, {"127.0.0.1", 0}}}, .limits = {.stop_ms = 1}},
                             std::move(api), {})
      .value();
}

TEST_CASE("one port serves both protocols") {
  const auto server = serve(example_api());
  const std::string url = server->bound()[0].to_string();
  const http::Client client({.body_bytes_max = 1 << 20, .http2 = GENERATE(false, true)});
  CHECK(client.send({.url = url + "/items/" + http::percent_encode("a/b c")})->body == "a/b c");
  CHECK(client.send({"HEAD", url + "/items/a"})->content_type == "application/json");
  const std::string large(1 << 20, 'x');
  CHECK(client.send({"POST", url + "/pool", large})->body == large);
  CHECK(client.send({"POST", url + "/none", large})->status == 404);
  CHECK(client.send({"POST", url + "/echo", large + "x"}).code() == ErrorCode::limit_exceeded);

  size_t pieces = 0;
  size_t received = 0;
  http::ClientRequest streamed{"POST", url + "/relay"};
  streamed.next_piece = [&] { return ++pieces <= 20 ? large : ""; };
  streamed.on_piece = [&](std::string_view piece) { return (received += piece.size()) > 0; };
  CHECK(client.send(streamed).code() == ErrorCode::none);
  CHECK(received == 20 * large.size());

  server->stop();
  CHECK(http::Client().send({.url = url}).code() == ErrorCode::closed);
  CHECK(client.send({.url = "file:///dev/null"}).code() == ErrorCode::invalid_argument);
}

TEST_CASE("a thread that streams ends when the client leaves or the server stops") {
  std::promise<void> ended;
  const auto endless = [&](const http::ExchangePtr& exchange) {
    exchange->respond_blocking([&ended, exchange](const http::Request&) {
      exchange->begin({});
      while (exchange->wait_writable()) exchange->write(std::string(10'000, 'x'));
      ended.set_value();
      return http::Response();
    });
  };
  const std::future<void> end = ended.get_future();
  const auto server = serve({"test", {{.method = "GET", .path = "/", .summary = "", .deferred = endless}}});
  const bool stops = GENERATE(false, true);
  size_t received = 0;
  http::ClientRequest request{.url = server->bound()[0].to_string()};
  request.on_piece = [&](std::string_view piece) {
    if ((received += piece.size()) < 2'000'000) return true;
    if (stops) server->stop();
    return stops;
  };
  const http::Client client({.http2 = GENERATE(false, true)});
  CHECK(client.send(request).code() == (stops ? ErrorCode::io_error : ErrorCode::cancelled));
  CHECK(end.wait_for(std::chrono::seconds(60)) == std::future_status::ready);
}

TEST_CASE("a listener off loopback needs a login or consent") {
  const auto read = [](const char* listeners, const http::Fields& keys = {}, bool consent = false) {
    const auto lookup = [&](std::string_view key) {
      return std::optional<std::string>(http::find_field(keys, key));
    };
    return http::server_config_of(lookup, listeners, consent);
  };
  CHECK(read("http://localhost:1, HTTPS://[::1]:2")->listeners[1].to_string() == "https://[::1]:2");
  for (const char* bad :
       {"http://:1", "https://0.0.0.0:1", "http://127.example:1", "localhost:1", "http://localhost"})
    CHECK_FALSE(read(bad).ok());
  CHECK(read("http://:1", {}, true).ok());
  CHECK(read("http://:1", {{"authentication.method", "BASIC"}}).ok());
  CHECK_FALSE(read("http://localhost:1", {{"authentication.method", "BASIK"}}).ok());
  CHECK(read("https://:1", {{"ssl.client.authentication", "REQUIRED"}}).ok());
  CHECK_FALSE(read("https://:1,http://:2", {{"ssl.client.auth", "required"}}).ok());
}

}  // namespace
}  // namespace millrace::test
