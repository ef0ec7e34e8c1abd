// One table: its latest known metadata, its files, and changes through the catalog. Errors: those of Catalog and Metadata.
#pragma once

#include "platform/connectors/iceberg/settings.h"
#include "platform/connectors/iceberg/storage.h"

namespace millrace::connectors::iceberg {

/// What the tables of a task share. It outlives them.
struct Environment {
  const Settings& settings;
  connect::Context& context;
  Catalog catalog{settings.catalog, context};
  service::Budget key_cache{settings.key_cache_bytes};
  record::Codecs codecs{};
};

class Table {
 public:
  Table(std::string name, Environment& environment);

  const std::string& name() const { return name_; }
  const std::string& branch() const { return environment_.settings.table(name_).branch; }
  Environment& environment() { return environment_; }
  Storage& storage() { return storage_; }

  bool exists() const { return metadata_.has_value(); }
  /// If it exists. refresh() and update() replace its content.
  const Metadata& metadata() const { return *metadata_; }
  /// A missing table is an error, wrong_setting(), only if the sink may not create it. One that was dropped or replaced
  /// gives unavailable(), so that a new task begins without its files and offsets.
  Status refresh();
  /// Storage::probe() for its data; for a table that does not exist, only if its store is known.
  Status probe_storage();
  /// As Catalog::commit(). Also requires that the table has not been replaced.
  Status update(std::string_view requirements, std::string_view updates);
  /// After a commit. If a later answer has neither this snapshot nor the present offsets, the catalog has lost the
  /// commit, and the error is corrupt.
  void remember_commit(int64_t snapshot) { committed_ = {snapshot, metadata_->offsets}; }
  /// Requires that the branch is where metadata() has it.
  std::string head_requirement() const;

  /// `kind` is "data" or "metadata". Ends with a slash.
  std::string folder(std::string_view kind) const;
  /// In that folder, with a random uuid between `prefix` and `suffix`. SeaweedFS refuses metadata files unless they are
  /// named as Java names them: UUID-mNUMBER.avro and snap-NUMBER-NUMBER-UUID.avro.
  std::string new_location(std::string_view kind, std::string_view suffix,
                           std::string_view prefix = "") const;

 private:
  Status adopt(const serde::Json& answer);

  const std::string name_;
  Environment& environment_;
  Storage storage_;
  std::optional<Metadata> metadata_;
  std::pair<int64_t, Offsets> committed_;
};

}  // namespace millrace::connectors::iceberg
