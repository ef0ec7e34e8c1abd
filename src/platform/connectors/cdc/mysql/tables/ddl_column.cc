// The grammar of a column: its type, its attributes and its default.
#include "base/strings/text.h"
#include "platform/connectors/cdc/mysql/tables/charset.h"
#include "platform/connectors/cdc/mysql/tables/ddl.h"

namespace millrace::connectors::cdc::mysql {
namespace {

struct TypeSynonym {
  std::string_view phrase;
  std::string_view type;
  bool is_kept = false;  // Debezium shows it
};

// A phrase precedes those that it begins with.
// clang-format off
constexpr TypeSynonym kTypeSynonyms[] = {
  {"bool", "tinyint", true}, {"boolean", "tinyint", true}, {"int1", "tinyint", true}, {"int2", "smallint", true},
  {"int3", "mediumint", true}, {"middleint", "mediumint", true}, {"integer", "int", true}, {"int4", "int", true},
  {"int8", "bigint", true}, {"serial", "bigint"}, {"dec", "decimal", true}, {"numeric", "decimal", true},
  {"fixed", "decimal", true}, {"float4", "float"}, {"float8", "double"}, {"double precision", "double"},
  {"real", "double"}, {"sql_tsi_year", "year"},
  {"national character varying", "varchar"}, {"national char varying", "varchar"}, {"national varchar", "varchar"},
  {"national varcharacter", "varchar"}, {"national character", "char"}, {"national char", "char"},
  {"nchar varchar", "varchar"}, {"nchar varying", "varchar"}, {"nvarchar", "varchar"}, {"nchar", "char"},
  {"character varying", "varchar"}, {"char varying", "varchar"}, {"varcharacter", "varchar"}, {"character", "char"},
  {"long varbinary", "mediumblob"}, {"long varchar", "mediumtext"}, {"long char varying", "mediumtext"},
  {"long character varying", "mediumtext"}, {"long", "mediumtext"},
  {"varchar2", "varchar"}, {"raw", "varbinary"}, {"clob", "longtext"}, {"number", "decimal"},  // sql_mode=ORACLE
};
// clang-format on

/// Returns the type as it is written.
std::string parse_type_name(DdlTokens& tokens, ColumnDefinition& column) {
  const DdlDialect& dialect = tokens.dialect();
  const bool is_plain = tokens.accept("mariadb_schema .") || !dialect.server.is_mariadb;
  for (const TypeSynonym& synonym : kTypeSynonyms) {
    if (!tokens.accept(synonym.phrase)) continue;
    const bool is_float = synonym.phrase == "real" && dialect.has(DdlDialect::kRealAsFloat);
    column.type = ColumnType::find(is_float ? "float" : synonym.type);
    if (synonym.is_kept) column.synonym = synonym.phrase;
    if (synonym.phrase[0] == 'n' && column.is_string()) column.charset = "utf8mb3";
    if (synonym.phrase == "number" && !tokens.is("(")) column.type = ColumnType::find("double");
    return std::string(synonym.phrase);
  }
  std::string name = lower_case(tokens.peek().text);
  if (ColumnType::find(name) == nullptr) {
    tokens.fail("a known type");
    name = "int";
  }
  tokens.take();
  if (name == "json" && dialect.server.is_mariadb) {
    column.synonym = std::exchange(name, "longtext");
    column.charset = "utf8mb4";
  }
  if (name == "geometrycollection" && !dialect.server.is_mariadb && dialect.server.number >= 80000)
    name = "geomcollection";
  if (!is_plain && dialect.has(DdlDialect::kOracle) && name == "date") name = "datetime";
  if (!is_plain && dialect.has(DdlDialect::kOracle) && name == "blob" && !tokens.is("(")) name = "longblob";
  if (!is_plain && dialect.has(DdlDialect::kMaxdb) && name == "timestamp") name = "datetime";
  column.type = ColumnType::find(name);
  return name;
}

void parse_type_arguments(DdlTokens& tokens, ColumnClause& clause) {
  ColumnDefinition& column = clause.column;
  const ColumnKind kind = column.type->kind;
  if (kind == ColumnKind::enumeration || kind == ColumnKind::set) {
    tokens.expect("(");
    do {
      if (tokens.peek().kind == DdlToken::Kind::bytes) clause.encoded_labels.push_back(column.labels.size());
      column.labels.push_back(tokens.take().text);
    } while (tokens.accept(","));
    return tokens.expect(")");
  }
  if (tokens.accept("(")) {
    column.length = tokens.integer();
    if (tokens.accept(",")) column.scale = tokens.integer();
    tokens.accept_any({"CHAR", "BYTE"});
    tokens.expect(")");
  }

  if (kind == ColumnKind::float32 && !column.scale) {
    if (column.length > 24) column.type = ColumnType::find("double");
    column.length.reset();
  } else if (kind == ColumnKind::decimal) {
    if (column.length.value_or(0) == 0) column.length = 10;
    column.scale = column.scale.value_or(0);
  } else if (kind == ColumnKind::bit) {
    column.length = std::max(column.length.value_or(1), 1);
  } else if (column.is("char") || column.is("binary")) {
    column.length = column.length.value_or(1);
  } else if (kind == ColumnKind::vector) {
    column.length = column.length.value_or(2048);
  } else if (column.length == 0 && column.type->binlog_type != 15) {
    column.length.reset();
    column.scale.reset();
  }
  const bool has_fraction =
      kind == ColumnKind::time || kind == ColumnKind::datetime || kind == ColumnKind::timestamp;
  const int32_t length_max = has_fraction                      ? 6
                             : kind == ColumnKind::bit         ? 64
                             : column.type->binlog_type == 254 ? 255
                                                               : INT32_MAX;
  if (column.length > length_max || column.scale > 38) tokens.fail("a length that the type can have");
}

/// Skips a default that is neither a literal nor in parentheses, up to the arguments of a function.
void skip_operand(DdlTokens& tokens) {
  while (tokens.accept_any({"@", "!", "~", "BINARY"})) {
  }
  if (tokens.accept("CASE")) {
    for (size_t depth = 1; depth > 0 && !tokens.at_end(); tokens.skip()) {
      if (tokens.is("CASE")) ++depth;
      if (tokens.is("END")) --depth;
    }
  } else if (tokens.accept("{")) {  // ODBC's {d '2026-01-02'}
    while (!tokens.at_end() && !tokens.accept("}")) tokens.skip();
  } else {
    tokens.accept_any({"NEXT VALUE FOR", "PREVIOUS VALUE FOR"});
    do tokens.skip();
    while (tokens.accept("."));
  }
}

/// False if none comes next.
bool parse_attribute(DdlTokens& tokens, ColumnClause& clause) {
  ColumnDefinition& column = clause.column;
  if (tokens.accept("NOT NULL")) {
    column.is_nullable = false;
  } else if (tokens.accept("NULL")) {
    column.is_nullable = clause.says_null = true;
  } else if (tokens.accept("DEFAULT")) {
    column.default_value = parse_default(tokens);
  } else if (tokens.accept("UNSIGNED")) {
    column.is_unsigned = true;
  } else if (tokens.accept("ZEROFILL")) {
    column.is_unsigned = column.is_zerofill = true;
  } else if (tokens.accept("ASCII")) {
    column.charset = "latin1";
  } else if (tokens.accept("UNICODE")) {
    column.charset = "ucs2";
  } else if (tokens.accept("BYTE")) {
    column.charset = "binary";
  } else if (tokens.accept("AUTO_INCREMENT")) {
    column.is_auto_increment = true;
    column.is_nullable = false;
  } else if (tokens.accept("SERIAL DEFAULT VALUE")) {
    column.is_auto_increment = clause.is_unique = true;
    column.is_nullable = false;
  } else if (tokens.accept_any({"UNIQUE KEY", "UNIQUE"})) {
    clause.is_unique = true;
  } else if (tokens.accept_any({"PRIMARY KEY", "KEY"})) {
    clause.is_primary = true;
  } else if (tokens.accept("ON UPDATE")) {
    parse_default(tokens);
  } else if (tokens.accept_any({"GENERATED ALWAYS AS", "AS"})) {
    column.is_generated = true;
    if (tokens.accept("ROW")) {
      column.is_row_end = tokens.is("END");
      column.is_nullable = false;
    }
    tokens.skip();
  } else if (tokens.is("INVISIBLE") || tokens.is("VISIBLE")) {
    column.is_invisible = same_name(tokens.take().text, "INVISIBLE");
  } else if (tokens.accept("WITH SYSTEM VERSIONING")) {
    clause.is_versioned = true;
  } else if (tokens.accept("COMPRESSED")) {
    clause.is_compressed = true;
    if (tokens.accept("=")) tokens.take();
  } else if (tokens.accept("REFERENCES")) {
    ForeignKey key = parse_reference(tokens);
    // Older servers accept this form and ignore it.
    const ServerVersion& server = tokens.dialect().server;
    if (server.number >= (server.is_mariadb ? 100500 : 90000)) clause.reference = std::move(key);
  } else if (tokens.accept("CONSTRAINT")) {
    if (!tokens.is("CHECK") && !tokens.is("REFERENCES")) tokens.name();
  } else if (tokens.accept("FIRST")) {
    clause.after = "";
  } else if (tokens.accept("AFTER")) {
    clause.after = tokens.name();
  } else if (parse_charset(tokens, column.charset)) {
    if (column.charset == "default") column.charset.clear();
  } else if (tokens.accept("TRUE_LABELS =")) {
    const std::string indexes = tokens.take().text;
    for (const std::string_view index : split_list(indexes))
      column.true_labels.push_back(parse_integer<size_t>(index).value_or(SIZE_MAX));
  } else if (tokens.peek(1).kind == DdlToken::Kind::symbol && tokens.peek(1).text == "=") {
    for (int i = 0; i < 3; ++i) tokens.take();  // an engine's attribute
  } else if (tokens.accept_any({"COMMENT", "CHECK", "COLUMN_FORMAT", "STORAGE", "SRID", "ENGINE_ATTRIBUTE",
                                "SECONDARY_ENGINE_ATTRIBUTE"})) {
    tokens.skip();
  } else {
    return tokens.accept_any({"SIGNED", "BINARY", "VIRTUAL", "STORED", "PERSISTENT", "ENFORCED",
                              "NOT ENFORCED", "NOT SECONDARY", "WITHOUT SYSTEM VERSIONING", "ENABLE"});
  }
  return true;
}

}  // namespace

// The actions have words that are also attributes of a column.
ForeignKey parse_reference(DdlTokens& tokens) {
  ForeignKey key{.parent = {.table = tokens.name()}};
  if (tokens.accept(".")) key.parent = {key.parent.table, tokens.name()};
  if (tokens.accept("(")) {
    do key.parent_columns.push_back(tokens.name());
    while (tokens.accept(","));
    tokens.expect(")");
  }
  if (tokens.accept("MATCH")) tokens.take();
  while (!tokens.is("ON UPDATE CURRENT_TIMESTAMP") && (tokens.is("ON DELETE") || tokens.is("ON UPDATE"))) {
    bool& acts = tokens.is("ON DELETE") ? key.acts_on_delete : key.acts_on_update;
    tokens.accept_any({"ON DELETE", "ON UPDATE"});
    acts = tokens.is("CASCADE") || tokens.is("SET NULL");
    tokens.accept_any({"SET", "NO"});
    tokens.take();
  }
  return key;
}

bool parse_charset(DdlTokens& tokens, std::string& charset) {
  const bool is_collation = tokens.accept("COLLATE");
  if (!is_collation && !tokens.accept_any({"CHARACTER SET", "CHAR SET", "CHARSET"})) return false;
  tokens.accept("=");
  const std::string name = lower_case(tokens.name());
  if (const std::string_view known = charset_named(name); !known.empty()) {
    charset = known;
  } else if (!is_collation && name == "default") {
    charset = name;
  } else if (name != "default" && !name.starts_with("uca")) {  // MariaDB's uca1400_* fit several sets
    tokens.fail("a known character set");
  }
  return true;
}

ColumnDefault parse_default(DdlTokens& tokens) {
  using Kind = ColumnDefault::Kind;
  // MariaDB drops the parentheses around a literal. For MySQL they make it an expression.
  size_t depth = 0;
  while (tokens.accept("(")) ++depth;
  bool is_negative = false;
  while (tokens.is("-") || tokens.is("+")) is_negative ^= tokens.take().text == "-";

  ColumnDefault result{Kind::expression};
  const DdlToken::Kind second = tokens.peek(1).kind;
  std::string_view introducer;
  if (tokens.peek().kind == DdlToken::Kind::word &&
      (second == DdlToken::Kind::string || second == DdlToken::Kind::bytes)) {
    if (tokens.peek().text[0] == '_') introducer = charset_named(tokens.peek().text.substr(1));
    if (!introducer.empty() || tokens.is("DATE") || tokens.is("TIME") || tokens.is("TIMESTAMP"))
      tokens.take();
  }
  if (tokens.peek().kind == DdlToken::Kind::number) {
    result = {Kind::number, (is_negative ? "-" : "") + tokens.take().text};
  } else if (tokens.peek().kind == DdlToken::Kind::bytes) {
    result = {introducer.starts_with("utf8") ? Kind::text : Kind::bytes, tokens.take().text};
  } else if (tokens.peek().kind == DdlToken::Kind::string) {
    result.kind = Kind::text;
    while (tokens.peek().kind == DdlToken::Kind::string) result.value += tokens.take().text;
  } else if (tokens.is("TRUE") || tokens.is("FALSE")) {
    result = {Kind::number, same_name(tokens.take().text, "TRUE") ? "1" : "0"};
  } else if (tokens.accept("NULL")) {
    result = {};
  } else if (!tokens.at_item_end()) {
    if (tokens.accept_any({"CURRENT_TIMESTAMP", "NOW", "LOCALTIME", "LOCALTIMESTAMP"})) {
      result.kind = Kind::now;
    } else {
      skip_operand(tokens);
    }
    if (tokens.is("(")) tokens.skip();
  }
  for (; depth > 0; --depth) {
    if (!tokens.is(")") || !tokens.dialect().server.is_mariadb) result = {Kind::expression};
    while (!tokens.at_end() && !tokens.is(")")) tokens.skip();
    tokens.expect(")");
  }
  return result;
}

ColumnClause parse_column(DdlTokens& tokens) {
  ColumnClause clause;
  ColumnDefinition& column = clause.column;
  do column.name = tokens.name();
  while (tokens.accept("."));
  if (column.name.empty()) tokens.fail("a name");
  if (parse_type_name(tokens, column) == "serial") {
    column.is_unsigned = column.is_auto_increment = clause.is_unique = true;
    column.is_nullable = false;
  }
  parse_type_arguments(tokens, clause);
  while (parse_attribute(tokens, clause)) {
  }
  if (column.type->kind == ColumnKind::year) column.is_unsigned = column.is_zerofill = false;
  return clause;
}

}  // namespace millrace::connectors::cdc::mysql
