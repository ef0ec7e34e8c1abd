#include "platform/connectors/cdc/mysql/tables/definition.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/strings/text.h"
#include "base/strings/utf8.h"
#include "platform/connectors/cdc/mysql/tables/charset.h"

namespace millrace::connectors::cdc::mysql {
namespace {

// clang-format off
constexpr ColumnType kColumnTypes[] = {
  {"tinyint", ColumnKind::integer, 1, 1, -6},      {"smallint", ColumnKind::integer, 2, 2, 5},
  {"mediumint", ColumnKind::integer, 9, 3, 4},     {"int", ColumnKind::integer, 3, 4, 4},
  {"bigint", ColumnKind::integer, 8, 8, -5},       {"decimal", ColumnKind::decimal, 246, 0, 3},
  {"float", ColumnKind::float32, 4, 0, 6},         {"double", ColumnKind::float64, 5, 0, 8},
  {"bit", ColumnKind::bit, 16, 0, -7},             {"year", ColumnKind::year, 13, 0, 4},
  {"date", ColumnKind::date, 10, 0, 91},           {"time", ColumnKind::time, 19, 0, 92},
  {"datetime", ColumnKind::datetime, 18, 0, 93},   {"timestamp", ColumnKind::timestamp, 17, 0, 2014},
  {"char", ColumnKind::text, 254, 0, 1},           {"binary", ColumnKind::binary, 254, 0, -2},
  {"varchar", ColumnKind::text, 15, 0, 12},        {"varbinary", ColumnKind::binary, 15, 0, -3},
  {"tinytext", ColumnKind::text, 252, 1, 12},      {"tinyblob", ColumnKind::binary, 252, 1, 2004},
  {"text", ColumnKind::text, 252, 2, 12},          {"blob", ColumnKind::binary, 252, 2, 2004},
  {"mediumtext", ColumnKind::text, 252, 3, 12},    {"mediumblob", ColumnKind::binary, 252, 3, 2004},
  {"longtext", ColumnKind::text, 252, 4, 12},      {"longblob", ColumnKind::binary, 252, 4, 2004},
  {"enum", ColumnKind::enumeration, 254, 0, 1},    {"set", ColumnKind::set, 254, 0, 1},
  {"json", ColumnKind::json, 245, 0, 1111},        {"vector", ColumnKind::vector, 242, 0, 1111},
  {"geometry", ColumnKind::geometry, 255, 0, 1111},        {"point", ColumnKind::geometry, 255, 0, 1111},
  {"linestring", ColumnKind::geometry, 255, 0, 1111},      {"polygon", ColumnKind::geometry, 255, 0, 1111},
  {"multipoint", ColumnKind::geometry, 255, 0, 1111},      {"multilinestring", ColumnKind::geometry, 255, 0, 1111},
  {"multipolygon", ColumnKind::geometry, 255, 0, 1111},    {"geometrycollection", ColumnKind::geometry, 255, 0, 1111},
  {"geomcollection", ColumnKind::geometry, 255, 0, 1111},  {"uuid", ColumnKind::uuid, 254, 16, 1111},
  {"inet4", ColumnKind::inet4, 254, 4, 1111},              {"inet6", ColumnKind::inet6, 254, 16, 1111},
};
// clang-format on

std::string string_literal(std::string_view text) {
  if (!is_utf8(as_bytes(text))) return hex_literal(text);
  std::string out = "'";
  for (const char c : text) out.append(c == '\'' || c == '\\' ? 2 : 1, c);
  return out + "'";
}

std::string column_text(const ColumnDefinition& column, std::string_view table_charset) {
  std::string out = quoted_name(column.name) + " ";
  out += column.synonym.empty() ? column.type->name : column.synonym;
  for (size_t i = 0; i < column.labels.size(); ++i)
    out += (i == 0 ? "(" : ",") + string_literal(column.labels[i]);
  if (column.length) out += fmt::format("({}", *column.length);
  if (column.scale) out += fmt::format(",{}", *column.scale);
  if (column.length || !column.labels.empty()) out += ')';
  if (column.is_unsigned) out += " unsigned";
  if (column.is_zerofill) out += " zerofill";
  if (!column.charset.empty() && (column.charset != table_charset || !column.synonym.empty()))
    out += " CHARSET " + column.charset;
  if (column.is_generated) out += column.is_row_end ? " AS ROW END" : " AS (?)";
  if (!column.is_nullable) out += " NOT NULL";
  const std::string& value = column.default_value.value;
  switch (column.default_value.kind) {
    case ColumnDefault::Kind::none:
      break;
    case ColumnDefault::Kind::text:
      out += " DEFAULT " + string_literal(value);
      break;
    case ColumnDefault::Kind::number:
      out += " DEFAULT " + value;
      break;
    case ColumnDefault::Kind::bytes:
      out += " DEFAULT " + hex_literal(value);
      break;
    case ColumnDefault::Kind::now:
      out += " DEFAULT NOW()";
      break;
    case ColumnDefault::Kind::expression:
      out += " DEFAULT (?)";
      break;
  }
  if (column.is_auto_increment) out += " AUTO_INCREMENT";
  if (column.is_invisible) out += " INVISIBLE";
  // In the form of an engine's attribute.
  if (!column.true_labels.empty())
    out += fmt::format(" TRUE_LABELS='{}'", fmt::join(column.true_labels, ","));
  return out;
}

/// Lowers the letters that column names commonly have: ASCII, Latin-1, Latin Extended-A, Greek and Cyrillic.
uint32_t take_folded(std::string_view& text) {
  uint32_t c = static_cast<uint8_t>(text[0]);
  const bool is_pair = (c & 0xe0) == 0xc0 && text.size() > 1;
  if (is_pair) c = (c & 0x1f) << 6 | (static_cast<uint8_t>(text[1]) & 0x3fu);
  text.remove_prefix(is_pair ? 2 : 1);
  if (c >= 'A' && c <= 'Z' && !is_pair) return c + 32;
  if (!is_pair) return c < 0x80 ? c : c << 16;
  // Latin Extended-A has pairs of a capital and a small letter, except for the Turkish I.
  if (((c >= 0x100 && c <= 0x137) || (c >= 0x14a && c <= 0x177)) && c != 0x130) return c | 1;
  if ((c >= 0x139 && c <= 0x148) || (c >= 0x179 && c <= 0x17e)) return c + c % 2;
  if (c >= 0x400 && c <= 0x40f) return c + 0x50;
  const bool is_upper =
      (c >= 0xc0 && c <= 0xde && c != 0xd7) || (c >= 0x391 && c <= 0x3a9) || (c >= 0x410 && c <= 0x42f);
  return is_upper ? c + 32 : c;
}

}  // namespace

ServerVersion ServerVersion::parse(std::string_view text) {
  ServerVersion version{.is_mariadb = text.contains("MariaDB")};
  text = text.substr(0, text.find_first_not_of("0123456789."));
  for (int part = 0; part < 3; ++part)
    version.number = version.number * 100 + parse_integer<int32_t>(take_until(text, '.'), 0, 99).value_or(0);
  return version;
}

std::string QualifiedName::quoted() const {
  return quoted_name(database) + "." + quoted_name(table);
}

const ColumnType* ColumnType::find(std::string_view name) {
  const auto found = std::ranges::find(kColumnTypes, name, &ColumnType::name);
  return found == std::end(kColumnTypes) ? nullptr : found;
}

int64_t ColumnDefinition::bytes_max() const {
  if (type->is_blob()) return (int64_t{1} << (8 * type->bytes)) - 1;
  return int64_t{length.value_or(0)} * character_bytes_max(charset);
}

void ColumnDefinition::make_binary() {
  if (type->kind == ColumnKind::text) ++type;  // the next in kColumnTypes
  charset.clear();
  synonym.clear();
}

std::optional<size_t> TableDefinition::find(std::string_view column) const {
  for (size_t i = 0; i < columns.size(); ++i) {
    if (same_name(columns[i].name, column)) return i;
  }
  return std::nullopt;
}

const IndexDefinition* TableDefinition::key() const {
  const IndexDefinition* first = nullptr;
  for (const IndexDefinition& index : indexes) {
    const bool is_primary = index.name == "PRIMARY";
    const auto identifies = [&](const IndexDefinition::Part& part) {
      const std::optional<size_t> at = find(part.column);
      return at && !columns[*at].is_nullable && (is_primary || part.prefix == 0);
    };
    if (!index.is_unique || !std::ranges::all_of(index.parts, identifies)) continue;
    if (is_primary) return &index;
    if (first == nullptr) first = &index;
  }
  return first;
}

bool TableDefinition::may_be_hashed(const IndexDefinition& index) const {
  constexpr int64_t kShortestKeyLimit = 1000;  // MyISAM's, in bytes
  int64_t bytes = 0;
  for (const IndexDefinition::Part& part : index.parts) {
    const std::optional<size_t> at = find(part.column);
    if (!at) continue;
    const ColumnDefinition& column = columns[*at];
    if (part.prefix > 0) {
      bytes += int64_t{part.prefix} * character_bytes_max(column.charset);
    } else if (column.type->is_blob() || column.type->kind == ColumnKind::geometry) {
      bytes += INT32_MAX;
    } else {
      bytes += column.is_string() ? column.bytes_max() : 8;
    }
  }
  return index.is_unique && index.name != "PRIMARY" && (index.is_hash || bytes > kShortestKeyLimit);
}

TableDefinition TableDefinition::essence() const {
  TableDefinition plain = *this;
  plain.foreign_keys.clear();
  for (ColumnDefinition& column : plain.columns) {
    column.synonym.clear();
    column.true_labels.clear();
    if (column.type->kind == ColumnKind::integer || column.type->kind == ColumnKind::year)
      column.length.reset();
  }
  std::erase_if(plain.indexes, [](const IndexDefinition& index) { return !index.is_unique; });
  for (IndexDefinition& index : plain.indexes) {
    index.is_hash = false;
    for (IndexDefinition::Part& part : index.parts) part.is_descending = false;
  }
  std::ranges::sort(plain.indexes, {}, &IndexDefinition::name);
  return plain;
}

std::vector<std::string> TableDefinition::key_columns() const {
  std::vector<std::string> names;
  if (const IndexDefinition* index = key()) {
    for (const IndexDefinition::Part& part : index->parts) names.push_back(part.column);
  }
  return names;
}

bool TableDefinition::has_keys_like(const TableDefinition& other) const {
  const std::vector<std::string> names = key_columns();
  return names == other.key_columns() && std::ranges::all_of(names, [&](const std::string& name) {
           const ColumnDefinition &ours = columns[*find(name)], &theirs = other.columns[*other.find(name)];
           return ours.type->kind == theirs.type->kind && ours.scale == theirs.scale;
         });
}

bool TableDefinition::is_versioned_by_transaction() const {
  return std::ranges::any_of(columns,
                             [](const ColumnDefinition& c) { return c.is_row_end && c.is("bigint"); });
}

std::string TableDefinition::text() const {
  std::string out;
  for (const ColumnDefinition& column : columns)
    out += (out.empty() ? "(" : ", ") + column_text(column, charset);
  for (const IndexDefinition& index : indexes) {
    out += index.is_implied ? ", FOREIGN KEY " : index.is_unique ? ", UNIQUE " : ", KEY ";
    out += quoted_name(index.name);
    for (const IndexDefinition::Part& part : index.parts) {
      out += &part == index.parts.data() ? " (" : ",";
      out += part.column.empty() ? "(?)" : quoted_name(part.column);
      if (part.prefix > 0) out += fmt::format("({})", part.prefix);
      if (part.is_descending) out += " DESC";
    }
    out += index.is_hash ? ") USING HASH" : ")";
  }
  // Without FOREIGN KEY, which would imply an index.
  for (const ForeignKey& key : foreign_keys) {
    out += fmt::format(", CONSTRAINT {} REFERENCES {}", quoted_name(key.name), key.parent.quoted());
    for (const std::string& column : key.parent_columns)
      out += (&column == key.parent_columns.data() ? " (" : ",") + quoted_name(column);
    if (!key.parent_columns.empty()) out += ')';
    if (key.acts_on_delete) out += " ON DELETE CASCADE";
    if (key.acts_on_update) out += " ON UPDATE CASCADE";
  }
  return out + ") CHARSET=" + charset + (is_versioned ? " WITH SYSTEM VERSIONING" : "") +
         (is_sequence ? " SEQUENCE=1" : "");
}

bool same_name(std::string_view a, std::string_view b) {
  if (a.size() != b.size()) return false;
  while (!a.empty() && !b.empty()) {
    if (take_folded(a) != take_folded(b)) return false;
  }
  return a.empty() && b.empty();
}

std::string quoted_name(std::string_view name) {
  std::string out = "`";
  for (const char c : name) out.append(c == '`' ? 2 : 1, c);
  return out + "`";
}

std::string hex_literal(std::string_view bytes) {
  return fmt::format("x'{:02x}'", fmt::join(as_bytes(bytes), ""));
}

}  // namespace millrace::connectors::cdc::mysql
