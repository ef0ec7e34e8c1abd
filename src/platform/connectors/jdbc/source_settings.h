// The settings of the JDBC source, checked, and which tables and columns they choose.
#pragma once

#include "platform/connectors/jdbc/login.h"

namespace re2 {
class RE2;
}

namespace millrace::connectors::jdbc {

struct SourceSettings {
  using Pattern = std::shared_ptr<const re2::RE2>;
  /// The columns of the tables that a pattern matches.
  struct Mapping {
    Pattern tables;
    std::vector<std::string> columns;
  };

  /// Does not connect. Error: connect::wrong_setting().
  static Result<SourceSettings> read(const service::Options& options, const connect::Context& context);

  /// Nothing if the table is not to be read. Otherwise its task is this number modulo the count of tasks. The
  /// number depends only on the settings and the name, so no table moves when others come and go.
  std::optional<size_t> slot_of(const database::ListedTable& table) const;
  /// Of the first mapping that matches.
  std::vector<std::string> columns_of(std::span<const Mapping> mappings,
                                      const database::TableName& table) const;
  /// `table` as an entry of table.whitelist could spell it.
  std::vector<std::string> spellings(const database::TableName& table) const;

  Login login{};
  bool by_number = false;
  bool by_time = false;
  std::string topic_prefix{};
  std::string query{};
  std::string query_suffix{};

  std::vector<std::string> whitelist{}, blacklist{}, table_types{};
  std::vector<Pattern> included{}, excluded{};
  Pattern schemas{}, catalogs{};  ///< can be null

  std::vector<Mapping> number_columns{}, time_columns{};
  std::optional<int64_t> initial_number{}, initial_ms{};
  bool validate_non_null = true;
  int64_t delay_ms = 0, transaction_wait_ms_max = -1, poll_interval_ms = 0, table_poll_interval_ms = 0;
  std::string numeric_mapping{}, timestamp_granularity{};
  bool has_granularity = false;  ///< the user has set it
};

}  // namespace millrace::connectors::jdbc
