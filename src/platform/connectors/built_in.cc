#include "platform/connectors/built_in.h"

#include "platform/connect/service.h"
#include "platform/connectors/azure/azure.h"
#include "platform/connectors/bigquery/bigquery.h"
#include "platform/connectors/cassandra/cassandra.h"
#include "platform/connectors/cdc/mysql/mysql.h"
#include "platform/connectors/cdc/postgres/postgres.h"
#include "platform/connectors/datagen/datagen.h"
#include "platform/connectors/elasticsearch/elasticsearch.h"
#include "platform/connectors/file/file.h"
#include "platform/connectors/gcs/gcs.h"
#include "platform/connectors/hdfs/hdfs.h"
#include "platform/connectors/iceberg/iceberg.h"
#include "platform/connectors/jdbc/jdbc.h"
#include "platform/connectors/mqtt/mqtt.h"
#include "platform/connectors/neo4j/neo4j.h"
#include "platform/connectors/s3/s3.h"
#include "platform/connectors/spooldir/spooldir.h"
#include "platform/connectors/syslog/syslog.h"
#include "platform/connectors/web/web.h"

namespace millrace::connectors {

std::vector<connect::ConnectorPlugin> built_in_connectors() {
  return {file_source(),
          file_sink(),
          spooldir::source_plugin(spooldir::Format::csv),
          spooldir::source_plugin(spooldir::Format::json),
          spooldir::source_plugin(spooldir::Format::schemaless_json),
          spooldir::source_plugin(spooldir::Format::lines),
          syslog::source_plugin(),
          mqtt::source_plugin(),
          mqtt::sink_plugin(),
          cassandra::sink_plugin(),
          datagen_source(),
          http_source(),
          webhook_source(),
          salesforce_source(),
          http_sink(),
          neo4j_sink(),
          bigquery_sink(),
          elasticsearch_sink(),
          s3_sink(),
          gcs_sink(),
          azure_blob_sink(),
          hdfs_sink(),
          iceberg_sink(),
          jdbc_source(),
          jdbc_sink(),
          debezium_jdbc_sink(),
          postgres_cdc_source(),
          cdc::mysql::mysql_connector(),
          cdc::mysql::mariadb_connector()};
}

Result<std::unique_ptr<service::Service>> make_service(const service::Settings& settings) {
  return connect::make_service(settings, built_in_connectors());
}

}  // namespace millrace::connectors
