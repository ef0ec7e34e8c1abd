#include "platform/sql/functions/call.h"

#include <fmt/format.h>

namespace millrace::sql {

Value FunctionCall::invoke(size_t i, std::initializer_list<Value> values) {
  ExpressionNode& lambda = node_.operands[i];
  ASSERT(lambda.index + values.size() <= context_.variables.size());
  std::copy(values.begin(), values.end(), &context_.variables[lambda.index]);
  return lambda.evaluate(context_);
}

Value FunctionCall::text_result(std::string_view content) const {
  return binding().result.id() == TypeId::bytes ? Value::bytes(as_bytes(content)) : Value::string(content);
}

std::string& FunctionCall::buffer() {
  auto& content = cache<std::string>();
  content.clear();
  return content;
}

Value FunctionCall::copy_result(std::string& content) {
  constexpr size_t kKeptBytesMax = 16 << 10;
  const Value result =
      context_.charge(content.size()) ? text_result(arena().string(content).as_string()) : Value();
  if (content.capacity() > kKeptBytesMax) std::string().swap(content);
  return result;
}

Value FunctionCall::fail(std::string_view message) {
  return context_.fail(fmt::format("{}: {}", binding().name, message));
}

}  // namespace millrace::sql
