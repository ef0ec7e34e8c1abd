#include "platform/sql/functions/registry.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/strings/text.h"

namespace millrace::sql {

std::string_view kind_name(FunctionKind kind) {
  return kind == FunctionKind::scalar ? "SCALAR" : kind == FunctionKind::aggregate ? "AGGREGATE" : "TABLE";
}

Status FunctionRegistry::add(FunctionKind kind, std::string_view category,
                             const FunctionDefinition& definition, std::shared_ptr<const void> data) {
  const auto refuse = [&](std::string_view reason) {
    return Error(ErrorCode::invalid_argument, fmt::format("{}: {}", definition.declaration, reason));
  };
  const std::string_view head = definition.declaration.substr(0, definition.declaration.find('('));
  const std::string name = upper_case(trim(head));
  if (name.empty()) return refuse("the name is missing");
  auto signature = Signature::parse(definition.declaration.substr(head.size()));
  if (!signature) return refuse(signature.error().message);

  Function& function = functions_[name];
  if (function.overloads.empty())
    function = {name, kind, std::string(category), std::string(definition.description)};
  if (function.kind != kind) return refuse("another kind of function has this name");
  const auto alike = [](const Parameter& a, const Parameter& b) { return a.type.text == b.type.text; };
  for (const Overload& other : function.overloads) {
    if (std::ranges::equal(other.signature.parameters, signature->parameters, alike))
      return refuse("the function already exists with these parameters");
  }
  function.overloads.push_back({std::move(*signature), definition.implementation, std::move(data)});
  return {};
}

const Function* FunctionRegistry::find(std::string_view name) const {
  const auto found = functions_.find(name);
  return found != functions_.end() ? &found->second : nullptr;
}

void FunctionGroup::add(const char* declaration, const char* description,
                        const Implementation& implementation) const {
  const Status added = registry.add(kind, category, {declaration, description, implementation});
  ASSERT(added.ok());
}

void FunctionGroup::add(const char* declaration, const char* description,
                        Value (*body)(FunctionCall&)) const {
  add(declaration, description, Implementation{.body = body});
}

}  // namespace millrace::sql
