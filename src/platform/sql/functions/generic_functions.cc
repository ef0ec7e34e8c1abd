// Functions for values of any type: those about NULL, and those that run lambdas.
#include "platform/sql/expression/values.h"
#include "platform/sql/functions/built_in.h"

namespace millrace::sql {
namespace {

Value first_non_null(FunctionCall& call) {
  Value value;
  for (size_t i = 0; i < call.size() && value.is_null(); ++i) value = call.evaluate(i);
  return value;
}

Value null_if_failed(FunctionCall& call) {
  if (call.context().failed()) return {};  // an earlier failure does not belong to the argument
  const Value value = call.evaluate(0);
  if (!call.context().failed()) return value;
  call.context().recover();
  return {};
}

Value transform_array(FunctionCall& call) {
  const auto items = call.arena().copy(call.items(0));
  for (Value& item : items) item = call.invoke(1, {item});
  return Value::array(items);
}

Value transform_map(FunctionCall& call) {
  const auto old = call.items(0);
  const auto entries = call.arena().values(old.size());
  for (size_t i = 0; i < old.size(); i += 2) {
    entries[i] = call.invoke(1, {old[i], old[i + 1]});
    entries[i + 1] = call.invoke(2, {old[i], old[i + 1]});
  }
  const Value map = make_map(name_null_keys(entries, call.binding().result), call.arena());
  return map.items().size() == old.size() ? map : call.fail("two entries get the same key, or one gets none");
}

Value filter_collection(FunctionCall& call) {
  const bool map = call[0].kind() == serde::Kind::map;
  const auto items = call.arena().copy(call.items(0));
  size_t kept = 0;
  for (size_t i = 0; i < items.size(); i += map ? 2 : 1) {
    const Value keep = map ? call.invoke(1, {items[i], items[i + 1]}) : call.invoke(1, {items[i]});
    if (keep.is_null() || !keep.as_boolean()) continue;
    items[kept++] = items[i];
    if (map) items[kept++] = items[i + 1];
  }
  return map ? Value::map(items.first(kept)) : Value::array(items.first(kept));
}

Value reduce_collection(FunctionCall& call) {
  Value state = call[1];
  if (state.is_null()) return state;
  const bool map = call[0].kind() == serde::Kind::map;
  const auto items = items_or_none(call[0]);
  for (size_t i = 0; i < items.size(); i += map ? 2 : 1)
    state = map ? call.invoke(2, {state, items[i], items[i + 1]}) : call.invoke(2, {state, items[i]});
  return state;
}

}  // namespace

void add_generic_functions(FunctionRegistry& registry) {
  const FunctionGroup conditional{registry, "CONDITIONAL"};
  conditional.add("COALESCE(first T, others T...) T",
                  "The first argument that is not NULL. Later ones are not evaluated.",
                  {.body = first_non_null, .lazy = true});
  conditional.add("IFNULL(value T, alternative T) T", "COALESCE with two arguments.",
                  {.body = first_non_null, .lazy = true});
  conditional.add(
      "NULLIF(a T, b T) T", "NULL if a equals b, otherwise a.",
      {.body = [](FunctionCall& call) { return equal_values(call[0], call[1]) ? Value() : call[0]; },
       .takes_null = true});

  conditional.add("TRY(value T) T",
                  "The value, or NULL if it cannot be computed, as in TRY(CAST(text AS INT)).",
                  {.body = null_if_failed, .lazy = true});

  const FunctionGroup lambdas{registry, "LAMBDA"};
  lambdas.add("TRANSFORM(items ARRAY<T>, item (T) => U) ARRAY<U>",
              "Replaces each item, or each key and value. Fails if two keys become equal.", transform_array);
  lambdas.add("TRANSFORM(map MAP<K, V>, key (K, V) => T, value (K, V) => U) MAP<T, U>", "", transform_map);
  lambdas.add("FILTER(items ARRAY<T>, keep (T) => BOOLEAN) ARRAY<T>",
              "Keeps the items or entries for which the lambda is true.", filter_collection);
  lambdas.add("FILTER(map MAP<K, V>, keep (K, V) => BOOLEAN) MAP<K, V>", "", filter_collection);
  const Implementation reduce{.body = reduce_collection, .takes_null = true};
  lambdas.add(
      "REDUCE(items ARRAY<T>, state S, next (S, T) => S) S",
      "Passes the state through the lambda for each item or entry. A NULL collection counts as empty.",
      reduce);
  lambdas.add("REDUCE(map MAP<K, V>, state S, next (S, K, V) => S) S", "", reduce);

  FunctionGroup{registry, "OTHER"}.add("AS_VALUE(key T) T",
                                       "Copies a key column into the value of the result.", first_argument);
}

}  // namespace millrace::sql
