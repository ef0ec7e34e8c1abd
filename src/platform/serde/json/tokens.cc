#include "platform/serde/json/tokens.h"

#include <bit>

#include "base/binary/short_bytes.h"
#include "base/strings/text.h"
#include "platform/serde/json/codec.h"

namespace millrace::serde {

size_t json_number_size(std::string_view text) {
  size_t at = 0;
  const auto take = [&](char first, char second = 0) {
    const bool found = at < text.size() && (text[at] == first || (second != 0 && text[at] == second));
    at += found ? 1 : 0;
    return found;
  };
  const auto digits = [&] {
    const size_t start = at;
    while (at < text.size() && text[at] >= '0' && text[at] <= '9') ++at;
    return at != start;
  };
  take('-');
  if ((!take('0') && !digits()) || (take('.') && !digits())) return 0;
  if (!take('e', 'E')) return at;
  take('+', '-');
  return digits() ? at : 0;
}

size_t json_string_size(std::string_view text) {
  size_t last = 1;
  // Eight bytes at a time. A subtraction that goes below 0 sets the highest bit of its byte.
  while (last + sizeof(uint64_t) <= text.size()) {
    static_assert(std::endian::native == std::endian::little);
    constexpr uint64_t kOnes = 0x0101010101010101;
    const auto word = load_native<uint64_t>(text.data() + last);
    const uint64_t special =
        (((word ^ kOnes * '"') - kOnes) | ((word ^ kOnes * '\\') - kOnes)) & ~word & kOnes * 0x80;
    last += static_cast<size_t>(std::countr_zero(special)) / 8;
    if (special == 0) continue;
    if (text[last] == '"') return last + 1;
    last += 2;
  }
  while (last < text.size() && text[last] != '"') last += text[last] == '\\' ? 2U : 1U;
  return std::min(last + 1, text.size());
}

std::string_view take_json_token(std::string_view& json) {
  const auto ends_word = [](char c) {
    return static_cast<uint8_t>(c) <= ' ' || c == '"' || c == ',' || c == ':' || c == '[' || c == ']' ||
           c == '{' || c == '}';
  };
  while (!json.empty() && static_cast<uint8_t>(json[0]) <= ' ') json.remove_prefix(1);
  if (json.empty()) return json;
  size_t size = json[0] == '"' ? json_string_size(json) : 1;
  if (!ends_word(json[0])) {
    while (size < json.size() && !ends_word(json[size])) ++size;
  }
  const std::string_view token = json.substr(0, size);
  json.remove_prefix(size);
  return token;
}

void append_compact_json(std::string_view json, std::string& out) {
  std::unique_ptr<Decoder> decoder;
  Arena arena;
  while (!json.empty()) {
    const std::string_view token = take_json_token(json);
    if (!token.contains('\\')) {
      out += token;
      continue;
    }
    if (!decoder) decoder = schemaless_json_decoder();
    const Result<Value> text = decoder->decode(as_bytes(token), arena);
    if (text.ok() && text->kind() == Kind::string) {
      append_json_string(text->as_string(), out);
    } else {
      out += token;
    }
  }
}

JsonChildren::JsonChildren(std::string_view json) : rest_(trim(json)), is_object_(rest_.starts_with('{')) {
  if (!take_prefix(rest_, is_object_ ? "{" : "[")) rest_ = {};
}

[[gnu::flatten]] bool JsonChildren::next(std::string_view& name, std::string_view& text) {
  size_t start = 0;
  name = {};
  for (size_t i = 0, depth = 0; i < rest_.size(); ++i) {
    const char c = rest_[i];
    if (c == '"') {
      i += json_string_size(rest_.substr(i)) - 1;
    } else if (c == '{' || c == '[') {
      ++depth;
    } else if (depth > 0) {
      if (c == '}' || c == ']') --depth;
    } else if (c == ':' && start == 0) {
      name = trim(rest_.substr(0, i));
      start = i + 1;
    } else if (c == ',' || c == (is_object_ ? '}' : ']')) {
      text = trim(rest_.substr(start, i - start));
      complete_ = c != ',' && i + 1 == rest_.size() && !text.empty();
      rest_ = c == ',' ? rest_.substr(i + 1) : std::string_view();
      return !text.empty() && (!is_object_ || name.size() >= 2);
    }
  }
  return false;
}

std::string_view json_member_text(std::string_view object, std::string_view name) {
  std::string_view found;
  JsonChildren members(object);
  for (std::string_view quoted, text; members.next(quoted, text);) {
    if (quoted.size() == name.size() + 2 && quoted.substr(1, name.size()) == name) found = text;
  }
  return found;
}

}  // namespace millrace::serde
