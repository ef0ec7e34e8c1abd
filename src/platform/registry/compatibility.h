// The seven compatibility levels: against which earlier versions a schema is checked, and in which direction.
// The rules of each format are in serde.
#pragma once

#include "platform/registry/store.h"
#include "platform/serde/cpu_budget.h"

namespace millrace::registry {

struct Level {
  std::string_view name;
  bool backward;    ///< the new schema must read old data
  bool forward;     ///< old schemas must read new data
  bool transitive;  ///< all earlier versions count, not only the last
};

/// Accepts any letter case. Null for an unknown name.
const Level* find_level(std::string_view name);

struct Verdict {
  std::vector<std::string> messages{};  ///< in Confluent's notation; empty if the schema is compatible
  std::vector<std::string> warnings{};
};

/// `earlier` are versions of `subject`, the newest first. Reports the first one that is incompatible.
/// `lenient`: compatibilityPolicy is LENIENT. The verdict is incomplete if the budget is exhausted afterwards.
Verdict check_compatibility(const Store& store, const std::string& subject, const serde::ParsedSchema& schema,
                            std::span<const Version* const> earlier, const Level& level, bool lenient,
                            const serde::CpuBudget& budget);

}  // namespace millrace::registry
