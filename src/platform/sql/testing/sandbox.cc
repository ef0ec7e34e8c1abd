#include "platform/sql/testing/sandbox.h"

#include <algorithm>

#include "platform/serde/json/codec.h"
#include "platform/sql/planner/inserts.h"
#include "platform/sql/planner/messages.h"
#include "platform/sql/planner/query_plan.h"
#include "platform/sql/planner/settings.h"

namespace millrace::sql {
namespace {

constexpr char kSandboxSelectId[] = "transient";
constexpr size_t kSandboxRecordsMax = 1'000'000;

}  // namespace

std::string value_as_json(const SqlType& type, Value value) {
  serde::SchemaPool pool;
  std::string text;
  const Status written = serde::append_json(*type.to_schema(pool), value, text);
  return written ? text : written.error().message;
}

Sandbox::Sandbox(const FunctionRegistry& functions)
    : environment_{.catalog = catalog_, .functions = functions, .schemas = schemas_} {
  environment_.describe_topic = [this](const std::string& name) {
    const auto found = topics_.find(name);
    return found == topics_.end() ? std::nullopt : std::optional(found->second);
  };
}

Sandbox::Sandbox(const Sandbox& other) : Sandbox(other.environment_.functions) {
  catalog_ = other.catalog_;
  *schemas_ = *other.schemas_;
  environment_.settings = other.environment_.settings;
  options_ = other.options_;
  topics_ = other.topics_;
  log_ = other.log_;
  time_ms_ = other.time_ms_;
  for (const auto& [id, query] : other.running_) {
    if (id != kSandboxSelectId) running_[id] = {query.plan, nullptr, query.starts, query.next, query.paused};
  }
}

Status Sandbox::execute(const ast::Statement& statement) {
  answer_.clear();
  if (is_command(statement.kind)) return run_command(statement);
  switch (statement.kind) {
    case ast::StatementKind::set:
      environment_.settings[statement.name.text] = statement.value;
      return {};
    case ast::StatementKind::unset:
      environment_.settings.erase(statement.name.text);
      return {};
    case ast::StatementKind::insert_values:
      return insert(statement);
    case ast::StatementKind::query:
      return select(statement.query);
    case ast::StatementKind::explain:
      return run_explain(statement);
    default:
      return refusal(statement.position, "This statement needs a server, so a test cannot use it.");
  }
}

Status Sandbox::run_command(const ast::Statement& statement) {
  const ast::Property* topic = statement.property("KAFKA_TOPIC");
  if (topic && statement.kind == ast::StatementKind::create_source && !statement.property("PARTITIONS") &&
      !statement.property("REPLICAS"))
    topics_.try_emplace(topic->value, TopicShape{.replicas = 1});
  TRY_ASSIGN(const Prepared prepared, prepare(statement, environment_));
  for (const NewSchema& schema : prepared.register_schemas) TRY(environment_.schemas->add(schema));
  if (const auto& created = prepared.create_topic)
    topics_[created->name] = {created->shape.partitions, std::max(created->shape.replicas, 1)};
  if (prepared.delete_topic) {
    topics_.erase(*prepared.delete_topic);
    for (streams::TestRecord& deleted : log_) {
      if (deleted.topic == *prepared.delete_topic) deleted = {};
    }
  }
  for (const std::string& subject : prepared.delete_subjects) schemas_->remove(subject);
  // As on a server, only the stored command counts.
  TRY_ASSIGN(Change change, sql::apply(prepared.command, catalog_, environment_.functions));
  catalog_ = std::move(change.catalog);
  answer_ = change.message;
  std::erase_if(running_, [&](const auto& entry) {
    return entry.first != kSandboxSelectId && !catalog_.queries.contains(entry.first);
  });
  if (change.query) TRY(start(change.query->id, change.query->plan, false));
  for (const auto& [id, query] : catalog_.queries) running_[id].paused = query->paused;
  return settle();
}

Status Sandbox::start(const std::string& id, const std::shared_ptr<const QueryPlan>& plan,
                      bool from_beginning, const RowCallback& on_row) {
  TRY_ASSIGN(const streams::TopologyPtr topology, build_topology(plan, id, environment_.schemas, on_row));
  Running& query = running_[id];
  if (query.plan) TRY(wake(id, query));
  query.plan = plan;
  if (query.driver) return query.driver->restart(topology);
  query.driver = std::make_unique<streams::TestDriver>(topology, options_);
  const std::string start = plan_setting(environment_, "auto.offset.reset") +
                            plan_setting(environment_, "ksql.streams.auto.offset.reset");
  from_beginning = from_beginning || start.contains("earliest") || (start.empty() && !on_row);
  const bool whole_tables = !on_row || !plan->joins.empty();
  for (const PlanInput& input : plan->inputs)
    query.starts[input.source->topic] =
        from_beginning || (whole_tables && input.source->table) ? 0 : log_.size();
  return {};
}

bool Sandbox::Running::reads(const streams::TestRecord& input, size_t index) const {
  const auto start = starts.find(input.topic);
  return start != starts.end() && index >= start->second;
}

Status Sandbox::wake(const std::string& id, Running& query) {
  if (query.driver) return {};
  TRY_ASSIGN(const streams::TopologyPtr topology, build_topology(query.plan, id, environment_.schemas));
  query.driver = std::make_unique<streams::TestDriver>(topology, options_);
  for (size_t index = 0; index < query.next; ++index) {
    if (query.reads(log_[index], index)) TRY(query.driver->pipe(log_[index]));
  }
  query.driver->take_output();  // log_ has it already
  query.driver->take_problems();
  return {};
}

Status Sandbox::settle() {
  for (size_t settled = 0; settled != log_.size();) {
    settled = log_.size();
    for (auto& [id, query] : running_) {
      while (!query.paused && query.next < settled) {
        const bool reads = query.reads(log_[query.next], query.next);
        if (reads) TRY(wake(id, query));
        const size_t index = query.next++;
        if (!reads) continue;
        TRY(query.driver->pipe(log_[index]));
        std::ranges::move(query.driver->take_output(), std::back_inserter(log_));
        std::ranges::move(query.driver->take_problems(), std::back_inserter(problems_));
        if (log_.size() > kSandboxRecordsMax)
          return refusal({}, "The test has written more than {} records.", kSandboxRecordsMax);
      }
    }
  }
  return {};
}

Status Sandbox::restart() {
  for (auto& entry : running_) {
    if (entry.second.driver) TRY(entry.second.driver->restart());
  }
  return {};
}

Status Sandbox::insert(const ast::Statement& statement) {
  TRY_ASSIGN(const SourcePtr target, insert_target(statement.name, catalog_));
  TRY_ASSIGN(const InsertedRecord inserted,
             Inserter(target, environment_.schemas).from_values(statement, environment_));
  return produce({target->topic, inserted.key, inserted.value, inserted.timestamp_ms.value_or(time_ms_)});
}

Status Sandbox::produce(streams::TestRecord input) {
  time_ms_ = input.timestamp_ms;
  log_.push_back(std::move(input));
  return settle();
}

std::optional<streams::TestRecord> Sandbox::consume(const std::string& topic) {
  for (size_t& next = consumed_[topic]; next < log_.size();) {
    if (const streams::TestRecord& found = log_[next++]; found.topic == topic) return found;
  }
  return std::nullopt;
}

Status Sandbox::select(const ast::Query& query) {
  TRY_ASSIGN(const Selection selection, plan_select(query, environment_));
  running_.erase(kSandboxSelectId);
  rows_.clear();
  answer_ = columns_text(selection.columns);
  const RowCallback on_row = [this, columns = selection.columns,
                              left = std::make_shared<int64_t>(selection.limit.value_or(INT64_MAX))](
                                 std::span<const Value> row, bool tombstone) {
    if ((*left)-- <= 0) return;
    std::string& text = rows_.emplace_back(tombstone ? "-[" : "[");
    for (size_t i = 0; i < row.size(); ++i)
      text.append(i > 0 ? "," : "").append(value_as_json(columns[i].type, row[i]));
    text += ']';
  };
  if (selection.kind == Selection::Kind::table_pull) return look_up(selection.lookup, on_row);
  const bool is_pull = selection.kind == Selection::Kind::stream_pull;
  TRY(start(kSandboxSelectId, selection.plan, is_pull, on_row));
  TRY(settle());
  if (is_pull) running_.erase(kSandboxSelectId);
  return {};
}

Status Sandbox::look_up(const TableLookup& lookup, const RowCallback& on_row) {
  const TableLookup::Reader reader = lookup.make_reader();
  Arena arena;
  Result<Value> row = Value();
  const auto visit = [&](const streams::StoreEntry& entry) {
    row = reader(entry, arena);
    if (row && !row->is_null()) on_row(row->items(), false);
    return row.ok();
  };
  TRY(wake(lookup.query_id, running_[lookup.query_id]));
  for (const streams::TableQuery& read : lookup.reads) {
    TRY(running_[lookup.query_id].driver->read(lookup.store, read, visit));
    TRY(row);
    if (!read.key) std::ranges::sort(rows_);
  }
  return {};
}

Status Sandbox::run_explain(const ast::Statement& statement) {
  TRY_ASSIGN(const PersistentQueryPtr query,
             statement.explained ? PersistentQueryPtr() : catalog_.query(statement.name));
  TRY_ASSIGN(const Explanation explanation,
             query ? explain(query->plan, query->id) : explain(*statement.explained, environment_));
  answer_ = explanation.execution_plan + explanation.topology;
  return {};
}

}  // namespace millrace::sql
