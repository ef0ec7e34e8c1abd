// Drives one HTTP connection. The first byte chooses the protocol and the settings. Each further step is an
// operation, an argument, and for some operations that many bytes: raw input, well-formed parts of requests, time,
// a client that stops reading, a handler that responds late. In the end no request may be left in memory.
#include "platform/http/gzip.h"
#include "support/http_rig.h"

namespace millrace::test {
namespace {

std::string fuzzed_head(bool http2, uint8_t stream, uint8_t choice) {
  constexpr const char* kPaths[] = {"/items/a%2Fb?q=1", "/hold", "/hold", "/none", "/echo", "/pool",
                                    "/relay",           "/none"};
  const std::string method = choice % 8 < 4 ? "GET" : "POST";
  http::Fields fields;
  if (choice & 8) fields.emplace_back("authorization", choice & 16 ? "Basic dTpwdw==" : "Bearer wrong");
  if (choice & 32) fields.emplace_back("content-encoding", "gzip");
  if (choice & 64) fields.emplace_back("expect", "100-continue");
  if (choice & 128) fields.emplace_back("content-length", "20");
  if (http2) return http2_head(stream, method, kPaths[choice % 8], fields);
  std::string lines = method == "POST" && choice < 128 ? "Transfer-Encoding: chunked\r\n" : "";
  for (const auto& [name, value] : fields) lines += fmt::format("{}: {}\r\n", name, value);
  return http1_head(method, kPaths[choice % 8], lines);
}

void fuzzed_event(HttpRig& rig, ScriptedPeer& peer, uint8_t choice) {
  const int event = choice % 8;
  if (event == 0) peer.stall();
  if (event == 1) peer.take_all();
  if (event == 2) rig.pool_full = !rig.pool_full;
  if (event == 3) rig.front->drain([] {});
  if (rig.held.empty()) return;
  http::Exchange& exchange = *rig.held[choice / 8U % rig.held.size()];
  if (event == 4) exchange.respond({200, "late"});
  if (event == 5) exchange.begin({});
  if (event == 6) exchange.write(std::string(choice * size_t{400}, 'x'));
  if (event == 7) exchange.end();
}

void fuzz_connection(std::string_view input) {
  const auto take = [&](size_t count) {
    const std::string_view taken = input.substr(0, count);
    input.remove_prefix(taken.size());
    return taken;
  };
  const auto byte = [&] { return static_cast<uint8_t>(input.empty() ? 0 : take(1)[0]); };
  const uint8_t mode = byte();
  const bool http2 = mode & 1;
  const bool login = mode & 2;
  HttpRig rig({.basic_login = login,
               .bearer_login = login,
               .cors_origins = {"*"},
               .access_log = true,
               .limits = {.header_bytes_max = 400,
                          .body_bytes_max = 500,
                          .memory_bytes_max = mode & 4 ? 4000U : 1U << 20,
                          .idle_ms = 60'000}});
  const auto peer = rig.connect();
  if (http2) rig.say(peer, http2_preface());
  while (!input.empty() && !peer->gone()) {
    const uint8_t step = byte();
    const uint8_t argument = byte();
    const int operation = step % 8;
    const auto stream = static_cast<uint8_t>(step >> 4 | 1);
    const auto data = [&](std::string_view piece) {
      if (http2) return http2_frame(Http2Type::data, piece.empty(), stream, piece);
      return fmt::format("{:x}\r\n{}\r\n", piece.size(), piece);
    };
    std::string bytes;
    if (operation == 0) bytes = take(argument);
    if (operation == 1) bytes = fuzzed_head(http2, stream, argument);
    if (operation == 2) bytes = data(take(argument % 32U));
    if (operation == 3) bytes = data(http::gzip(std::string(argument, 'z')));
    if (operation == 4) bytes = http2_frame(static_cast<Http2Type>(argument % 10), 0, stream, take(4));
    if (operation == 5) rig.loop.advance(argument * argument);
    if (operation >= 6) fuzzed_event(rig, *peer, argument);
    peer->feed(as_bytes(bytes));
    if (step & 8) rig.loop.settle();
  }
  peer->hang_up();
  rig.loop.advance(1'000);
  for (const auto& exchange : std::exchange(rig.held, {})) ASSERT(exchange->is_closed());
  ASSERT(rig.front->mailbox()->request_bytes == 0);
}

}  // namespace
}  // namespace millrace::test

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  millrace::test::fuzz_connection(millrace::as_text({data, size}));
  return 0;
}
