#include "security/sasl/jaas.h"

#include <algorithm>

#include "base/strings/text.h"

namespace millrace::security {
namespace {

class JaasReader {
 public:
  explicit JaasReader(std::string_view text) : rest_(text), size_(text.size()) {}

  bool at_end() {
    skip_blanks();
    return rest_.empty();
  }
  bool take(std::string_view symbol) { return !at_end() && take_prefix(rest_, symbol); }

  /// A bare or quoted word.
  Result<std::string> word() {
    if (take("\"")) return quoted('"');
    if (take("'")) return quoted('\'');
    const std::string_view bare = rest_.substr(0, rest_.find_first_of(" \t\r\n=;{}\"'"));
    if (bare.empty()) return expected("a word");
    rest_.remove_prefix(bare.size());
    return std::string(bare);
  }

  /// What follows a class name: the control flag, the options and a semicolon.
  Result<JaasOptions> options() {
    TRY(word());
    JaasOptions found;
    while (!take(";")) {
      if (at_end()) return expected("';'");
      TRY_ASSIGN(const std::string key, word());
      if (!take("=")) return expected("'='");
      TRY_ASSIGN(found[key], word());
    }
    return found;
  }

  Error expected(const std::string& what) const {
    return Error(ErrorCode::invalid_config, "JAAS configuration: expected " + what + " at character " +
                                                std::to_string(size_ - rest_.size() + 1));
  }

 private:
  void skip_blanks() {
    for (;;) {
      rest_.remove_prefix(std::min(rest_.size(), rest_.find_first_not_of(" \t\r\n")));
      if (take_prefix(rest_, "//")) {
        take_until(rest_, '\n');
      } else if (take_prefix(rest_, "/*")) {
        while (!rest_.empty() && !take_prefix(rest_, "*/")) rest_.remove_prefix(1);
      } else {
        return;
      }
    }
  }

  Result<std::string> quoted(char quote) {
    constexpr std::string_view kLetters = "abfnrtv";
    std::string out;
    for (size_t i = 0; i < rest_.size(); ++i) {
      char c = rest_[i];
      if (c == quote) {
        rest_.remove_prefix(i + 1);
        return out;
      }
      if (c == '\\' && i + 1 < rest_.size()) {
        c = rest_[++i];
        if (const size_t at = kLetters.find(c); at != std::string_view::npos) c = "\a\b\f\n\r\t\v"[at];
      }
      out += c;
    }
    return expected("the end of the quoted text that begins");
  }

  std::string_view rest_;
  const size_t size_;
};

}  // namespace

Result<JaasOptions> parse_jaas(std::string_view text) {
  JaasReader reader(text);
  if (reader.at_end()) return JaasOptions{};
  TRY(reader.word());
  TRY_ASSIGN(JaasOptions options, reader.options());
  if (!reader.at_end()) return reader.expected("the end");
  return options;
}

Result<std::optional<JaasOptions>> parse_jaas_file(std::string_view text, std::string_view section,
                                                   std::string_view class_suffix) {
  JaasReader reader(text);
  while (!reader.at_end()) {
    TRY_ASSIGN(const std::string name, reader.word());
    if (!reader.take("{")) return reader.expected("'{'");
    while (!reader.take("}")) {
      TRY_ASSIGN(const std::string class_name, reader.word());
      TRY_ASSIGN(JaasOptions options, reader.options());
      if (name == section && class_name.ends_with(class_suffix)) return std::optional(std::move(options));
    }
    if (name == section) return std::optional(JaasOptions{});
    reader.take(";");
  }
  return std::optional<JaasOptions>();
}

}  // namespace millrace::security
