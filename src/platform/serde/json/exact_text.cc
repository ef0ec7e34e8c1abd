#include "platform/serde/json/exact_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "base/bytes.h"
#include "base/strings/json_string.h"
#include "base/strings/text.h"
#include "base/strings/utf8.h"
#include "platform/serde/json/tokens.h"

namespace millrace::serde {
namespace {

/// The character of an escape that append_json_string() writes with one letter; 0 for other letters.
char shortly_escaped(char letter) {
  constexpr std::string_view kLetters = "\"\\bfnrt";
  for (size_t i = 0; i < kLetters.size(); ++i) {
    if (kLetters[i] == letter) return "\"\\\b\f\n\r\t"[i];
  }
  return 0;
}

/// Copies valid JSON in one pass. It reports no errors, and gives up at anything rare, such as equal keys: after
/// `false` the caller builds the document.
class ExactCopy {
 public:
  ExactCopy(std::string_view text, const JsonLimits& limits, std::string& out)
      : at_(text.data()),
        end_(text.data() + text.size()),
        copied_(at_),
        values_left_(std::min(limits.values_max, limits.members_max)),
        out_(out) {}

  bool document(size_t depth_max) {
    if (!value(depth_max)) return false;
    skip_blanks();
    flush(at_);
    return at_ == end_;
  }

 private:
  std::string_view rest() const { return {at_, end_}; }

  /// The text is copied in long runs, which end where the result differs from it.
  void flush(const char* until) { out_.append(copied_, static_cast<size_t>(until - copied_)); }

  void skip_blanks() {
    if (at_ == end_ || *at_ > ' ') return;
    flush(at_);
    while (at_ != end_ && (*at_ == ' ' || *at_ == '\n' || *at_ == '\r' || *at_ == '\t')) ++at_;
    copied_ = at_;
  }

  bool take(char wanted) {
    skip_blanks();
    if (at_ == end_ || *at_ != wanted) return false;
    ++at_;
    return true;
  }

  bool value(size_t depth_left) {
    if (values_left_-- == 0) return false;
    skip_blanks();
    if (at_ == end_) return false;
    switch (*at_++) {
      case '"':
        return !string().empty();
      case '{':
        return depth_left > 0 && object(depth_left - 1);
      case '[':
        return depth_left > 0 && array(depth_left - 1);
      case 'n':
        return take_rest("ull");
      case 't':
        return take_rest("rue");
      case 'f':
        return take_rest("alse");
      default:
        --at_;
        return number();
    }
  }

  bool take_rest(std::string_view letters) {
    if (!rest().starts_with(letters)) return false;
    at_ += letters.size();
    return true;
  }

  bool number() {
    const std::string_view text(at_, json_number_size(rest()));
    at_ += text.size();
    // The parser turns -0 into 0, and refuses what is too large for a double.
    const bool is_small = text.size() < 300 && std::ranges::none_of(text, [](char c) { return c > '9'; });
    return !text.empty() && text != "-0" && (is_small || parse_real(text));
  }

  bool array(size_t depth_left) {
    if (take(']')) return true;
    while (value(depth_left)) {
      if (!take(',')) return take(']');
    }
    return false;
  }

  bool object(size_t depth_left) {
    if (take('}')) return true;
    const size_t first = names_.size();
    for (bool more = true; more; more = take(',')) {
      const std::string_view name = take('"') ? string() : "";
      names_.push_back(std::hash<std::string_view>()(name));
      if (name.empty() || !take(':') || !value(depth_left)) return false;
    }
    std::sort(names_.begin() + first, names_.end());
    const bool is_distinct = std::adjacent_find(names_.begin() + first, names_.end()) == names_.end();
    names_.resize(first);
    return is_distinct && take('}');
  }

  /// After the opening quote. Returns the string as it is written, with its quotes; empty if it is invalid.
  std::string_view string() {
    const char* const start = at_ - 1;
    const char* at = at_;
    bool is_kept = true;
    for (; at != end_ && *at != '"'; ++at) {
      if (static_cast<uint8_t>(*at) < ' ') return {};
      if (*at != '\\') continue;
      if (++at == end_) return {};
      is_kept = is_kept && shortly_escaped(*at) != 0;
    }
    if (at == end_) return {};
    at_ = at + 1;
    if (is_kept) return {start, at_};
    std::string content;
    if (!append_unquoted_json({start, at_}, content)) return {};
    flush(start);
    copied_ = at_;
    const size_t written = out_.size();
    append_json_string(content, out_);
    return std::string_view(out_).substr(written);
  }

  const char* at_;
  const char* const end_;
  const char* copied_;
  size_t values_left_;
  std::string& out_;
  fmt::basic_memory_buffer<size_t, 256> names_;  // the hashes of the names in the unfinished objects
};

}  // namespace

Status append_exact_json(std::string_view text, std::string& out, const JsonLimits& limits) {
  const size_t start = out.size();
  if (text.size() <= limits.bytes_max && is_utf8(as_bytes(text)) &&
      ExactCopy(text, limits, out).document(limits.depth_max))
    return {};
  out.resize(start);
  TRY_ASSIGN(const Json document, parse_exact(text, limits));
  out += dump_exact(document);
  return {};
}

bool append_unquoted_json(std::string_view quoted, std::string& out) {
  std::string_view rest = quoted.substr(1, quoted.size() - 2);
  for (size_t escape = rest.find('\\'); escape != rest.npos; escape = rest.find('\\')) {
    out += rest.substr(0, escape);
    rest.remove_prefix(escape);
    if (rest.size() < 2) return false;
    if (const char plain = rest[1] == '/' ? '/' : shortly_escaped(rest[1]); plain != 0) {
      out += plain;
      rest.remove_prefix(2);
      continue;
    }
    const std::optional<char32_t> code = take_unicode_escape(rest);
    if (!code || (*code >= 0xd800 && *code <= 0xdfff)) return false;
    append_code_point(*code, out);
  }
  out += rest;
  return true;
}

}  // namespace millrace::serde
