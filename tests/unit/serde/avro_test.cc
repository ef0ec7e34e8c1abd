// What tests/differential/avro/compare cannot check against Java: references, messages, projections and limits.
#include <fmt/format.h>

#include "platform/serde/avro/binary.h"
#include "platform/serde/avro/printer.h"
#include "support/avro_canonical_form.h"
#include "unit/serde/results.h"

namespace millrace::serde::testing {
namespace {

using namespace std::string_view_literals;

std::string avro_record(std::string_view fields, std::string_view name = "R") {
  return fmt::format(R"({{"type":"record","name":"{}","fields":[{}]}})", name, fields);
}
std::string avro_field(std::string_view type) {
  return avro_record(fmt::format(R"({{"name":"a","type":{}}})", type));
}
ParsedSchemaPtr avro_schema(std::string_view text) {
  return must(parse_avro(text, {}));
}

/// A union of the records T0 to Tn. In `fields`, {0} is the name of the record before.
std::string avro_chain(int last, std::string_view fields) {
  std::string text = "[" + avro_record("", "T0");
  for (int i = 1; i <= last; ++i)
    text += "," +
            avro_record(fmt::format(fmt::runtime(fields), fmt::format("T{}", i - 1)), fmt::format("T{}", i));
  return text + "]";
}

TEST_CASE("avro: the registry's text names references, and the canonical form includes them") {
  const std::string id = R"({"name":"x.Id","type":"fixed","size":2})";
  std::vector<Reference> references = {{"x.Id", id}, {"R", avro_field(id)}};
  const auto schema = must(parse_avro(R"([ "R", /* comment */ "x.Id" ])", references));
  CHECK(schema->canonical_text() == R"(["R","x.Id"])");
  CHECK(avro::parsing_canonical_form(**schema->model()) ==
        R"([{"name":"R","type":"record","fields":[{"name":"a","type":)" + id + R"(}]},"x.Id"])");
  references[0].text = R"({"name":"x.Id","type":"fixed","size":3})";
  CHECK(refusal(parse_avro("\"R\"", references)) ==
        "reference R: field a: a reference defines the type 'x.Id' differently");
}

TEST_CASE("avro: normalization sorts aliases and properties") {
  CHECK(avro_schema(avro_field(R"("double","z":{"b":1,"a":2},"y":0,"aliases":["q","p"],"default":1)"))
            ->normalized_text() ==
        avro_field(R"("double","default":1.0,"aliases":["p","q"],"y":0,"z":{"a":2,"b":1})"));
  CHECK(avro_schema(R"({"a":1,"scale":2,"precision":4,"logicalType":"decimal","type":"bytes"})")
            ->normalized_text() ==
        R"({"type":"bytes","logicalType":"decimal","precision":4,"scale":2,"a":1})");
}

TEST_CASE("avro: invalid schemas are refused") {
  for (const char* type :
       {"7", "{}", R"("Unknown")", R"(["int","int"])", R"([["int"]])", R"({"type":"array"})",
        R"("int","order":"up")", R"("int","aliases":[1])", R"({"type":"fixed","name":"F","size":-1})",
        R"({"type":"fixed","name":"R","size":1})", R"({"type":"fixed","name":"1F","size":1})",
        R"({"type":"fixed","name":"..F","size":1})", R"({"type":"enum","name":"E","symbols":["A","A"]})",
        R"({"type":"enum","name":"E","symbols":["A"],"default":"B"})"}) {
    INFO(type);
    CHECK(refusal(parse_avro(avro_field(type), {})).starts_with("field a: "));
  }
}

TEST_CASE("avro: a type can be used before its definition") {
  const std::string id = R"({"type":"fixed","name":"Id","size":2})";
  const auto fields = [](const std::string& a, const std::string& b) {
    return avro_record(fmt::format(R"({{"name":"a","type":{}}},{{"name":"b","type":{}}})", a, b));
  };
  CHECK(avro_schema(fields("\"Id\"", id))->canonical_text() == fields(id, "\"Id\""));
  std::string chain = "[";
  for (int i = 0; i < 300; ++i)
    chain += avro_record(fmt::format(R"({{"name":"a","type":"T{}"}})", i + 1), fmt::format("T{}", i)) + ",";
  CHECK(parse_avro(chain + avro_record("", "T300") + "]", {}).code() == ErrorCode::limit_exceeded);
}

TEST_CASE("avro: an incompatibility names the field and the rule") {
  const auto nested = [](std::string_view fields) {
    return avro_schema(avro_field(fmt::format(R"(["null",{}])", avro_record(fields, "Inner"))));
  };
  const auto writer = nested(R"({"name":"b","type":{"type":"long","logicalType":"timestamp-millis"}})");
  const auto found = nested(R"({"name":"b","type":"int"},{"name":"c","type":"int","default":null})")
                         ->incompatibilities(*writer);
  REQUIRE(found.size() == 2);
  CHECK(found[0].rule == "TYPE_MISMATCH");
  CHECK(found[0].path == "/fields/0/type/1/fields/0/type");
  CHECK(found[0].message == "field 'a.b': the reader's int cannot read the writer's long");
  CHECK(found[1].rule == "READER_FIELD_MISSING_DEFAULT_VALUE");
  CHECK(found[1].message.ends_with("default value does not fit its type"));

  const auto micros = nested(R"({"name":"b","type":{"type":"long","logicalType":"timestamp-micros"}})");
  CHECK(micros->incompatibilities(*writer).empty());
  CHECK(micros->warnings(*writer).at(0).rule == "LOGICAL_TYPE_CHANGED");
  CHECK(writer->warnings(*writer).empty());
}

TEST_CASE("avro: resolution tries all branches of a name, and reads a field twice for an alias") {
  const auto writer = avro_schema(avro_field("\"int\""));
  const auto reader = avro_schema(fmt::format(
      "[{},{}]", avro_field("\"string\""),
      avro_record(R"({"name":"a","type":"long"},{"name":"b","type":"float","aliases":["a"]})", "x.R")));
  CHECK(reader->incompatibilities(*writer).empty());
  CHECK(decoded(*avro::binary_decoder(**reader->model(), **writer->model()), "\6") == "[3,3.0]");
}

TEST_CASE("avro: a field must not match two fields of the writer") {
  const auto writer = avro_schema(avro_record(R"({"name":"a","type":"int"},{"name":"b","type":"int"})"));
  const auto reader = avro_schema(avro_field(R"("int","aliases":["b"])"));
  CHECK(reader->incompatibilities(*writer).at(0).rule == "AMBIGUOUS_FIELD_ALIAS");
}

TEST_CASE("avro: a definition can be repeated, but not changed") {
  const auto inner = [](std::string_view type) {
    return avro_record(fmt::format(R"({{"name":"n","type":{}}})", type), "I");
  };
  const auto outer = [&](std::string_view second) {
    return avro_record(fmt::format(R"({{"name":"a","type":{}}},{{"name":"b","type":{}}})",
                                   inner(R"(["null","I"])"), second));
  };
  CHECK(avro_schema(outer(inner(R"(["null","I"])")))->canonical_text() ==
        avro_schema(outer(R"("I")"))->canonical_text());
  for (const std::string& text :
       {outer(inner(R"(["null","R"])")), outer(inner(R"(["null","I"],"default":null)")),
        avro_field(avro_field(R"("int")"))})
    CHECK(refusal(parse_avro(text, {})).ends_with("in different ways"));
}

TEST_CASE("avro: JSON, projections and damaged data") {
  const auto schema =
      avro_schema(avro_record(R"({"name":"a","type":"string"},{"name":"b","type":"double","default":"NaN"},
      {"name":"c","type":["null",{"type":"array","items":"R"}],"default":null})"));
  Bytes data;
  must(schema->from_json(R"({"c":{"array":[{"a":"y"}]},"a":"","b":2})", data));
  CHECK(decoded(**schema->decoder(), as_text(data)) == R"(["",2.0,[["y","NaN",null]]])");
  const Projection inner{.name = "c", .fields = {{.name = "a"}}};
  CHECK(decoded(**schema->decoder({.fields = {inner}}), as_text(data)) == R"([null,null,[["y",null,null]]])");
  std::string json;
  for (size_t size = 0; size < data.size(); ++size) {
    const ByteView cut(data.data(), size);
    CHECK(refusal(schema->validate(cut)) == refusal(schema->to_json(cut, json)));
  }
  data.push_back(0);
  CHECK(refusal(schema->validate(data)) == "there are bytes after the end of the value");
  CHECK(refusal(schema->validate(as_bytes("\2\xff"))) == "field a: a string is not UTF-8");
  CHECK(refusal(schema->from_json("{}", data)) == "field a: expected string, found nothing");
  CHECK(refusal(schema->from_json(R"({"d":1})", data)) == "field d: R has no such field");
  CHECK(refusal(schema->from_json(R"({"c":[]})", data)).ends_with(R"(as in {"array": ...})"));
}

TEST_CASE("avro: the members of a wide record can come in any order") {
  std::string fields, in_order, reversed;
  for (int i = 0; i < 3'000; ++i) {
    fields += fmt::format(R"(,{{"name":"f{}","type":"int","default":-1}})", i);
    if (i % 7 == 0) continue;
    in_order += fmt::format(R"(,"f{0}":{0})", i);
    reversed.insert(0, fmt::format(R"(,"f{0}":{0})", i));
  }
  const auto schema = avro_schema(avro_record(fields.substr(1)));
  Bytes expected, found;
  must(schema->from_json('{' + in_order.substr(1) + '}', expected));
  must(schema->from_json('{' + reversed.substr(1) + '}', found));
  CHECK(found == expected);
  CHECK(refusal(schema->from_json('{' + reversed.substr(1) + R"(,"g":1})", found)) ==
        "field g: R has no such field");
}

TEST_CASE("avro: a record of the schema bytes has no length") {
  const auto schema = avro_schema(R"("bytes")");
  Bytes data;
  std::string json;
  must(schema->from_json(R"("abc")", data));
  CHECK(as_text(data) == "abc");
  must(schema->validate(data));
  must(schema->to_json(data, json));
  CHECK(json == R"("abc")");
}

TEST_CASE("avro: small input cannot cause much work") {
  const auto bounded = [](std::string_view text, std::string_view data) {
    const auto schema = avro_schema(text);
    CHECK(refusal(schema->validate(as_bytes(data))).ends_with("too many elements"));
    CHECK(decoded(**schema->decoder(), data).ends_with("too many elements"));
    CHECK(schema->incompatibilities(*avro_schema(text)).empty());
  };
  bounded(R"({"type":"array","items":"null"})", "\x80\x80\x10\0"sv);
  bounded(avro_field(R"(["null","R"])"), std::string(150, '\2') + '\0');
  bounded(avro_chain(17, R"({{"name":"a","type":"{0}"}},{{"name":"b","type":"{0}"}})"), "\x22");
  CHECK(
      refusal(parse_avro(
          avro_chain(
              20, R"({{"name":"a","type":"{0}","default":{{}}}},{{"name":"b","type":"{0}","default":{{}}}})"),
          {})) == "the default values are too large");

  const Reference chain[] = {{"chain", avro_chain(250, R"({{"name":"a","type":"{0}"}})")}};
  const auto deep = must(parse_avro("\"T250\"", chain));
  CHECK(deep->incompatibilities(*deep).at(0).rule == "SCHEMA_TOO_COMPLEX");
}

}  // namespace
}  // namespace millrace::serde::testing
