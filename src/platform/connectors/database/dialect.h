// What SQL Server, Oracle and Snowflake need beyond standard SQL, as tables for the ODBC connection. No test has one of
// these servers or drivers, so no run has checked the type codes and error numbers.
#pragma once

#include <array>

#include "platform/connectors/database/connection.h"

namespace millrace::connectors::database {

struct Dialect {
  enum class Kind : uint8_t { sql_server, oracle, snowflake };

  /// By the name that the driver reports (SQL_DBMS_NAME). Null for any other product.
  static const Dialect* of_product(std::string_view name);
  /// By the word after `jdbc:`.
  static const Dialect* of_scheme(std::string_view word);

  Kind kind;
  std::string_view product;
  std::string_view scheme;
  std::string_view data_source;  ///< the attributes of its entry in odbc.ini, for a message

  /// Statements after the login, separated by ';'. {} is the time zone.
  std::string_view session;
  /// Selects the euro sign. A driver that is not set to UTF-8 would change texts without an error.
  std::string_view euro_query;
  std::string_view utf8_advice;
  /// Selects the time in UTC and the local time.
  std::string_view clock_query;
  /// Upserts one row. {0} is the table, {1} the condition on its key, {2} the WHEN clauses. Empty where a statement is so
  /// slow that it must have many rows.
  std::string_view merge;

  /// For CREATE TABLE, by SqlType. {} is the scale of a decimal.
  std::array<std::string_view, static_cast<size_t>(SqlType::other) + 1> types;
  std::string_view text_key_type;
  std::string_view binary_key_type;

  // Lists with commas. The numbers are the product's own, for errors whose SQLSTATE says too little.
  std::string_view system_schemas;
  std::string_view row_errors;
  std::string_view passing_errors;
  /// The results of triggers come before that of a statement, and an error can follow them.
  bool sends_trigger_results = false;

  std::string type_name(const Column& column, bool is_key) const;
  std::string timestamp_literal(serde::Time time, bool is_zoned) const;
  /// The ODBC type of a parameter with `bytes` bytes; nullopt if the usual one fits.
  std::optional<int16_t> parameter_type(const Column& column, size_t bytes) const;
  /// The part of a parameter's text that the product accepts.
  std::string_view parameter_text(const Column& column, std::string_view text) const;
  /// The SQLSTATE by which an error is handled.
  std::string_view state_of(std::string_view reported, int32_t number) const;
  /// Corrects a column that has the driver's own type code, or a standard one that does not fit it.
  void refine(int16_t code, Column& column) const;
};

}  // namespace millrace::connectors::database
