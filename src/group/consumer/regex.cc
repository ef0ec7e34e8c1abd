#include "group/consumer/regex.h"

#include <re2/re2.h>

namespace millrace::group {

Result<Regex> Regex::compile(std::string_view pattern) {
  constexpr size_t kPatternBytesMax = 16'384;
  constexpr int64_t kMemoryBytesMax = 1 << 20;
  if (pattern.size() > kPatternBytesMax)
    return Error(ErrorCode::invalid_regular_expression, "The regular expression is too long.");
  re2::RE2::Options options;
  options.set_log_errors(false);
  options.set_never_capture(true);
  options.set_max_mem(kMemoryBytesMax);
  auto compiled = std::make_shared<const re2::RE2>(std::string(pattern), options);
  if (!compiled->ok())
    return Error(ErrorCode::invalid_regular_expression, "Invalid regular expression: " + compiled->error());
  return Regex(std::move(compiled));
}

bool Regex::matches(std::string_view text) const {
  return re2::RE2::FullMatch(re2::StringPiece(text.data(), text.size()), *compiled_);
}

}  // namespace millrace::group
