// Signature: the parameters and the result of an overload, read from text such as
//
//   (text STRING, start INTEGER, length INTEGER?) STRING     `?` marks an optional parameter
//   (first T, others T...) T                                 `...` any number of arguments
//   (items ARRAY<T>, function (T) => U) ARRAY<U>             a lambda
//
// A variable stands for the common type of the arguments in its places. Single letters accept every type,
// NUMBER numeric types, SCALAR types that are not nested, TEXT a STRING or BYTES. ANY accepts another type
// in each place; as a result it must be replaced by Implementation::bind.
#pragma once

#include <map>

#include "platform/sql/expression/type.h"

namespace millrace::sql {

struct TypePattern {
  enum class Form : uint8_t { concrete, variable, array, map, lambda };
  Form form = Form::concrete;
  std::string text{};
  SqlType type{};                    ///< if concrete
  std::vector<TypePattern> parts{};  ///< of a lambda: its parameters, then its result
};

struct Parameter {
  std::string name{};
  TypePattern type{};
  bool optional = false;
  bool variadic = false;
};

struct Signature {
  std::vector<Parameter> parameters{};
  TypePattern result{};

  static Result<Signature> parse(std::string_view text);
  std::string to_string() const;
  /// The type for each of `count` arguments, unless the number is wrong.
  std::optional<std::vector<const TypePattern*>> patterns_for(size_t count) const;
};

/// The values of a signature's variables in one call.
class TypeVariables {
 public:
  /// Widens the variables of `pattern` for `type`. False if the type cannot be passed.
  bool match(const TypePattern& pattern, const SqlType& type);
  /// The type for which `pattern` stands. ANY is taken from `given`.
  SqlType substitute(const TypePattern& pattern, const SqlType& given = {}) const;

 private:
  std::map<std::string, SqlType> types_;
};

}  // namespace millrace::sql
