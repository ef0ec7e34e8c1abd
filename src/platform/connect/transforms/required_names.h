// A transform that hides or converts data by its name fails if a record lacks that name. Otherwise a misspelt, renamed or
// nested field would pass unchanged.
#pragma once

#include "base/strings/text.h"
#include "platform/connect/api/members.h"
#include "platform/connect/api/plugin.h"

namespace millrace::connect::transforms {

inline constexpr service::Option kOptionalNames{.name = "optional",
                                                .doc =
                                                    "Those of the listed names that a record may lack, "
                                                    "separated by commas, or `*` for all. A record that "
                                                    "lacks any other one fails the task."};

/// Whether a struct or an object in `datum`, at any depth, has a member with one of these names.
inline bool has_any_name(Datum datum, std::span<const std::string> names) {
  const Members members(datum);
  for (size_t i = 0; i < members.size(); ++i) {
    if (std::ranges::contains(names, members[i].name) || has_any_name(members[i].datum, names)) return true;
  }
  return false;
}

class RequiredNames {
 public:
  RequiredNames() = default;
  /// The names in the setting `key`, without those in kOptionalNames.
  RequiredNames(const service::Options& options, std::string_view key)
      : RequiredNames(options, key, options.list(key)) {}
  /// For a setting that is no plain list.
  RequiredNames(const service::Options& options, std::string_view key, std::vector<std::string> names)
      : key_(key), names_(std::move(names)) {
    const std::vector<std::string> optional = options.list(kOptionalNames.name);
    std::erase_if(names_, [&](const std::string& name) {
      return std::ranges::contains(optional, name) || std::ranges::contains(optional, "*");
    });
  }

  /// `has` gets a name. Error: wrong_setting(), so that errors.tolerance does not apply.
  template <class Has>
  Status check(std::string_view topic, Has has) const {
    for (const std::string& name : names_) {
      if (!has(name)) return missing(topic, name);
    }
    return {};
  }

 private:
  Error missing(std::string_view topic, std::string_view name) const {
    const std::string_view nested =
        key_ == "headers"
            ? ""
            : " Only top-level fields count, so a change event needs ExtractNewRecordState first.";
    return wrong_setting(
        key_, fmt::format(
                  "a record of topic {} has no '{}', so the data may be there under another name. Check "
                  "the spelling.{} If only some records have it, give the transform a predicate, or list the "
                  "name in its setting `optional`",
                  bounded_text(topic), bounded_text(name), nested));
  }

  std::string key_;
  std::vector<std::string> names_;
};

}  // namespace millrace::connect::transforms
