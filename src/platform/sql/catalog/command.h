// The statements that change the catalog, in two steps. prepare() runs on one node, looks at topics and schemas
// and gives a Command, which is stored. apply() runs on every node and after every restart, without any I/O.
#pragma once

#include "platform/sql/catalog/catalog.h"

namespace millrace::sql {

class FunctionRegistry;

struct Command {
  std::string statement{};
  /// Every setting, inferred schema and query number that prepare() used. Stored with the statement.
  std::map<std::string, std::string> facts{};
  /// The properties of the session, for running the query. The caller of prepare() sets them.
  SqlSettings overrides{};
};

struct TopicShape {
  int32_t partitions = 1;
  int32_t replicas = -1;  ///< -1: the broker's default
  /// How long the topic keeps a record; -1: for ever. Absent if it is not known.
  std::optional<int64_t> retention_ms{};
};

struct TopicToCreate {
  std::string name{};
  TopicShape shape{};
  std::map<std::string, std::string> configs{};
};

/// What a statement is analyzed with.
struct Environment {
  const Catalog& catalog;
  const FunctionRegistry& functions;
  SqlSettings settings{};
  /// Gives nothing if the topic does not exist.
  std::function<Result<std::optional<TopicShape>>(const std::string& name)> describe_topic{};
  SchemasPtr schemas{};
};

struct Change {
  Catalog catalog{};           ///< after the statement
  std::string message{};       ///< "Stream created", "Created query with ID CSAS_A_0"
  bool skipped = false;        ///< by IF [NOT] EXISTS; the command need not be stored
  PersistentQueryPtr query{};  ///< that was created or replaced
};

struct Prepared {
  Command command{};
  Change change{};
  // Of a new source or query. The caller checks the user's rights to these.
  std::vector<std::string> topics_read{};
  std::vector<std::string> topics_written{};
  // The caller creates these before it stores the command.
  std::optional<TopicToCreate> create_topic{};
  std::vector<NewSchema> register_schemas{};
  // The caller deletes these afterwards.
  std::optional<std::string> delete_topic{};
  std::vector<std::string> delete_subjects{};
  std::vector<std::string> warnings{};  ///< for the user
};

/// CREATE, ALTER and DROP of streams, tables and types; INSERT INTO ... SELECT; TERMINATE, PAUSE and RESUME.
bool is_command(ast::StatementKind kind);
/// Changes nothing. Errors: those of error_at(), of the environment, and no_registry().
Result<Prepared> prepare(const ast::Statement& statement, const Environment& environment);
/// Deterministic. Fails if the command no longer fits the catalog.
Result<Change> apply(const Command& command, const Catalog& catalog, const FunctionRegistry& functions);

/// The settings that analysis reads, with their defaults.
SqlSettings default_plan_settings();

}  // namespace millrace::sql
