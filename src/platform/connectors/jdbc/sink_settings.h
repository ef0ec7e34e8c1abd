// The settings of the JDBC sink, from Confluent's, Aiven's or Debezium's keys.
#pragma once

#include "platform/connectors/jdbc/login.h"

namespace millrace::connectors::jdbc {

inline constexpr std::string_view kNoOffsetsTable = "none";

enum class KeyMode : uint8_t { none, kafka, record_key, record_value, record_header };

struct SinkSettings {
  /// Does not connect. Error: connect::wrong_setting().
  static Result<SinkSettings> read(const service::Options& options, bool is_debezium,
                                   const connect::Context& context);

  Login login{};
  bool is_debezium = false;
  database::Operation operation = database::Operation::insert;
  bool deletes = false;
  bool skips_deletes = false;  ///< if neither this nor `deletes` is set, a delete is invalid
  enum class Truncating : uint8_t { never, if_safe, always } truncating = Truncating::if_safe;
  bool has_text_decimals = false;
  bool creates = false, evolves = false;

  std::string offsets_table{};
  bool is_verifying =
      false;  ///< the table of offsets is only read, because the connector's task has the claim
  std::string table_format{};
  std::map<std::string, std::string, std::less<>> tables_of_topics{};
  bool normalizes_topics = false;
  bool keeps_case = true;

  KeyMode key_mode = KeyMode::none;
  std::vector<std::string> key_fields{};
  std::vector<std::string> included_fields{}, excluded_fields{};  ///< "field" or "topic:field"
  std::vector<std::string> rounded_columns{};                     ///< names, or "*"
  bool replaces_null = false;
  std::vector<std::string>
      placeholders{};  ///< unavailable.value.placeholder, then the texts that a source makes of it
  std::vector<std::string> timestamp_fields{};
  int64_t timestamp_per_second = 0;  ///< their unit
};

}  // namespace millrace::connectors::jdbc
