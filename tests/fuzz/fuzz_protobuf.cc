// Protobuf schemas and data. libprotobuf gives the fuzzer no coverage, so the input mostly edits a valid schema:
// the first byte selects its source or its descriptor; edits of three bytes follow up to 0xff; then a record.
#include "base/strings/text.h"
#include "platform/serde/framing.h"
#include "platform/serde/protobuf/protobuf.h"
#include "security/crypto.h"

namespace {

using namespace millrace;
using namespace millrace::serde;

constexpr std::string_view kSource = R"(syntax = "proto2"; package p;
import "google/protobuf/any.proto"; import "google/protobuf/struct.proto"; import "google/type/date.proto";
import public "google/protobuf/timestamp.proto"; import "confluent/type/decimal.proto";
message A { optional string s = 1 [default = "x", json_name = "t"]; message B { required uint32 n = 1; }
  map<int32, A> m = 2; repeated E e = 3 [packed = true]; oneof o { B b = 4; double d = 5; }
  repeated group G = 6 { optional A a = 1; } optional google.protobuf.Any y = 7;
  optional google.protobuf.Value v = 8; optional google.type.Date day = 9;
  optional google.protobuf.Timestamp at = 10; reserved 20 to 30; reserved "r"; extensions 12 to 15;
  optional confluent.type.Decimal c = 11 [(confluent.field_meta) = { params { key: "scale" value: "2" } }]; }
enum E { option allow_alias = true; X = 1; Y = 1; Z = -1; reserved 5; } extend A { optional A x = 12; }
service S { rpc R (stream A) returns (A) { option deprecated = true; } })";

std::string edited(std::string_view original, std::string_view edits) {
  std::string text(original);
  for (ByteView rest = as_bytes(edits); rest.size() >= 3; rest = rest.subspan(3))
    text[(size_t{rest[0]} << 8 | rest[1]) % text.size()] = static_cast<char>(rest[2]);
  return text;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  static const ParsedSchemaPtr original = *parse_protobuf(kSource, {});
  static const Bytes descriptor = *security::from_base64(serialized_protobuf(*original));
  if (size == 0) return 0;
  std::string_view input = as_text(ByteView(data + 1, size - 1));
  ParsedSchemaPtr schema = original;
  if (const int mode = data[0] % 4; mode != 0) {
    std::string text(take_until(input, '\xff'));
    if (mode == 1) text = edited(kSource, text);
    if (mode == 2) text = security::to_base64(as_bytes(edited(as_text(descriptor), text)));
    const auto parsed = parse_protobuf(text, {});
    if (!parsed) return 0;
    schema = *parsed;
    const auto normalized = parse_protobuf(schema->normalized_text(), {});
    // Two fields with one number, or a misused map_entry, have no meaning that normalization could keep.
    if (schema->check_new().ok() && !schema->canonical_text().contains("map_entry"))
      ASSERT(normalized.ok() && schema->incompatibilities(**normalized).empty());
    schema->incompatibilities(*original);
  }

  // The rest may fail, but not crash.
  std::vector<int32_t> message;
  if (const auto frame = Frame::read(as_bytes(input), {}); frame && frame->payload(Format::protobuf, message))
    (void)schema->validate({}, message);
  Bytes out;
  std::string json;
  (void)schema->from_json(schema->to_json(as_bytes(input), json) ? json : input, out);
  if (!schema->model()) return 0;
  Arena arena;
  if (const auto value = (*schema->decoder())->decode(as_bytes(input), arena))
    (void)(*schema->encoder())->encode(*value, out);
  return 0;
}
