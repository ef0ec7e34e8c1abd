// Two bytes choose the limit and the size of the reads, and the others are a stream of syslog. Its frames must not depend
// on the reads, and the fields of a message in UTF-8 must be UTF-8.
#include "base/strings/utf8.h"
#include "platform/connectors/syslog/parser.h"

using namespace millrace;
using namespace millrace::connectors;

static std::vector<std::pair<std::string, bool>> frames_of(std::string_view stream, size_t bytes_max,
                                                           size_t step) {
  std::vector<std::pair<std::string, bool>> frames;
  syslog::Framer framer(bytes_max);
  std::string rest;
  for (size_t at = 0; at < stream.size(); at += step) {
    const std::string joined = rest.append(stream.substr(at, step));
    std::string_view input = joined;
    while (const auto frame = framer.next(input, at + step >= stream.size())) {
      ASSERT(frame->text.size() <= bytes_max);
      frames.emplace_back(frame->text, frame->truncated);
    }
    rest = input;
    ASSERT(rest.size() <= bytes_max + 10);
  }
  ASSERT(rest.empty());
  return frames;
}

static void check_texts(serde::Value value) {
  if (value.kind() == serde::Kind::string) ASSERT(is_utf8(value.as_bytes()));
  if (value.kind() < serde::Kind::array) return;
  for (const serde::Value item : value.items()) check_texts(item);
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size < 2) return 0;
  const std::string_view stream = as_text({data + 2, size - 2});
  ASSERT(frames_of(stream, 16U + data[0], size) == frames_of(stream, 16U + data[0], 1U + data[1]));
  for (const char* start :
       {"", "<1>1 - - - - - [", "<1>1 2024-05-17T", "May ", "May 17 12:00:00 ", "CEF:0|||||"}) {
    const std::string text = start + std::string(stream);
    serde::Arena arena;
    const auto fields = syslog::parse_message(text, 1'715'947'200'000, {}, arena);
    if (is_utf8(as_bytes(text))) check_texts(serde::Value::record(fields));
  }
  return 0;
}
