// The first byte decides what the others are: a script, the choices of the generator of statements, or a time
// pattern and a text that are separated by the byte 0xff.
#include "platform/sql/functions/time_pattern.h"
#include "support/sql_generator.h"

namespace {

using namespace millrace;
using namespace millrace::sql;

std::string_view input;

size_t choose(size_t count) {
  return input.empty() ? 0 : static_cast<uint8_t>(std::exchange(input, input.substr(1))[0]) % count;
}

void convert_times() {
  const auto pattern = TimePattern::compile(take_until(input, '\xff'));
  if (!pattern) return;
  const Result<int64_t> unix_ms = pattern->parse_timestamp(input);
  std::string text;
  if (pattern->format_timestamp(unix_ms ? *unix_ms : INT64_MIN, {}, text)) (void)pattern->parse_date(text);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  static const FunctionRegistry functions;
  static SqlGenerator generator(functions, choose);
  static const std::string plain_setup = generator.generate("setup");
  input = as_text(ByteView(data, size));

  // Statements may fail, but not crash.
  const size_t mode = choose(3);
  if (mode == 0) {
    convert_times();
  } else if (mode == 1) {
    HostileSession session(functions, generator.generate("setup"), 1);
    while (!input.empty()) {
      const std::string statement = generator.generate("statement");
      (void)session.run(choose(4) == 3 ? generator.broken(statement) : statement);
    }
  } else if (const Variables none; parse_script(input, &none)) {
    HostileSession session(functions, plain_setup, 1);
    for (const StatementText& statement : split_statements(input)) (void)session.run(statement.text);
  }
  return 0;
}
