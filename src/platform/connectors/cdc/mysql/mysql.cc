#include "platform/connectors/cdc/mysql/mysql.h"

#include "platform/connectors/cdc/mysql/binlog_change_log.h"
#include "platform/connectors/cdc/mysql/options.h"
#include "platform/connectors/cdc/mysql/validation.h"

namespace millrace::connectors::cdc::mysql {
namespace {

Status check_binlog_options(const service::Options& options, connect::Context& context) {
  TRY(read_address(options, context));
  TRY(read_gtid_sources(options));
  return {};
}

connect::ConnectorPlugin binlog_connector(std::string_view name, std::string class_name,
                                          std::string_view server) {
  return make_connector(
      {.class_name = std::move(class_name),
       .summary = fmt::format("Streams the changes of {} from its binary log.", server),
       .options = kOptions,
       .ignored = kIgnoredKeys,
       .guarantee =
           "at least once, and a replaced task cannot write; exactly once with exactly.once.source.support",
       .tried = name == "mysql" ? "tried against MySQL 8.4 and 9.6 and MariaDB 10.11"
                                : "tried against MariaDB 10.11",
       .example = "database.hostname=localhost\ndatabase.port=3306\ndatabase.user=capture\n"
                  "database.password=secret\ndatabase.server.id=5400\ntopic.prefix=shop\n"
                  "table.include.list=demo.orders\n"},
      {.name = name,
       .group_noun = "database",
       .default_time_mode = "adaptive_time_microseconds",
       .source_fields = binlog_source_fields,
       .open = open_binlog,
       .check = check_binlog_options,
       .test_connection = validate_server});
}

}  // namespace

connect::ConnectorPlugin mysql_connector() {
  return binlog_connector("mysql", "io.debezium.connector.mysql.MySqlConnector", "MySQL or MariaDB");
}

connect::ConnectorPlugin mariadb_connector() {
  return binlog_connector("mariadb", "io.debezium.connector.mariadb.MariaDbConnector", "MariaDB");
}

}  // namespace millrace::connectors::cdc::mysql
