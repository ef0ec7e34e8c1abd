// Cuts JSON text into pieces without parsing it, so that numbers keep their digits and objects their repeated members.
// Nothing here validates. Any text is safe, but the pieces of an invalid one can be anything.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace millrace::serde {

/// The size of the number (RFC 8259, section 6) at the start of `text`; 0 if there is none.
size_t json_number_size(std::string_view text);
/// The size of the string that `text` begins with, with its quotes; the size of `text` if the string has no end.
size_t json_string_size(std::string_view text);

/// Removes white space and then a string, a number, a word or a punctuation mark. Empty at the end.
std::string_view take_json_token(std::string_view& json);
/// Appends `json` without white space and needless escapes.
void append_compact_json(std::string_view json, std::string& out);

/// The texts of the members of an object, with their quoted names, or of the items of an array. Other text has none.
class JsonChildren {
 public:
  explicit JsonChildren(std::string_view json);

  /// False at the end, and if the text is broken.
  bool next(std::string_view& name, std::string_view& text);
  /// Whether next() has reached the closing bracket, and nothing follows that.
  bool complete() const { return complete_; }

 private:
  std::string_view rest_;
  bool is_object_ = false;
  bool complete_ = false;
};

/// The text of the last member whose name is written as `name` is, without escapes. Empty if there is none.
std::string_view json_member_text(std::string_view object, std::string_view name);

}  // namespace millrace::serde
