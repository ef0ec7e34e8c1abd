#include "platform/connectors/database/dialect.h"

#include <algorithm>

#include <sql.h>
#include <sqlext.h>

#include "base/strings/text.h"

namespace millrace::connectors::database {
namespace {

constexpr int kDecimalDigitsMax = 38;  // in all three
// SQL_SS_TIME2 and SQL_SS_TIMESTAMPOFFSET of Microsoft's driver and of FreeTDS.
constexpr int16_t kSqlServerTime = -154;
constexpr int16_t kSqlServerZonedTimestamp = -155;

// The drivers of Oracle and Snowflake report no offsets. So an instant is written in the session's zone.
// clang-format off
constexpr Dialect kDialects[] = {
  {.kind = Dialect::Kind::sql_server,
   .product = "Microsoft SQL Server",
   .scheme = "sqlserver",
   .data_source = "Driver=ODBC Driver 18 for SQL Server, Server=tcp:HOST,PORT and Database=DATABASE",
   // In many languages DATETIME reads 2026-01-02 as 1 February. With NOCOUNT, an update would report no rows.
   // A lower TEXTSIZE, as from freetds.conf, cuts long values without an error.
   .session = "SET DATEFORMAT ymd;SET NOCOUNT OFF;SET TEXTSIZE 2147483647",
   .euro_query = "SELECT NCHAR(8364)",
   .utf8_advice = "for FreeTDS, set ClientCharset=UTF-8 in odbc.ini",
   .clock_query = "SELECT SYSUTCDATETIME(), SYSDATETIME()",
   // Without the lock, two sessions can both find no row and insert.
   .merge = "MERGE INTO {0} WITH (HOLDLOCK) USING (SELECT 1 AS millrace_one) AS s ON ({1}) {2};",
   // TINYINT has no sign.
   .types = {"BIT", "SMALLINT", "SMALLINT", "INT", "BIGINT", "REAL", "FLOAT(53)", "DECIMAL(38,{})",
             "NVARCHAR(MAX)", "NVARCHAR(MAX)", "VARCHAR(36)", "VARBINARY(MAX)",
             "DATE", "TIME(7)", "DATETIME2(7)", "DATETIMEOFFSET(7)", "BIGINT", "NVARCHAR(MAX)"},
   // By the usual collation, the keys "a" and "A" would be one row.
   .text_key_type = "NVARCHAR(256) COLLATE Latin1_General_100_BIN2",
   .binary_key_type = "VARBINARY(256)",
   .system_schemas = "sys,INFORMATION_SCHEMA",
   .row_errors = "220,232,241,242,244,245,248,293,294,515,547,1946,2601,2627,2628,8114,8115,8152",
   .passing_errors = "596,1204,1205,1222,3960,4221,6005,9002,10928,10929,40143,40197,40501,40540,40613,42108,42109,49918,"
                     "49919,49920",
   .sends_trigger_results = true},

  {.kind = Dialect::Kind::oracle,
   .product = "Oracle",
   .scheme = "oracle",
   .data_source = "Driver=FOLDER/libsqora.so.VERSION and ServerName=//HOST:PORT/SERVICE",
   .session = "ALTER SESSION SET NLS_NUMERIC_CHARACTERS = '.,';ALTER SESSION SET TIME_ZONE = '{}'",
   .euro_query = "SELECT NCHR(8364) FROM DUAL",
   .utf8_advice = "start the worker with NLS_LANG=.AL32UTF8",
   .clock_query = "SELECT SYS_EXTRACT_UTC(SYSTIMESTAMP), LOCALTIMESTAMP FROM DUAL",
   // The values are not selected from DUAL, where they could have only 4,000 bytes.
   .merge = "MERGE INTO {0} USING (SELECT 1 AS millrace_one FROM DUAL) s ON ({1}) {2}",
   .types = {"NUMBER(1)", "NUMBER(3)", "NUMBER(5)", "NUMBER(10)", "NUMBER(19)", "BINARY_FLOAT", "BINARY_DOUBLE", "NUMBER(38,{})",
             "CLOB", "CLOB", "VARCHAR2(36)", "BLOB",
             "DATE", "VARCHAR2(20)", "TIMESTAMP(9)", "TIMESTAMP(9) WITH LOCAL TIME ZONE", "NUMBER(19)", "CLOB"},
   .text_key_type = "VARCHAR2(256 CHAR)",
   .binary_key_type = "RAW(256)",
   .system_schemas = "SYS,SYSTEM,XDB,CTXSYS,MDSYS,WMSYS,ORDSYS,ORDDATA,OLAPSYS,LBACSYS,DVSYS,AUDSYS,OUTLN,DBSNMP,OJVMSYS,"
                     "APPQOSSYS,DBSFWUSER,GSMADMIN_INTERNAL",
   .row_errors = "1400,1407,1426,1438,1722,1830,1841,1843,1847,1858,1861,2091,2290,2291,2292,12899",
   .passing_errors = "18,20,28,31,54,60,257,603,1012,1033,1034,1089,1090,1092,1109,1555,2396,3113,3114,3135,8177,12153,"
                     "12170,12514,12516,12519,12520,12521,12528,12537,12541,12543,12547,12570,25401,25402,25408,30006"},

  {.kind = Dialect::Kind::snowflake,
   .product = "Snowflake",
   .scheme = "snowflake",
   .data_source = "Driver=SnowflakeDSIIDriver, Server=ACCOUNT.snowflakecomputing.com, Database=DATABASE, Schema=SCHEMA and "
                  "Warehouse=WAREHOUSE",
   .session = "ALTER SESSION SET TIMEZONE = '{}'",
   .euro_query = "SELECT CHR(8364)",
   .utf8_advice = "set ANSIENCODING=UTF-8 in simba.snowflake.ini",
   .clock_query = "SELECT SYSDATE(), CAST(CURRENT_TIMESTAMP() AS TIMESTAMP_NTZ)",
   .merge = "",
   .types = {"BOOLEAN", "NUMBER(3,0)", "NUMBER(5,0)", "NUMBER(10,0)", "NUMBER(19,0)", "DOUBLE", "DOUBLE", "NUMBER(38,{})",
             "VARCHAR", "VARIANT", "VARCHAR", "BINARY",
             "DATE", "TIME(9)", "TIMESTAMP_NTZ(9)", "TIMESTAMP_LTZ(9)", "NUMBER(19,0)", "VARCHAR"},
   .text_key_type = "VARCHAR",
   .binary_key_type = "BINARY",
   .system_schemas = "INFORMATION_SCHEMA",
   .row_errors = "",
   .passing_errors = "90073,390111,390112,390114"},
};
// clang-format on

const Dialect* dialect_with(std::string_view Dialect::* member, std::string_view value) {
  const Dialect* found = std::ranges::find(kDialects, value, member);
  return found == std::end(kDialects) ? nullptr : found;
}

}  // namespace

const Dialect* Dialect::of_product(std::string_view name) {
  return dialect_with(&Dialect::product, name);
}

const Dialect* Dialect::of_scheme(std::string_view word) {
  return dialect_with(&Dialect::scheme, word);
}

std::string Dialect::type_name(const Column& column, bool is_key) const {
  const SqlType type = column.is_array ? SqlType::json : column.type;
  if (is_key && (type == SqlType::text || type == SqlType::json)) return std::string(text_key_type);
  if (is_key && type == SqlType::binary) return std::string(binary_key_type);
  // A NUMERIC without a declared scale comes with 30 from change data capture, and with 127 from the JDBC source.
  const bool is_open = column.scale > kDecimalDigitsMax || (column.precision == 0 && column.scale >= 30);
  if (type == SqlType::decimal && is_open && kind == Kind::oracle) return "NUMBER";
  return fmt::format(fmt::runtime(types[static_cast<size_t>(type)]),
                     is_open ? kDecimalDigitsMax / 2 : std::max<int>(column.scale, 0));
}

std::string Dialect::timestamp_literal(serde::Time time, bool is_zoned) const {
  std::string text;
  serde::append_timestamp(time, "", text);
  if (kind == Kind::oracle) return fmt::format("TIMESTAMP '{}'", text);
  if (kind == Kind::snowflake) return fmt::format("CAST('{}' AS TIMESTAMP_NTZ(9))", text);
  // A string takes the type of the column. DATETIME counts in 1/300 s, so its .003 is later than that of a DATETIME2, and
  // each poll would read the last row again. A fraction has at most 7 digits.
  return fmt::format("'{:.27}{}'", text, is_zoned ? "+00:00" : "");
}

std::optional<int16_t> Dialect::parameter_type(const Column& column, size_t bytes) const {
  constexpr size_t kShortValueBytesMax = 4000;
  if (kind == Kind::sql_server && bytes > kShortValueBytesMax)
    return column.type == SqlType::binary ? SQL_LONGVARBINARY : SQL_WLONGVARCHAR;
  // A narrow parameter loses the characters of an XML value that the database's code page lacks.
  if (kind == Kind::sql_server && column.type == SqlType::other) return SQL_WVARCHAR;
  const bool has_date = column.type == SqlType::timestamp || column.type == SqlType::date;
  if (has_date && kind != Kind::oracle) return SQL_VARCHAR;
  return std::nullopt;
}

// SQL Server's DATETIME does not round a text with more than three places; it refuses it.
std::string_view Dialect::parameter_text(const Column& column, std::string_view text) const {
  constexpr size_t kPoint = std::string_view("2026-01-02 03:04:05").size();
  if (kind != Kind::sql_server || column.type != SqlType::timestamp || column.scale > 3) return text;
  const bool has_fraction = text.find_last_not_of("0123456789") == kPoint && text[kPoint] == '.';
  return has_fraction ? text.substr(0, kPoint + 4) : text;
}

std::string_view Dialect::state_of(std::string_view reported, int32_t number) const {
  const std::string digits = std::to_string(number);
  if (std::ranges::contains(split_list(row_errors), digits)) return "22000";
  if (std::ranges::contains(split_list(passing_errors), digits)) return "08S01";
  // These have the state of a bad row, but would reject every row: a value for an IDENTITY column, and in Snowflake
  // all but the errors of data (100xxx), such as a missing schema.
  const bool is_setup = (kind == Kind::sql_server && number == 544) ||
                        (kind == Kind::snowflake && reported.starts_with("22") && number / 1000 != 100);
  return is_setup ? "HY000" : reported;
}

void Dialect::refine(int16_t code, Column& column) const {
  if (kind == Kind::sql_server && code == kSqlServerTime) column.type = SqlType::time;
  if (kind == Kind::sql_server && code == kSqlServerZonedTimestamp) column.type = SqlType::zoned_timestamp;
  // NUMBER without a precision. A double would lose digits of it.
  if (kind == Kind::oracle && code == SQL_FLOAT) {
    column.type = SqlType::decimal;
    column.scale = 0;
  }
}

}  // namespace millrace::connectors::database
