#include "platform/http/browser_rules.h"
#include "platform/http/gzip.h"
#include "platform/http/websocket.h"
#include "support/catch.h"
#include "support/http_rig.h"

namespace millrace::test {
namespace {

constexpr char kChunked[] = "Transfer-Encoding: chunked\r\n";

std::string get(std::string_view target, std::string_view headers = "") {
  return http1_head("GET", target, headers);
}
std::string post(std::string_view target, const std::string& body, std::string_view headers = "") {
  return http1_head("POST", target, fmt::format("{}Content-Length: {}\r\n", headers, body.size())) + body;
}
std::string chunk(const std::string& data) {
  return fmt::format("{:x}\r\n{}\r\n", data.size(), data);
}
int status_of(const std::string& response) {
  return response.empty() ? 0 : std::stoi(response.substr(9, 3));
}
std::string body_of(const std::string& response) {
  return response.substr(response.find("\r\n\r\n") + 4);
}
bool has(const std::string& text, std::string_view part) {
  return text.contains(part);
}

TEST_CASE("routes match decoded segments, the most specific first") {
  HttpRig rig;
  CHECK(body_of(rig.ask(get("/items/a%2F..%2Fb+c?x&q=+%26"))) == "a/../b+c &");
  CHECK(body_of(rig.ask(get("//items/who/"))) == "User:ANONYMOUS");
  CHECK(body_of(rig.ask(get("/items/7:alter"))) == "7");
  CHECK(body_of(rig.ask(get("/items"))) == R"({"error_code":404,"message":"HTTP 404 Not Found"})");
  CHECK(status_of(rig.ask(get("/items/%2"))) == 400);
  CHECK(has(rig.ask(get("/echo")), "Allow: POST\r\n"));
  CHECK(rig.ask(http1_head("HEAD", "/items/abc")).ends_with("Content-Length: 3\r\n\r\n"));
  CHECK(has(rig.ask(get("/open")), "Date: Tue, 14 Nov 2023 22:13:20 GMT\r\n"));
  CHECK(has(rig.ask(get("/openapi.json")), R"("/items/{name}":{"get":{"summary":"An item.")"));
  CHECK(has(rig.ask(get("/metrics")), R"(route="/items/{name}",status="200"} 2)"));
}

TEST_CASE("Accept chooses among the offered types") {
  const auto chosen = [](const char* accept) {
    return http::Request{.headers = {{"accept", accept}}}.negotiate({"a/x", "a/y"}).value_or("none");
  };
  CHECK(chosen("") == "a/x");
  CHECK(chosen("*/*, A/Y") == "a/y");
  CHECK(chosen("a/*; q=.2, a/x;q=0") == "a/y");
  CHECK(chosen("b/*") == "none");
}

TEST_CASE("pipelined requests are answered in order, however they are cut") {
  const std::string requests = post("/pool", "first") + http1_head("POST", "/echo", kChunked) +
                               "3;a=b\r\nsec\r\n3\r\nond\r\n0\r\nA: b\r\n\r\n" +
                               get("/items/third", "Connection: close\r\n");
  for (const size_t step : {1U, 7U, 1000U}) {
    HttpRig rig;
    const auto peer = rig.connect();
    std::string all;
    for (size_t i = 0; i < requests.size(); i += step) all += rig.say(peer, requests.substr(i, step));
    CHECK(body_of(all).starts_with("firstHTTP"));
    CHECK(body_of(body_of(all)).starts_with("secondHTTP"));
    CHECK(all.ends_with("third"));
    CHECK(peer->closed());
  }
}

TEST_CASE("a WebSocket sends pieces as messages, answers pings, and is not open to every page") {
  using namespace std::string_literals;
  const std::string handshake =
      "Connection: keep-alive, Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
      "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n";  // RFC 6455, section 1.3
  HttpRig rig({.cors_origins = {"*"}});
  CHECK(status_of(rig.ask(get("/hold", handshake + "Origin: http://example.com\r\n"))) == 403);
  for (const std::string& last :
       {"\x88\x80\0\0\0\0"s, "\x81\x01x"s}) {  // a closing frame; one without a mask
    const auto peer = rig.connect();
    rig.say(peer, get("/hold", handshake));
    const http::ExchangePtr exchange = rig.held.back();
    exchange->begin(http::accept_websocket(exchange->request()).value());
    exchange->write("hi");
    const std::string answer = rig.say(peer, "\x89");
    CHECK(has(answer, "s3pPLMBiTxaQ9kYGzzhZRbK+xOo="));
    CHECK(body_of(answer) == "\x81\x02hi");
    CHECK(rig.say(peer, "\x81\0\0\0\0p"s) == "\x8a\x01p");
    CHECK(rig.say(peer, last).starts_with('\x88'));
    CHECK(exchange->is_closed());
  }
}

TEST_CASE("only programs may send a body without its type") {
  const http::Api api{.name = "", .any_body_type_from_programs = true};
  CHECK(http::is_body_type_allowed(api, {.headers = {{"user-agent", "curl/8"}}}));
  CHECK_FALSE(http::is_body_type_allowed(api, {.headers = {{"user-agent", "Mozilla/5.0"}}}));
  CHECK_FALSE(http::is_body_type_allowed(api, {.headers = {{"origin", "null"}}}));
}

TEST_CASE("a malformed request closes the connection") {
  const std::string chunked = http1_head("POST", "/echo", kChunked);
  for (const std::string& request :
       {post("/echo", "1", kChunked), post("/echo", "1", "Content-Length: 1\r\n"),
        get("/open", "Content-Length: x\r\n"), get("/open", "Transfer-Encoding: gzip\r\n"),
        get("/open", "A : b\r\n"), get("/open", "A: b\r\n c\r\n"), get("/open", "A: b\n"), get("open"),
        std::string("GET /open HTTP/1.1\r\n\r\n"), chunked + "z\r\n", chunked + "1\r\nab\r\n"}) {
    CAPTURE(request);
    HttpRig rig;
    const auto peer = rig.connect();
    CHECK(status_of(rig.say(peer, request)) == 400);
    CHECK(peer->closed());
  }
}

TEST_CASE("headers, bodies, memory and the pool have limits") {
  HttpRig rig({.limits = {.body_bytes_max = 60'000, .memory_bytes_max = 110'000}});
  const std::string most(60'000, 'x');
  CHECK(status_of(rig.ask("GET /" + most)) == 431);
  CHECK(status_of(rig.ask(post("/echo", most))) == 200);
  CHECK(status_of(rig.ask(post("/echo", most + "x", "Expect: 100-continue\r\n"))) == 413);
  CHECK(status_of(rig.ask(post("/echo", most, "Expect: 100-continue\r\n"))) == 100);
  CHECK(status_of(rig.ask(post("/echo", http::gzip(most + "x"), "Content-Encoding: gzip\r\n"))) == 413);
  const auto endless = rig.connect();
  CHECK(rig.say(endless, http1_head("POST", "/echo", kChunked) + chunk(most)).empty());
  CHECK(status_of(rig.ask(post("/echo", most))) == 503);
  CHECK(status_of(rig.say(endless, chunk("x"))) == 413);
  CHECK(rig.front->mailbox()->request_bytes == 0);
  rig.loop.advance(35'000);
  CHECK(endless->closed());
  rig.pool_full = true;
  CHECK(status_of(rig.ask(post("/pool", "1"))) == 503);
}

TEST_CASE("slow clients and silent handlers time out") {
  HttpRig rig;
  const auto silent = rig.connect(), head = rig.connect(), body = rig.connect(), deaf = rig.connect();
  const auto idle = rig.connect(), unanswered = rig.connect();
  deaf->stall();
  for (const auto& peer : {head, deaf, idle}) rig.say(peer, get("/open"));
  rig.say(body, http1_head("POST", "/echo", "Content-Length: 1000\r\n"));
  rig.say(unanswered, get("/hold"));
  std::string told;
  for (int second = 0; second < 40; ++second) {
    if (second == 29) CHECK((told.empty() && !head->closed() && !deaf->closed()));
    rig.say(head, "G");
    told += rig.say(body, "1");
    rig.loop.advance(1'000);
  }
  CHECK(status_of(told) == 408);
  for (const auto& peer : {silent, head, deaf}) CHECK(peer->closed());
  rig.loop.advance(100'000);
  CHECK(status_of(rig.say(unanswered)) == 503);
  CHECK((body->closed() && !idle->closed()));
  rig.loop.advance(300'000);
  CHECK(idle->closed());
  CHECK(rig.loop.timers() == 0);
}

TEST_CASE("a new connection replaces an idle one, never a busy one") {
  HttpRig rig({.limits = {.connections_max = 2}});
  const auto busy = rig.connect(), idle = rig.connect();
  rig.say(busy, get("/hold"));
  rig.ask(get("/hold"));
  CHECK(idle->closed());
  CHECK(rig.connect()->closed());
  CHECK_FALSE(busy->closed());
}

TEST_CASE("the client with the most unread responses loses its connection") {
  HttpRig rig({.limits = {.memory_bytes_max = 10'000}});
  const auto large = rig.connect(), small = rig.connect();
  large->stall();
  small->stall();
  rig.say(large, post("/echo", std::string(7'000, 'x')));
  rig.say(small, post("/echo", std::string(4'000, 'x')));
  CHECK((large->closed() && !small->closed()));
}

TEST_CASE("gzip works in both directions") {
  HttpRig rig;
  const std::string text(200'000, 'x');
  const std::string packed = http::gzip(text);
  CHECK(body_of(rig.ask(post("/echo", packed + packed, "Content-Encoding: gzip\r\n"))) == text + text);
  CHECK(status_of(rig.ask(post("/echo", packed.substr(0, 30), "Content-Encoding: gzip\r\n"))) == 400);
  const std::string relayed = body_of(rig.ask(post("/relay", packed, "Content-Encoding: gzip\r\n")));
  CHECK(std::count(relayed.begin(), relayed.end(), 'x') == 200'000);
  CHECK(relayed.ends_with("\r\n0\r\n\r\n"));
  CHECK(body_of(rig.ask(post("/pool", text, "Accept-Encoding: br, gzip\r\n"))) == packed);
  CHECK(body_of(rig.ask(post("/pool", text, "Accept-Encoding: gzip;q=0\r\n"))) == text);
}

TEST_CASE("a stream is read no faster than its response") {
  HttpRig rig;
  const auto peer = rig.connect();
  peer->stall();
  CHECK(body_of(rig.say(peer, http1_head("POST", "/relay", kChunked) + chunk("hello"))) == chunk("hello"));
  std::string got;
  for (int i = 0; i < 10; ++i) got += rig.say(peer, chunk(std::string(100'000, 'x')));
  CHECK(peer->paused());
  CHECK(got.size() < 400'000);
  got += rig.say(peer, chunk(""));
  for (int i = 0; i < 10; ++i) {
    peer->take_all();
    peer->stall();
    got += rig.say(peer);
  }
  CHECK(std::count(got.begin(), got.end(), 'x') == 1'000'000);
  CHECK(status_of(rig.say(peer, get("/open"))) == 200);
}

TEST_CASE("an HTTP/2 stream that is reset or not read ends alone") {
  HttpRig rig;
  const auto peer = rig.connect();
  rig.say(peer, http2_preface() + http2_head(1, "GET", "/hold") + http2_head(3, "GET", "/hold"));
  REQUIRE(rig.held.size() == 2);
  const std::string large_increment("\0\x10\0\0", 4);
  rig.held[0]->begin({});
  CHECK_FALSE(rig.held[0]->write(std::string(300'000, 'x')));
  CHECK(rig.say(peer, http2_frame(Http2Type::window_update, 0, 0, large_increment)).size() < 70'000);
  rig.say(peer, http2_frame(Http2Type::reset, 0, 3, std::string(4, '\0')));
  CHECK((rig.held[1]->is_closed() && !rig.held[0]->is_closed()));
  rig.loop.advance(35'000);
  CHECK(rig.held[0]->is_closed());
  CHECK(rig.say(peer, http2_head(5, "GET", "/items/alive")).ends_with("alive"));
}

TEST_CASE("an exchange outlives its client and its server") {
  HttpRig rig;
  const auto peer = rig.connect();
  rig.say(peer, get("/hold"));
  rig.ask(get("/hold"));
  int closed = 0;
  for (const auto& exchange : rig.held) exchange->on_close([&] { ++closed; });
  peer->hang_up();
  rig.loop.settle();
  CHECK(closed == 1);
  rig.held[1]->respond({});
  rig.front.reset();
  rig.loop.settle();
  CHECK(closed == 2);
  CHECK_FALSE(rig.held[1]->write("x"));
  CHECK_FALSE(rig.held[1]->wait_writable());
}

TEST_CASE("a handler's exception or bad header harms only its response") {
  HttpRig rig;
  const auto peer = rig.connect();
  rig.say(peer, get("/hold"));
  rig.held[0]->respond_blocking([](const http::Request& r) { return http::Response{200, r.body.substr(1)}; });
  CHECK(status_of(rig.say(peer, get("/hold"))) == 500);
  rig.held[1]->respond({200, "", "", {{"a", "b\r\n777"}, {"Content-Length", "777"}, {"c", "d"}}});
  const std::string response = rig.say(peer);
  CHECK((has(response, "C: d\r\n") && !has(response, "777")));
}

TEST_CASE("a stop waits for running requests, but not for ever") {
  HttpRig rig;
  const auto idle = rig.connect(), one = rig.connect(), two = rig.connect();
  rig.say(one, get("/hold"));
  rig.say(two, http2_preface() + http2_head(1, "GET", "/hold"));
  rig.ask(get("/hold"));
  bool done = false;
  rig.front->drain([&] { done = true; });
  CHECK(idle->closed());
  for (const size_t i : {0U, 1U}) rig.held[i]->respond({200, "late"});
  for (const auto& peer : {one, two}) CHECK((rig.say(peer).ends_with("late") && peer->closed()));
  CHECK_FALSE(done);
  rig.loop.advance(1'000);
  CHECK(done);
}

TEST_CASE("a web page cannot use the server") {
  HttpRig rig({.allowed_hosts = {"own.example"}, .cors_origins = {"http://ui.example"}});
  for (const char* host : {"localhost:1", "[::1]:1", "10.0.0.1", "OWN.example:1", "a.b.svc.cluster.local"})
    CHECK(status_of(rig.ask(get("/open", fmt::format("Host: {}\r\n", host)))) == 200);
  for (const char* header :
       {"Host: 127.0.0.1.example", "Origin: http://x.example", "Sec-Fetch-Site: cross-site"})
    CHECK(status_of(rig.ask(get("/open", fmt::format("{}\r\n", header)))) == 403);
  for (const char* type : {"Content-Type: text/plain; a=+json\r\n", "Content-Type:\r\n"}) {
    CHECK(status_of(rig.ask(post("/echo", "1", type))) == 415);
    for (const char* path : {"/echo", "/relay"})
      CHECK(status_of(rig.ask(http1_head("POST", path, std::string(type) + kChunked) + chunk("1"))) == 415);
  }
  const std::string preflight =
      http1_head("OPTIONS", "/echo", "Origin: http://ui.example\r\nAccess-Control-Request-Method: POST\r\n");
  CHECK(has(rig.ask(preflight), "Access-Control-Allow-Origin: http://ui.example\r\n"));
  CHECK(status_of(HttpRig().ask(preflight)) == 403);
}

TEST_CASE("a login is remembered for a short time") {
  HttpRig rig({.basic_login = true});
  CHECK(has(rig.ask(get("/unknown")), "Www-Authenticate: Basic realm=\"example\""));
  CHECK(status_of(rig.ask(get("/items/who", "Authorization: Bearer pw\r\n"))) == 401);
  CHECK(status_of(rig.ask(get("/open"))) == 200);
  const std::string login = "Authorization: basic dTpwdw==\r\n";
  const bool expires = GENERATE(false, true);
  if (expires) rig.expiry_ms = rig.clock.now().wall_ms + 5;
  CHECK(body_of(rig.ask(post("/echo", "kept", login))) == "kept");
  const auto peer = rig.connect();
  CHECK(body_of(rig.say(peer, get("/items/who", login))) == "User:u");
  CHECK(status_of(rig.say(peer, get("/items/who"))) == 401);
  CHECK(rig.login_checks == 1);
  rig.secret = "changed";
  rig.loop.advance(expires ? 5 : http::Logins::kRememberMs);
  CHECK(rig.say(peer, get("/items/who", login)).empty());
  rig.loop.advance(http::Logins::kFailureDelayMs);
  CHECK(status_of(rig.say(peer)) == 401);
}

TEST_CASE("the access log has one line for a request, without its query") {
  struct : TraceSink {
    std::string text;
    void write(TraceLevel, std::string_view, std::string_view line) override { text += line; }
  } log;
  HttpRig({.access_log = true}, Trace(&log, "")).ask(get("/items/a?secret"));
  CHECK(log.text == R"(example 192.0.2.7 "User:ANONYMOUS" GET "/items/a" HTTP/1 200 1 bytes 0.000 ms)");
}

}  // namespace
}  // namespace millrace::test
