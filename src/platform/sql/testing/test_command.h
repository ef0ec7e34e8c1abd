// `millrace sql test`: runs files of statements and assertions without a broker. See docs/guides/sql-testing.md.
#pragma once

#include <string>
#include <vector>

namespace millrace::sql {

/// `paths` are files, or directories with *.sql files. `extension_dir` has user functions and can be empty.
/// Prints the failures and a summary. Returns the exit status: 0 if there are tests and all of them pass.
int run_sql_tests(const std::vector<std::string>& paths, const std::string& extension_dir);

}  // namespace millrace::sql
