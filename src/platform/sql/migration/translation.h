// From the sources and queries of a ksqlDB service to statements that give the same columns here. No I/O.
#pragma once

#include "platform/sql/catalog/command.h"
#include "platform/sql/migration/ksqldb_service.h"

namespace millrace::sql {

/// The statement has its text. `facts` go into the stored command: they keep the schema ids that the statement cannot
/// have beside its columns.
Result<ast::Statement> translate_source(const KsqldbSource& source,
                                        std::map<std::string, std::string>& facts);
/// The statement has its text. It replaces the sink if `catalog` has that, and names the topic and the formats, so
/// that the defaults of this server do not count.
Result<ast::Statement> translate_query(const KsqldbQuery& query, const KsqldbService& service,
                                       const Catalog& catalog);

/// Refuses `here` unless it has the topic and the columns of `source`.
Status check_same_source(const KsqldbSource& source, const Source& here, const Catalog& catalog);

}  // namespace millrace::sql
