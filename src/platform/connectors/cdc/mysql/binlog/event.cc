#include "platform/connectors/cdc/mysql/binlog/event.h"

#include <zlib.h>

#include <bit>

namespace millrace::connectors::cdc::mysql {
namespace {

constexpr size_t kChecksumBytes = 4;

/// Returns the position of the next event, modulo 2^32; 0 if the event does not have it.
Result<uint64_t> parse_event_header(ByteView data, Event& event) {
  ByteReader in(data);
  event.unix_seconds = static_cast<uint32_t>(in.little_endian(4));
  event.type = static_cast<EventType>(in.byte());
  event.server_id = static_cast<uint32_t>(in.little_endian(4));
  const uint64_t size = in.little_endian(4), next = in.little_endian(4);
  event.flags = static_cast<uint16_t>(in.little_endian(2));
  event.body = in.rest();
  if (!in.ok() || size != data.size()) return malformed("the header of an event");
  return next;
}

bool ends_with_checksum(ByteView data) {
  return data.size() >= kEventHeaderBytes + kChecksumBytes &&
         crc32_z(0, data.data(), data.size() - kChecksumBytes) == little_endian(data.last(kChecksumBytes));
}

/// An integer of MySQL's serialization library: the trailing ones of the first byte count the further bytes.
uint64_t serialized_number(ByteReader& in) {
  const uint8_t first = in.byte();
  const auto more = static_cast<size_t>(std::countr_one(first));
  return more == 8 ? in.little_endian(8) : (in.little_endian(more) << 8 | first) >> (more + 1);
}

// A version, a size and the last field that must be understood; then each field after its number.
void parse_tagged_gtid(ByteReader& in, GtidEvent& out) {
  enum Field : uint8_t { uuid = 1, number = 2, tag = 3, commit_here = 6, commit_at_origin = 7 };
  for (int i = 0; i < 3; ++i) serialized_number(in);
  for (uint64_t field = 0; !in.at_end() && (field = serialized_number(in)) <= commit_at_origin;) {
    if (field == uuid) {
      uint8_t bytes[16];
      for (uint8_t& byte : bytes) byte = static_cast<uint8_t>(serialized_number(in));
      assign_uuid(bytes, out.gtid.source);
      continue;
    }
    const uint64_t value = serialized_number(in);
    if (field == number) out.gtid.number = value >> 1;  // the lowest bit is the sign
    if (field == tag && value > 0) out.gtid.source.append(":").append(in.text(value));
    if (field >= commit_here) out.commit_unix_micros = static_cast<int64_t>(value);
  }
}

void parse_mysql_gtid(ByteReader& in, GtidEvent& out) {
  constexpr uint64_t kOriginFollows = uint64_t{1} << 55;
  in.byte();
  assign_uuid(in.bytes(16), out.gtid.source);
  out.gtid.number = in.little_endian(8);
  if (in.rest().size() < 17 + 7) return;  // before 8.0
  in.bytes(17);
  const uint64_t micros = in.little_endian(7);
  out.commit_unix_micros =
      static_cast<int64_t>((micros & kOriginFollows) != 0 ? in.little_endian(7) : micros);
}

void parse_mariadb_gtid(ByteReader& in, uint32_t server_id, GtidEvent& out) {
  constexpr uint8_t kStandalone = 1, kHasCommitId = 2, kHasXid = 64 | 128, kStartsOrUndoesAlter = 2 | 8;
  out.gtid.number = in.little_endian(8);
  fmt::format_to(std::back_inserter(out.gtid.source), "{}-{}", in.little_endian(4), server_id);
  const uint8_t flags = in.byte();
  if ((flags & kHasCommitId) != 0) in.bytes(8);
  if ((flags & kHasXid) != 0) {
    in.bytes(4);
    const size_t first_size = in.byte();
    in.bytes(first_size + in.byte());
  }
  out.begins = (flags & kStandalone) == 0;
  out.is_void = !in.at_end() && (in.byte() & kStartsOrUndoesAlter) != 0;
}

/// The variables have no lengths, so the servers write new ones last, and a reader stops at one that it does not know.
void parse_status_variables(ByteReader in, LoggedStatement& out, bool is_mariadb) {
  while (!in.at_end()) {
    switch (in.byte()) {
      case 0:
        if (const uint64_t flags = in.little_endian(4); is_mariadb)
          out.explicit_defaults_for_timestamp = (flags >> 24 & 1) != 0;
        break;
      case 1:
        out.sql_mode = in.little_endian(8);
        break;
      case 4:
        out.client_collation = static_cast<uint16_t>(in.little_endian(2));
        in.bytes(2);
        out.server_collation = static_cast<uint16_t>(in.little_endian(2));
        break;
      case 5:
        out.time_zone = in.text(in.byte());
        break;
      case 11:  // the invoker's user and host
        in.bytes(in.byte());
        [[fallthrough]];
      case 6:
        in.bytes(in.byte());
        break;
      case 12:  // the names of the changed databases; 254 stands for too many
        for (size_t names = in.byte(); names > 0 && names != 254 && in.ok();)
          names -= in.byte() == 0 ? 1U : 0U;
        break;
      case 16:
        out.explicit_defaults_for_timestamp = in.byte() != 0;
        break;
      case 7:
      case 8:
        in.bytes(2);
        break;
      case 13:
        in.bytes(3);
        break;
      case 3:
      case 10:
        in.bytes(4);
        break;
      case 9:
        in.bytes(8);
        break;
      default:
        return;
    }
  }
}

size_t metadata_bytes(uint8_t column_type) {
  constexpr uint8_t kOne[] = {4, 5, 17, 18, 19, 140, 242, 245, 249, 250, 251, 252, 255};
  constexpr uint8_t kTwo[] = {15, 16, 141, 246, 247, 248, 253, 254};
  return std::ranges::binary_search(kOne, column_type)   ? 1
         : std::ranges::binary_search(kTwo, column_type) ? 2
                                                         : 0;
}

}  // namespace

Status EventParser::feed(ByteView packet) {
  using enum EventType;
  constexpr uint16_t kArtificial = 0x20;
  constexpr uint64_t kWrap = uint64_t{1} << 32;
  TRY_ASSIGN(uint64_t next, parse_event_header(packet, event_));
  const bool is_outside_file = event_.type == rotate || event_.type == heartbeat;
  if (event_.type == format_description) {
    if (event_.body.size() < 2 + 50 + 4 + 1 + 1 + kChecksumBytes || event_.body[56] != kEventHeaderBytes)
      return malformed("the description of the format");
    file_created_ = std::max<uint32_t>(event_.unix_seconds, 1);
    has_checksums_ = packet[packet.size() - kChecksumBytes - 1] == 1;
  } else if ((has_checksums_ || is_outside_file) && ends_with_checksum(packet)) {
    event_.body = event_.body.first(event_.body.size() - kChecksumBytes);
  } else if (has_checksums_ && !is_outside_file) {  // the first rotation precedes the format
    return Error(ErrorCode::invalid_record, "the checksum of an event is wrong");
  }

  if (event_.type == rotate) {
    ByteReader in(event_.body);
    position_.offset = in.little_endian(8);
    position_.file = as_text(in.rest());
    file_created_ = 0;
    if (position_.file.empty()) return malformed("a rotation");
  } else if (next != 0) {
    // A file exceeds 4 GiB if a transaction does.
    next += position_.offset / kWrap * kWrap;
    if (next + kWrap / 2 < position_.offset) next += kWrap;
    if (event_.type != heartbeat || as_text(event_.body) == position_.file)
      position_.offset = std::max(position_.offset, next);
  } else if (event_.type != format_description && !is_outside_file && (event_.flags & kArtificial) == 0) {
    position_.offset += packet.size();  // MariaDB 11.4 leaves it out inside a transaction
  }
  event_.end = position_.offset;
  event_.start = event_.end - std::min<uint64_t>(event_.end, packet.size());
  is_unpacking_ = event_.type == transaction_payload;
  has_event_ = !is_unpacking_;
  return is_unpacking_ ? payload_.start(event_.body) : Status();
}

Result<const Event*> EventParser::next() {
  if (is_unpacking_) {
    TRY_ASSIGN(const ByteView inner, payload_.next());
    has_event_ = is_unpacking_ = !inner.empty();
    if (has_event_) TRY(parse_event_header(inner, event_));
  }
  return std::exchange(has_event_, false) ? &event_ : static_cast<const Event*>(nullptr);
}

Status parse_gtid(const Event& event, GtidEvent& out) {
  out.gtid.source.clear();  // keeps its memory
  out = {.gtid = {.source = std::move(out.gtid.source), .is_mariadb = event.type == EventType::mariadb_gtid}};
  ByteReader in(event.body);
  if (out.gtid.is_mariadb)
    parse_mariadb_gtid(in, event.server_id, out);
  else if (event.type == EventType::tagged_gtid)
    parse_tagged_gtid(in, out);
  else
    parse_mysql_gtid(in, out);
  if (event.type == EventType::anonymous_gtid)
    out.gtid.source.clear();
  else if (!out.gtid.is_mariadb &&
           (out.gtid.source.size() < kUuidTextSize || out.gtid.number - 1 >= INT64_MAX - 1))
    return malformed("a GTID");
  return in.ok() ? Status() : malformed("a GTID");
}

Result<QueryEvent> parse_query(const Event& event, bool is_mariadb, Bytes& buffer) {
  ByteReader in(event.body);
  QueryEvent query{.thread = static_cast<uint32_t>(in.little_endian(4))};
  in.bytes(4);  // the duration
  const size_t database_size = in.byte();
  in.bytes(2);  // the error
  const uint64_t variables_size = in.little_endian(2);
  if (event.type == EventType::execute_load_query) in.bytes(13);
  parse_status_variables(ByteReader(in.bytes(variables_size)), query.statement, is_mariadb);
  query.statement.database = in.text(database_size);
  in.byte();
  if (!in.ok()) return malformed("a query event");
  ByteView sql = in.rest();
  if (event.type == EventType::compressed_query) {
    TRY_ASSIGN(sql, inflated(sql, buffer));
  }
  query.statement.sql = as_text(sql);
  return query;
}

Result<MapEvent> parse_map(const Event& event) {
  ByteReader in(event.body);
  MapEvent map{.table_id = in.little_endian(6)};
  in.bytes(2);
  map.content = in.rest();
  for (std::string_view* name : {&map.database, &map.table}) {
    *name = in.text(take_packed(in));
    in.byte();
  }
  if (!in.ok()) return malformed("a table map");
  map.names = map.content.first(map.content.size() - in.rest().size());
  return map;
}

Result<TableMap> parse_columns(const MapEvent& event, std::vector<MappedColumn>& columns) {
  ByteReader in(event.content.subspan(event.names.size()));
  const ByteView types = in.bytes(take_packed(in));
  ByteReader metadata(in.bytes(take_packed(in)));
  const ByteView nullable = in.bytes((types.size() + 7) / 8);
  if (!in.ok() || types.empty()) return malformed("a table map");
  columns.clear();
  for (size_t i = 0; i < types.size(); ++i)
    columns.push_back({.type = types[i],
                       .metadata = static_cast<uint16_t>(metadata.little_endian(metadata_bytes(types[i]))),
                       .is_nullable = (nullable[i / 8] >> i % 8 & 1) != 0});
  if (!metadata.ok() || !metadata.at_end())
    return Error(
        ErrorCode::invalid_record,
        fmt::format("the table {}.{} has a type of column that is not known", event.database, event.table));
  return TableMap{event.database, event.table, columns, in.rest(), event.table_id};
}

bool is_rows_event(EventType type) {
  using enum EventType;
  return (type >= write_rows_v1 && type <= delete_rows_v1) || (type >= write_rows && type <= delete_rows) ||
         type == partial_update_rows || (type >= compressed_write_rows_v1 && type <= compressed_delete_rows);
}

Result<RowsEvent> parse_rows(const Event& event) {
  using enum EventType;
  ASSERT(is_rows_event(event.type));
  // Each form has three types: write, update and delete.
  const EventType form = event.type >= compressed_write_rows      ? compressed_write_rows
                         : event.type >= compressed_write_rows_v1 ? compressed_write_rows_v1
                         : event.type >= write_rows               ? write_rows
                                                                  : write_rows_v1;
  ByteReader in(event.body);
  RowsEvent rows{.table_id = in.little_endian(6)};
  const uint64_t flags = in.little_endian(2);
  rows.ends_statement = (flags & 1) != 0;
  rows.checks_foreign_keys = (flags & 2) == 0;
  rows.is_partial = event.type == partial_update_rows;
  rows.is_compressed = form >= compressed_write_rows_v1;
  rows.operation =
      rows.is_partial ? Change::Operation::update
                      : static_cast<Change::Operation>(static_cast<int>(event.type) - static_cast<int>(form));
  if (form == write_rows || form == compressed_write_rows) in.bytes(in.little_endian(2) - 2);
  rows.column_count = take_packed(in);
  for (size_t i = 0; i < (rows.operation == Change::Operation::update ? 2 : 1); ++i)
    rows.present[i] = in.bytes(rows.column_count / 8 + (rows.column_count % 8 != 0 ? 1 : 0));
  rows.rows = in.rest();
  if (!in.ok()) return malformed("a rows event");
  return rows;
}

}  // namespace millrace::connectors::cdc::mysql
