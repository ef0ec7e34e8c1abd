// Avro's JSON encoding. It differs from plain JSON in two ways: a value of a union is {"TYPE": value} unless it
// is null, and bytes (also those of a decimal) are a string of the characters U+0000 to U+00FF.
#pragma once

#include "platform/serde/codec.h"
#include "platform/serde/value_budget.h"

namespace millrace::serde::avro {

Status write_json(const Schema& schema, Value value, std::string& out);

/// `json` is a value of Type::any; the result can refer to it. Absent fields get their defaults. An unknown
/// member is an error, because its value would be lost.
Result<Value> read_json(const Schema& schema, Value json, Arena& arena, ValueBudget& budget);
/// The same for the default of a field: a union has no wrapper and takes the first branch that fits, and
/// unknown members are ignored.
Result<Value> read_default(const Schema& schema, Value json, Arena& arena, ValueBudget& budget);

}  // namespace millrace::serde::avro
