// Runs the tables in tests/sql/expressions (see the README there) and checks docs/reference/sql-functions.md.
#include <filesystem>
#include <fstream>
#include <set>
#include <sstream>

#include "base/strings/text.h"
#include "unit/sql/expression_rig.h"

namespace millrace::sql {
namespace {

/// Removes `mark` and the text after it from `line`, and returns that text.
std::string_view take_clause(std::string_view& line, std::string_view mark) {
  const size_t at = line.find(mark);
  return at == line.npos ? "" : trim(std::exchange(line, line.substr(0, at)).substr(at + mark.size()));
}

class ExpressionTables {
 public:
  void run_file(const std::filesystem::path& path) {
    std::ifstream file(path);
    REQUIRE(file.is_open());
    int number = 0;
    for (std::string line; std::getline(file, line);) {
      INFO(path.filename().string() << ':' << ++number << ": " << line);
      if (!line.empty() && line[0] != '#') run_line(line);
    }
  }

  void check_coverage() {
    for (const auto& entry : rig_.functions.all()) {
      if (!tested_.contains(entry.first)) FAIL_CHECK(entry.first << " has no case with a result");
    }
  }

 private:
  void run_line(std::string_view line) {
    if (take_prefix(line, "let ")) {
      const std::string_view value = take_clause(line, " = ");
      rig_.let(upper_case(line), value);
      return;
    }
    std::string_view expected = take_clause(line, " ==> ");
    const std::string_view rows = take_clause(line, " OVER "), type = take_clause(line, " INTO ");
    const ast::Expression syntax = rig_.parse(line);
    const std::string actual =
        rows.empty() ? rig_.outcome(compile_case(syntax, type)) : aggregate(syntax, rows);
    if (expected.starts_with("fails: ") || expected.starts_with("refused: ")) {
      CHECK_THAT(actual, Catch::Matchers::StartsWith(std::string(take_until(expected, ' '))));
      if (!actual.contains(expected)) FAIL_CHECK(actual);
    } else {
      CHECK(std::string(trim(actual)) == std::string(expected));
      note_calls(syntax);
    }
  }

  Result<Expression> compile_case(const ast::Expression& syntax, std::string_view type) {
    if (!type.empty()) return compile_as(syntax, *resolve_type(*parse_type(type)), rig_.scope);
    const Function* function =
        syntax.kind == ast::ExpressionKind::call ? rig_.functions.find(syntax.text) : nullptr;
    if (function != nullptr && function->kind == FunctionKind::table)
      return compile_table_function(syntax, rig_.scope);
    return compile(syntax, rig_.scope);
  }

  std::string aggregate(const ast::Expression& syntax, std::string_view rows_text) {
    const auto rows = rig_.let("X", rows_text).items();
    rig_.set_column("X", rig_.columns["X"].type.element(), {});
    auto call = compile_aggregate(syntax, rig_.scope);
    if (!call) return "refused: " + call.error().message;
    Arena arena;
    const auto fold = [&](Value state, size_t first, size_t end, bool undo = false) {
      for (size_t i = first; i < end; ++i) {
        const size_t place = undo ? end - 1 - (i - first) : i;
        rig_.row.back() = rows[place];
        RowContext context(rig_.row, arena);
        context.offset = static_cast<int64_t>(place);
        state = *(undo ? call->undo(state, context) : call->add(state, context));
      }
      CHECK(rig_.has_type(state, call->state_type()));
      return state;
    };
    RowContext no_row({}, arena);
    const auto result_of = [&](Value state) {
      return rig_.outcome(call->type(), call->result(state, no_row));
    };
    // A sum that has lost all its values is zero. The planner counts the values, and makes it NULL.
    const auto undone_to = [&](Value state, Value expected) {
      if (syntax.text.starts_with("SUM") && result_of(expected).ends_with(": null")) return;
      CHECK(result_of(state) == result_of(expected));
    };
    const Value all = fold({}, 0, rows.size());
    const size_t step = rows.size() > 10 ? rows.size() / 2 : 1;
    for (size_t split = step; split < rows.size(); split += step) {
      CAPTURE(split);
      const Value head = fold({}, 0, split);
      CHECK(result_of(*call->merge(head, fold({}, split, rows.size()), no_row)) == result_of(all));
      if (call->can_undo()) undone_to(fold(all, split, rows.size(), true), head);
    }
    if (call->can_undo()) undone_to(fold(all, 0, rows.size(), true), {});
    return result_of(all);
  }

  void note_calls(const ast::Expression& syntax) {
    if (syntax.kind == ast::ExpressionKind::call) tested_.insert(syntax.text);
    for (const ast::Expression& operand : syntax.operands) note_calls(operand);
  }

  ExpressionRig rig_;
  std::set<std::string> tested_;
};

std::string function_reference() {
  const FunctionRegistry registry;
  std::map<std::string, std::string> sections;
  for (const auto& [name, function] : registry.all()) {
    std::string forms;
    for (const Overload& overload : function.overloads)
      forms += fmt::format("{}`{}{}`", forms.empty() ? "" : "<br>", name, overload.signature.to_string());
    const bool undo = function.overloads[0].implementation.steps.undo != nullptr;
    sections[function.category] +=
        fmt::format("| {} | {}{} |\n", forms, function.description, undo ? " Also for tables." : "");
  }
  std::string text;
  for (const auto& [category, rows] : sections)
    text += fmt::format("\n### {}\n\n| function | result |\n|---|---|\n{}", category, rows);
  return text;
}

}  // namespace

TEST_CASE("expression tables give their results and cover every function") {
  ExpressionTables tables;
  if (const char* only = std::getenv("EXPRESSION_TABLE")) return tables.run_file(only);
  for (const auto& entry :
       std::filesystem::directory_iterator(MILLRACE_SOURCE_DIR "/tests/sql/expressions")) {
    if (entry.path().extension() == ".txt") tables.run_file(entry.path());
  }
  tables.check_coverage();
}

TEST_CASE("the function reference agrees with the registry") {
  constexpr std::string_view kMark = "<!-- The rest is generated; see tests/sql/expressions/README.md. -->\n";
  const char* target = std::getenv("WRITE_REFERENCE");
  std::ostringstream content;
  content << std::ifstream(target != nullptr ? target
                                             : MILLRACE_SOURCE_DIR "/docs/reference/sql-functions.md")
                 .rdbuf();
  const std::string page = content.str();
  REQUIRE(page.contains(kMark));
  const std::string wanted = page.substr(0, page.find(kMark) + kMark.size()).append(function_reference());
  if (target != nullptr) {
    std::ofstream(target) << wanted;
  } else if (page != wanted) {
    FAIL("run this test with WRITE_REFERENCE=docs/reference/sql-functions.md");
  }
}

}  // namespace millrace::sql
