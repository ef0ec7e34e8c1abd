// A JSON Schema, a second one and a record. Random bytes are seldom JSON, so if the first byte is odd the others
// choose keywords and values. Otherwise they are the three texts, separated by the byte 0xff.
#include "base/strings/text.h"
#include "platform/serde/json_schema/model.h"
#include "platform/serde/parsed_schema.h"

namespace {

using namespace millrace;
using namespace millrace::serde;

const auto kKeys = split_list(
    "a, b, type, enum, const, $ref, $id, $schema, $defs, $anchor, $dynamicRef, $dynamicAnchor, "
    "$recursiveRef, $recursiveAnchor, allOf, anyOf, oneOf, not, if, then, else, properties, "
    "patternProperties, additionalProperties, unevaluatedProperties, propertyNames, required, dependencies, "
    "items, prefixItems, additionalItems, unevaluatedItems, contains, minContains, uniqueItems, maxItems, "
    "maximum, exclusiveMaximum, multipleOf, minLength, pattern, default, connect.type, connect.index, "
    "connect.parameters, scale");
const auto kScalars =
    split_list(R"(true, false, null, 0, 2, -1, 0.5, 1e999, 18446744073709551616, "", "2", "a", "b",
    "#", "#a", "#/a", "#/$defs/a", "#/allOf/0", "../a", "null", "integer", "number", "string", "array", "object",
    "bytes", "map", "/draft-04/", "/draft/2019-09/", "/draft/2020-12/")");

size_t choose(std::string_view& input, size_t count) {
  return input.empty() ? 0 : static_cast<uint8_t>(std::exchange(input, input.substr(1))[0]) % count;
}

std::string generate(std::string_view& input, int depth = 0) {
  const size_t shape = depth < 12 ? choose(input, 3) : 0;
  if (shape == 0) return std::string(kScalars[choose(input, kScalars.size())]);
  std::string text;
  for (size_t left = choose(input, 5); left > 0; --left) {
    if (shape == 1) text.append("\"").append(kKeys[choose(input, kKeys.size())]).append("\":");
    text.append(generate(input, depth + 1)).append(left > 1 ? "," : "");
  }
  return shape == 1 ? "{" + text + "}" : "[" + text + "]";
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  std::string_view input = as_text(ByteView(data, size));
  const bool generated = choose(input, 2) == 1;
  const auto next = [&] { return generated ? generate(input) : std::string(take_until(input, '\xff')); };
  const auto parsed = parse_json_schema(next(), {});
  if (!parsed) return 0;
  const ParsedSchema& schema = **parsed;
  const auto again = parse_json_schema(schema.canonical_text(), {});
  ASSERT(again.ok() && (*again)->normalized_text() == schema.normalized_text());
  for (const auto& found : schema.incompatibilities(**again)) ASSERT(found.rule == "SCHEMA_TOO_COMPLEX");
  if (const auto other = parse_json_schema(next(), {})) schema.incompatibilities(**other);

  // The rest may fail, but not crash.
  const std::string record = next();
  Bytes out;
  (void)schema.from_json(record, out);
  if (!schema.model()) return 0;
  Arena arena;
  if (const auto value = (*schema.decoder())->decode(as_bytes(record), arena))
    (void)(*schema.encoder())->encode(*value, out);
  return 0;
}
