// Avro, plain JSON and delimited text. The input is a writer's schema, a reader's schema and a record,
// separated by line breaks. A built-in schema replaces one that does not parse.
#include "base/strings/text.h"
#include "platform/serde/avro/binary.h"
#include "platform/serde/avro/printer.h"
#include "platform/serde/delimited.h"
#include "platform/serde/json/codec.h"
#include "support/avro_canonical_form.h"

using namespace millrace;
using namespace millrace::serde;

namespace {

constexpr std::string_view kBuiltIn[] = {
    R"({"type":"record","name":"n.R","fields":[{"name":"a","default":null,"type":["null","R","long","float",
    {"type":"array","items":"R"},{"type":"map","values":"R"},{"type":"enum","name":"E","symbols":["A","B"]},
    {"type":"fixed","name":"F","size":9,"logicalType":"decimal","precision":20},"bytes","boolean"]}]})",
    R"({"type":"record","name":"R","fields":[{"name":"b","aliases":["a"],"type":["null","double"]},
    {"name":"c","type":"string","default":""},
    {"name":"d","type":{"type":"bytes","logicalType":"decimal","precision":30,"scale":2},"default":"a"}]})"};

/// If `line` is no schema, it is tried as an edit of a built-in one: position, bytes to remove, new text.
ParsedSchemaPtr schema_of(std::string_view line) {
  const std::string_view fallback = kBuiltIn[line.size() % 2];
  auto parsed = parse_avro(line, {});
  if (const ByteView edit = as_bytes(line); !parsed && edit.size() >= 2) {
    parsed = parse_avro(
        std::string(fallback).replace(edit[0] * fallback.size() / 256, edit[1], line.substr(2)), {});
  }
  if (!parsed) return *parse_avro(fallback, {});
  const std::string form = avro::parsing_canonical_form(**(*parsed)->model());
  for (const std::string& text : {(*parsed)->canonical_text(), (*parsed)->normalized_text()}) {
    ASSERT(avro::parsing_canonical_form(**parse_avro(text, {}).value()->model()) == form);
  }
  ASSERT((*parsed)->incompatibilities(**parsed).empty());
  return *parsed;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  std::string_view rest = as_text({data, size});
  const ParsedSchemaPtr writer = schema_of(take_until(rest, '\n'));
  const ParsedSchemaPtr reader = schema_of(take_until(rest, '\n'));
  const Schema& model = **reader->model();
  const ByteView record = as_bytes(rest);

  // These may fail, but must not crash.
  std::string json;
  Bytes binary;
  Arena arena;
  (void)reader->incompatibilities(*writer);
  (void)writer->validate(record);
  (void)writer->to_json(record, json);
  (void)writer->from_json(rest, binary);
  (void)json_decoder(model, {.fields = {{.name = "c"}}}, {.ignore_case = true, .coerce = true})
      ->decode(record, arena);

  // What any decoder returns stays the same on its way through Avro.
  const auto check = [&](Decoder& decoder) {
    const auto value = decoder.decode(record, arena);
    binary.clear();
    if (!value || !avro::binary_encoder(model)->encode(*value, binary)) return;
    const auto back = avro::binary_decoder(model, model)->decode(binary, arena);
    ASSERT(back ? *back == *value : back.error().message.ends_with("too many elements"));
  };
  check(*avro::binary_decoder(model, **writer->model()));
  const auto plain = json_decoder(model);
  check(*plain);
  check(*plain);  // with the members known
  if (const auto delimited = delimited_decoder(model)) check(**delimited);
  return 0;
}
