// The offsets of sources. A key is the JSON array [CONNECTOR, PARTITION], and its value is the offset.
#pragma once

#include <mutex>

#include "platform/connect/store/journal.h"

namespace millrace::connect {

/// The same text for JSON objects that differ only in the order of their members. Errors: those of parse_json().
Result<std::string> canonical_partition(std::string_view json);

/// Offsets by canonical partition.
using SourceOffsets = std::map<std::string, std::string, std::less<>>;

/// Thread-safe.
class OffsetStore {
 public:
  explicit OffsetStore(const OpenJournal& open);

  Journal& journal() const { return *journal_; }
  /// Waits for the end of the journal, and so for open transactions. Errors: those of Journal::sync().
  Result<SourceOffsets> read(const std::string& connector);
  /// What has been read of the journal so far. `partition` is canonical.
  std::optional<std::string> find(const std::string& connector, const std::string& partition) const;
  /// The entry that stores an offset, or deletes it. `partition` is canonical. A stored key keeps its bytes, whose
  /// order of members may be Java's: only then does compaction remove the older offsets.
  Journal::Entry entry(const std::string& connector, const std::string& partition,
                       std::optional<std::string> offset) const;

 private:
  struct Stored {
    std::string key;
    std::string offset;
  };

  bool apply(std::string_view key, std::optional<std::string_view> value);

  mutable std::mutex mutex_;
  std::map<std::string, std::map<std::string, Stored>> stored_;  // by connector and partition
  std::unique_ptr<Journal> journal_;
};

/// The offsets of one connector: in the worker's store, or with offsets.storage.topic in one of its own, which wins
/// over the worker's. Changes go to both, so that the connector can do without its own topic later (KIP-618).
class ConnectorOffsets {
 public:
  /// `own` may be null.
  ConnectorOffsets(std::string connector, OffsetStore& shared, std::unique_ptr<OffsetStore> own)
      : connector_(std::move(connector)), shared_(shared), own_(std::move(own)) {}

  using Changes = std::map<std::string, std::optional<std::string>>;  ///< by canonical partition

  /// Errors, of all three: those of the journals.
  Result<SourceOffsets> read();
  Status write(const Changes& changes);
  /// For changes that a transaction has written to primary().
  Status copy_to_shared(const Changes& changes) { return own_ ? write_to(shared_, changes) : Status(); }
  /// The id of the cluster that has the records before these offsets; empty if none was stored. Call read() first.
  std::string cluster_id() const;
  /// The entry is ["millrace-source/NAME", {}] in the worker's store. Errors: as write().
  Status set_cluster_id(const std::string& id);
  OffsetStore& primary() { return own_ ? *own_ : shared_; }

 private:
  Status write_to(OffsetStore& store, const Changes& changes);

  const std::string connector_;
  OffsetStore& shared_;
  const std::unique_ptr<OffsetStore> own_;
};

}  // namespace millrace::connect
