// Which history an offset belongs to. A restored copy of a server hands out the same file names, positions and GTIDs a
// second time, so the offset also describes the file that it is in and the last transaction that was read. A server
// has the offset's history if it has that file, or, with GTIDs, that transaction and all before it.
#pragma once

#include "platform/connectors/cdc/mysql/dump.h"
#include "platform/connectors/cdc/name_filter.h"

namespace millrace::connectors::cdc::mysql {

/// What distinguishes a transaction from another one with the same position or GTID.
struct TransactionMark {
  Position start{};  ///< the file is empty if the transaction was read from another server
  Gtid gtid{};
  Gtid previous{};  ///< MariaDB: the one before it in its domain
  int64_t origin_unix_micros = 0;
  uint32_t checksum = 0;

  bool operator==(const TransactionMark&) const = default;
};

/// The members `log_*` and `last_*` of an offset.
struct Lineage {
  /// Empty for an offset of Debezium or of an earlier version, and for one that was moved to another file by hand.
  static Lineage of_offset(const serde::Json& offset);
  /// `offset` has its member `file`.
  void add_to(serde::Json& offset) const;
  /// `before` has the GTIDs before the transaction; it can be null.
  void mark(const Transaction& transaction, const GtidSet* before);

  std::string server{};       ///< Server::identity()
  uint32_t file_created = 0;  ///< of the offset's file, in Unix seconds; 0 if nothing is known
  std::optional<TransactionMark> last{};

  bool operator==(const Lineage&) const = default;
};

/// When the server created a file of its log, in Unix seconds. Errors: those of Dump.
Result<uint32_t> creation_of(const Server& server, const std::string& file);

/// The last transaction before `position` in its file, which is read from its beginning. Nothing if the file has none
/// there, or has an event that the parser refuses. Errors: those of Dump, except invalid_record.
Result<std::optional<TransactionMark>> last_transaction_before(Server& server, const Position& position);

/// Checks that the server's log continues the history of an offset. `gtids` is null if the stream starts at `position`.
/// Returns false if the server has this history in other files, as after a failover.
///
/// Errors: offset_out_of_range, with the reason and the remedy; unavailable() for a read-only server that may yet get
/// the missing transactions; those of Dump.
Result<bool> check_lineage(Server& server, const Lineage& lineage, const Position& position,
                           const GtidSet* gtids, const NameFilter& sources);

}  // namespace millrace::connectors::cdc::mysql
