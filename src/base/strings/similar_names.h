// "Did you mean", for commands, options, keys and topics.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace millrace {

/// At most three of `names`: those that are the fewest typing mistakes away from `word`. If none is close, those that
/// contain the word or are its end.
std::vector<std::string> similar_names(std::string_view word, const std::vector<std::string>& names);
/// "; did you mean a or b?", or nothing if there is no name.
std::string did_you_mean(const std::vector<std::string>& names);

}  // namespace millrace
