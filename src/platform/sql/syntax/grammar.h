// The rules of the grammar, by recursive descent. Each leaves its errors in the reader. Code outside of this
// folder uses parser.h.
#pragma once

#include "platform/sql/syntax/token_reader.h"

namespace millrace::sql::grammar {

ast::Type read_type(TokenReader& in, int depth = 1);
ast::Expression read_expression(TokenReader& in);
/// One or more, separated by commas.
std::vector<ast::Expression> read_expressions(TokenReader& in);
ast::Query read_query(TokenReader& in);
/// Up to the semicolon.
ast::Statement read_statement(TokenReader& in);

}  // namespace millrace::sql::grammar
