#include "platform/sql/planner/settings.h"

#include "base/strings/text.h"
#include "platform/sql/planner/dialect.h"
#include "platform/sql/planner/messages.h"

namespace millrace::sql {

SqlSettings default_plan_settings() {
  return {{kDialectKey, "current"},
          {"ksql.functions.collect_list.limit", "-1"},
          {"ksql.functions.collect_set.limit", "-1"},
          {"ksql.headers.columns.enabled", "true"},
          {"ksql.output.topic.name.prefix", ""},
          {"ksql.persistence.default.format.key", "KAFKA"},
          {"ksql.persistence.default.format.value", ""},
          {"ksql.persistence.wrap.single.values", "true"},
          {"ksql.query.pull.range.scan.enabled", "true"},
          {"ksql.query.pull.table.scan.enabled", "true"},
          {"ksql.sink.partitions", ""},
          {"ksql.sink.replicas", ""}};
}

std::string plan_setting(const Environment& environment, const std::string& key) {
  static const SqlSettings kDefaults = default_plan_settings();
  for (const SqlSettings* settings : {&environment.settings, &kDefaults}) {
    if (const auto found = settings->find(key); found != settings->end()) return found->second;
  }
  return "";
}

bool plan_flag(const Environment& environment, const std::string& key) {
  return lower_case(plan_setting(environment, key)) == "true";
}

bool has_first_plan_version(const Environment& environment) {
  return plan_setting(environment, kPlanVersionKey).starts_with(kFirstPlanVersion);
}

bool has_narrow_types(const Environment& environment) {
  return has_first_plan_version(environment) || plan_flag(environment, kNarrowTypesKey);
}

Result<int64_t> integer_property(const ast::Property& property, int64_t least, int64_t most) {
  if (const auto number = parse_integer(trim(property.value), least, most)) return *number;
  return refusal(property.name.position, "{} must be an integer from {} to {}.", property.name.text, least,
                 most);
}

Result<Scope> constant_scope(const Environment& environment) {
  // A negative limit becomes the highest size_t.
  const auto limit = [&](const std::string& key) {
    return integer_property({.name = {key}, .value = plan_setting(environment, key)}, INT32_MIN, INT32_MAX);
  };
  TRY_ASSIGN(const int64_t list_limit, limit("ksql.functions.collect_list.limit"));
  TRY_ASSIGN(const int64_t set_limit, limit("ksql.functions.collect_set.limit"));
  return Scope{.functions = &environment.functions,
               .custom_types = environment.catalog.custom_types(),
               .collect_list_limit = static_cast<size_t>(list_limit),
               .collect_set_limit = static_cast<size_t>(set_limit),
               .narrow_types = has_narrow_types(environment),
               .ksql5 = is_ksql5(environment)};
}

Result<Value> evaluate_constant(const ast::Expression& expression, const SqlType& type, const Scope& scope,
                                RowContext& context) {
  TRY_ASSIGN(Expression compiled, compile_as(expression, type, scope));
  Result<Value> value = compiled.evaluate(context);
  if (value && !context.charge_for(*value)) value = context.finish({});
  if (!value) return error_at(expression.position, value.error().message);
  return context.arena.clone(*value);
}

}  // namespace millrace::sql
