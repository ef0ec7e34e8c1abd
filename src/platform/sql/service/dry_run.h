// DryRun: checks statements in order, each against what the earlier ones would leave behind. The catalog, topics
// and subjects change only in its memory.
#pragma once

#include "platform/sql/service/call.h"

namespace millrace::sql {

class DryRun {
 public:
  /// `call` gives the rights and the current properties, and must outlive this object.
  DryRun(const ClientCall& call, ServiceState state);

  /// Checks commands, INSERT VALUES, DESCRIBE and EXPLAIN, and accepts all other statements.
  Status check(const ast::Statement& statement);

 private:
  class PendingSchemas;

  Environment environment(const Catalog& catalog);
  Status apply_command(const ast::Statement& statement);

  const ClientCall& call_;
  ServiceState state_;
  std::map<std::string, std::optional<TopicShape>> topics_;  // looked up, created or deleted
  std::shared_ptr<PendingSchemas> schemas_;                  // null without a registry
  std::shared_ptr<Inserter> inserter_;                       // of the latest insert
};

}  // namespace millrace::sql
