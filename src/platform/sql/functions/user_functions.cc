#include "platform/sql/functions/user_functions.h"

#include <fmt/core.h>

#include "base/strings/text.h"
#include "base/strings/utf8.h"
#include "millrace/sql_function.h"
#include "platform/service/libraries.h"
#include "platform/sql/expression/cast.h"
#include "platform/sql/expression/temporal.h"
#include "platform/sql/expression/values.h"
#include "platform/sql/functions/registry.h"
#include "platform/sql/syntax/parser.h"

namespace millrace::sql {
namespace {

constexpr std::string_view kUserCategory = "USER";

// A change of these needs a new MILLRACE_SQL_ABI_VERSION.
static_assert(sizeof(millrace_sql_value) == 24 && sizeof(millrace_sql_function) == 80);

struct UserFunction {
  millrace_sql_function definition;
  std::optional<SqlType> state{};
};

uint32_t abi_kind(TypeId id) {
  switch (id) {
    case TypeId::null:
      return MILLRACE_SQL_NULL;
    case TypeId::real:
      return MILLRACE_SQL_REAL;
    case TypeId::decimal:
    case TypeId::string:
    case TypeId::bytes:
      return MILLRACE_SQL_TEXT;
    case TypeId::array:
    case TypeId::map:
    case TypeId::structure:
      return MILLRACE_SQL_ITEMS;
    default:
      return MILLRACE_SQL_INTEGER;
  }
}

/// One call into a library. Results are checked against their types, because the operators rely on those.
class UserCall : public millrace_sql_call {
 public:
  explicit UserCall(FunctionCall& call) : millrace_sql_call{}, call_(call) {
    data = function().data;
    allocate = [](millrace_sql_call* self, size_t size) {
      return static_cast<UserCall*>(self)->memory(size);
    };
    fail = [](millrace_sql_call* self, const char* message) {
      static_cast<UserCall*>(self)->call_.fail(bounded_text(message != nullptr ? message : "failed"));
      return millrace_sql_null();
    };
  }

  const millrace_sql_function& function() const {
    return static_cast<const UserFunction*>(call_.binding().data.get())->definition;
  }

  UserCall& with_arguments() {
    millrace_sql_value* values = value_memory(call_.size());
    if (values == nullptr) return *this;
    for (; argument_count < call_.size(); ++argument_count)
      values[argument_count] = to_abi(call_[argument_count], call_.binding().types[argument_count]);
    arguments = values;
    return *this;
  }

  /// Calls `step` of the function with the states, unless a conversion has failed.
  template <class Step, class... States>
  Value run(Step step, const SqlType& result, States... states) {
    const auto invoke = [&](auto... converted) {
      return call_.context().failed() ? Value() : from_abi((function().*step)(this, converted...), result);
    };
    const Value value = invoke(to_abi(states, call_.binding().state)...);
    return call_.context().failed() ? Value() : value;
  }

 private:
  void* memory(size_t size) {
    return call_.context().charge(size) ? call_.arena().allocate(size).data() : nullptr;
  }

  millrace_sql_value* value_memory(size_t count) {
    return static_cast<millrace_sql_value*>(memory(count * sizeof(millrace_sql_value)));
  }

  millrace_sql_value to_abi(Value value, const SqlType& type) {
    switch (value.kind()) {
      case serde::Kind::null:
        return millrace_sql_null();
      case serde::Kind::boolean:
        return millrace_sql_integer(value.as_boolean());
      case serde::Kind::integer:
        return millrace_sql_integer(value.as_integer());
      case serde::Kind::real:
        return millrace_sql_real(value.as_real());
      case serde::Kind::decimal:
        return to_abi(cast_value(value, type, TypeId::string, call_.context()), TypeId::string);
      case serde::Kind::string:
      case serde::Kind::bytes: {
        const std::string_view text = value.as_string();
        return millrace_sql_text(text.empty() ? "" : text.data(), text.size());
      }
      default:
        break;
    }
    const size_t count = value.items().size();
    millrace_sql_value* items = value_memory(count);
    for (size_t i = 0; items != nullptr && i < count; ++i) items[i] = to_abi(value[i], type.type_of_item(i));
    return millrace_sql_items(items, count);
  }

  Value from_abi(const millrace_sql_value& value, const SqlType& type) {
    if (value.kind == MILLRACE_SQL_NULL || call_.context().failed()) return {};
    if (value.kind != abi_kind(type.id())) return misfit(type);
    if (value.kind == MILLRACE_SQL_REAL) return Value::real(value.as.real);
    if (value.kind == MILLRACE_SQL_TEXT) return text_from_abi(value, type);
    if (value.kind == MILLRACE_SQL_ITEMS) return items_from_abi(value, type);
    const int64_t number = value.as.integer;
    switch (type.id()) {
      case TypeId::boolean:
        return Value::boolean(number != 0);
      case TypeId::integer:
      case TypeId::date:
        return std::in_range<int32_t>(number) ? Value::integer(number) : misfit(type);
      case TypeId::time:
        return number >= 0 && number < kDayMs ? Value::integer(number) : misfit(type);
      default:
        return Value::integer(number);
    }
  }

  Value text_from_abi(const millrace_sql_value& value, const SqlType& type) {
    if (value.size > 0 && value.as.text == nullptr) return misfit(type);
    if (!call_.context().charge(value.size)) return {};
    // Copied, because the library may reuse its memory after the call.
    const Value bytes = call_.arena().bytes(as_bytes(std::string_view(value.as.text, value.size)));
    if (type.id() == TypeId::bytes) return bytes;
    if (!is_utf8(bytes.as_bytes())) return misfit(type);
    return cast_value(Value::string(bytes.as_string()), TypeId::string, type, call_.context());
  }

  Value items_from_abi(const millrace_sql_value& value, const SqlType& type) {
    const size_t fields = type.fields().size();
    const bool complete = type.id() == TypeId::structure ? value.size == fields : value.size % fields == 0;
    if (!complete || (value.size > 0 && value.as.items == nullptr)) return misfit(type);
    if (!call_.context().charge(std::min(value.size, kRowCostMax) * sizeof(Value))) return {};
    const std::span<Value> items = call_.arena().values(value.size);
    for (size_t i = 0; i < items.size(); ++i) items[i] = from_abi(value.as.items[i], type.type_of_item(i));
    if (type.id() == TypeId::map) return make_map(items, call_.arena());
    return type.id() == TypeId::array ? Value::array(items) : Value::record(items);
  }

  Value misfit(const SqlType& type) {
    return call_.fail(fmt::format("the returned value is not a valid {}", type.to_string()));
  }

  FunctionCall& call_;
};

template <auto kStep>
Value update_user_state(FunctionCall& call, Value state) {
  return UserCall(call).with_arguments().run(kStep, call.binding().state, state);
}

Implementation user_implementation(const millrace_sql_function& function) {
  Implementation result{.takes_null = (function.flags & MILLRACE_SQL_TAKES_NULL) != 0,
                        .varies = (function.flags & MILLRACE_SQL_DETERMINISTIC) == 0};
  if (function.kind != MILLRACE_SQL_AGGREGATE) {
    result.body = [](FunctionCall& call) {
      UserCall user(call);
      const SqlType& type = call.binding().result;
      return user.with_arguments().run(
          &millrace_sql_function::evaluate,
          user.function().kind == MILLRACE_SQL_TABLE ? SqlType::array(type) : type);
    };
    return result;
  }
  result.bind = [](Binding& binding, const Scope&) {
    binding.state = static_cast<const UserFunction*>(binding.data.get())->state.value_or(binding.result);
    return Status();
  };
  result.steps.add = update_user_state<&millrace_sql_function::add>;
  if (function.undo != nullptr) result.steps.undo = update_user_state<&millrace_sql_function::undo>;
  if (function.merge != nullptr) {
    result.steps.merge = [](FunctionCall& call, Value earlier, Value later) {
      return UserCall(call).run(&millrace_sql_function::merge, call.binding().state, earlier, later);
    };
  }
  if (function.result != nullptr) {
    result.steps.result = [](FunctionCall& call, Value state) {
      return UserCall(call).run(&millrace_sql_function::result, call.binding().result, state);
    };
  }
  return result;
}

Error bad_library(std::string message) {
  return {ErrorCode::invalid_config, std::move(message)};
}

Status check_user_signature(const Signature& signature) {
  for (const Parameter& parameter : signature.parameters) {
    if (parameter.type.form == TypePattern::Form::lambda)
      return bad_library("a user function cannot take a lambda");
  }
  if (signature.result.text == "ANY") return bad_library("the result cannot be ANY");
  return {};
}

Status add_user_function(const millrace_sql_function& function, FunctionRegistry& registry) {
  constexpr FunctionKind kKinds[] = {FunctionKind::scalar, FunctionKind::aggregate, FunctionKind::table};
  if (function.kind >= std::size(kKinds)) return bad_library("the kind is unknown");
  if (function.kind == MILLRACE_SQL_AGGREGATE ? function.add == nullptr : function.evaluate == nullptr)
    return bad_library("an aggregate needs `add`, and any other function needs `evaluate`");

  const std::string_view declaration = function.declaration;
  const size_t open = std::min(declaration.find('('), declaration.size());
  const Function* existing = registry.find(upper_case(trim(declaration.substr(0, open))));
  if (existing != nullptr && existing->category != kUserCategory)
    return bad_library("a built-in function has this name");
  TRY_ASSIGN(const Signature signature, Signature::parse(declaration.substr(open)));
  TRY(check_user_signature(signature));

  auto data = std::make_shared<UserFunction>(UserFunction{function});
  if (function.state_type != nullptr) {
    if (function.result == nullptr) return bad_library("an aggregate with a `state_type` needs `result`");
    TRY_ASSIGN(const ast::Type state, parse_type(function.state_type));
    TRY_ASSIGN(data->state, resolve_type(state));
  }
  return registry.add(kKinds[function.kind], kUserCategory,
                      {declaration, function.description != nullptr ? function.description : "",
                       user_implementation(function)},
                      std::move(data));
}

}  // namespace

Status add_user_functions(const millrace_sql_library& library, FunctionRegistry& registry) {
  if (library.abi_version != MILLRACE_SQL_ABI_VERSION) {
    return bad_library(fmt::format(
        "the library has ABI version {}, not {}: build it with this release's millrace/sql_function.h",
        library.abi_version, MILLRACE_SQL_ABI_VERSION));
  }
  for (const millrace_sql_function& function : std::span(library.functions, library.count)) {
    if (function.declaration == nullptr) return bad_library("a function has no declaration");
    if (const Status added = add_user_function(function, registry); !added.ok())
      return bad_library(fmt::format("{}: {}", function.declaration, added.error().message));
  }
  return {};
}

Status load_user_functions(const std::string& directory, FunctionRegistry& registry) {
  if (directory.empty()) return {};
  const Status loaded =
      service::load_libraries(directory, "millrace_sql_functions", [&](void* entry) -> Status {
        const millrace_sql_library* library = reinterpret_cast<decltype(&millrace_sql_functions)>(entry)();
        if (library == nullptr) return bad_library("millrace_sql_functions() returned NULL");
        return add_user_functions(*library, registry);
      });
  return loaded.ok() ? loaded : bad_library("the user functions in " + loaded.error().message);
}

}  // namespace millrace::sql
