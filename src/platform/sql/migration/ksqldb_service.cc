#include "platform/sql/migration/ksqldb_service.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "base/strings/text.h"
#include "platform/sql/migration/ksqldb_plan.h"
#include "platform/sql/syntax/parser.h"
#include "platform/sql/syntax/printer.h"

namespace millrace::sql {
namespace {

/// The keys of ksqlDB's server that change what a query writes.
constexpr std::string_view kKeptServerKeys[] = {"ksql.functions.collect_list.limit",
                                                "ksql.functions.collect_set.limit"};

class CommandFold {
 public:
  CommandFold(KsqldbService& service, const serde::Json& command, int64_t timestamp_ms)
      : service_(service),
        command_(command),
        text_(serde::text_member(command, "statement")),
        timestamp_ms_(timestamp_ms) {}

  Status run() {
    const serde::Json& plan = serde::member(command_, "plan");
    if (!plan.is_object()) return fold_statement();
    const serde::Json& ddl = serde::member(plan, "ddlCommand");
    const serde::Json& query = serde::member(plan, "queryPlan");
    const std::string name = serde::text_member(ddl, "sourceName");
    // Some releases store a plan for CREATE ... IF NOT EXISTS although the name exists, and do not run it.
    const std::string start = upper_case(text_.substr(0, 30));
    if ((start.starts_with("CREATE STREAM IF NOT EXISTS") ||
         start.starts_with("CREATE TABLE IF NOT EXISTS")) &&
        service_.sources.contains(name))
      return {};
    if (ddl.is_object()) TRY(fold_definition(ddl));
    if (!query.is_object()) return {};
    KsqldbQuery& added = put_query(serde::text_member(query, "queryId"),
                                   name.empty() ? serde::text_member(query, "sink") : name);
    added.inserts = name.empty();
    if (const Status read = read_query_plan(query, added); !read) added.problem = read.error().message;
    return {};
  }

 private:
  Status fold_definition(const serde::Json& ddl) {
    const std::string kind = serde::text_member(ddl, "@type"), name = serde::text_member(ddl, "sourceName");
    if (kind == "createStreamV1" || kind == "createTableV1") {
      Result<ast::Statement> declaration = read_declaration(ddl);
      service_.sources[name] = declaration ? KsqldbSource{std::move(*declaration)}
                                           : KsqldbSource{.problem = declaration.error().message};
    } else if (kind == "dropSourceV1") {
      drop(name);
    } else if (kind == "alterSourceV1") {
      alter(name);
    } else if (kind == "registerTypeV1") {
      const std::string type = serde::text_member(ddl, "typeName");
      service_.types.try_emplace(
          type, fmt::format("CREATE TYPE {} AS {};", quote_name(type), serde::text_member(ddl, "type")));
    } else if (kind == "dropTypeV1") {
      service_.types.erase(serde::text_member(ddl, "typeName"));
    } else {
      return Error(ErrorCode::invalid_record,
                   fmt::format("its plan has the unknown command '{}'", bounded_text(kind)));
    }
    return {};
  }

  /// TERMINATE, PAUSE and RESUME never have a plan. Before ksqlDB 0.7 no command had one.
  Status fold_statement() {
    using enum ast::StatementKind;
    if (upper_case(trim(text_)) == "TERMINATE CLUSTER;") {
      service_ = {.id = service_.id};
      return {};
    }
    const Result<ast::Statement> parsed = parse_statement(text_);
    if (!parsed)
      return Error(ErrorCode::invalid_record, "its statement cannot be read: " + parsed.error().message);
    const std::string& name = parsed->name.text;
    const auto named = [&](const KsqldbQuery& query) { return parsed->all || has_id(query, name); };
    switch (parsed->kind) {
      case terminate:
        std::erase_if(service_.queries, [&](const KsqldbQuery& query) {
          return named(query) && !query.id.starts_with("CST_");
        });
        break;
      case pause:
      case resume:
        for (KsqldbQuery& query : service_.queries) {
          if (named(query)) query.paused = parsed->kind == pause;
        }
        break;
      case create_source:
        service_.sources[name] = {*parsed, false};
        break;
      case create_as:
        service_.sources[name] = {.has_plan = false,
                                  .problem = "its command has no plan that gives its columns"};
        put_query(fmt::format("{}_{}_", parsed->table ? "CTAS" : "CSAS", name), name).has_plan = false;
        break;
      case drop_source:
        drop(name);
        break;
      case create_type:
        service_.types.try_emplace(name, text_);
        break;
      case drop_type:
        service_.types.erase(name);
        break;
      default:
        service_.notes.push_back(
            fmt::format("This command has no plan. If it still applies, run it yourself: {}",
                        text_without_secrets(*parsed)));
    }
    return {};
  }

  static bool has_id(const KsqldbQuery& query, std::string_view id) {
    const std::string given = upper_case(id), own = upper_case(query.id);
    return query.has_plan ? given == own : given.starts_with(own) && parse_integer(given.substr(own.size()));
  }

  void drop(const std::string& name) {
    service_.sources.erase(name);
    std::erase_if(service_.queries, [&](const KsqldbQuery& query) { return query.sink == name; });
  }

  void alter(const std::string& name) {
    const auto source = service_.sources.find(name);
    if (source == service_.sources.end()) return;
    const Result<ast::Statement> parsed = parse_statement(text_);
    if (!parsed) source->second.problem = "its ALTER cannot be read: " + parsed.error().message;
    if (!parsed) return;
    ast::Statement& declaration = source->second.declaration;
    declaration.columns.insert(declaration.columns.end(), parsed->columns.begin(), parsed->columns.end());
    std::erase_if(declaration.properties, [](const ast::Property& property) {
      return property.name.text == "VALUE_SCHEMA_ID" || property.name.text == "WRAP_SINGLE_VALUE";
    });
  }

  /// A replaced query keeps its id, its place and its offsets.
  KsqldbQuery& put_query(const std::string& id, const std::string& sink) {
    const serde::Json& server = serde::member(command_, "originalProperties");
    KsqldbQuery query{
        .id = id,
        .group_prefix =
            service_.prefix() + serde::string_member(server, "ksql.persistent.prefix").value_or("query_"),
        .sink = sink,
        .text = text_,
        .from_beginning =
            lower_case(serde::text_member(server, "ksql.streams.auto.offset.reset")) == "earliest",
        .created_ms = timestamp_ms_,
        .defined_ms = timestamp_ms_};
    for (const std::string_view key : kKeptServerKeys) {
      if (const auto value = serde::string_member(server, key)) query.properties[std::string(key)] = *value;
    }
    for (const auto& item : serde::member(command_, "streamsProperties").items()) {
      const std::string value =
          item.value().is_string() ? item.value().get<std::string>() : serde::dump_json(item.value());
      query.properties.erase("ksql.streams." + item.key());
      query.properties[item.key()] = value;
      if (item.key().ends_with("auto.offset.reset")) query.from_beginning = lower_case(value) == "earliest";
    }
    const auto before = std::ranges::find(service_.queries, id, &KsqldbQuery::id);
    if (before == service_.queries.end()) return service_.queries.emplace_back(std::move(query));
    query.replaced = true;
    query.created_ms = before->created_ms;
    query.from_beginning = before->from_beginning;
    query.paused = before->paused;
    return *before = std::move(query);
  }

  KsqldbService& service_;
  const serde::Json& command_;
  const std::string text_;
  const int64_t timestamp_ms_;
};

}  // namespace

Status KsqldbService::fold(std::string_view record, int64_t timestamp_ms) {
  const Result<serde::Json> command = serde::parse_json(record);
  if (!command || !serde::string_member(*command, "statement") ||
      command->contains("millrace.command.version"))
    return Error(ErrorCode::invalid_record, "it is not a command of ksqlDB");
  if (std::max({sources.size(), types.size(), queries.size(), notes.size()}) > Catalog::kEntriesMax)
    return Error(ErrorCode::invalid_record, "the service has too many streams, tables, types or queries");
  return CommandFold(*this, *command, timestamp_ms).run();
}

}  // namespace millrace::sql
