#include "platform/serde/json_schema/term.h"

#include <algorithm>

namespace millrace::serde::json_schema {
namespace {

std::vector<Term> typed_terms(const SchemaNode* node, Types types) {
  std::vector<Term> terms;
  for (const Types type : {kNull, kBoolean, kNumber, kString, kArray, kObject}) {
    if (types & type) terms.push_back({node, Form::typed, types & type});
  }
  // A list of types can have "integer" beside "number". Confluent counts it as an alternative of its own.
  const Value* listed = node->find("type");
  if ((types & kFraction) && listed && listed->kind() == Kind::array &&
      std::ranges::count(listed->items(), Value::string("integer")) > 0)
    terms.push_back({node, Form::typed, kInteger});
  return terms;
}

// All but the references.
std::vector<Term> own_terms(const SchemaNode* node) {
  std::vector<Term> terms = typed_terms(node, node->types == kAllTypes ? node->constrained : node->types);
  if (node->types != kAllTypes && terms.size() > 1) terms.assign(1, {node, Form::any_of, 0, true});
  if (node->enumeration) terms.push_back({node, Form::enumeration});
  if (node->constant) terms.push_back({node, Form::constant});
  if (node->negated) terms.push_back({node, Form::negation});
  if (node->condition) terms.push_back({node, Form::conditional});
  if (!node->all_of.empty()) terms.push_back({node, Form::all_of});
  if (!node->any_of.empty()) terms.push_back({node, Form::any_of});
  if (!node->one_of.empty()) terms.push_back({node, Form::one_of});
  return terms;
}

}  // namespace

Term term_of(const SchemaNode* node) {
  if (!node) return {node, Form::anything};
  if (node->types == 0) return {node, Form::nothing};
  const std::vector<Term> terms = own_terms(node);
  if (terms.empty() && !node->dynamic_ref) return term_of(node->ref);
  if (terms.size() == 1 && !node->ref && !node->dynamic_ref) return terms[0];
  return {node, Form::all_of, 0, true};
}

std::vector<Term> parts_of(Term combination, size_t& steps) {
  const SchemaNode* node = combination.node;
  const Form form = combination.form;
  std::vector<Term> parts;
  if (combination.is_implicit) {
    if (form == Form::any_of) return typed_terms(node, node->types);
    parts = own_terms(node);
    for (const SchemaNode* target : {node->ref, node->dynamic_ref}) {
      if (target) parts.push_back(term_of(target));
    }
    return parts;
  }
  std::set<std::string> seen;
  for (const SchemaNode* part : form == Form::all_of   ? node->all_of
                                : form == Form::any_of ? node->any_of
                                                       : node->one_of) {
    steps += weight_of(*part->source) / 4;
    if (seen.insert(identity_of(*part->source)).second) parts.push_back(term_of(part));
  }
  return parts;
}

std::string term_text(Term term) {
  constexpr const char* kFormNames[] = {"any value", "no value", "",      "enum",  "const",
                                        "not",       "if",       "allOf", "anyOf", "oneOf"};
  if (term.form == Form::typed) return types_text(term.types);
  if (!term.is_implicit) return kFormNames[static_cast<size_t>(term.form)];
  if (term.form == Form::any_of) return types_text(term.node->types);
  std::string text = term.node->ref || term.node->dynamic_ref ? "$ref" : "";
  for (const Term part : own_terms(term.node))
    text.append(text.empty() ? "" : " with ").append(term_text(part));
  return text;
}

}  // namespace millrace::serde::json_schema
