// A connection of a SASL listener. The input is a list of steps: a byte for the action, a byte for a length,
// and that many bytes. The service must get no request but ApiVersions from a client that has not logged in.
#include "link/connection_set.h"
#include "link/login_gate.h"
#include "support/listed_credentials.h"
#include "support/manual_loop.h"
#include "support/scripted_stream.h"

namespace {

using namespace millrace;
using namespace std::string_view_literals;

const test::ListedCredentials kCredentials;

struct GuardedService final : link::Service {
  void on_request(const std::shared_ptr<link::ConnectionContext>& context, link::Request request) override {
    ASSERT(wire::api_key(request.header) == wire::ApiKey::api_versions ||
           context->principal.text == "User:a");
    request.responder.no_reply();
  }
  void on_connection_closed(const link::ConnectionContext&) override {}
};

Bytes frame_of(std::optional<wire::ApiKey> api, int16_t version, ByteView body) {
  wire::Writer writer;
  if (api) {
    wire::RequestHeader header;
    header.request_api_key = static_cast<int16_t>(*api);
    header.request_api_version = version;
    wire::encode_request_header(writer, header);
  }
  writer.write_raw(body);
  return writer.take_framed().flatten();
}

Bytes bytes_of_step(uint8_t action, ByteView content) {
  const int16_t version = action >> 3 & 3;
  const Bytes token = frame_of(std::nullopt, 0, content.empty() ? as_bytes("\0a\0b"sv) : content);
  switch (action & 7) {
    case 0:
      return frame_of(wire::ApiKey::sasl_handshake, version, as_bytes("\0\5PLAIN"sv));
    case 1:
      return frame_of(wire::ApiKey::sasl_handshake, version, as_bytes("\0\15SCRAM-SHA-256"sv));
    case 2:
      return frame_of(wire::ApiKey::sasl_authenticate, version, token);
    case 3:
      return frame_of(wire::ApiKey::api_versions, version, content);
    case 4:
      return frame_of(wire::ApiKey::metadata, version, content);
    case 5:
      return token;
    default:
      return to_bytes(content);
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  test::ManualClock clock;
  test::ManualLoop loop(clock);
  test::SeededRandom random;
  MetricsRegistry metrics;
  GuardedService service;
  // The password checks never finish: they would take most of the fuzzer's time.
  const link::SaslListener listener{
      .mechanisms = {{.session_ms_max = 500, .plain_users = {{"a", "b"}}},
                     {.mechanism = security::SaslMechanism::scram_sha_256}},
      .timeout_ms = 1'000,
      .offload = [size](const std::function<void()>&) { return size % 2 == 0; }};
  link::ConnectionSet set(loop, 0, clock, service, {}, 1, Trace());
  set.require_login(std::make_shared<link::LoginGate>(
      listener, std::make_unique<test::ListedCredentials>(kCredentials), clock, random, metrics, Trace()));
  const auto peer = std::make_shared<test::ScriptedPeer>(loop);
  loop.in_tick([&] { set.add("", peer->stream(), nullptr); });
  for (ByteView rest(data, size); rest.size() >= 2;) {
    const ByteView content = rest.subspan(2, std::min<size_t>(rest[1], rest.size() - 2));
    loop.in_tick([&] { peer->feed(bytes_of_step(rest[0], content)); });
    loop.advance((rest[0] >> 5) * 50);
    rest = rest.subspan(2 + content.size());
  }
  loop.in_tick([&] { peer->hang_up(); });
  loop.settle();
  ASSERT(set.size() == 0);
  return 0;
}
