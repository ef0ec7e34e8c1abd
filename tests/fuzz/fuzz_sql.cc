// The first byte decides what the others are: a script, the choices of the generator of statements, or a time
// pattern and a text that are separated by the byte 0xff. For statements, the second byte chooses a session.
// Its streams, tables and rows are made once and then copied, because they cost as much as several statements.
#include <deque>
#include <random>

#include "platform/sql/functions/time_pattern.h"
#include "support/sql_generator.h"

namespace {

using namespace millrace;
using namespace millrace::sql;

constexpr size_t kSessions = 32;
constexpr size_t kStatementsMax = 2;  // of one input; generated_statements_test.cc runs long sessions

std::string_view input;

size_t choose(size_t count) {
  return input.empty() ? 0 : static_cast<uint8_t>(std::exchange(input, input.substr(1))[0]) % count;
}

/// The same in each run, so that a saved input fails again.
std::deque<HostileSession> make_sessions(const FunctionRegistry& functions) {
  std::mt19937 dice(1);
  SqlGenerator generator(functions, [&](size_t count) { return dice() % count; });
  std::deque<HostileSession> sessions;
  while (sessions.size() < kSessions) sessions.emplace_back(functions, generator.generate("setup"), 1);
  return sessions;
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
  static const std::deque<HostileSession> sessions = make_sessions(functions);
  input = as_text(ByteView(data, size));

  // Statements may fail, but not crash.
  const size_t mode = choose(3);
  if (mode == 0) {
    convert_times();
    return 0;
  }
  HostileSession session(sessions[choose(kSessions)]);
  if (mode == 1) {
    for (size_t i = 0; i < kStatementsMax && !input.empty(); ++i) {
      const std::string statement = generator.generate("statement");
      (void)session.run(choose(4) == 3 ? generator.broken(statement) : statement);
    }
  } else if (const Variables none; parse_script(input, &none)) {
    const std::vector<StatementText> statements = split_statements(input);
    for (size_t i = 0; i < std::min(statements.size(), kStatementsMax); ++i)
      (void)session.run(statements[i].text);
  }
  return 0;
}
