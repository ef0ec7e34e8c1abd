// Small operations on text.
#pragma once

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

}  // namespace millrace
