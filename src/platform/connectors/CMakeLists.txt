millrace_module(connectors HOT cdc/column_rules cdc/recorder cdc/snapshot cdc/type_modes
  cdc/mysql/binlog/ cdc/mysql/binlog_change_log cdc/mysql/dump cdc/mysql/emitter
  cdc/mysql/tables/charset cdc/mysql/tables/column_format cdc/mysql/tables/key_scan
  elasticsearch/ file/ formats/avro_file parquet/ s3/
  iceberg/change iceberg/conversion iceberg/file_writer iceberg/row_ iceberg/sink iceberg/table_writer
  cdc/postgres/pgoutput cdc/postgres/relation cdc/postgres/row_decoder cdc/postgres/scan cdc/postgres/stream cdc/postgres/text_format
  database/postgres database/mysql database/sqlite jdbc/change jdbc/field_encoder jdbc/row_ jdbc/sink.cc
  jdbc/last_rows jdbc/target_tables spooldir/csv syslog/
  jdbc/comparable jdbc/sink_verifier database/source_rows iceberg/router batch_sink column_doubts formats/record_json neo4j/typed_json
  DEPS connect PRIVATE_LIBS re2::re2 cctz::cctz OpenSSL::Crypto ZLIB::ZLIB Snappy::snappy lz4::lz4 zstd::zstd)
