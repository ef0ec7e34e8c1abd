// The options of the PostgreSQL connector, parsed.
#pragma once

#include "platform/connectors/cdc/name_filter.h"
#include "platform/connectors/database/postgres.h"

namespace millrace::connectors::cdc::postgres {

struct Settings {
  /// Error: connect::wrong_setting().
  static Result<Settings> read(const service::Options& options, const connect::Context& context);

  /// A session for SQL, with the variables that text_format.h expects.
  Result<std::unique_ptr<database::Connection>> open_session(const connect::Context& context) const;

  database::Address address{};
  std::vector<std::string> initial_statements{};

  std::string slot{};
  bool wants_failover = false;
  bool drops_slot = false;
  bool confirms = true;
  std::string mismatch_strategy{};
  int64_t status_interval_ms = 0;
  std::string stream_parameters{};  ///< for START_REPLICATION, each after a comma

  std::string publication{};
  bool creates_publication = true;
  bool adds_tables = true;
  std::string skipped_operations{};  ///< their letters
  bool via_partition_root = false;
  bool has_include_list = false;
  bool has_custom_keys = false;  ///< by message.key.columns
  // By snapshot.mode. Without a stream there is neither a slot nor a publication.
  bool reads_tables = true;
  bool streams = true;
  /// Only if the connector has no stream, which would leave them stale.
  bool reads_unpublished_columns = false;
  struct Identity {
    NamePatterns tables;
    char kind;  ///< as pg_class.relreplident
    std::string index;
  };
  std::vector<Identity> identities{};

  bool hstore_is_map = false;
  bool interval_is_text = false;
  int16_t money_digits = 2;
  enum class Unknown : uint8_t { text, bytes, omitted } unknown_types = Unknown::text;
  std::string placeholder{};
  NameFilter message_prefixes{};
};

}  // namespace millrace::connectors::cdc::postgres
