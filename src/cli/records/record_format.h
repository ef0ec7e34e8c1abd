// Records as text: the format strings of `consume -f`, and JSON.
//
//   %t topic  %p partition  %o offset  %k key  %s value  %h headers (k=v,k=v)  %T timestamp in ms
//   %K key length  %S value length (-1: null)  %% a percent sign      \n \t \r \\ \0 \xNN
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "client/consumer.h"
#include "client/producer.h"

namespace millrace::cli {

class RecordFormat {
 public:
  /// Errors: invalid_argument (an unknown letter; the message gives its position).
  static Result<RecordFormat> parse(std::string_view text);
  /// Appends the record to `out`. A null key or value is empty.
  void append(std::string& out, const client::ConsumedRecord& record) const;

 private:
  struct Piece {
    char letter = 0;  // 0: literal text
    std::string text;
  };
  std::vector<Piece> pieces_;
};

/// The parts of a record that are JSON text, and are embedded as JSON instead of as strings.
struct JsonParts {
  bool key = false;
  bool value = false;
};

/// One JSON object on a line; docs/guides/command-line.md has its fields. Bytes that are not valid UTF-8 are written
/// in base64, with "key_encoding" or "value_encoding" set. An embedded string or null has the encoding "json".
std::string record_json(const client::ConsumedRecord& record, JsonParts embedded = {});
/// The reverse. Only "value" is required; topic and offset are not used. Error: invalid_argument.
Result<client::ProducerRecord> record_of_line(std::string_view line);
/// Whether record_json() has written this line.
bool is_record_json(std::string_view line);

}  // namespace millrace::cli
