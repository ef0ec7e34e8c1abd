#include "platform/sql/syntax/ast.h"

#include <algorithm>
#include <bit>

namespace millrace::sql::ast {
namespace {

bool same_type(const Type& a, const Type& b) {
  return a.kind == b.kind && a.name == b.name && a.precision == b.precision && a.scale == b.scale &&
         a.field_names == b.field_names && std::ranges::equal(a.arguments, b.arguments, same_type);
}

}  // namespace

bool Expression::operator==(const Expression& other) const {
  return kind == other.kind && text == other.text && qualifier == other.qualifier &&
         integer == other.integer && std::bit_cast<uint64_t>(real) == std::bit_cast<uint64_t>(other.real) &&
         names == other.names && (type && other.type ? same_type(*type, *other.type) : type == other.type) &&
         operands == other.operands;
}

const Property* Statement::property(std::string_view property_name) const {
  for (const Property& entry : properties) {
    if (entry.name.text == property_name) return &entry;
  }
  return nullptr;
}

}  // namespace millrace::sql::ast
