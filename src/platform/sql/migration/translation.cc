#include "platform/sql/migration/translation.h"

#include <fmt/format.h>

#include <algorithm>

#include "platform/sql/catalog/definition.h"
#include "platform/sql/syntax/parser.h"
#include "platform/sql/syntax/printer.h"

namespace millrace::sql {
namespace {

Result<ast::Statement> with_text(const ast::Statement& statement) {
  return parse_statement(to_sql(statement));
}

/// A source may have got columns since ksqlDB planned the query. `*` then stands for the columns of that time.
void expand_old_stars(ast::Query& select, const KsqldbQuery& query, const Catalog& catalog) {
  std::vector<ast::Relation> relations = {select.from};
  for (const ast::Join& join : select.joins) relations.push_back(join.right);
  if (relations.size() != query.inputs.size()) return;
  bool has_grown = false;
  for (size_t i = 0; i < relations.size(); ++i) {
    const auto source = catalog.sources.find(relations[i].name.text);
    has_grown |=
        source != catalog.sources.end() && source->second->columns.size() > query.inputs[i].columns.size();
  }
  if (!has_grown) return;
  std::vector<ast::SelectItem> items;
  for (const ast::SelectItem& item : select.items) {
    if (item.kind != ast::SelectItem::Kind::all_columns) items.push_back(item);
    for (size_t i = 0; item.kind == ast::SelectItem::Kind::all_columns && i < relations.size(); ++i) {
      const std::string& alias = relations[i].alias.empty() ? relations[i].name.text : relations[i].alias;
      if (!item.qualifier.empty() && item.qualifier != alias) continue;
      // The order of FromClause::expand().
      std::vector<ast::Column> columns = query.inputs[i].columns;
      std::ranges::stable_partition(columns, [&](const ast::Column& column) {
        return (column.role == ast::ColumnRole::key) != select.joins.empty();
      });
      for (const ast::Column& column : columns) {
        const std::string& name = column.name.text;
        items.push_back(
            {.expression = {.kind = ast::ExpressionKind::column, .text = name, .qualifier = alias},
             .alias = select.joins.empty() ? name : fmt::format("{}_{}", alias, name)});
      }
    }
  }
  select.items = std::move(items);
}

/// The keys first, and otherwise in their order.
std::string comparable_columns(std::vector<Column> columns) {
  std::ranges::stable_partition(columns, &Column::is_key);
  return columns_text(columns);
}

}  // namespace

Result<ast::Statement> translate_source(const KsqldbSource& source,
                                        std::map<std::string, std::string>& facts) {
  if (!source.problem.empty()) return Error(ErrorCode::invalid_argument, source.problem);
  ast::Statement statement = source.declaration;
  std::erase_if(statement.properties, [&](const ast::Property& property) {
    const std::string& name = property.name.text;
    if (!name.ends_with("_SCHEMA_ID")) return name == "PARTITIONS" || name == "REPLICAS";
    facts[name.starts_with("KEY") ? "key.schema.id" : "value.schema.id"] = property.value;
    return true;
  });
  return with_text(statement);
}

Result<ast::Statement> translate_query(const KsqldbQuery& query, const KsqldbService& service,
                                       const Catalog& catalog) {
  if (!query.problem.empty()) return Error(ErrorCode::invalid_argument, query.problem);
  const auto sink = service.sources.find(query.sink);
  if (sink == service.sources.end())
    return Error(ErrorCode::invalid_argument, "its stream or table was never created");
  if (std::map<std::string, std::string> unused; sink->second.declaration.read_only)
    return translate_source(sink->second, unused);
  TRY_ASSIGN(ast::Statement statement, parse_statement(query.text));
  if (statement.kind != (query.inserts ? ast::StatementKind::insert_select : ast::StatementKind::create_as))
    return Error(ErrorCode::invalid_argument, "its statement does not belong to its plan");
  expand_old_stars(statement.query, query, catalog);
  if (query.inserts) return with_text(statement);
  statement.conditional = false;
  statement.or_replace = catalog.sources.contains(query.sink);
  if (query.has_plan) {
    if (!sink->second.problem.empty()) return Error(ErrorCode::invalid_argument, sink->second.problem);
    statement.properties = sink->second.declaration.properties;
  }
  std::erase_if(statement.properties, [](const ast::Property& property) {
    const std::string& name = property.name.text;
    return name.starts_with("WINDOW_") || name == "PARTITIONS" || name == "REPLICAS";
  });
  return with_text(statement);
}

Status check_same_source(const KsqldbSource& source, const Source& here, const Catalog& catalog) {
  const ast::Property* topic = source.declaration.property("KAFKA_TOPIC");
  if (topic != nullptr && topic->value != here.topic)
    return Error(ErrorCode::invalid_argument, fmt::format("{} has the topic '{}' here, but '{}' in ksqlDB",
                                                          quote_name(here.name), here.topic, topic->value));
  if (!source.has_plan) return {};
  TRY_ASSIGN(const std::vector<Column> columns, declared_columns(source.declaration, catalog));
  if (comparable_columns(columns) == comparable_columns(here.columns)) return {};
  return Error(ErrorCode::invalid_argument,
               fmt::format("{} has the columns {} here, but {} in ksqlDB", quote_name(here.name),
                           columns_text(here.columns), columns_text(columns)));
}

}  // namespace millrace::sql
