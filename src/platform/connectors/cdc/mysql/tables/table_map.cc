#include "platform/connectors/cdc/mysql/tables/table_map.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/strings/utf8.h"
#include "platform/connectors/cdc/mysql/binlog/cursor.h"

namespace millrace::connectors::cdc::mysql {
namespace {

constexpr uint8_t kMappedCompressedBlob = 140, kMappedCompressedVarchar = 141;

/// The type is null if it is not known.
ColumnDefinition column_of_map(const MappedColumn& mapped) {
  const int32_t first = mapped.metadata & 0xff, second = mapped.metadata >> 8;
  const auto of = [&](std::string_view type, std::optional<int32_t> length = {},
                      std::optional<int32_t> scale = {}) {
    return ColumnDefinition{
        .type = ColumnType::find(type), .length = length, .scale = scale, .is_nullable = mapped.is_nullable};
  };
  const auto temporal = [&](std::string_view type) {
    if (first > 6) return of("");
    return first > 0 ? of(type, first) : of(type);
  };
  constexpr std::string_view kTexts[] = {"", "tinytext", "text", "mediumtext", "longtext"};
  // clang-format off
  switch (mapped.type) {
    case 1: return of("tinyint");
    case 2: return of("smallint");
    case 9: return of("mediumint");
    case 3: return of("int");
    case 8: return of("bigint");
    case 4: return of("float");
    case 5: return of("double");
    case 246: return of("decimal", first, second);
    case 16: return of(second * 8 + first <= 64 ? "bit" : "", second * 8 + first);
    case 13: return of("year");
    case 10: case 14: return of("date");
    case 11: case 19: return temporal("time");
    case 12: case 18: return temporal("datetime");
    case 7: case 17: return temporal("timestamp");
    case 15: return of("varchar", mapped.metadata);
    case kMappedCompressedVarchar: return of("varchar", mapped.metadata - 1);
    case kMappedCompressedBlob: case 252: return of(first <= 4 ? kTexts[first] : "");
    case 254:  // the real type; two of its bits are the inverted high bits of the length
      if (first == 247) return of("enum");
      if (first == 248) return of("set");
      return of("char", second | (~first & 0x30) << 4);
    case 245: return of("json");
    case 242: return of("vector");
    case 255: return of("geometry");
    default: return of("");
  }
  // clang-format on
}

}  // namespace

/// The optional metadata: fields of a type, a length and a value, most of which list the columns of some kinds.
class MappedTable::Metadata {
 public:
  Metadata(MappedTable& table, ByteView bytes) : out_(table), fields_(bytes) {}

  bool read() {
    while (!fields_.at_end() && value_.ok()) {
      const uint64_t type = take_packed(fields_);
      value_ = ByteReader(fields_.bytes(take_packed(fields_)));
      field(type);
    }
    return fields_.ok() && value_.ok();
  }

 private:
  uint64_t number() { return take_packed(value_); }
  std::string_view counted() { return value_.text(number()); }

  std::vector<ColumnDefinition*> columns(std::initializer_list<ColumnKind> kinds) {
    std::vector<ColumnDefinition*> chosen;
    for (ColumnDefinition& column : out_.table_.columns) {
      if (std::ranges::count(kinds, column.type->kind) > 0) chosen.push_back(&column);
    }
    return chosen;
  }

  void charsets(const std::vector<ColumnDefinition*>& chosen, bool has_default) {
    const std::string_view usual = has_default ? charset_of_collation(number()) : "";
    for (ColumnDefinition* column : chosen)
      column->charset = has_default ? usual : charset_of_collation(number());
    while (has_default && !value_.at_end()) {
      const uint64_t at = number(), collation = number();
      if (at < chosen.size()) chosen[at]->charset = charset_of_collation(collation);
    }
  }

  void field(uint64_t type) {
    using enum ColumnKind;
    std::vector<ColumnDefinition>& all = out_.table_.columns;
    if (type == 1) {
      out_.has_signs_ = true;
      size_t at = 0;
      uint64_t bits = 0;
      for (ColumnDefinition* column : columns({integer, float32, float64, decimal, year})) {
        bits = at++ % 8 == 0 ? value_.byte() : bits << 1;
        column->is_unsigned = (bits & 0x80) != 0 && column->type->kind != year;
      }
    } else if (type == 2 || type == 3) {
      charsets(columns({text, out_.is_mariadb_ ? geometry : vector}), type == 2);
    } else if (type == 10 || type == 11) {
      charsets(columns({enumeration, set}), type == 10);
    } else if (type == 4) {
      for (ColumnDefinition& column : all) column.name = counted();
    } else if (type == 5 || type == 6) {
      for (ColumnDefinition* column : columns({type == 5 ? set : enumeration})) {
        for (uint64_t left = number(); left > 0 && value_.ok(); --left)
          column->labels.emplace_back(counted());
      }
    } else if (type == 7) {
      for (ColumnDefinition* column : columns({geometry})) {
        if (number() == 1) column->type = ColumnType::find("point");
      }
    } else if (type == 8 || type == 9) {
      IndexDefinition key{.name = "PRIMARY", .is_unique = true};
      while (!value_.at_end()) {
        if (const uint64_t at = number(); at < all.size()) key.parts.push_back({all[at].name});
        if (type == 9) number();
      }
      out_.table_.indexes = {std::move(key)};
    }
  }

  MappedTable& out_;
  ByteReader fields_;
  ByteReader value_;  // of the current field
};

Result<MappedTable> MappedTable::read(const TableMap& map, const ServerVersion& server, Charsets& charsets) {
  MappedTable table;
  table.is_mariadb_ = server.is_mariadb;
  table.mapped_.assign(map.columns.begin(), map.columns.end());
  for (const MappedColumn& mapped : map.columns) {
    if (table.table_.columns.emplace_back(column_of_map(mapped)).type == nullptr)
      return Error(ErrorCode::invalid_record,
                   fmt::format("the binlog has a column of the unknown type {}", mapped.type));
  }
  if (map.columns.empty() || !Metadata(table, map.optional_metadata).read())
    return Error(ErrorCode::invalid_record, "the metadata of a table map is cut short");
  for (ColumnDefinition& column : table.table_.columns) {
    if (!is_utf8(as_bytes(column.name)))
      return Error(ErrorCode::invalid_record, "a column's name is not UTF-8");
    if (column.charset.empty()) continue;
    for (std::string& label : column.labels) {
      TRY_ASSIGN(label, charsets.to_utf8(column.charset, label));
    }
    if (column.is_string() && column.length) *column.length /= character_bytes_max(column.charset);
  }
  return table;
}

bool MappedTable::fits(const ColumnDefinition& column, size_t at) const {
  const ColumnDefinition& mapped = table_.columns[at];
  const ColumnKind kind = column.type->kind;
  if (!mapped.name.empty() && !same_name(mapped.name, column.name)) return false;
  if (mapped.type->binlog_type != column.type->binlog_type) return false;
  if (mapped.is_string()) {
    const bool is_fixed = kind == ColumnKind::uuid || kind == ColumnKind::inet4 || kind == ColumnKind::inet6;
    if (!is_fixed && !column.is_string()) return false;
    return mapped.bytes_max() == (is_fixed ? column.type->bytes : column.bytes_max()) &&
           (mapped.charset.empty() ||
            mapped.charset == (kind == ColumnKind::text ? column.charset : "binary"));
  }
  if (mapped.type->kind != kind) return false;
  if (kind == ColumnKind::integer) return !has_signs_ || mapped.is_unsigned == column.is_unsigned;
  if (kind == ColumnKind::enumeration || kind == ColumnKind::set) {
    const auto is_same = [](const std::string& a, const std::string& b) { return a == b || b.contains('?'); };
    return mapped.labels.empty() || std::ranges::equal(mapped.labels, column.labels, is_same);
  }
  const bool has_length = kind == ColumnKind::decimal || kind == ColumnKind::bit ||
                          (mapped_[at].type >= 17 && mapped_[at].type <= 19);
  return !has_length || (mapped.length == column.length && mapped.scale == column.scale);
}

std::optional<std::string> MappedTable::difference(const TableDefinition& definition) const {
  const size_t visible = definition.columns.size();
  const bool has_hidden_period =
      definition.is_versioned && std::ranges::none_of(definition.columns, &ColumnDefinition::is_row_end);
  const size_t least = visible + (has_hidden_period ? 2 : 0);
  const auto hashes = std::ranges::count_if(
      definition.indexes, [&](const auto& index) { return is_mariadb_ && definition.may_be_hashed(index); });
  const std::string count =
      fmt::format("the binlog has {} columns, and the definition {}", mapped_.size(), least);
  if (mapped_.size() < least || mapped_.size() > least + static_cast<size_t>(hashes)) return count;
  for (size_t i = 0; i < mapped_.size(); ++i) {
    if (i >= visible && !table_.columns[i].is(i < least ? "timestamp" : "bigint")) return count;
    if (i < visible && !fits(definition.columns[i], i))
      return fmt::format("column {} of the binlog is not the definition's {} {}", i + 1,
                         quoted_name(definition.columns[i].name), definition.columns[i].type->name);
  }
  return std::nullopt;
}

void MappedTable::correct(TableDefinition& definition) const {
  for (size_t i = 0; i < definition.columns.size(); ++i) {
    definition.columns[i].is_nullable = table_.columns[i].is_nullable;
    if (!table_.columns[i].labels.empty()) definition.columns[i].labels = table_.columns[i].labels;
  }
}

std::optional<TableDefinition> MappedTable::definition(const TableDefinition& similar) const {
  TableDefinition table = table_;
  std::vector<ColumnDefinition>& columns = table.columns;
  while (is_mariadb_ && columns.size() > 1 && columns.back().name.starts_with("DB_ROW_HASH_") &&
         !similar.find(columns.back().name))
    columns.pop_back();
  if (is_mariadb_ && columns.size() > 2 && columns.back().name == "row_end" &&
      columns.back().is("timestamp") && columns.end()[-2].name == "row_start" && !similar.find("row_end")) {
    table.is_versioned = true;
    columns.resize(columns.size() - 2);
  }
  for (size_t i = 0; i < columns.size(); ++i) {
    ColumnDefinition& column = columns[i];
    const bool has_labels = column.is("enum") || column.is("set");
    const bool is_old_time =
        is_mariadb_ && (mapped_[i].type == 7 || mapped_[i].type == 11 || mapped_[i].type == 12);
    if (column.name.empty() || !has_labels != column.labels.empty() ||
        (column.is_string() && column.charset.empty()))
      return std::nullopt;
    if (const std::optional<size_t> at = similar.find(column.name); at && fits(similar.columns[*at], i)) {
      column = similar.columns[*at];
      table.is_versioned |= column.is_row_end;
    } else if (is_old_time) {
      return std::nullopt;  // its size depends on digits that the map does not have
    } else if (column.is_string() && column.charset == "binary") {
      column.make_binary();
    } else if (!column.is_string() && !has_labels) {
      column.charset.clear();
    }
  }
  for (IndexDefinition& key : table.indexes) {
    std::erase_if(key.parts, [&](const IndexDefinition::Part& part) {
      const std::optional<size_t> at = table.find(part.column);
      return !at || columns[*at].is_row_end;
    });
  }
  correct(table);
  return table;
}

}  // namespace millrace::connectors::cdc::mysql
