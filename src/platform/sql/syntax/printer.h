// From syntax trees to SQL. Parsing the result gives the same tree.
#pragma once

#include "platform/sql/syntax/ast.h"

namespace millrace::sql {

/// With the semicolon. The clauses of a query are on separate lines.
std::string to_sql(const ast::Statement& statement);
std::string to_sql(const ast::Query& query);
std::string to_sql(const ast::Expression& expression);
std::string to_sql(const ast::Type& type);

/// Statement::text for answers and logs: the properties of a connector, and values that SET gives to
/// passwords and similar settings, are replaced by '[hidden]'.
std::string text_without_secrets(const ast::Statement& statement);
/// Whether the text contains "password", "secret" or a similar word, in any case.
bool mentions_secret(std::string_view text);

/// The name, in backquotes if it needs them.
std::string quote_name(std::string_view name);
/// A string literal.
std::string quote_string(std::string_view text);
/// "90 SECONDS", in the largest unit that divides the duration.
std::string duration_to_sql(int64_t duration_ms);

}  // namespace millrace::sql
