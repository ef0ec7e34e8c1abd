// Manifests, which list data files or delete files, and manifest lists, one for each snapshot. Both are Avro files whose
// fields are found by their ids. Source: the Iceberg Table Spec, "Manifests" and "Manifest Lists".
//
// Errors: those of Storage, and corrupt.
#pragma once

#include "platform/connectors/formats/avro_file.h"
#include "platform/connectors/iceberg/storage.h"

namespace millrace::connectors::iceberg {

/// A manifest of either kind of delete files has `position_deletes`.
enum class Content : uint8_t { data, position_deletes, equality_deletes };

struct ColumnMetrics {
  std::array<std::optional<int64_t>, 3> counts{};      ///< bytes, values, nulls
  std::array<std::optional<std::string>, 2> bounds{};  ///< lower, upper; encoded as in appendix D
};

struct DataFile {
  Content content = Content::data;
  std::string location{};
  int64_t spec_id = 0;
  std::string partition{};
  int64_t rows = 0;
  int64_t bytes = 0;
  std::map<int64_t, ColumnMetrics> columns{};  ///< by field id
  // Of the snapshot that has added it.
  int64_t snapshot = 0;
  int64_t sequence = 0;
};

struct Manifest {
  std::string location{};
  int64_t bytes = 0;
  int64_t spec_id = 0;
  Content content = Content::data;
  int64_t sequence = 0;
  int64_t sequence_min = 0;
  int64_t snapshot = 0;
  std::array<int64_t, 3> files{};  ///< added, existing, deleted
  std::array<int64_t, 3> rows{};
  std::string summaries{};  ///< the field `partitions`, encoded
};

Result<std::vector<Manifest>> read_manifest_list(Storage& storage, const Snapshot& snapshot);
Status write_manifest_list(Storage& storage, const Snapshot& snapshot, int64_t sequence,
                           std::span<const Manifest> manifests);

/// Visits the files that are not marked as deleted.
Status read_manifest(Storage& storage, const Manifest& manifest,
                     const std::function<Status(DataFile&)>& visit);

class ManifestWriter {
 public:
  /// `manifest` has its location, content, snapshot and sequence number.
  ManifestWriter(Manifest manifest, PartitionSpec spec, const Metadata& table);

  /// A Parquet file. It counts as added if it has the manifest's snapshot, and else as existing.
  Status add(const DataFile& file);
  Result<Manifest> finish(Storage& storage);

 private:
  /// Of one partition field. A value is a number or bytes.
  struct Range {
    bool has_null = false;
    std::optional<std::pair<int64_t, std::string>> lower, upper;
  };

  Manifest manifest_;
  const PartitionSpec spec_;
  std::vector<Range> ranges_;
  record::Codecs codecs_;
  AvroFileWriter writer_;
  std::string bytes_;
};

}  // namespace millrace::connectors::iceberg
