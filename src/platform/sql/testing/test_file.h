// Test files: statements, and directives in comments that start with --@. See docs/guides/sql-testing.md.
#pragma once

#include <string>
#include <vector>

namespace millrace::sql {

class FunctionRegistry;

struct TestOutcome {
  std::string name{};
  std::string failure{};  ///< "PATH:LINE: what was wrong"; empty if the test has passed
  std::string printed{};  ///< by --@print
};

/// Runs each test of `text` in a new Sandbox. RUN SCRIPT looks beside `path`, then in the working directory.
std::vector<TestOutcome> run_test_file(const std::string& path, std::string_view text,
                                       const FunctionRegistry& functions);

}  // namespace millrace::sql
