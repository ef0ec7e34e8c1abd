#include "platform/connectors/cassandra/protocol.h"

#include "base/strings/text.h"
#include "platform/connect/api/context.h"

namespace millrace::connectors::cassandra {
namespace {

constexpr int kTypeDepthMax = 32;
constexpr size_t kRowsKind = 2;
constexpr size_t kPreparedKind = 4;

Column read_type(std::string_view name, ByteReader& in, int depth) {
  Column column{std::string(name), static_cast<TypeId>(in.big_endian(2))};
  size_t parts = column.type == TypeId::map                                  ? 2
                 : column.type == TypeId::list || column.type == TypeId::set ? 1
                                                                             : 0;
  if (column.type == TypeId::custom) {
    std::string_view java = take_sized(in, 2);
    if (trim(take_until(java, ',')).ends_with(".VectorType(org.apache.cassandra.db.marshal.FloatType"))
      column.dimensions = parse_integer<size_t>(trim(take_until(java, ')'))).value_or(0);
  } else if (column.type == TypeId::udt) {
    take_sized(in, 2);  // its keyspace
    take_sized(in, 2);  // its name
  }
  if (column.type == TypeId::udt || column.type == TypeId::tuple) parts = in.big_endian(2);
  if (depth > kTypeDepthMax) in.fail();
  while (column.parts.size() < parts && in.ok())
    column.parts.push_back(read_type(column.type == TypeId::udt ? take_sized(in, 2) : "", in, depth + 1));
  return column;
}

std::vector<Column> read_metadata(size_t kind, ByteReader& in) {
  const bool has_one_table = (in.big_endian(4) & 1) != 0;
  const size_t count = in.big_endian(4);
  if (kind == kPreparedKind) in.text(2 * in.big_endian(4));  // the positions of the partition key
  std::vector<Column> columns;
  while (columns.size() < count && in.ok()) {
    if (columns.empty() || !has_one_table) {
      take_sized(in, 2);  // the keyspace
      take_sized(in, 2);  // the table
    }
    columns.push_back(read_type(take_sized(in, 2), in, 0));
  }
  return columns;
}

Error malformed_result() {
  return Error(ErrorCode::parse_error, "Cassandra has sent a malformed result");
}

}  // namespace

void put_number(int64_t number, size_t width, std::string& out) {
  while (width-- > 0) out += static_cast<char>(number >> (8 * width));
}

void put_sized(std::string_view bytes, size_t width, std::string& out) {
  put_number(std::ssize(bytes), width, out);
  out += bytes;
}

std::string_view take_sized(ByteReader& in, size_t width) {
  const size_t size = in.big_endian(width);
  return in.text(size > INT32_MAX ? 0 : size);
}

Result<Prepared> parse_prepared(std::string_view body) {
  ByteReader in{body};
  if (in.big_endian(4) != kPreparedKind) return malformed_result();
  Prepared prepared{std::string(take_sized(in, 2)), read_metadata(kPreparedKind, in)};
  if (!in.ok()) return malformed_result();
  return prepared;
}

Result<Rows> parse_rows(std::string_view body, size_t columns) {
  ASSERT(columns > 0);
  ByteReader in{body};
  if (in.big_endian(4) != kRowsKind || read_metadata(kRowsKind, in).size() != columns)
    return malformed_result();
  Rows rows;
  for (const size_t count = in.big_endian(4); rows.size() < count && in.ok();) {
    for (std::string& cell : rows.emplace_back(columns)) cell = take_sized(in, 4);
  }
  if (!in.ok()) return malformed_result();
  return rows;
}

Error parse_error(std::string_view body) {
  ByteReader in{body};
  const size_t code = in.big_endian(4);
  const std::string text = fmt::format("Cassandra: {}", take_sized(in, 2).substr(0, 1000));
  const auto says = [lower = lower_case(text)](std::string_view phrases) {
    return std::ranges::any_of(split_list(phrases),
                               [&](std::string_view phrase) { return lower.contains(phrase); });
  };
  // Section 9. 0x1xxx are timeouts, overload and missing replicas. After 0x2500 a new task prepares the statement again.
  // A login also fails while the replicas of the roles are missing.
  if (code == 0 || code >> 12 == 1 || code == 0x2500 || says("unable to perform auth,disk usage"))
    return connect::unavailable(text);
  if (code == 0x0100 || code == 0x2100) return Error(ErrorCode::permission_denied, text);
  // "Invalid" is also the answer to a consistency level that is not allowed, which must not discard every record.
  const bool is_record =
      code == 0x2200 && says(
                            "may not be empty,key length,invalid null,invalid unset,too large,too big,too "
                            "long,oversized,ttl must,expiration date,has size,with size,cannot index");
  return Error(is_record ? ErrorCode::invalid_record : ErrorCode::invalid_config, text);
}

}  // namespace millrace::connectors::cassandra
