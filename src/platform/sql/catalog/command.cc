#include "platform/sql/catalog/command.h"

#include <algorithm>

#include "base/strings/text.h"
#include "base/strings/topic_name.h"
#include "platform/sql/catalog/definition.h"
#include "platform/sql/catalog/replacement.h"
#include "platform/sql/planner/analyzer.h"
#include "platform/sql/planner/dialect.h"
#include "platform/sql/planner/messages.h"
#include "platform/sql/planner/settings.h"
#include "platform/sql/syntax/parser.h"
#include "platform/sql/syntax/printer.h"

namespace millrace::sql {
namespace {

/// Releases without the dialect of KSQL 5 must refuse its commands.
std::string plan_version(const Environment& environment) {
  return std::string(has_first_plan_version(environment) ? kFirstPlanVersion : kPlanVersion)
      .append(is_ksql5(environment) ? ".ksql5" : "");
}

/// A replacement continues the state and the topics of the query before it, and so is planned like that.
Environment with_plan_of_replaced(const ast::Statement& statement, Environment environment) {
  const PersistentQueryPtr before =
      statement.or_replace ? environment.catalog.creator(statement.name.text) : nullptr;
  if (!before) return environment;
  environment.settings[kPlanVersionKey] = before->plan->places_keys ? kPlanVersion : kFirstPlanVersion;
  environment.settings[kNarrowTypesKey] = before->plan->narrow_types ? "true" : "false";
  return environment;
}

/// Runs one statement on a copy of the catalog. prepare() and apply() differ only in the environment.
class CommandRun {
 public:
  CommandRun(const ast::Statement& statement, const Environment& environment, Command command)
      : statement_(statement),
        environment_(environment),
        prepared_{.command = std::move(command), .change = {.catalog = environment.catalog}} {}

  Result<Prepared> run() {
    TRY_ASSIGN(prepared_.change.message, dispatch());
    if (catalog_.sources.size() + catalog_.types.size() + catalog_.queries.size() > Catalog::kEntriesMax)
      return refusal(statement_.position, "A service can have at most {} streams, tables, types and queries.",
                     Catalog::kEntriesMax);
    return std::move(prepared_);
  }

 private:
  using Message = Result<std::string>;
  using QueryKind = PersistentQuery::Kind;

  Message dispatch() {
    switch (statement_.kind) {
      case ast::StatementKind::create_source:
      case ast::StatementKind::create_as:
        return create();
      case ast::StatementKind::insert_select:
        return insert();
      case ast::StatementKind::alter_source:
        return alter();
      case ast::StatementKind::drop_source:
        return drop();
      case ast::StatementKind::create_type:
        return create_type();
      case ast::StatementKind::drop_type:
        return drop_type();
      case ast::StatementKind::terminate:
      case ast::StatementKind::pause:
      case ast::StatementKind::resume:
        return control_queries();
      default:
        return refusal(statement_.position, "This statement does not change the catalog.");
    }
  }

  /// An error, unless the statement has IF [NOT] EXISTS.
  Message skip(std::string reason) {
    if (!statement_.conditional) return error_at(name_.position, reason);
    prepared_.change.skipped = true;
    return reason;
  }

  std::string_view noun() const { return statement_.table ? "Table" : "Stream"; }
  Definition definition() { return {statement_, environment_, prepared_}; }

  Status check_upgrade(std::string_view obstacle) const {
    if (obstacle.empty()) return {};
    return refusal(name_.position,
                   "Cannot upgrade {}. {}. To make such a change, drop it and create it again.",
                   quote_name(name_.text), obstacle);
  }

  Status check_writable(const std::string& topic) const {
    if (!is_system_topic(topic)) return {};
    return refusal(name_.position, "The system topic '{}' is read-only.", topic);
  }

  Result<SourcePtr> put(Result<Source> defined) {
    if (!defined) return defined.error();
    SourcePtr& entry = catalog_.sources[name_.text];
    if (entry) TRY(check_upgrade(source_obstacle(*entry, *defined)));
    return entry = std::make_shared<const Source>(std::move(*defined));
  }

  Message create() {
    const bool derived = statement_.kind == ast::StatementKind::create_as;
    if (const auto found = catalog_.sources.find(name_.text); found != catalog_.sources.end()) {
      const Source& before = *found->second;
      if (!statement_.or_replace || statement_.conditional || before.table != statement_.table) {
        return skip(fmt::format("Cannot add {} '{}': A {} with the same name already exists.",
                                lower_case(noun()), name_.text, before.noun()));
      }
      if (before.read_only || statement_.read_only)
        TRY(check_upgrade("A SOURCE stream or table cannot be replaced"));
      if (!derived && catalog_.creator(name_.text)) TRY(check_upgrade("Its columns come from its query"));
    }
    if (statement_.or_replace && statement_.read_only)
      return refusal(statement_.position, "A SOURCE stream or table cannot be replaced. Remove OR REPLACE.");
    if (derived) return create_as();
    TRY_ASSIGN(const SourcePtr source, put(definition().declare()));
    prepared_.topics_read = {source->topic};
    // A SOURCE TABLE gets a query without a sink, which keeps all its columns in a store for pull queries.
    if (!source->read_only || !source->table) return fmt::format("{} created", noun());
    const ast::Query all{.items = {{.kind = ast::SelectItem::Kind::all_columns}}, .from = {name_}};
    TRY_ASSIGN(
        QueryPlan plan,
        analyze_query(all, {},
                      {catalog_, environment_.functions, {{kPlanVersionKey, plan_version(environment_)}}}));
    plan.inputs[0].used.assign(plan.row.size(), true);
    return start(QueryKind::source_table, new_query_id("CST_" + name_.text), std::move(plan));
  }

  Message create_as() {
    TRY_ASSIGN(QueryPlan plan, analyze_query(statement_.query, {.persistent = true}, environment_));
    if (plan.table != statement_.table) {
      return refusal(
          statement_.position,
          "Invalid result type. Your SELECT query produces a {0}. Please use CREATE {0} AS SELECT instead.",
          plan.table ? "TABLE" : "STREAM");
    }
    TRY_ASSIGN(plan.sink, put(definition().derive(plan)));
    // A NULL that the topic cannot hold must not reach the state.
    if (plan.key.holds_null && !plan.sink->key.holds_null) {
      plan.key.holds_null = false;
      if (!plan.grouping || plan.grouping->keys.empty()) plan.inputs[0].key.holds_null = false;
    }
    const PersistentQueryPtr before = catalog_.creator(name_.text);
    keep_whole_rows(plan);
    if (before) TRY(check_upgrade(continue_query(*before->plan, plan)));
    // A replaced query keeps its id, and with it its offsets and its state.
    const std::string id = before ? before->id : new_query_id((plan.table ? "CTAS_" : "CSAS_") + name_.text);
    return start(QueryKind::create_as, id, std::move(plan));
  }

  Message insert() {
    TRY_ASSIGN(SourcePtr sink, catalog_.source(name_));
    if (is_ksql5(environment_)) sink = with_row_key(sink);
    if (sink->read_only)
      return refusal(name_.position, "Cannot insert into the read-only {} {}.", sink->noun(),
                     quote_name(sink->name));
    TRY_ASSIGN(QueryPlan plan, analyze_query(statement_.query, {true, sink}, environment_));
    if (sink->table || plan.table)
      return refusal(name_.position, "INSERT INTO ... SELECT can only insert a stream into a stream.");
    if (std::ranges::any_of(sink->columns, &Column::is_header))
      return refusal(name_.position, "A query cannot insert into {}, because it has header columns.",
                     quote_name(sink->name));
    std::vector<Column> expected;
    for (const SqlField& key : sink->key.columns)
      expected.push_back({key.name, key.type, ast::ColumnRole::key});
    for (const SqlField& value : sink->value.columns) expected.push_back({value.name, value.type});
    if (plan.columns != expected) {
      return refusal(statement_.query.position,
                     "Incompatible schema between results and sink. The result is {}, but the sink is {}.",
                     columns_text(plan.columns), columns_text(expected));
    }
    if (plan.windows.kind != sink->windows.kind || plan.windows.size_ms != sink->windows.size_ms)
      return refusal(name_.position, "The result and the sink have different windows.");
    plan.sink = sink;
    TRY_ASSIGN(const std::string id, insert_query_id());
    return start(QueryKind::insert, id, std::move(plan));
  }

  Message insert_query_id() {
    if (statement_.properties.empty()) return new_query_id("INSERTQUERY");
    for (const ast::Property& property : statement_.properties) {
      if (property.name.text != "QUERY_ID")
        return refusal(property.name.position, "INSERT INTO has only the property QUERY_ID.");
    }
    const ast::Property& given = statement_.properties[0];
    const std::string id = upper_case(given.value);
    if (id.empty() || id != as_query_id(id) || id == "ALL")
      return refusal(given.name.position, "QUERY_ID must have 1 to {} letters, digits and '_'.",
                     kQueryIdBytesMax);
    for (const std::string_view prefix : {"CSAS_", "CTAS_", "CST_", "INSERTQUERY_", "TRANSIENT_"}) {
      if (id.starts_with(prefix))
        return refusal(given.name.position, "Query IDs that start with {} are reserved.", prefix);
    }
    if (catalog_.queries.contains(id))
      return refusal(given.name.position, "Query ID '{}' already exists.", id);
    return id;
  }

  /// The id is a part of the names of topics and directories. Without '-', no id is the prefix of another's topics.
  static std::string as_query_id(std::string_view text) {
    std::string id = upper_case(text.substr(0, kQueryIdBytesMax));
    std::ranges::replace_if(id, [](char c) { return !is_topic_character(c) || c == '.' || c == '-'; }, '_');
    return id;
  }

  /// The stored number counts, even if this node could not apply an earlier command.
  std::string new_query_id(const std::string& stem) {
    std::string& fact = prepared_.command.facts["query.number"];
    const Result<int64_t> stored =
        integer_property({.value = fact}, catalog_.next_query_number, INT64_MAX / 2);
    if (stored) catalog_.next_query_number = *stored;
    fact = std::to_string(catalog_.next_query_number++);
    return fmt::format("{}_{}", as_query_id(stem), fact);
  }

  Message start(QueryKind kind, const std::string& id, QueryPlan plan) {
    PersistentQuery query{.id = id,
                          .kind = kind,
                          .statement = statement_.text,
                          .sink = name_.text,
                          .overrides = prepared_.command.overrides,
                          .plan = std::make_shared<const QueryPlan>(std::move(plan))};
    for (const PlanInput& input : query.plan->inputs) {
      if (!std::ranges::contains(query.sources, input.source->name))
        query.sources.push_back(input.source->name);
      if (!std::ranges::contains(prepared_.topics_read, input.source->topic))
        prepared_.topics_read.push_back(input.source->topic);
    }
    if (const SourcePtr& sink = query.plan->sink) {
      if (std::ranges::contains(prepared_.topics_read, sink->topic))
        return refusal(name_.position, "The query would read its own output, the topic '{}'.", sink->topic);
      TRY(check_writable(sink->topic));
      TRY(definition().check_sink(*sink));
      prepared_.topics_written = {sink->topic};
      // Not when a stored command is applied: the result must not depend on the cluster's topics at that
      // time.
      if (environment_.describe_topic)
        TRY(check_runnable(query.plan, statement_.query.position, environment_));
    }
    PersistentQueryPtr& entry = catalog_.queries[id];
    query.paused = entry && entry->paused;
    if (entry) {
      query.application_suffix = entry->application_suffix;
      query.skipped = entry->skipped;
    }
    prepared_.change.query = entry = std::make_shared<const PersistentQuery>(std::move(query));
    return "Created query with ID " + id;
  }

  Result<SourcePtr> named_source(std::string_view verb) const {
    TRY_ASSIGN(SourcePtr source, catalog_.source(name_));
    if (source->table == statement_.table) return source;
    return refusal(name_.position, "{} is a {}. Use {} {}.", quote_name(name_.text), source->noun(), verb,
                   upper_case(source->noun()));
  }

  Message alter() {
    TRY_ASSIGN(const SourcePtr before, named_source("ALTER"));
    if (before->read_only) return refusal(name_.position, "A SOURCE stream or table cannot be altered.");
    if (before->derived)
      return refusal(name_.position,
                     "ALTER is not supported for the result of a query. Use CREATE OR REPLACE.");
    for (const ast::Column& column : statement_.columns) {
      if (column.role != ast::ColumnRole::value)
        return refusal(column.name.position, "ALTER can only add value columns.");
    }
    TRY(put(definition().alter(*before)));
    prepared_.topics_read = {before->topic};
    return fmt::format("{} {} altered.", noun(), name_.text);
  }

  Message drop() {
    if (statement_.conditional && !catalog_.sources.contains(name_.text))
      return skip(fmt::format("Source `{}` does not exist.", name_.text));
    TRY_ASSIGN(const SourcePtr source, named_source("DROP"));
    // The query that fills the source ends with it. If the statement fails below, this copy of the catalog is
    // dropped.
    if (const PersistentQueryPtr creator = catalog_.creator(name_.text)) catalog_.queries.erase(creator->id);
    std::vector<std::string> users;
    for (const auto& [id, query] : catalog_.queries) {
      if (query->sink == name_.text || std::ranges::contains(query->sources, name_.text)) users.push_back(id);
    }
    if (!users.empty())
      return refusal(name_.position,
                     "Cannot drop {}. These queries read or write it: {}. TERMINATE them first.",
                     quote_name(name_.text), comma_list(users));
    catalog_.sources.erase(name_.text);
    if (statement_.delete_topic) TRY(delete_topic(*source));
    return fmt::format("Source `{}` (topic: {}) was dropped.", name_.text, source->topic);
  }

  Status delete_topic(const Source& source) {
    if (source.read_only)
      return refusal(name_.position, "Cannot delete the topic of a read-only {}.", source.noun());
    for (const auto& [name, other] : catalog_.sources) {
      if (other->topic == source.topic)
        return refusal(name_.position, "Refusing to delete the topic '{}', because {} uses it, too.",
                       source.topic, quote_name(name));
    }
    TRY(check_writable(source.topic));
    prepared_.delete_topic = source.topic;
    for (const Encoding* encoding : {&source.key, &source.value}) {
      if (encoding->registry_format()) prepared_.delete_subjects.push_back(encoding->subject);
    }
    return {};
  }

  Message create_type() {
    TRY_ASSIGN(const SqlType type, resolve_type(statement_.type, catalog_.custom_types()));
    if (!catalog_.types.emplace(name_.text, type).second)
      return skip(fmt::format("The type '{}' already exists.", name_.text));
    return fmt::format("Registered custom type with name '{}' and SQL type {}", name_.text, type.to_string());
  }

  Message drop_type() {
    if (catalog_.types.erase(name_.text) == 0)
      return skip(fmt::format("Type '{}' does not exist.", name_.text));
    return fmt::format("Dropped type '{}'", name_.text);
  }

  Message control_queries() {
    const bool terminates = statement_.kind == ast::StatementKind::terminate;
    const bool pauses = statement_.kind == ast::StatementKind::pause;
    TRY_ASSIGN(const PersistentQueryPtr named, statement_.all ? PersistentQueryPtr() : catalog_.query(name_));
    // The loop reads the old catalog, because it changes the new one.
    for (const auto& [id, query] : environment_.catalog.queries) {
      if (named && query != named) continue;
      if (terminates && query->kind == QueryKind::source_table) {
        if (!named) continue;
        return refusal(name_.position, "The query of a SOURCE TABLE ends with DROP TABLE {}.",
                       quote_name(query->sink));
      }
      catalog_.queries.erase(id);
      if (terminates) continue;
      auto changed = std::make_shared<PersistentQuery>(*query);
      changed->paused = pauses;
      if (statement_.skipped) changed->skipped.push_back(*statement_.skipped);
      if (changed->skipped.size() > kSkippedRecordsMax) changed->skipped.erase(changed->skipped.begin());
      catalog_.queries[id] = std::move(changed);
    }
    return fmt::format("Query {}.", terminates ? "terminated" : pauses ? "paused" : "resumed");
  }

  static constexpr size_t kQueryIdBytesMax = 100;
  static constexpr size_t kSkippedRecordsMax = 1'000;

  const ast::Statement& statement_;
  const Environment& environment_;
  Prepared prepared_;
  const ast::Name& name_ = statement_.name;
  Catalog& catalog_ = prepared_.change.catalog;
};

}  // namespace

bool is_command(ast::StatementKind kind) {
  using enum ast::StatementKind;
  return kind == create_source || kind == create_as || kind == insert_select || kind == alter_source ||
         kind == drop_source || kind == create_type || kind == drop_type ||
         (kind >= ast::StatementKind::terminate && kind <= resume);
}

Result<Prepared> prepare(const ast::Statement& statement, const Environment& environment) {
  ASSERT(environment.describe_topic != nullptr);
  return with_dialect_advice(with_plan_of_replaced(statement, environment), [&](const Environment& in) {
    // The settings that influence the plan are stored in the command, so that every server plans the same,
    // whatever its own configuration is by then.
    Command command{.statement = statement.text, .facts = default_plan_settings()};
    for (auto& [key, value] : command.facts) value = plan_setting(in, key);
    command.facts[kPlanVersionKey] = plan_version(in);
    if (has_narrow_types(in)) command.facts[kNarrowTypesKey] = "true";
    return CommandRun(statement, in, std::move(command)).run();
  });
}

Result<Change> apply(const Command& command, const Catalog& catalog, const FunctionRegistry& functions) {
  const Environment replay{catalog, functions, command.facts};
  if (plan_setting(replay, kPlanVersionKey) != plan_version(replay))
    return Error(ErrorCode::unsupported_version,
                 "The command has a plan version that this release does not know. Upgrade this server.");
  TRY_ASSIGN(const ast::Statement statement, parse_statement(std::string_view(command.statement)));
  TRY_ASSIGN(Prepared prepared, CommandRun(statement, replay, command).run());
  return std::move(prepared.change);
}

}  // namespace millrace::sql
