#include "platform/sql/testing/test_command.h"

#include <fmt/core.h>

#include <algorithm>
#include <filesystem>

#include "io/text_file.h"
#include "platform/sql/functions/registry.h"
#include "platform/sql/functions/user_functions.h"
#include "platform/sql/testing/test_file.h"

namespace millrace::sql {
namespace {

std::vector<std::string> test_files_at(const std::string& path) {
  std::vector<std::string> files;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(path, error), end; !error && entry != end;
       entry.increment(error)) {
    if (entry->path().extension() == ".sql") files.push_back(entry->path().string());
  }
  if (error) return {path};
  std::ranges::sort(files);
  return files;
}

}  // namespace

int run_sql_tests(const std::vector<std::string>& paths, const std::string& extension_dir) {
  FunctionRegistry functions;
  if (const Status loaded = extension_dir.empty() ? Status() : load_user_functions(extension_dir, functions);
      !loaded) {
    fmt::print(stderr, "{}\n", loaded.error().message);
    return 1;
  }
  size_t passed = 0;
  size_t failed = 0;
  for (const std::string& path : paths) {
    for (const std::string& file : test_files_at(path)) {
      const Result<std::string> text = io::read_text_file(file);
      for (const TestOutcome& outcome : text ? run_test_file(file, *text, functions)
                                             : std::vector{TestOutcome{file, text.error().message}}) {
        fmt::print("{}", outcome.printed);
        ++(outcome.failure.empty() ? passed : failed);
        if (!outcome.failure.empty()) fmt::print("FAILED {}\n{}\n\n", outcome.name, outcome.failure);
      }
    }
  }
  fmt::print("{} passed, {} failed\n", passed, failed);
  return passed > 0 && failed == 0 ? 0 : 1;
}

}  // namespace millrace::sql
