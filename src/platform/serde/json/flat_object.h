// FlatJson: reads JSON objects of scalars that have the members of an earlier one, in the same order and spelling, in
// one pass and without a copy. For such short records the set-up of simdjson costs more than the parsing. It accepts
// only valid JSON and reports no errors: after `false` the caller gives the whole text to simdjson.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "platform/serde/schema.h"

namespace millrace::serde {

class FlatJson {
 public:
  /// Where the value of a member goes.
  struct Target {
    size_t field = 0;
    Type type = Type::null;  ///< null: the member is skipped; any: each value needs the Converter
    bool nullable = false;
  };
  /// Converts a JSON scalar without escapes, a string with its quotes, for a field. Plain strings, short integers and
  /// null do not need it.
  using Converter = std::function<bool(std::string_view token, size_t field, Value& out)>;

  explicit FlatJson(Converter convert) : convert_(std::move(convert)) {}

  /// Takes `text`, which is valid JSON, as the model. Afterwards there is none if it is not such an object, or if
  /// `target_of` has no answer for the name of a member.
  void learn(std::string_view text,
             const std::function<std::optional<Target>(std::string_view name)>& target_of);
  bool has_model() const { return !members_.empty(); }
  /// Sets the fields of the members that `text` has; the last ones of the model may be missing. Strings refer to `text`.
  bool read(std::string_view text, std::span<Value> fields) const;

 private:
  struct Member {
    std::string lead;  // all text since the previous value, such as ,"name":
    Target target;
  };

  /// Reads any scalar at `at`, and returns its end or nullptr.
  const char* read_token(const char* at, const char* end, const Target& target,
                         std::span<Value> fields) const;

  Converter convert_;
  std::vector<Member> members_;
};

}  // namespace millrace::serde
