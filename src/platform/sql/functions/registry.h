// FunctionRegistry: the functions that statements can call. Filled at the start, then shared by all threads.
#pragma once

#include "platform/sql/functions/call.h"
#include "platform/sql/functions/signature.h"

namespace millrace::sql {

enum class FunctionKind : uint8_t { scalar, aggregate, table };

/// "SCALAR", "AGGREGATE" or "TABLE".
std::string_view kind_name(FunctionKind kind);

struct Overload {
  Signature signature{};
  Implementation implementation{};
  std::shared_ptr<const void> data{};
};

struct Function {
  std::string name{};
  FunctionKind kind = FunctionKind::scalar;
  std::string category{};
  std::string description{};
  /// A call takes the first of those that need the least widening.
  std::vector<Overload> overloads{};
};

/// One overload.
struct FunctionDefinition {
  std::string_view declaration{};  ///< the name and a Signature: "LEN(text TEXT) INTEGER"
  std::string_view description{};  ///< of the function; only that of its first overload is used
  Implementation implementation{};
};

class FunctionRegistry {
 public:
  /// With all built-in functions.
  FunctionRegistry();

  /// Refuses a malformed declaration, a repeated overload and a name that another kind of function has.
  Status add(FunctionKind kind, std::string_view category, const FunctionDefinition& definition,
             std::shared_ptr<const void> data = nullptr);

  /// `name` is in upper case. Returns nullptr if there is no such function.
  const Function* find(std::string_view name) const;
  const std::map<std::string, Function, std::less<>>& all() const { return functions_; }

 private:
  std::map<std::string, Function, std::less<>> functions_;
};

/// Adds built-in functions of one category, and asserts that they are accepted.
struct FunctionGroup {
  FunctionRegistry& registry;
  std::string_view category;
  FunctionKind kind = FunctionKind::scalar;

  void add(const char* declaration, const char* description, const Implementation& implementation) const;
  void add(const char* declaration, const char* description, Value (*body)(FunctionCall&)) const;
};

}  // namespace millrace::sql
