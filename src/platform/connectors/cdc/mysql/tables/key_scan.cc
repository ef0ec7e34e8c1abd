#include "platform/connectors/cdc/mysql/tables/key_scan.h"

#include <fmt/format.h>

#include "base/binary/crc32c.h"
#include "base/strings/hex.h"
#include "base/strings/text.h"

namespace millrace::connectors::cdc::mysql {

KeyScan::KeyScan(std::shared_ptr<const PreparedTable> prepared, const TableDefinition& definition)
    : prepared_(std::move(prepared)) {
  table = prepared_->table;
  from = quoted_name(prepared_->name.catalog) + "." + quoted_name(prepared_->name.name);
  for (const ColumnFormat& format : prepared_->columns) {
    if (!format.index) continue;
    // The server prints six digits of a FLOAT and the declared ones of a DOUBLE(7,3), but all of a product.
    const bool is_real = format.kind == ColumnKind::float32 || format.kind == ColumnKind::float64;
    std::string& expression = columns.emplace_back(quoted_name(format.name));
    if (is_real) expression += " * 1e0";
    if (format.kind == ColumnKind::bit) expression += " + 0";
    formats_.push_back(&format);
  }
  if (columns.empty()) columns.emplace_back("1");
  choose_key(definition);
  for (const auto& [column, is_descending] : key_) {
    const std::string name = quoted_name(column.name);
    cursor.push_back(column.is_string()                      ? "HEX(" + name + ")"
                     : column.is("enum") || column.is("bit") ? name + " + 0"
                                                             : name);
    order += fmt::format("{}{}{}", order.empty() ? "" : ", ", name, is_descending ? " DESC" : "");
  }
}

/// The first unique index that gives its rows in order and whose values can be written exactly.
void KeyScan::choose_key(const TableDefinition& definition) {
  for (const IndexDefinition& index : definition.indexes) {
    if (!index.is_unique || definition.may_be_hashed(index)) continue;
    for (const IndexDefinition::Part& part : index.parts) {
      const std::optional<size_t> at = definition.find(part.column);
      if (!at || part.prefix > 0) break;
      const ColumnDefinition& column = definition.columns[*at];
      if (column.is_nullable || column.is("float") || column.is("double") || column.is("set")) break;
      key_.push_back({column, part.is_descending});
    }
    if (key_.size() == index.parts.size()) return;
    key_.clear();
  }
}

Status KeyScan::read_key_types(database::Connection& reader) {
  TRY_ASSIGN(const database::Rows rows,
             reader.query("SHOW FULL COLUMNS FROM " + from, 3));  // name, type, collation
  for (const KeyPart& part : key_) {
    for (const auto& row : rows) {
      if (row[0] == part.column.name) key_types += fmt::format("{}:{},", row[1], row[2]);
    }
  }
  // The type of an ENUM has all its labels, which could make the offset too large.
  key_types = std::to_string(crc32c(as_bytes(key_types)));
  return {};
}

std::string KeyScan::compared(const ColumnDefinition& column, std::string_view comparison,
                              std::string_view cell) {
  const std::string name = quoted_name(column.name);
  if (column.is("enum")) {
    // It sorts by its numbers, and the index serves only equality.
    const size_t number = parse_integer<size_t>(cell).value_or(0);
    std::string numbers;
    for (size_t i = 0; i <= column.labels.size(); ++i) {
      const char relation = i < number ? '<' : '>';
      if (comparison.contains(i == number ? '=' : relation))
        numbers += fmt::format("{}{}", numbers.empty() ? "" : ",", i);
    }
    return numbers.empty() ? "FALSE" : fmt::format("{} IN ({})", name, numbers);
  }
  std::string literal;
  if (column.is_string()) {
    // A literal in the column's character set takes the column's collation.
    literal = (column.charset.empty() ? "" : "_" + column.charset + " ") +
              hex_literal(bytes_of_hex(cell).value_or(""));
  } else {
    const bool is_number = column.type->kind <= ColumnKind::year;
    const std::string_view allowed = is_number ? "0123456789.-" : "0123456789abcdef.-: ";
    literal = cell.substr(0, cell.find_first_not_of(allowed));
    if (!is_number || literal.empty()) literal = "'" + literal + "'";
  }
  return fmt::format("{} {} {}", name, comparison, literal);
}

/// a > 1 OR (a = 1 AND b > 2). For (a, b) > (1, 2) the servers do not use the whole index.
std::string KeyScan::beyond(std::span<const std::string> key, bool at_most) const {
  std::string condition;
  for (size_t i = std::min(key.size(), key_.size()); i-- > 0;) {
    const auto& [column, is_descending] = key_[i];
    const std::string direction = at_most != is_descending ? "<" : ">";
    if (condition.empty()) {
      condition = compared(column, at_most ? direction + "=" : direction, key[i]);
    } else {
      condition = fmt::format("({} OR ({} AND {}))", compared(column, direction, key[i]),
                              compared(column, "=", key[i]), condition);
    }
  }
  return condition;
}

Status KeyScan::decode(std::span<const database::Cell> cells, std::span<Value> row, Arena& arena) {
  for (size_t i = 0; i < formats_.size(); ++i) {
    Result<Value> value = cells[i] ? formats_[i]->of_text(*cells[i], arena) : Value();
    if (!value.ok())
      return Error(value.code(), fmt::format("column {} of {}: {}", formats_[i]->name, prepared_->name.text(),
                                             value.error().message));
    row[i] = *value;
  }
  return {};
}

}  // namespace millrace::connectors::cdc::mysql
