#include "platform/sql/catalog/catalog.h"

#include <algorithm>

#include "base/strings/text.h"
#include "platform/sql/planner/messages.h"
#include "platform/sql/syntax/printer.h"

namespace millrace::sql {

std::string columns_text(std::span<const Column> columns) {
  std::vector<std::string> items;
  for (const Column& column : columns) {
    std::string& item = items.emplace_back(fmt::format("`{}` {}", column.name, column.type.to_string()));
    if (column.is_key()) item += " KEY";
    if (column.role == ast::ColumnRole::headers) item += " HEADERS";
    if (column.role == ast::ColumnRole::header)
      item += fmt::format(" HEADER({})", quote_string(column.header_key));
  }
  return comma_list(items);
}

std::string_view window_type_name(streams::WindowKind kind) {
  switch (kind) {
    case streams::WindowKind::tumbling:
      return "TUMBLING";
    case streams::WindowKind::hopping:
      return "HOPPING";
    case streams::WindowKind::session:
      return "SESSION";
    default:
      return "";
  }
}

bool is_system_topic(std::string_view topic) {
  constexpr std::string_view kNames[] = {"_schemas",        "__consumer_offsets", "__transaction_state",
                                         "connect-configs", "connect-offsets",    "connect-status",
                                         "connect-statuses"};
  return topic.starts_with("_confluent") || topic.starts_with("__confluent") ||
         std::ranges::count(kNames, topic) > 0;
}

std::optional<size_t> Source::find(std::string_view column_name) const {
  for (size_t i = 0; i < columns.size(); ++i) {
    if (columns[i].name == column_name) return i;
  }
  return std::nullopt;
}

Result<SourcePtr> Catalog::source(const ast::Name& name) const {
  if (const auto found = sources.find(name.text); found != sources.end()) return found->second;
  std::vector<std::string> names;
  for (const auto& entry : sources) names.push_back(entry.first);
  return refusal(name.position, "{} does not exist.{}", quote_name(name.text),
                 suggest_name(name.text, names));
}

Result<PersistentQueryPtr> Catalog::query(const ast::Name& id) const {
  if (const auto found = queries.find(upper_case(id.text)); found != queries.end()) return found->second;
  return refusal(id.position, "Unknown queryId: {}. SHOW QUERIES lists the queries.", id.text);
}

std::vector<PersistentQueryPtr> Catalog::readers(std::string_view source_name) const {
  std::vector<PersistentQueryPtr> found;
  for (const auto& entry : queries) {
    if (std::ranges::contains(entry.second->sources, source_name)) found.push_back(entry.second);
  }
  return found;
}

std::vector<PersistentQueryPtr> Catalog::writers(std::string_view source_name) const {
  std::vector<PersistentQueryPtr> found;
  for (const auto& entry : queries) {
    if (entry.second->sink == source_name) found.push_back(entry.second);
  }
  return found;
}

PersistentQueryPtr Catalog::creator(std::string_view source_name) const {
  for (const PersistentQueryPtr& writer : writers(source_name)) {
    if (writer->kind != PersistentQuery::Kind::insert) return writer;
  }
  return nullptr;
}

CustomTypes Catalog::custom_types() const {
  return [this](std::string_view name) -> const SqlType* {
    const auto found = types.find(name);
    return found == types.end() ? nullptr : &found->second;
  };
}

}  // namespace millrace::sql
