// What converters and transforms need to know about a Datum and its schema.
#pragma once

#include <fmt/format.h>

#include <algorithm>

#include "platform/connect/api/plugin.h"
#include "platform/serde/codec.h"

namespace millrace::connect::converters {

using serde::Arena;
using serde::Kind;
using serde::Logical;
using serde::Schema;
using serde::Type;
using serde::Value;

inline constexpr int64_t kMsPerDay = 86'400'000;
/// The limits of a schema that comes with a record, when its shared parts are written out.
inline constexpr int kSchemaDepthMax = 64;
inline constexpr size_t kSchemaNodesMax = 100'000;

template <class... Args>
Error bad_record(fmt::format_string<Args...> format, Args&&... args) {
  return Error(ErrorCode::invalid_record, fmt::format(format, std::forward<Args>(args)...));
}

/// Schema::nullable() and Schema::non_null() for the schemas of schemas.h, which need no search.
inline bool is_optional(const Schema& schema) {
  return schema.type == Type::variant;
}
inline const Schema& required(const Schema& schema) {
  // NOLINTNEXTLINE(bugprone-return-const-ref-from-parameter): the overload below refuses temporaries
  return is_optional(schema) ? *schema.fields[1].schema : schema;
}
const Schema& required(Schema&&) = delete;

/// `value`, or the default of `schema` if the value is null and `replace_null` is set.
inline Value or_default(const Schema& schema, Value value, bool replace_null) {
  return replace_null && value.is_null() ? required(schema).default_value.value_or(value) : value;
}

inline constexpr service::Option kReplaceNull{
    .name = "replace.null.with.default",
    .type = service::OptionType::flag,
    .default_value = "false",
    .doc =
        "Whether null in a field that has a default becomes that default. In Kafka the default is `true`, "
        "which turns a NULL of a database into a value."};

/// What has been prepared for each schema of a task. Schemas::full() limits it.
template <class Plan>
class Plans {
 public:
  /// `make` returns a Result<Plan>. Errors are not kept.
  template <class MakePlan>
  Result<Plan*> find(const Schema* schema, MakePlan make) {
    if (last_ != nullptr && last_->first == schema) return &last_->second;
    auto entry = plans_.find(schema);
    if (entry == plans_.end()) {
      TRY_ASSIGN(Plan plan, make());
      entry = plans_.emplace(schema, std::move(plan)).first;
    }
    last_ = &*entry;
    return &last_->second;
  }

 private:
  std::unordered_map<const Schema*, Plan> plans_;
  std::pair<const Schema* const, Plan>* last_ = nullptr;
};

inline void append_bytes(std::string_view text, Bytes& out) {
  const ByteView bytes = as_bytes(text);
  out.insert(out.end(), bytes.begin(), bytes.end());
}

}  // namespace millrace::connect::converters
