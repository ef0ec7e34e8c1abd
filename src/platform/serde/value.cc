#include "platform/serde/value.h"

#include <algorithm>
#include <bit>
#include <cmath>

namespace millrace::serde {

std::string_view kind_name(Kind kind) {
  static constexpr std::string_view kNames[] = {"null",  "boolean", "integer", "real",   "decimal", "string",
                                                "bytes", "array",   "map",     "record", "variant"};
  return kNames[static_cast<size_t>(kind)];
}

const Value* Value::find(std::string_view key) const {
  ASSERT(kind() == Kind::map);
  const auto entries = items();
  for (size_t i = entries.size(); i > 0; i -= 2) {
    if (entries[i - 2].kind() == Kind::string && entries[i - 2].as_string() == key) return &entries[i - 1];
  }
  return nullptr;
}

bool Value::operator==(const Value& other) const {
  if (head_ != other.head_) return false;
  switch (kind()) {
    case Kind::null:
    case Kind::boolean:
    case Kind::integer:
      return integer_ == other.integer_;
    case Kind::real:
      return std::bit_cast<uint64_t>(real_) == std::bit_cast<uint64_t>(other.real_) ||
             (std::isnan(real_) && std::isnan(other.real_));
    case Kind::decimal:
      return is_wide_decimal() ? as_string() == other.as_string() : integer_ == other.integer_;
    case Kind::string:
    case Kind::bytes:
      return as_string() == other.as_string();
    case Kind::variant:
      return content() == other.content();
    default:
      return std::ranges::equal(items(), other.items());
  }
}

}  // namespace millrace::serde
