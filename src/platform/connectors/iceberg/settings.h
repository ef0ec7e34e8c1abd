// The settings of the Iceberg sink, checked and in the form that it uses.
#pragma once

#include <re2/re2.h>

#include "platform/connectors/iceberg/catalog.h"
#include "platform/connectors/iceberg/evolution.h"
#include "record/codec.h"

namespace millrace::connectors::iceberg {

struct TableSettings {
  std::string branch{};
  std::vector<std::string> id_columns{};
  PartitionSpec partitioning{};
  std::shared_ptr<const RE2> route{};
};

struct Settings {
  CatalogConfig catalog{};
  std::vector<std::string> tables{};  ///< none if the route field names the table
  std::string route_field{};
  bool creates = false;
  bool evolves = false;
  ColumnRules rules{};
  Properties new_properties{};
  Properties write_properties{};
  bool upserts = false;
  std::string operation_field{};
  std::vector<std::string> placeholders{};
  size_t key_cache_bytes = 0;
  int64_t interval_ms = 0;
  bool expires = false;
  int64_t snapshots_max = 0;
  TableSettings defaults{};
  std::map<std::string, TableSettings> by_table{};

  /// Error: wrong_setting().
  static Result<Settings> of(const service::Options& options, connect::Context& context);
  const TableSettings& table(const std::string& name) const {
    return by_table.contains(name) ? by_table.at(name) : defaults;
  }
};

/// What the properties of a table say about its data files.
struct FileRules {
  record::Codec codec = record::Codec::zstd;
  size_t row_group_bytes = 0;
  int64_t file_bytes = 0;

  /// Error: wrong_setting().
  static Result<FileRules> of(Properties overrides, const Properties& table);
};

}  // namespace millrace::connectors::iceberg
