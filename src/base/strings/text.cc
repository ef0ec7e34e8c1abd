#include "base/strings/text.h"

#include <fmt/core.h>

#include <algorithm>

#include "base/binary/crc32c.h"
#include "base/strings/utf8.h"

namespace millrace {

std::string_view trim(std::string_view text) {
  constexpr std::string_view kSpace = " \t\r\n\f\v";
  const size_t first = text.find_first_not_of(kSpace);
  if (first == std::string_view::npos) return {};
  return text.substr(first, text.find_last_not_of(kSpace) - first + 1);
}

std::vector<std::string_view> split_list(std::string_view text) {
  std::vector<std::string_view> items;
  while (!text.empty()) {
    const std::string_view item = trim(take_until(text, ','));
    if (!item.empty()) items.push_back(item);
  }
  return items;
}

std::string_view take_until(std::string_view& text, char separator) {
  const std::string_view field = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(text.size(), field.size() + 1));
  return field;
}

bool take_prefix(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix)) return false;
  text.remove_prefix(prefix.size());
  return true;
}

std::string lower_case(std::string_view text) {
  std::string out(text);
  for (char& c : out) {
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  }
  return out;
}

std::string upper_case(std::string_view text) {
  std::string out(text);
  for (char& c : out) {
    if (c >= 'a' && c <= 'z') c = static_cast<char>(c - 'a' + 'A');
  }
  return out;
}

std::string bounded_text(std::string_view text) {
  constexpr size_t kUnchangedMax = 256;
  if (text.size() <= kUnchangedMax && is_utf8(as_bytes(text))) return std::string(text);
  std::string first(text.substr(0, kUnchangedMax / 2));
  std::replace_if(first.begin(), first.end(), [](char c) { return c < ' ' || c > '~'; }, '?');
  return fmt::format("{}~{:08x}", first, crc32c(as_bytes(text)));
}

}  // namespace millrace
