// Generates text from the schema model: C++ types and codecs, the API table, random messages for the tests,
// JSON for scripts/check/messages.
#pragma once

#include <string>
#include <vector>

#include "wire/msgc_schema.h"

namespace millrace::msgc {

std::string emit_header(const File& file);
std::string emit_source(const File& file);
std::string emit_api_key(const std::vector<File>& files);
std::string emit_api_table(const std::vector<File>& files);
/// Code that fills the file's types with random values, for the round-trip tests and the fuzzer.
std::string emit_cases(const File& file);
std::string emit_case_registry(const std::vector<File>& files);
std::string emit_json(const std::vector<File>& files);

/// Lines of C++ with indentation.
class Text {
 public:
  void line(const std::string& s) {
    if (!s.empty() && s[0] == '}') --depth_;
    if (!s.empty()) out_.append(2 * static_cast<size_t>(depth_), ' ');
    out_ += s;
    out_ += '\n';
    if (!s.empty() && s.back() == '{') ++depth_;
  }
  /// Adds the text unchanged, without indentation.
  void raw(const std::string& s) { out_ += s + '\n'; }
  std::string take() { return std::move(out_); }

 private:
  std::string out_;
  int depth_ = 0;
};

/// A C++ condition for `versions`, e.g. "version >= 3 && version <= 7"; empty if `versions` covers `all`.
std::string version_condition(const Range& versions, const Range& all);
/// The C++ type, e.g. std::vector<TopicProduceData>; struct names get the prefix `scope`
/// ("ProduceRequest::").
std::string cpp_type(const Field& field, const std::string& scope, bool with_optional = true);

}  // namespace millrace::msgc
