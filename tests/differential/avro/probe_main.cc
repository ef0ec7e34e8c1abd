// Answers the questions of Compare.java, a line for a line. Columns are separated by tabs; bytes are base64.
//
//   reader SCHEMA, writer SCHEMA   the registry's text and the canonical form
//   verdict                        the broken rules, one in each column
//   record BINARY JSON             one datum of the writer in both encodings. The answer has it in the
//                                  reader's binary and JSON encodings, and JSON in the writer's binary one.
#include <iostream>

#include "base/strings/text.h"
#include "platform/serde/avro/binary.h"
#include "platform/serde/avro/json_encoding.h"
#include "platform/serde/avro/printer.h"
#include "platform/serde/json/codec.h"
#include "security/crypto.h"
#include "support/avro_canonical_form.h"

namespace millrace::serde {
namespace {

class Probe {
 public:
  Result<std::string> answer(std::string_view line) {
    const std::string_view question = take_until(line, '\t');
    if (question == "record") return convert(line);
    if (question != "verdict") return load(line, question == "reader" ? reader_ : writer_);
    std::string rules;
    for (const Incompatibility& found : reader_->incompatibilities(*writer_)) rules += found.rule + '\t';
    return rules;
  }

 private:
  static Result<std::string> load(std::string_view text, ParsedSchemaPtr& schema) {
    TRY_ASSIGN(schema, parse_avro(text, {}));
    return schema->canonical_text() + '\t' + avro::parsing_canonical_form(**schema->model());
  }

  Result<std::string> convert(std::string_view line) const {
    const Bytes written = security::from_base64(take_until(line, '\t')).value();
    Arena arena;
    Bytes resolved, from_json;
    std::string json;
    const Schema &reader = **reader_->model(), &writer = **writer_->model();
    ValueBudget budget(line.size());
    TRY(avro::validate_binary(writer, written));
    TRY_ASSIGN(const Value value, avro::binary_decoder(reader, writer)->decode(written, arena));
    TRY(avro::binary_encoder(reader)->encode(value, resolved));
    TRY(avro::write_json(reader, value, json));
    TRY_ASSIGN(const Value untyped, schemaless_json_decoder()->decode(as_bytes(line), arena));
    TRY_ASSIGN(const Value typed, avro::read_json(writer, untyped, arena, budget));
    TRY(avro::binary_encoder(writer)->encode(typed, from_json));
    return security::to_base64(resolved) + '\t' + json + '\t' + security::to_base64(from_json);
  }

  ParsedSchemaPtr reader_, writer_;
};

}  // namespace
}  // namespace millrace::serde

int main() {
  std::ios::sync_with_stdio(false);
  millrace::serde::Probe probe;
  for (std::string line; std::getline(std::cin, line);) {
    const auto answer = probe.answer(line);
    std::cout << (answer ? *answer : "error: " + answer.error().message) << std::endl;
  }
}
