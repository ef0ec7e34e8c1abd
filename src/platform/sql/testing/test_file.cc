#include "platform/sql/testing/test_file.h"

#include <algorithm>
#include <charconv>

#include "base/strings/text.h"
#include "io/text_file.h"
#include "platform/sql/planner/messages.h"
#include "platform/sql/planner/settings.h"
#include "platform/sql/syntax/parser.h"
#include "platform/sql/testing/assertions.h"

namespace millrace::sql {
namespace {

/// A directive `--@name: argument`, or a statement if `name` is empty.
struct TestStep {
  uint32_t line = 0;
  std::string name{};
  std::string_view argument{};
  StatementText statement{};
};

std::vector<TestStep> read_test_steps(std::string_view text) {
  std::vector<TestStep> steps;
  const auto add_directives = [&](std::string_view gap, uint32_t line) {
    for (; !gap.empty(); ++line) {
      std::string_view rest = trim(take_until(gap, '\n'));
      if (!take_prefix(rest, "--@")) continue;
      const std::string name = lower_case(trim(take_until(rest, ':')));
      steps.push_back({line, name, trim(rest)});
    }
  };
  size_t end = 0;
  uint32_t end_line = 1;
  for (const StatementText& statement : split_statements(text)) {
    const auto start = static_cast<size_t>(statement.text.data() - text.data());
    add_directives(text.substr(end, start - end), end_line);
    steps.push_back({.line = statement.start.line, .statement = statement});
    end = start + statement.text.size();
    end_line = statement.start.line + static_cast<uint32_t>(std::ranges::count(statement.text, '\n'));
  }
  add_directives(text.substr(end), end_line);
  return steps;
}

/// `null`, or text in which \xNN is any byte.
std::optional<Bytes> directive_bytes(std::string_view text) {
  if (text == "null") return std::nullopt;
  Bytes bytes;
  while (!text.empty()) {
    uint8_t byte = 0;
    const bool escaped = text.size() >= 4 && text.starts_with("\\x") &&
                         std::from_chars(&text[2], text.data() + 4, byte, 16).ptr == text.data() + 4;
    bytes.push_back(escaped ? byte : static_cast<uint8_t>(text[0]));
    text.remove_prefix(escaped ? 4 : 1);
  }
  return bytes;
}

std::string directive_text(const std::optional<Bytes>& bytes) {
  if (!bytes) return "null";
  if (as_text(*bytes) == "null") return "\\x6eull";
  std::string text;
  for (const uint8_t byte : *bytes)
    text += byte < ' ' || byte > '~' || byte == '|' ? fmt::format("\\x{:02x}", byte)
                                                    : std::string(1, static_cast<char>(byte));
  return text;
}

std::string directive_text(const streams::TestRecord& shown) {
  std::string text = fmt::format("{} | {} | {} | {}", shown.topic, directive_text(shown.key),
                                 directive_text(shown.value), shown.timestamp_ms);
  for (const auto& [name, value] : shown.headers)
    text += fmt::format(" | {}={}", name, directive_text(value));
  return text;
}

/// TOPIC | KEY | VALUE [| TIMESTAMP [| HEADER=VALUE]...]
Result<streams::TestRecord> directive_record(std::string_view text, int64_t default_time_ms) {
  const auto next = [&] { return trim(take_until(text, '|')); };
  streams::TestRecord parsed{.topic = std::string(next()), .timestamp_ms = default_time_ms};
  parsed.key = directive_bytes(next());
  parsed.value = directive_bytes(next());
  if (const std::string_view time = next(); !time.empty()) {
    TRY_ASSIGN(parsed.timestamp_ms, integer_property({{"The timestamp"}, std::string(time)}, -1, INT64_MAX));
  }
  while (!text.empty()) {
    std::string_view header = next();
    const std::string_view name = take_until(header, '=');
    parsed.headers.emplace_back(name, directive_bytes(header));
  }
  return parsed;
}

Status expect_text(std::string_view what, std::string_view expected, std::string_view actual, bool whole) {
  if (whole || expected.empty() ? actual == expected : actual.contains(expected)) return {};
  return refusal({}, "Unexpected {}.\n  expected: {}\n  actual:   {}", what, expected, actual);
}

class TestRun {
 public:
  TestRun(const std::string& path, const FunctionRegistry& functions) : path_(path), sandbox_(functions) {}

  TestOutcome run(std::string name, std::span<const TestStep> steps) {
    std::string failure = first_failure(steps);
    return {std::move(name), std::move(failure), std::move(printed_)};
  }

 private:
  static constexpr int kScriptDepthMax = 8;
  static constexpr int kPartitionsMax = 64;

  std::string first_failure(std::span<const TestStep> steps) {
    std::optional<std::string_view> final_error;
    const TestStep* last = nullptr;
    for (const TestStep& step : steps) {
      if (step.name == "expected.message") final_error = step.argument;
      if (step.name == "expected.error" && !final_error) final_error = "";
      if (step.name.empty()) last = &step;
    }
    if (last == nullptr) return fmt::format("{}: The test has no statements.", path_);
    for (size_t i = 0; i < steps.size(); ++i) {
      const TestStep& step = steps[i];
      Status status = step.name.empty() ? execute(step.statement, 0) : obey(step.name, step.argument);
      if (i + 1 < steps.size() && steps[i + 1].name == "refused") {
        status = expect_error(steps[++i].argument, status);
      } else if (final_error && (&step == last || (!status && is_assertion(step)))) {
        status = expect_error(*final_error, status);
        if (status && &step != last) return "";
      }
      if (!status) return fmt::format("{}:{}: {}", path_, step.line, status.error().message);
    }
    // On a server, such a problem stops its query.
    const std::vector<std::string> problems = sandbox_.take_problems();
    const auto skips = [&](const auto& setting) {
      return setting.first.starts_with("ksql.fail.on.") && lower_case(setting.second) == "false";
    };
    if (problems.empty() || std::ranges::any_of(sandbox_.environment().settings, skips)) return "";
    return fmt::format("{}:{}: A record would stop its query: {}", path_, last->line, problems[0]);
  }

  static bool is_assertion(const TestStep& step) {
    return upper_case(step.statement.text).starts_with("ASSERT");
  }

  static Status expect_error(std::string_view part, const Status& status) {
    if (status) return refusal({}, "Expected an error, but there was none.");
    return part.empty() ? Status() : expect_text("error", part, status.error().message, false);
  }

  Status execute(const StatementText& text, int depth) {
    // Otherwise the directives after it could be lost inside the statement.
    if (!text.terminated) return refusal(text.start, "The statement has no semicolon.");
    TRY_ASSIGN(const ast::Statement statement, parse_statement(text, &variables_));
    switch (statement.kind) {
      case ast::StatementKind::define:
        variables_[statement.name.text] = statement.value;
        return {};
      case ast::StatementKind::undefine:
        variables_.erase(statement.name.text);
        return {};
      case ast::StatementKind::run_script:
        return run_script(statement.value, depth + 1);
      case ast::StatementKind::assert_values:
      case ast::StatementKind::assert_tombstone:
        return assert_next_record(statement, sandbox_);
      case ast::StatementKind::assert_source:
        return assert_definition(statement, sandbox_.environment());
      default:
        return sandbox_.execute(statement);
    }
  }

  Status run_script(const std::string& name, int depth) {
    if (depth > kScriptDepthMax) return refusal({}, "RUN SCRIPT is nested too deeply.");
    Result<std::string> script = io::read_text_file(path_.substr(0, path_.rfind('/') + 1) + name);
    if (!script) script = io::read_text_file(name);
    if (!script) return script.error();
    for (const StatementText& statement : split_statements(*script)) {
      if (const Status status = execute(statement, depth); !status)
        return refusal({}, "{}: {}", name, status.error().message);
    }
    return {};
  }

  Status obey(std::string_view name, std::string_view argument) {
    if (name == "expected.error" || name == "expected.message") return {};
    if (name == "rows") return expect_text("rows", argument, comma_list(sandbox_.take_rows()), true);
    if (name == "logged")
      return expect_text("processing log", argument, comma_list(sandbox_.take_problems()), false);
    if (name == "answer") return expect_text("answer", argument, sandbox_.answer(), false);
    if (name == "consume") return consume(argument);
    if (name == "end") return expect_end(argument);
    if (name == "schema") return add_schema(argument);
    if (name == "print") return print(argument);
    if (name == "restart") return sandbox_.restart();
    if (name == "produce") {
      TRY_ASSIGN(streams::TestRecord input, directive_record(argument, sandbox_.time_ms()));
      return sandbox_.produce(std::move(input));
    }
    if (name != "partitions") return refusal({}, "Unknown directive --@{}.", name);
    TRY_ASSIGN(const int64_t count,
               integer_property({{"--@partitions"}, std::string(argument)}, 1, kPartitionsMax));
    sandbox_.set_partitions(static_cast<int32_t>(count));
    return {};
  }

  Status consume(std::string_view argument) {
    const auto actual = sandbox_.consume(std::string(trim(argument.substr(0, argument.find('|')))));
    TRY_ASSIGN(const streams::TestRecord expected,
               directive_record(argument, actual ? actual->timestamp_ms : 0));
    return expect_text("record", directive_text(expected), actual ? directive_text(*actual) : "none", true);
  }

  Status expect_end(std::string_view argument) {
    TRY_ASSIGN(const ast::Expression name, parse_expression(argument));
    TRY_ASSIGN(const SourcePtr source, sandbox_.environment().catalog.source({name.text}));
    const auto extra = sandbox_.consume(source->topic);
    return extra ? expect_text("record", "none", directive_text(*extra), true) : Status();
  }

  Status add_schema(std::string_view argument) {
    const std::string subject(trim(take_until(argument, '|')));
    const std::optional<serde::Format> format = serde::format_from_name(trim(take_until(argument, '|')));
    if (!format) return refusal({}, "Write --@schema: SUBJECT | AVRO, PROTOBUF or JSON | TEXT.");
    TRY(sandbox_.environment().schemas->add({subject, *format, std::string(trim(argument))}));
    return {};
  }

  Status print(std::string_view title) {
    printed_ += fmt::format("--@print: {}\n", title);
    for (const auto& entry : sandbox_.environment().catalog.sources) {
      TRY_ASSIGN(const std::string text, definition_text(*entry.second, sandbox_.environment()));
      printed_ += text + '\n';
    }
    for (const auto& [schema, known] : sandbox_.schemas().versions()) {
      printed_ += fmt::format("schema | {} | {} | {} | {}\n", known.id, schema.subject,
                              serde::format_name(schema.format),
                              directive_text(Bytes(schema.text.begin(), schema.text.end())));
    }
    for (const streams::TestRecord& written : sandbox_.records()) {
      if (!written.topic.empty()) printed_ += fmt::format("record | {}\n", directive_text(written));
    }
    for (const std::string& row : sandbox_.take_rows()) printed_ += fmt::format("row | {}\n", row);
    for (const std::string& line : sandbox_.take_problems()) printed_ += fmt::format("logged | {}\n", line);
    return {};
  }

  const std::string& path_;
  Sandbox sandbox_;
  Variables variables_;
  std::string printed_;
};

}  // namespace

std::vector<TestOutcome> run_test_file(const std::string& path, std::string_view text,
                                       const FunctionRegistry& functions) {
  const std::vector<TestStep> steps = read_test_steps(text);
  const auto next_test = [&](auto from) {
    return std::ranges::find(from, steps.end(), "test", &TestStep::name);
  };
  const auto setup_end = next_test(steps.begin());
  if (setup_end == steps.end()) return {TestRun(path, functions).run(path, steps)};
  std::vector<TestOutcome> outcomes;
  for (auto test = setup_end; test != steps.end(); test = next_test(test + 1)) {
    std::vector<TestStep> own(steps.begin(), setup_end);
    own.insert(own.end(), test + 1, next_test(test + 1));
    outcomes.push_back(TestRun(path, functions).run(std::string(test->argument), own));
  }
  return outcomes;
}

}  // namespace millrace::sql
