// The settings that analysis reads. default_plan_settings() lists them.
#pragma once

#include "platform/sql/catalog/command.h"
#include "platform/sql/expression/expression.h"

namespace millrace::sql {

/// Stored with each command. Raised when a release plans a statement differently, because the state and the topics of
/// a query belong to its plan. A statement without it gets kPlanVersion.
inline constexpr char kPlanVersionKey[] = "plan.version";
inline constexpr char kPlanVersion[] = "3";
/// Its queries expect each key in one partition, and have QueryPlan::narrow_types.
inline constexpr char kFirstPlanVersion[] = "2";
/// "true" gives QueryPlan::narrow_types in any version.
inline constexpr char kNarrowTypesKey[] = "plan.narrow.types";

bool has_first_plan_version(const Environment& environment);
bool has_narrow_types(const Environment& environment);

std::string plan_setting(const Environment& environment, const std::string& key);
/// Whether the setting is "true", in any case.
bool plan_flag(const Environment& environment, const std::string& key);

/// Reads the value of a setting or of a WITH property.
Result<int64_t> integer_property(const ast::Property& property, int64_t least, int64_t most);

/// With the functions, types and limits of the environment, but without columns.
Result<Scope> constant_scope(const Environment& environment);
/// The value of an expression without columns, converted to `type`. It refers only to the arena.
Result<Value> evaluate_constant(const ast::Expression& expression, const SqlType& type, const Scope& scope,
                                RowContext& context);

}  // namespace millrace::sql
