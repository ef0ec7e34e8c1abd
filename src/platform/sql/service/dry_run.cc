#include "platform/sql/service/dry_run.h"

#include "platform/sql/planner/inserts.h"
#include "platform/sql/planner/queries.h"
#include "platform/sql/service/handlers.h"
#include "platform/sql/service/topics.h"

namespace millrace::sql {

/// Reads from the registry, and keeps changes to itself. Its own ids count down from the greatest.
class DryRun::PendingSchemas final : public Schemas {
 public:
  explicit PendingSchemas(SchemasPtr registered) : registered_(std::move(registered)) {}

  Result<KnownSchema> find(const serde::SchemaTag& tag) override {
    for (const auto& [text, known] : added_) {
      if (tag == serde::SchemaTag(known.id)) return known;
    }
    return registered_->find(tag);
  }

  Result<KnownSchema> latest(const std::string& subject) override {
    const auto found = subjects_.find(subject);
    if (found == subjects_.end()) return registered_->latest(subject);
    if (!found->second) return ErrorCode::not_found;
    return *found->second;
  }

  Result<KnownSchema> add(const NewSchema& schema) override {
    const std::pair key{schema.format, schema.text};
    if (!added_.contains(key)) {
      TRY_ASSIGN(const serde::ParsedSchemaPtr parsed, serde::parse_schema(schema.format, schema.text));
      added_.emplace(key, KnownSchema{INT32_MAX - static_cast<int32_t>(added_.size()), parsed});
    }
    return subjects_[schema.subject].emplace(added_.at(key));
  }

  void remove(const std::string& subject) { subjects_[subject].reset(); }

 private:
  const SchemasPtr registered_;
  std::map<std::pair<serde::Format, std::string>, KnownSchema> added_;
  std::map<std::string, std::optional<KnownSchema>> subjects_;
};

DryRun::DryRun(const ClientCall& call, ServiceState state) : call_(call), state_(std::move(state)) {
  if (call.caller->schemas()) schemas_ = std::make_shared<PendingSchemas>(call.caller->schemas());
}

Status DryRun::check(const ast::Statement& statement) {
  using Kind = ast::StatementKind;
  if ((statement.kind == Kind::terminate || statement.kind == Kind::explain) &&
      call_.transient_query(statement.name.text))
    return {};
  if (is_command(statement.kind)) return apply_command(statement);
  if (statement.kind == Kind::insert_values) {
    TRY(call_.check_describe(statement, state_.catalog));
    TRY_ASSIGN(const SourcePtr target, insert_target(statement.name, state_.catalog));
    TRY(call_.check_write(target->topic));
    if (!inserter_ || inserter_->target() != target) inserter_ = std::make_shared<Inserter>(target, schemas_);
    TRY(inserter_->from_values(statement, environment(state_.catalog)));
  }
  if (statement.kind != Kind::describe_source && statement.kind != Kind::explain) return {};
  TRY_ASSIGN(const Catalog visible, call_.caller->visible(state_.catalog));
  if (statement.kind == Kind::describe_source) {
    TRY(visible.source(statement.name));
  } else if (statement.explained) {
    TRY(explain(*statement.explained, environment(visible)));
  } else {
    TRY(visible.query(statement.name));
  }
  return {};
}

Environment DryRun::environment(const Catalog& catalog) {
  Environment pending = call_.environment(catalog);
  pending.schemas = schemas_;
  pending.describe_topic = [this](const std::string& name) -> Result<std::optional<TopicShape>> {
    if (topics_.contains(name)) return topics_.at(name);
    TRY_ASSIGN(const auto shape, topic_shape(call_.caller->session(), name));
    return topics_[name] = shape;
  };
  return pending;
}

Status DryRun::apply_command(const ast::Statement& statement) {
  inserter_.reset();
  TRY(call_.check_describe(statement, state_.catalog));
  TRY_ASSIGN(Prepared prepared, call_.prepare(statement, environment(state_.catalog)));
  if (prepared.change.skipped) return {};
  TRY(check_command(call_, state_, prepared));
  state_.set_catalog(std::move(prepared.change.catalog), call_.user());
  if (prepared.create_topic) topics_[prepared.create_topic->name] = prepared.create_topic->shape;
  if (prepared.delete_topic) topics_[*prepared.delete_topic].reset();
  if (!schemas_) return {};
  for (const NewSchema& schema : prepared.register_schemas) TRY(schemas_->add(schema));
  for (const std::string& subject : prepared.delete_subjects) schemas_->remove(subject);
  return {};
}

}  // namespace millrace::sql
