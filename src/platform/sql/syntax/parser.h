// From text to syntax trees. Any input is safe. Errors are those of error_at().
#pragma once

#include <map>

#include "base/result.h"
#include "platform/sql/syntax/ast.h"

namespace millrace::sql {

/// Limits of one statement, after its variables are replaced.
inline constexpr size_t kStatementBytesMax = 1 << 20;
inline constexpr size_t kStatementTokensMax = 50'000;

struct LessIgnoringCase {
  using is_transparent = void;
  bool operator()(std::string_view a, std::string_view b) const;
};

/// The values of DEFINE by name.
using Variables = std::map<std::string, std::string, LessIgnoringCase>;

/// One statement of a script, as a view into it: from its first token to its semicolon.
struct StatementText {
  std::string_view text{};
  Position start{1, 1};
  bool terminated = false;  ///< false if the script ended before the semicolon
};

/// Cuts a script at the semicolons outside of quotes and comments. Empty statements are left out.
std::vector<StatementText> split_statements(std::string_view script);

/// Parses exactly one statement; the semicolon is optional. Unless `variables` is null, ${name} is replaced
/// first: inside quotes by any text, elsewhere by one name or literal, so a value cannot add clauses.
Result<ast::Statement> parse_statement(const StatementText& source, const Variables* variables = nullptr);
Result<ast::Statement> parse_statement(std::string_view text, const Variables* variables = nullptr);

/// Parses all statements, at most 10,000 with 250,000 tokens and 8 MiB. The script's DEFINE and UNDEFINE
/// apply to its later statements; `variables` is not changed.
Result<std::vector<ast::Statement>> parse_script(std::string_view script,
                                                 const Variables* variables = nullptr);

Result<ast::Expression> parse_expression(std::string_view text);
Result<ast::Type> parse_type(std::string_view text);
/// "10 SECONDS" in milliseconds, as in WINDOW_SIZE.
Result<int64_t> parse_duration(std::string_view text);

}  // namespace millrace::sql
