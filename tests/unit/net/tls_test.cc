// Streams over TLS. tests/e2e/security/test_tls.py tests key stores and other clients.
#include <poll.h>
#include <sys/resource.h>

#include <deque>

#include "tls_rig.h"

namespace millrace::net {

TEST_CASE("frames of all sizes pass through TLS, also with full sockets and paused reading", "[tls]") {
  TcpOptions options = mutual_tls();
  options.socket.send_buffer_bytes = GENERATE(0, 100'000);
  Rig rig(
      [](FrameConnection& c, MutableByteView body) { body.empty() ? c.stream->close(true) : echo(c, body); },
      nullptr, options);
  Bytes request;
  Bytes expected;
  for (const uint32_t size : {1U, 16'380U, 16'384U, 7U, 65'532U, 114'684U, 3U, 3'000'000U, 100U, 0U}) {
    const Bytes framed = frame(pattern(size, size));
    request.insert(request.end(), framed.begin(), framed.end());
    expected.insert(expected.end(), framed.begin() + 4, framed.end());
  }
  CHECK((*frames_until_closed(rig, {"localhost", rig.port()}, request) == expected));
}

TEST_CASE("connecting checks the host name and the issuer", "[tls]") {
  TcpOptions options = mutual_tls();
  const bool stranger = GENERATE(false, true);
  if (stranger) options.tls_server = mutual_tls().tls_server;
  Rig rig(echo, nullptr, options);
  const Result<Bytes> got = frames_until_closed(rig, {stranger ? "localhost" : "127.0.0.1", rig.port()}, {});
  REQUIRE(got.code() == ErrorCode::permission_denied);
  CHECK(got.error().message.contains(stranger ? "self-signed" : "mismatch"));
}

TEST_CASE("a TLS handshake that does not finish is ended", "[tls]") {
  TcpOptions options = mutual_tls();
  options.handshake_ms_max = 20;
  Rig rig(echo, nullptr, options);
  RawClient client(rig.port());
  if (GENERATE(false, true)) client.write(as_bytes("\x16\x03"));
  CHECK(rig.wait_for_end() == ErrorCode::timed_out);
}

TEST_CASE("the decrypted first bytes choose the loop, and the connection moves there whole", "[tls]") {
  LoopThread other({.name = "other"});
  other.start();
  Rig rig(echo, nullptr, mutual_tls());
  const Bytes body = pattern(GENERATE(2U, 100'000U));
  Bytes first;
  std::string name;
  std::unique_ptr<FrameConnection> served;
  const auto listener = rig.network.listen_by_first_bytes(
      {"127.0.0.1", 0}, 6, 60'000,
      [&](ByteView bytes) -> io::Loop& {
        first = to_bytes(bytes);
        return other;
      },
      [&](io::Loop&, std::unique_ptr<io::Stream> stream) {
        name = stream->certified_name();
        served = std::make_unique<FrameConnection>(std::move(stream),
                                                   [](FrameConnection& c, MutableByteView bytes) {
                                                     echo(c, bytes);
                                                     c.stream->close(true);
                                                   });
      });
  const Bytes request = frame(body);
  CHECK((*frames_until_closed(rig, {"localhost", (*listener)->bound().port}, request) == body));
  other.stop();
  CHECK(first == Bytes(request.begin(), request.begin() + 6));
  CHECK(name == "CN=localhost");
}

TEST_CASE("of too many connections without first bytes the oldest is closed", "[tls]") {
  rlimit files{};
  REQUIRE(::getrlimit(RLIMIT_NOFILE, &files) == 0);
  files.rlim_cur = std::max<rlim_t>(files.rlim_cur, 4096);
  REQUIRE(::setrlimit(RLIMIT_NOFILE, &files) == 0);
  LoopThread unused({.name = "unused"});
  Rig rig(echo, nullptr, mutual_tls());
  const auto listener = rig.network.listen_by_first_bytes(
      {"127.0.0.1", 0}, 6, 600'000, [&](ByteView) -> io::Loop& { return unused; },
      [](io::Loop&, std::unique_ptr<io::Stream>) {});
  std::deque<RawClient> silent;
  while (silent.size() < 1'001) silent.emplace_back((*listener)->bound().port);
  pollfd oldest{silent.front().fd(), POLLIN, 0};
  pollfd newest{silent.back().fd(), POLLIN, 0};
  CHECK(::poll(&oldest, 1, 60'000) == 1);
  CHECK(::poll(&newest, 1, 0) == 0);
}

}  // namespace millrace::net
