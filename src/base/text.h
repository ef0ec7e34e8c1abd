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
/// Makes a name from outside fit for a table or a metric label. Valid UTF-8 of up to 256 bytes is unchanged;
/// any other name is replaced by its first characters and its checksum.
std::string bounded_text(std::string_view text);

}  // namespace millrace
