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
#include "platform/registry/client/json_lines.h"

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

/// registry::append_record_json() and a line break.
std::string record_json(const client::ConsumedRecord& record, const registry::JsonParts& embedded = {});
/// Whether record_json() has written this line.
bool is_record_json(std::string_view line);

}  // namespace millrace::cli
