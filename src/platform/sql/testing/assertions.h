// The ASSERT statements of test files. A failed assertion is an error that says what was found.
#pragma once

#include "platform/sql/testing/sandbox.h"

namespace millrace::sql {

/// ASSERT VALUES and ASSERT NULL VALUES: compares the listed columns with the next record of the source.
Status assert_next_record(const ast::Statement& statement, Sandbox& sandbox);
/// ASSERT STREAM and ASSERT TABLE: compares the columns, if any are listed, and the listed properties.
Status assert_definition(const ast::Statement& statement, const Environment& environment);
/// "stream | NAME | COLUMNS | PROPERTY=VALUE | ...": all that assert_definition() can compare.
Result<std::string> definition_text(const Source& source, const Environment& environment);

}  // namespace millrace::sql
