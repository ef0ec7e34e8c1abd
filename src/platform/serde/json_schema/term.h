// Term: one aspect of a subschema. The compatibility rules compare only terms of the same form, so
// {"type": "string", "enum": ["a"]} is seen as the allOf of a string and an enum, and a list of types as an anyOf.
#pragma once

#include "platform/serde/json_schema/graph.h"

namespace millrace::serde::json_schema {

enum class Form : uint8_t {
  anything,
  nothing,
  typed,
  enumeration,
  constant,
  negation,
  conditional,
  all_of,
  any_of,
  one_of
};

struct Term {
  const SchemaNode* node;
  Form form;
  Types types = 0;           ///< of Form::typed: one type
  bool is_implicit = false;  ///< a combination that stands for several keywords or types

  bool is_combination() const { return form >= Form::all_of; }
  auto operator<=>(const Term&) const = default;
};

/// The term for all of a subschema, after references. nullptr is Form::anything.
Term term_of(const SchemaNode* node);
/// The distinct parts of a combination. Adds an estimate of the work to `steps`.
std::vector<Term> parts_of(Term combination, size_t& steps);
/// For messages: "string", "enum", "oneOf".
std::string term_text(Term term);

}  // namespace millrace::serde::json_schema
