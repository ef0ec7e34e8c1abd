// The first byte chooses what the others are: events of MySQL's binary log, the columns and rows of a table, binary
// JSON with a partial update, or a set of GTIDs. Each part follows its size in one byte.
#include "platform/connectors/cdc/mysql/binlog/binary_json.h"
#include "platform/connectors/cdc/mysql/binlog/row_decoder.h"
#include "support/binlog_events.h"

using namespace millrace;
using namespace millrace::connectors::cdc;
using namespace millrace::connectors::cdc::mysql;

namespace {

ByteView next_part(ByteReader& in) {
  const size_t size = in.byte();
  return in.bytes(std::min(size, in.rest().size()));
}

void decode_rows(const TableMap& map, const RowsEvent& event) {
  static const Schema number{.type = serde::Type::int64};
  auto table = std::make_shared<PreparedTable>();
  for (const MappedColumn& column : map.columns) {
    ColumnFormat& format = table->columns.emplace_back();
    format = {
        .kind = ColumnKind::text, .digits = map.columns[0].type % 7, .labels = {"a", "b"}, .form = {&number}};
    if (column.type == 255) format.kind = ColumnKind::geometry;
    if (column.type == 242) format.kind = ColumnKind::vector;
    if (!column.is_nullable) format.index = table->row_size++;
  }
  if (map.columns.back().type == 17) table->row_end = map.columns.size() - 1;
  Result<RowDecoder> decoder = RowDecoder::make(map, table);
  if (!decoder.ok() || !decoder->check(event).ok()) return;
  Arena arena;
  for (ByteReader rows(event.rows); !rows.at_end(); arena.reset()) {
    const Result<RowDecoder::Decoded> row = decoder->decode(event, rows, arena);
    if (!row.ok()) return;
    for (const Row image : {row->before, row->after})
      (void)arena.clone(Value::array(image));  // reads every byte
  }
}

void read_table(ByteReader in) {
  const uint8_t form = in.byte();
  std::vector<MappedColumn> columns;
  for (ByteReader types(next_part(in)); !types.at_end();)
    columns.push_back({types.byte(), static_cast<uint16_t>(types.little_endian(2)),
                       (form & 8) != 0 && columns.size() == 1});
  if (columns.empty()) return;
  const Bytes all(32, 0xFF), some(32, 0xB5);
  const size_t size = (columns.size() + 7) / 8;
  decode_rows({.columns = columns},
              {.operation = static_cast<Change::Operation>(form % 3),
               .is_partial = (form & 4) != 0,
               .column_count = columns.size(),
               .present = {ByteView(all).first(size), ByteView((form & 16) != 0 ? some : all).first(size)},
               .rows = in.rest()});
}

void read_transaction(const Transaction& transaction) {
  std::vector<MappedColumn> columns;
  Result<TableMap> map = malformed("nothing");
  Bytes buffer;
  for (const Transaction::Kept& kept : transaction.kept) {
    const Event event = transaction.event(kept);
    if (event.type == EventType::table_map) map = parse_columns(*parse_map(event), columns);
    if (!is_rows_event(event.type) || !map.ok() || transaction.is_undone(kept.index)) continue;
    RowsEvent rows = *parse_rows(event);
    const Result<ByteView> plain = rows.is_compressed ? inflated(rows.rows, buffer) : rows.rows;
    if (!plain.ok()) return;
    rows.rows = *plain;
    decode_rows(*map, rows);
  }
}

void read_events(ByteReader in, bool is_mariadb) {
  EventParser events;
  TransactionParser transactions(
      {is_mariadb, true, 1000, [](auto, std::string_view table) { return table != "x"; }});
  GtidSet gtids;
  while (!in.at_end()) {
    const uint8_t type = in.byte();
    const ByteView body = next_part(in);
    const Bytes packet = type == 0   ? to_bytes(body)
                         : type == 1 ? query_packet(as_text(body))
                                     : event_packet(static_cast<EventType>(type), body);
    if (!events.feed(packet).ok()) return;
    for (Result<const Event*> event = events.next(); !event.ok() || *event != nullptr;
         event = events.next()) {
      const Result<bool> has_ended = event.ok() ? transactions.add(**event, "f") : event.error();
      if (!has_ended.ok()) return;
      if (!*has_ended) continue;
      read_transaction(transactions.transaction());
      gtids.add(transactions.transaction().head.gtid);
      (void)gtids.encode();
    }
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  ByteReader in(ByteView(data, size));
  const int mode = in.byte() % 6;
  if (mode < 2) {
    read_events(in, mode == 1);
  } else if (mode == 2) {
    read_table(in);
  } else if (mode == 3) {
    Arena arena;
    std::string text;
    const ByteView document = next_part(in);
    if (append_binary_json(document, in.rest(), arena, text).ok()) ASSERT(!text.empty());
  } else if (const auto set = mode == 4 ? GtidSet::parse(as_text(in.rest())) : GtidSet::decode(in.rest());
             set.ok()) {
    ASSERT(GtidSet::parse(set->text())->text() == set->text());
    ASSERT(set->is_mariadb() || GtidSet::decode(set->encode())->text() == set->text());
  }
  return 0;
}
