// One row of a table of options. A service reads its keys through its table (options.h), and scripts/dev/generate_docs
// writes the reference page from it. Tables are constants in headers, so tools use them without linking a service.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace millrace::service {

enum class OptionType : uint8_t {
  text,
  number,  ///< a decimal integer from `min` to `max`
  flag,    ///< true or false, in any case
  choice,  ///< one of `allowed`, in any case
};

struct Option {
  /// A name that ends with '*' stands for all keys that begin so. The table does not check their values.
  std::string_view name;
  OptionType type = OptionType::text;
  std::string_view default_value{};  ///< if empty, `doc` says what applies without the key
  int64_t min = 0;
  int64_t max = INT32_MAX;
  std::string_view allowed{};     ///< separated by commas
  std::string_view older_name{};  ///< is read if `name` is not set
  bool required = false;
  bool secret = false;  ///< no message repeats the value
  /// The role of another service. If the same process has started it, its URL is the default.
  std::string_view url_of{};
  /// Beside a broker, the default is this folder in the first of log.dirs.
  std::string_view data_folder{};
  bool topic = false;      ///< names the topic of a source connector
  bool address = false;    ///< of a connector's server: validation reports a failed connection at this key
  std::string_view doc{};  ///< Markdown; links are relative to docs/reference/
};

using OptionTable = std::span<const Option>;

/// Null if no row has exactly this name.
constexpr const Option* find_option(OptionTable table, std::string_view name) {
  for (const Option& option : table) {
    if (option.name == name) return &option;
  }
  return nullptr;
}

}  // namespace millrace::service
