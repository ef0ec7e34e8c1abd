// Hides fields of records from onlookers. A user with Read can still see them with any other client.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"

namespace re2 {
class RE2;
}

namespace millrace::search {

/// The hidden fields of one topic.
struct Mask {
  /// Names in upper case, from the top; "*" is any name. A path passes through arrays.
  std::vector<std::vector<std::string>> paths;

  /// Whether the path ROWKEY hides the whole key.
  bool hides_key() const;
  /// Appends `json` with "***" for the value of each hidden field. All other text stays as it is.
  /// `json` must be valid, and nested no deeper than serde::kValueDepthMax.
  void apply(std::string_view json, std::string& out) const;
};

class Masks {
 public:
  /// From the keys NAME.topics and NAME.fields. Error: invalid_config.
  static Result<Masks> read(const std::map<std::string, std::string, std::less<>>& keys);

  bool empty() const { return rules_.empty(); }
  /// The fields of all rules whose expression matches the whole name; nullopt if there is no such rule.
  std::optional<Mask> of(const std::string& topic) const;

 private:
  std::vector<std::pair<std::shared_ptr<const re2::RE2>, Mask>> rules_;
};

}  // namespace millrace::search
