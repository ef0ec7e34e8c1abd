// Debezium's include and exclude lists.
#pragma once

#include "platform/connect/api/plugin.h"

namespace re2 {
class RE2;
}

namespace millrace::connectors::cdc {

/// Regular expressions that must match a whole name, in any case.
class NamePatterns {
 public:
  /// Commas separate the expressions, except inside brackets or after a backslash. Error: wrong_setting(key).
  static Result<NamePatterns> parse(std::string_view key, std::string_view list);

  bool empty() const { return patterns_.empty(); }
  /// The index of the first expression that matches.
  std::optional<size_t> find(std::string_view name) const;
  bool matches(std::string_view name) const { return find(name).has_value(); }
  /// Whether an expression is just this name.
  bool names_plainly(std::string_view name) const;
  /// Each expression alone.
  std::vector<NamePatterns> entries() const;
  std::string text() const;

 private:
  std::vector<std::shared_ptr<const re2::RE2>> patterns_;
};

struct NameFilter {
  /// From the keys `NOUN.include.list` and `NOUN.exclude.list`, of which only one may be set.
  static Result<NameFilter> read(const service::Options& options, std::string_view noun);

  bool admits(std::string_view name) const {
    return included.empty() ? !excluded.matches(name) : included.matches(name);
  }

  NamePatterns included;
  NamePatterns excluded;
};

}  // namespace millrace::connectors::cdc
