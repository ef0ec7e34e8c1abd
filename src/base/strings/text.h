// Small operations on text.
#pragma once

#include <charconv>
#include <concepts>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace millrace {

/// `text` without white space at its ends.
std::string_view trim(std::string_view text);
/// The trimmed items between commas, without the empty ones.
std::vector<std::string_view> split_list(std::string_view text);
/// Returns the text before the first `separator` (all of it if there is none) and removes both from `text`.
std::string_view take_until(std::string_view& text, char separator);
/// Removes `prefix` from `text`. False if the text does not start with it.
bool take_prefix(std::string_view& text, std::string_view prefix);
/// These change only ASCII letters, whatever the locale is.
std::string lower_case(std::string_view text);
std::string upper_case(std::string_view text);
/// Makes a name from outside fit for a table or a metric label. Valid UTF-8 of up to 256 bytes is unchanged;
/// any other name is replaced by its first characters and its checksum.
std::string bounded_text(std::string_view text);

/// The number that all of `text` is, if it lies between `least` and `most`, both included. Blanks, a plus sign and
/// a prefix such as "0x" are refused, and so is a minus sign for an unsigned type.
template <std::integral T = int64_t>
std::optional<T> parse_integer(std::string_view text,
                               std::type_identity_t<T> least = std::numeric_limits<T>::min(),
                               std::type_identity_t<T> most = std::numeric_limits<T>::max(), int base = 10) {
  T number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number, base);
  if (error != std::errc() || end != text.data() + text.size() || number < least || number > most)
    return std::nullopt;
  return number;
}

/// The number that all of `text` is, by the rules of std::from_chars(); nullopt also if it is out of range.
template <std::floating_point T = double>
std::optional<T> parse_real(std::string_view text) {
  T number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number;
}

}  // namespace millrace
