#include "platform/connect/store/skip_counts.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "platform/serde/json/document.h"

namespace millrace::connect {
namespace {

std::string skip_count_key(int32_t task) {
  return fmt::format(R"({{"task":{}}})", task);
}

}  // namespace

uint64_t SkipCounts::find(int32_t task) const {
  const std::optional<std::string> entry = store_.find(owner_, skip_count_key(task));
  if (!entry) return 0;
  return static_cast<uint64_t>(
      std::max<int64_t>(0, serde::integer_member(serde::parse_json_or_null(*entry), "count").value_or(0)));
}

Status SkipCounts::store(int32_t task, uint64_t count) {
  return ConnectorOffsets(owner_, store_, nullptr)
      .write({{skip_count_key(task), fmt::format(R"({{"count":{}}})", count)}});
}

Status SkipCounts::forget(int32_t first, int32_t end) {
  ConnectorOffsets::Changes changes;
  for (int32_t task = first; task < end; ++task) {
    if (find(task) > 0) changes[skip_count_key(task)] = std::nullopt;
  }
  return changes.empty() ? Status() : ConnectorOffsets(owner_, store_, nullptr).write(changes);
}

}  // namespace millrace::connect
