// What the sink needs of a table's metadata, as seen from one branch. Source: the Iceberg Table Spec, "Table Metadata".
#pragma once

#include <map>

#include "platform/connectors/iceberg/format/partition_spec.h"

namespace millrace::connectors::iceberg {

using Properties = std::map<std::string, std::string, std::less<>>;

/// The members of the object `key` that are strings.
Properties properties_of(const serde::Json& parent, std::string_view key);
/// A JSON object.
std::string print_properties(const Properties& properties);
std::string text_of(const Properties& properties, std::string_view key, std::string_view otherwise = "");
/// `otherwise` also replaces what is negative or no number.
int64_t number_of(const Properties& properties, std::string_view key, int64_t otherwise);

/// For "TOPIC/TOPIC_ID" and a partition, the offset after the last record that the table has.
using Offsets = std::map<std::string, std::map<int32_t, int64_t>>;
std::string print_offsets(const Offsets& offsets);

struct Snapshot {
  int64_t id = 0;
  std::optional<int64_t> parent{};
  int64_t timestamp_ms = 0;
  std::string manifest_list{};
  size_t bytes = 0;  ///< about what it adds to the metadata
};

/// The members of a snapshot's summary that have Metadata::offsets and Metadata::checksums.
inline std::string offsets_key(std::string_view connector) {
  return "millrace.offsets." + std::string(connector);
}
inline std::string checksums_key(std::string_view connector) {
  return "millrace.checksums." + std::string(connector);
}
/// The property, for branch_property(), that has Metadata::reached.
inline std::string reached_key(std::string_view connector) {
  return "millrace.reached." + std::string(connector);
}
/// The property, for branch_property(), that says whether the latest commit of any change stream has left rows in the table.
inline constexpr const char* kHasRowsKey = "millrace.has-rows";
/// The table's property that repeats the member `key` of the branch's summaries.
inline std::string branch_property(const std::string& key, const std::string& branch) {
  return key + (branch == "main" ? "" : "@" + branch);
}

/// A branch or a tag.
struct Reference {
  int64_t snapshot = 0;
  bool is_branch = true;
  std::optional<int64_t> snapshots_min{};
  std::optional<int64_t> snapshot_age_ms_max{};
  std::optional<int64_t> age_ms_max{};
};

struct Metadata {
  std::string uuid;
  std::string location;  ///< without a slash at the end
  int64_t last_sequence = 0;
  int64_t updated_ms = 0;
  Properties properties;

  Field row;
  int64_t schema_id = 0;
  int64_t last_schema_id = 0;
  size_t schemas_bytes = 0;  ///< of all schemas, as JSON
  int32_t last_column_id = 0;
  std::map<int64_t, Result<PartitionSpec>> specs;  ///< an old one need not be supported
  int64_t spec_id = 0;

  std::map<int64_t, Snapshot> snapshots;
  std::map<std::string, Reference> references;
  std::optional<int64_t> head;  ///< of the branch, or of main if the branch is new; is in `snapshots`
  Properties summary;           ///< of the head
  /// From the newest ancestor whose summary has offsets_key(), so that a rollback takes them back. From the table's
  /// branch_property() if the ancestor has expired.
  Offsets offsets;
  /// In the same form, the connect::Fingerprint of the record before each of those offsets.
  Offsets checksums;
  /// The highest offsets that the branch has ever had. A rollback leaves them.
  Offsets reached;

  /// Error: corrupt, also for another format than 2.
  static Result<Metadata> parse(const serde::Json& json, const std::string& branch,
                                std::string_view connector);
  Result<PartitionSpec> spec(int64_t id) const;
  /// A snapshot and those before it, the newest first.
  std::vector<const Snapshot*> ancestors(std::optional<int64_t> id) const;
};

}  // namespace millrace::connectors::iceberg
