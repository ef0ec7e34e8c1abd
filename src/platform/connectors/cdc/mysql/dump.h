// A session in which the server sends its binary log, as it does to a replica.
#pragma once

#include "platform/connectors/cdc/mysql/binlog/transaction.h"
#include "platform/connectors/cdc/mysql/server.h"
#include "platform/connectors/database/mysql_packets.h"

namespace millrace::connectors::cdc::mysql {

class Dump {
 public:
  struct Request {
    Position start{};
    const GtidSet* after = nullptr;  ///< replaces `start`
    /// With 0 the dump stops at the end of the log. With another one it waits there, and ends any dump with that id.
    uint32_t server_id = 0;
    bool wants_queries = false;  ///< MariaDB sends those that caused rows only on request
  };

  /// Errors of all calls: those of database::MysqlPackets, and invalid_record.
  static Result<std::unique_ptr<Dump>> open(const Server& server, const Request& request);

  /// Valid until the next call. Null if none has come within `wait_ms`, or if the dump has stopped.
  Result<const Event*> next(int64_t wait_ms);
  /// For a dump that stops: null only at its end.
  Result<const Event*> await();
  /// Whether the error says that a file ends inside an event. MariaDB leaves it so after a crash, and has rolled that
  /// transaction back.
  static bool is_cut_off(const Error& error) {
    return error.code == ErrorCode::offset_out_of_range && error.message.starts_with("binlog truncated");
  }
  /// After the latest event.
  const Position& position() const { return parser_.position(); }
  uint32_t file_created() const { return parser_.file_created(); }

 private:
  std::unique_ptr<database::MysqlPackets> packets_;
  EventParser parser_;
  Position skipped_until_;
  bool stops_ = false;
  bool has_stopped_ = false;
  int64_t silent_ms_ = 0;
};

}  // namespace millrace::connectors::cdc::mysql
