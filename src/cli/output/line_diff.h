// The difference between two texts, for people.
#pragma once

#include <string>
#include <string_view>

namespace millrace::cli {

/// Removed lines begin with "- " and added lines with "+ ". Each change has two lines of context, and "..."
/// stands for other lines between changes. Empty if the texts are equal.
std::string line_diff(std::string_view before, std::string_view after);

}  // namespace millrace::cli
