// The messages of a replication stream with the plug-in pgoutput, protocol version 1. Pure. Source: PostgreSQL's manual,
// "Streaming Replication Protocol" and "Logical Replication Message Formats".
#pragma once

#include <array>

#include "base/bytes.h"
#include "base/result.h"

namespace millrace::connectors::cdc::postgres {

/// A position in the WAL.
using Lsn = uint64_t;
using Oid = uint32_t;

/// As in "16/B374D848". 0 if `text` is none.
Lsn parse_lsn(std::string_view text);
std::string lsn_text(Lsn lsn);

struct TupleCell {
  enum class State : uint8_t {
    null,
    unchanged,
    text
  };  ///< `unchanged` is a TOAST value that the log does not repeat

  State state = State::null;
  std::string_view text{};
};

struct RelationMessage {
  struct Column {
    std::string name;
    Oid type = 0;
    int32_t modifier = -1;
    bool is_identity = false;
  };

  Oid oid = 0;
  std::string schema{};
  std::string name{};
  char identity = 'd';  ///< as pg_class.relreplident: d(efault), n(othing), f(ull), i(ndex)
  std::vector<Column> columns{};
};

/// Only the members of its kind are set. Views refer to the input. Reuse the object: its vectors keep their memory.
struct Message {
  enum class Kind : char {
    keepalive = 'k',
    begin = 'B',
    commit = 'C',
    origin = 'O',
    relation = 'R',
    type = 'Y',
    insert = 'I',
    update = 'U',
    remove = 'D',
    truncate = 'T',
    logical = 'M',
  };

  Kind kind = Kind::keepalive;
  /// Of a change: where its WAL record starts; the rows of one COPY share it. Of a commit or a logical message: where
  /// the record ends. Of a keepalive: how far the server has decoded. Of an origin: the commit on that server.
  /// Of a begin: where the record of its commit starts.
  Lsn lsn = 0;
  Lsn frame_lsn = 0;         ///< begin: where the transaction's first change is
  bool wants_reply = false;  ///< keepalive
  int64_t unix_micros = 0;   ///< begin, commit: the time of the commit
  uint32_t xid = 0;          ///< begin

  RelationMessage relation;
  Oid table = 0;  ///< insert, update, remove
  /// Empty if the message has none. Unless `is_before_whole`, only the replica identity's cells are set.
  std::vector<TupleCell> before;
  std::vector<TupleCell> after;
  bool has_before = false;
  bool is_before_whole = false;
  std::vector<Oid> truncated;

  std::string_view name;  ///< of an origin; the prefix of a logical message
  ByteView content;
  bool is_transactional = false;
};

/// `data` is the content of a CopyData message. Error: invalid_record, also for a kind that is not known.
Status decode_message(ByteView data, Message& message);

/// A standby status update. The slot advances to `flushed`, unless that is 0.
std::array<uint8_t, 34> encode_status(Lsn received, Lsn flushed, int64_t unix_micros);

}  // namespace millrace::connectors::cdc::postgres
