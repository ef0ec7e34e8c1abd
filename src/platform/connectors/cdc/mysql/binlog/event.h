// The events of the binary log of MySQL 5.7 and later and of MariaDB 10 and later. Numbers are little-endian.
//
//   4 Unix time | 1 type | 4 server id | 4 size | 4 position of the next event | 2 flags | body | 4 CRC-32, optional
//
// All errors are invalid_record. Results refer to the bytes that were parsed.
#pragma once

#include "platform/connectors/cdc/mysql/binlog/compression.h"
#include "platform/connectors/cdc/mysql/binlog/gtid.h"
#include "platform/connectors/cdc/mysql/tables/catalog.h"

namespace millrace::connectors::cdc::mysql {

inline constexpr size_t kEventHeaderBytes = 19;
/// Of the first event of a file.
inline constexpr uint64_t kFirstPosition = 4;

enum class EventType : uint8_t {
  query = 2,
  stop = 3,
  rotate = 4,
  integer_variable = 5,
  append_block = 9,
  delete_file = 11,
  random_seed = 13,
  user_variable = 14,
  format_description = 15,
  xid = 16,
  begin_load_query = 17,
  execute_load_query = 18,
  table_map = 19,
  write_rows_v1 = 23,
  update_rows_v1 = 24,
  delete_rows_v1 = 25,
  incident = 26,
  heartbeat = 27,
  ignorable = 28,
  rows_query = 29,
  write_rows = 30,
  update_rows = 31,
  delete_rows = 32,
  gtid = 33,
  anonymous_gtid = 34,
  previous_gtids = 35,
  transaction_context = 36,
  view_change = 37,
  xa_prepare = 38,
  partial_update_rows = 39,
  transaction_payload = 40,
  tagged_gtid = 42,
  // MariaDB
  annotate_rows = 160,
  checkpoint = 161,
  mariadb_gtid = 162,
  gtid_list = 163,
  start_encryption = 164,
  compressed_query = 165,
  compressed_write_rows_v1 = 166,
  compressed_update_rows_v1 = 167,
  compressed_delete_rows_v1 = 168,
  compressed_write_rows = 169,
  compressed_update_rows = 170,
  compressed_delete_rows = 171,
};

struct Position {
  /// Files are ordered by their numbers, which have six digits or more.
  bool operator<(const Position& other) const {
    return std::tuple(file.size(), std::string_view(file), offset) <
           std::tuple(other.file.size(), std::string_view(other.file), other.offset);
  }
  bool operator==(const Position&) const = default;
  std::string text() const { return fmt::format("{}:{}", file, offset); }

  std::string file{};
  uint64_t offset = 0;
};

struct Event {
  EventType type{};
  uint32_t unix_seconds = 0;
  uint32_t server_id = 0;
  uint16_t flags = 0;
  /// In the file. An event of a compressed transaction has those of the whole.
  uint64_t start = 0, end = 0;
  ByteView body{};
};

/// Makes events of the packets of a dump: checks them, follows the position, and unpacks compressed transactions.
class EventParser {
 public:
  /// `packet` must stay valid until next() gives null.
  Status feed(ByteView packet);
  /// Null if the next packet is needed.
  Result<const Event*> next();
  /// After the latest packet.
  const Position& position() const { return position_; }
  /// When the server created the file of position(), in Unix seconds. 0 until its first event has come.
  uint32_t file_created() const { return file_created_; }

 private:
  Position position_;
  uint32_t file_created_ = 0;
  Event event_;
  bool has_checksums_ = false;
  bool has_event_ = false;
  bool is_unpacking_ = false;
  PayloadReader payload_;
};

/// The first event of a transaction.
struct GtidEvent {
  Gtid gtid{};                     ///< empty if it is anonymous
  int64_t commit_unix_micros = 0;  ///< on the server where it first ran; 0 if the event does not have it
  bool begins = false;             ///< MariaDB: it stands for BEGIN
  bool is_void = false;  ///< MariaDB: it is the start or the rollback of an ALTER TABLE in two phases
};
Status parse_gtid(const Event& event, GtidEvent& out);

struct QueryEvent {
  LoggedStatement statement{};  ///< without `end`
  uint32_t thread = 0;
};
/// `buffer` takes the text of a compressed event.
Result<QueryEvent> parse_query(const Event& event, bool is_mariadb, Bytes& buffer);

struct MapEvent {
  uint64_t table_id = 0;
  std::string_view database{};
  std::string_view table{};
  ByteView names{};    ///< both names as they are encoded
  ByteView content{};  ///< all that follows the id and the flags
};
Result<MapEvent> parse_map(const Event& event);
/// The rest of the event, which only matters for a captured table. The result refers to `columns`, too.
Result<TableMap> parse_columns(const MapEvent& event, std::vector<MappedColumn>& columns);

struct RowsEvent {
  Change::Operation operation{};
  uint64_t table_id = 0;
  bool ends_statement = false;
  bool checks_foreign_keys = true;  ///< false with foreign_key_checks=0, which also suspends their actions
  bool is_partial = false;          ///< a JSON value of the second image can be a list of changes
  bool is_compressed = false;
  uint64_t column_count = 0;
  ByteView present[2]{};  ///< a bit for each column of the first image, and of an update's second
  ByteView rows{};
};
bool is_rows_event(EventType type);
Result<RowsEvent> parse_rows(const Event& event);

}  // namespace millrace::connectors::cdc::mysql
