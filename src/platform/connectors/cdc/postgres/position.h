// How far the stream has been read, and Debezium's offset for it. Pure.
#pragma once

#include "platform/connectors/cdc/postgres/pgoutput.h"
#include "platform/serde/json/document.h"

namespace millrace::connectors::cdc::postgres {

/// The answer to IDENTIFY_SYSTEM.
struct ServerIdentity {
  std::string system_id{};  ///< empty if it is not known
  int64_t timeline = 0;     ///< 0 if it is not known
};

struct Position {
  /// An event of a transaction. Their LSNs never decrease, and those with the same LSN are numbered from 1.
  struct Event {
    Lsn lsn = 0;
    int64_t number = 0;

    auto operator<=>(const Event&) const = default;
  };

  /// The latest transaction that the stream has brought. Without an `xid`, there has been none since `lsn`.
  struct Mark {
    Lsn lsn = 0;  ///< where the record of its commit starts
    uint32_t xid = 0;
    int64_t unix_micros = 0;

    bool operator==(const Mark&) const = default;
  };

  /// Error: invalid_config.
  static Result<Position> of_offset(const serde::Json& offset);
  serde::Json offset(bool in_snapshot) const;

  /// All transactions whose commit lies before it have been emitted, so the stream can start here.
  Lsn complete = 0;
  /// The next transaction has been emitted up to and including this event.
  std::optional<Event> partial{};
  Message::Kind kind = Message::Kind::commit;  ///< of `partial`
  uint32_t xid = 0;                            ///< of the latest transaction; 0 if there was none
  int64_t unix_micros = 0;
  bool follows_commit = false;  ///< false at the start of the first snapshot
  bool is_debeziums = false;
  // The history that the LSNs belong to (history.h). Debezium and our first release do not store it.
  ServerIdentity server{};
  Mark mark{};
};

}  // namespace millrace::connectors::cdc::postgres
