// Protobuf schemas and data, and the schema tags of records. tests/e2e/registry/test_protobuf_corpus.py compares with protoc.
#include "platform/serde/protobuf/protobuf.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "base/strings/hex.h"
#include "platform/serde/framing.h"
#include "platform/serde/json/codec.h"
#include "results.h"

namespace millrace::serde::protobuf_test {
namespace {

Result<ParsedSchemaPtr> try_proto(const std::string& body, const std::vector<Reference>& references = {}) {
  return parse_protobuf(body.starts_with("syntax") ? body : "syntax = 'proto3'; " + body, references);
}

ParsedSchemaPtr proto(const std::string& body, const std::vector<Reference>& references = {}) {
  return testing::must(try_proto(body, references));
}

template <class T>
std::string outcome(const Result<T>& result) {
  return result.ok() ? "ok" : result.error().message;
}

std::string numbered(std::string_view pattern, int count) {
  std::string text;
  for (int i = 1; i <= count; ++i) text += fmt::format(fmt::runtime(pattern), i);
  return text;
}

Bytes datum(const ParsedSchema& schema, std::string_view json) {
  Bytes data;
  REQUIRE(outcome(schema.from_json(json, data)) == "ok");
  return data;
}

TEST_CASE("protobuf: canonical and normalized text") {
  const auto schema = proto(R"(package shop; import "google/type/date.proto"; // a comment
      enum Size { S = 0; L = 2; M = 1; }
      message Order { oneof pay { string card = 4; } Size size = 2 [debug_redact = true];
        optional int32 item_id = 1 [json_name = "n", deprecated = true]; message Empty {} reserved 9 to max, 7; })");
  CHECK(schema->canonical_text() == R"(syntax = "proto3";
package shop;

import "google/type/date.proto";

message Order {
  reserved 9 to max, 7;

  Size size = 2 [debug_redact = true];
  optional int32 item_id = 1 [
    deprecated = true,
    json_name = "n"
  ];

  oneof pay {
    string card = 4;
  }

  message Empty {}
}
enum Size {
  S = 0;
  L = 2;
  M = 1;
}
)");
  const auto reordered = proto(R"(package shop; import "google/type/date.proto";
      message Order { reserved 7, 9 to max; optional int32 item_id = 1 [deprecated = true, json_name = "n"];
        shop.Size size = 2 [debug_redact = true]; oneof pay { string card = 4; } message Empty {} } enum Size { S = 0; M = 1; L = 2; })");
  CHECK(reordered->canonical_text() != schema->canonical_text());
  CHECK(reordered->normalized_text() == schema->normalized_text());
  CHECK((*parse_protobuf(serialized_protobuf(*schema), {}))->resembles(*schema, true));
}

TEST_CASE("protobuf: the indexes of messages do not count the entries of maps") {
  const auto schema = proto(
      "message A {} message B { message X {} map<int32, A> m = 2; message Y {} "
      "map<int32, A> n = 1; message Z {} }");
  for (const auto& form : {schema, proto(schema->normalized_text())}) {
    CHECK(form->name() == "A");
    CHECK(*protobuf_message_path(*form, "B.X") == std::vector{1, 0});
    CHECK(*protobuf_message_path(*form, "B.Y") == std::vector{1, 1});
    CHECK(form->name(std::vector{1, 2}) == "B.Z");
    CHECK(form->name(std::vector{1, 4}) == "B.Z");  // as protoc counts
    CHECK(outcome(form->validate({}, std::vector{1, 5})) ==
          "the schema has no message with the indexes [1, 5]");
  }
  // The example of docs/reference/protobuf.md. As protoc counts, [0, 1] is M.A, but the record cannot show that.
  const auto ambiguous = proto("message M { map<string, string> m = 1; message A {} message B {} }");
  CHECK(ambiguous->name(std::vector{0, 1}) == "M.B");
  CHECK(ambiguous->name(std::vector{0, 2}) == "M.B");
  // Confluent's registry stores maps from descriptors like this.
  CHECK(proto("message A { repeated .A.MEntry m = 1; message MEntry { option map_entry = true; "
              "string key = 1; int32 value = 2; } }")
            ->normalized_text() == proto("message A { map<string, int32> m = 1; }")->canonical_text());
}

TEST_CASE("protobuf: the bytes decide between the messages that an index can mean") {
  const auto schema = proto(
      "message M { map<string, string> m = 1; message A { string a = 1; bool both = 9; } "
      "message B { int32 b = 1; int32 more = 2; bool both = 9; } message C { int32 c = 3; } } "
      "message N { map<int32, int32> m = 1; map<int32, int32> n = 2; message Only {} } "
      "message Plain { message A { string a = 1; } message B { int32 b = 1; } }");
  const auto read_as = [&](std::vector<int32_t> path, const Bytes& data) {
    Bytes record;
    append_tag(7, Format::protobuf, path, record);
    record.insert(record.end(), data.begin(), data.end());
    testing::must(testing::must(Frame::read(record, std::nullopt)).payload(*schema, path));
    return schema->name(path);
  };
  CHECK(read_as({0, 1}, {8, 1}) == "M.B");
  CHECK(read_as({0, 1}, {0xa, 1, 'x'}) == "M.A");  // invalid for B
  CHECK(read_as({0, 2}, {0x10, 1}) == "M.B");      // unknown to C
  CHECK(read_as({0, 2}, {0x18, 1}) == "M.C");
  CHECK(read_as({0, 1}, {0x48, 1}) == "M.B");  // fits both
  CHECK(read_as({0, 1}, {0x78, 1}) == "M.B");  // fits neither
  CHECK(read_as({1, 1}, {}) == "N.Only");      // declared between the two maps
  CHECK(read_as({2, 1}, {0xa, 1, 'x'}) == "Plain.B");
}

TEST_CASE("protobuf: invalid and oversized schemas") {
  const std::pair<std::string, std::string> cases[] = {
      {"message A {\n int32 a; }", "line 2, column 9"},
      {"message A { B b = 1; }", "A.b: \"B\" is not defined"},
      {"import 'b.proto'; message A { p.B b = 1; }", "not defined in the file or its references"},
      {numbered("message M{} {{", 33) + std::string(33, '}'), "levels of nesting"},
      {"option (o) = {" + numbered("a <", 33), "levels of nesting"},
      {"package a" + numbered(".p{}", 65) + ";", "parts in a name"},
      {"message " + std::string(1100, 'A') + " {}", "bytes in a full name"},
      {numbered("message M{} {{}}", 5001), "5000 messages"},
      {"message A {" + numbered("reserved {};", 1500) + "}", "pairs of ranges"}};
  for (const auto& [text, reason] : cases) {
    const std::string found = outcome(try_proto(text));
    INFO(found);
    CHECK(found.contains(reason));
  }
  CHECK(outcome(parse_protobuf("edition = '2023';", {})).starts_with("Protobuf editions"));
  CHECK(outcome(parse_protobuf("AAAA", {})).starts_with("neither"));
}

TEST_CASE("protobuf: compatibility") {
  const auto rules = [](const ParsedSchemaPtr& writer, const ParsedSchemaPtr& reader) {
    std::string all;
    for (const Incompatibility& found : reader->incompatibilities(*writer))
      all += found.rule + ' ' + found.path;
    return all;
  };
  const std::array<std::string, 3> cases[] = {
      {"int32 a = 1; string b = 2; A c = 3;", "E x = 1; repeated bytes b = 2; A c = 3; B d = 4;", ""},
      {"map<int32, B> a = 1; int32 b = 2;", "map<int64, B> renamed = 1;", ""},
      {"int32 a = 1; optional int32 c = 3;", "oneof o { int32 a = 1; int32 b = 2; }", ""},
      {"oneof o { int32 a = 1; int32 b = 2; }", "oneof p { int32 a = 1; int32 b = 2; }", ""},
      {"oneof o { int32 a = 1; int32 b = 2; }", "oneof o { int32 a = 1; } int32 b = 2;", ""},
      {"int32 a = 1;", "sint32 a = 1;", "FIELD_SCALAR_KIND_CHANGED #/A/1"},
      {"map<int32, float> a = 1;", "map<int32, double> a = 1;", "FIELD_SCALAR_KIND_CHANGED #/A/AEntry/2"},
      {"bytes a = 1;", "B a = 1;", "FIELD_KIND_CHANGED #/A/1"},
      {"A a = 1;", "B a = 1;", "FIELD_NAMED_TYPE_CHANGED #/A/1"},
      {"repeated int32 a = 1;", "int32 a = 1;", "FIELD_NUMERIC_LABEL_CHANGED #/A/1"},
      {"message N {}", "", "MESSAGE_REMOVED #/A/N"},
      {"oneof o { B a = 1; B b = 2; }", "oneof o { B a = 1; }", "ONEOF_FIELD_REMOVED #/A/2"},
      {"oneof o { B a = 1; B b = 2; }", "oneof renamed { B a = 1; }", "ONEOF_FIELD_REMOVED #/A/2"},
      {"B a = 1; B b = 2;", "oneof o { B a = 1; B b = 2; }", "MULTIPLE_FIELDS_MOVED_TO_ONEOF #/A/o"},
      {"oneof o { B a = 1; } B b = 2;", "oneof o { B a = 1; B b = 2; }",
       "FIELD_MOVED_TO_EXISTING_ONEOF #/A/o"}};
  const auto with = [](const std::string& fields) {
    return proto("message A {" + fields + "} message B {} enum E { Z = 0; }");
  };
  for (const auto& [writer, reader, expected] : cases) CHECK(rules(with(writer), with(reader)) == expected);
  CHECK(rules(proto("package a;"), proto("package b;")) == "PACKAGE_CHANGED #/");
  const auto required = proto("syntax = 'proto2'; message A { required int32 a = 1; }");
  CHECK(rules(proto("message A {}"), required) == "REQUIRED_FIELD_ADDED #/A/1");
  CHECK(rules(required, proto("message A {}")) == "REQUIRED_FIELD_REMOVED #/A/1");
  const auto importing = [](const std::string& type) {
    return proto("import 'b'; message A { B b = 1; }", {{"b", "message B { optional " + type + " x = 1; }"}});
  };
  CHECK(rules(importing("int32"), importing("string")) == "FIELD_SCALAR_KIND_CHANGED #/B/1");
}

TEST_CASE("protobuf: JSON") {
  const auto schema = proto(
      "import 'google/protobuf/any.proto'; message A { int64 big_id = 1; "
      "repeated string s = 2; optional bool b = 3; google.protobuf.Any any = 4; }");
  const auto json = [&](const Bytes& data) {
    std::string out;
    const Status status = schema->to_json(data, out);
    return status.ok() ? out : status.error().message;
  };
  CHECK(datum(*schema, R"({"s":["x"],"big_id":150})") == Bytes{8, 0x96, 1, 0x12, 1, 'x'});
  CHECK(json({}) == R"({"bigId":"0","s":[]})");
  CHECK(json({0x12, 1, 'x', 8, 1, 0x12, 1, 'y', 0x18, 0}) == R"({"bigId":"1","s":["x","y"],"b":false})");
  const std::string any =
      R"({"bigId":"1","s":[],"any":{"@type":"type.googleapis.com/A","bigId":"2","s":["z"]}})";
  CHECK(json(datum(*schema, any)) == any);
  for (const char* bad : {"", "7", "[]", "{", R"({"other":1})", R"({"bigId":"x"})", "{} {}"}) {
    Bytes out;
    CHECK(schema->from_json(bad, out).code() == ErrorCode::invalid_record);
  }
  Bytes unused;
  const auto grouped = proto(
      "syntax = 'proto2'; import 'google/protobuf/any.proto'; "
      "message A { optional group G = 1 {} optional google.protobuf.Any any = 2; }");
  CHECK_FALSE(grouped->from_json(R"({"g":{}})", unused).ok());
  CHECK_FALSE(grouped->from_json(R"({"any":{"@type":"type.googleapis.com/A","g":{}}})", unused).ok());
}

// The content of an Any goes through libprotobuf's own converter.
TEST_CASE("protobuf: JSON is read and written as libprotobuf does") {
  const auto schema = proto(R"(
      import 'google/protobuf/any.proto'; import 'google/protobuf/struct.proto';
      import 'google/protobuf/timestamp.proto'; import 'google/protobuf/duration.proto';
      import 'google/protobuf/wrappers.proto'; import 'google/protobuf/field_mask.proto';
      message A {
        int32 i = 1; sint64 big_i = 2; uint32 u = 3; fixed64 big_u = 4; float f = 5; double d = 6; bool b = 7;
        string s = 8 [json_name = "text"]; bytes y = 9; E e = 10; repeated E es = 11; repeated A as = 12; A a = 13;
        map<int32, string> by_int = 14; map<bool, A> by_bool = 15; map<string, google.protobuf.Value> values = 16;
        oneof o { int32 one = 17; A other = 18; } optional string maybe = 19; google.protobuf.Timestamp at = 20;
        google.protobuf.Duration took = 21; google.protobuf.Int64Value boxed = 22; google.protobuf.Value v = 23;
        google.protobuf.Struct tree = 24; google.protobuf.ListValue list = 25; google.protobuf.FieldMask mask = 26;
        google.protobuf.Any any = 27; }
      enum E { ZERO = 0; ONE = 1; })");
  const auto printed = [&](const std::string& json) -> nlohmann::json {
    Bytes data;
    std::string out;
    if (!schema->from_json(json, data).ok()) return "refused";
    CHECK(testing::must(canonical_protobuf(*schema, {}, data)) == data);
    testing::must(schema->to_json(data, out));
    return nlohmann::json::parse(out);
  };
  const auto by_library = [&](const std::string& members) {
    nlohmann::json outer = printed(R"({"any":{"@type":"type.googleapis.com/A",)" + members + "}}");
    if (outer.is_string()) return outer;
    outer["any"].erase("@type");
    return outer["any"];
  };
  for (const std::string members :
       {R"("i":-2147483648,"bigI":-9223372036854775808,"u":4294967295,"big_u":18446744073709551615)",
        R"("i":"7","big_i":"9007199254740993","u":1e3,"bigU":"18446744073709551615")",
        R"("i":1.0,"b":"true")",
        R"("f":0.1,"d":0.1)",
        R"("f":"NaN","d":"-Infinity")",
        R"("f":3,"d":1e300)",
        R"("d":"2.5","f":1e-7)",
        R"("d":0.12345678901234567890123)",
        R"("text":"<\"\u00e9\n>","y":"+/8=")",
        R"("s":"a","y":"-_8")",
        R"("e":"ONE","es":[1,"ZERO",7])",
        R"("es":"ONE","as":[{},{"i":1}],"a":{"a":{}})",
        R"("byInt":{"-1":"a","2":"b"},"by_bool":{"true":{"i":1}},"values":{"a":null,"b":[1,"x"]})",
        R"("one":0,"maybe":"")",
        R"("other":{},"i":null,"as":null,"a":null,"byInt":null,"boxed":null)",
        R"("at":"2027-01-10T01:02:03.000000004+01:00","took":"-1.5s","boxed":5,"mask":"a.bigI,i")",
        R"("at":"1969-12-31T23:59:59.5Z")",
        R"("at":"0001-01-01T00:00:00Z")",
        R"("at":"1970-01-01T00:00:00Z")",
        R"("at":"9999-12-31T23:59:59.999999Z")",
        R"("at":"2024-02-29T23:00:00-03:30")",
        R"("took":"0s")",
        R"("took":"-0.000001s")",
        R"("took":"315576000000.123456789s")",
        R"("took":"07.10s")",
        R"("v":-9007199254740992)",
        R"("v":1e300)",
        R"("v":"NaN")",
        R"("tree":{"b":0,"a":"","":false,"c":[{}]})",
        R"("v":null)",
        R"("v":{"a":[true,null,1.5]},"tree":{"k":{}},"list":[[],"x"])",
        R"("v":[],"tree":{},"list":[])"}) {
    CAPTURE(members);
    CHECK(printed('{' + members + '}').is_object());
    CHECK(printed('{' + members + '}') == by_library(members));
  }
  for (const std::string members : {R"("i":2147483648)",
                                    R"("i":1.5)",
                                    R"("i":"")",
                                    R"("i":true)",
                                    R"("u":-1)",
                                    R"("bigU":18446744073709551616)",
                                    R"("f":1e39)",
                                    R"("d":"x")",
                                    R"("b":1)",
                                    R"("text":1)",
                                    R"("y":"*")",
                                    R"("e":"TWO")",
                                    R"("a":1)",
                                    R"("i":[1])",
                                    R"("as":[[1]])",
                                    R"("byInt":{"x":"a"})",
                                    R"("byInt":{"1":"a","1":"b"})",
                                    R"("byInt":[])",
                                    R"("one":1,"other":{})",
                                    R"("at":"yesterday")",
                                    R"("at":"2027-02-30T00:00:00Z")",
                                    R"("at":"2027-01-10T24:00:00Z")",
                                    R"("at":"2027-01-10T01:02:03")",
                                    R"("took":"1")",
                                    R"("took":"s")",
                                    R"("took":"315576000001s")",
                                    R"("took":1)",
                                    R"("tree":{"a":1,"a":2})",
                                    R"("tree":1)",
                                    R"("boxed":"x")",
                                    R"("unknown":1)"}) {
    CAPTURE(members);
    CHECK(printed('{' + members + '}') == "refused");
  }
}

// A FieldMask makes both directions go through libprotobuf, which is the reference here.
TEST_CASE("protobuf: the direct conversion of JSON gives what libprotobuf's messages give") {
  const bool is_proto2 = GENERATE(false, true);
  const auto schema = proto(fmt::format(R"(syntax = '{1}'; import 'google/protobuf/field_mask.proto';
      message A {{ {0} sint32 z = 9; {0} int32 i = 1; {0} sfixed32 f = 2; {0} double d = 3; {0} string s = 4; {0} E e = 5;
        repeated sint64 packed = 6 [packed = true]; repeated float loose = 7 [packed = false]; {0} A a = 8;
        map<uint64, string> by_number = 10; map<string, A> by_name = 11; oneof o {{ bool one = 12; bytes other = 13; }}
        repeated E es = 14; {0} google.protobuf.FieldMask last = 100; }}
      enum E {{ ZERO = 0; MINUS = -1; }})",
                                        is_proto2 ? "optional" : "", is_proto2 ? "proto2" : "proto3"));
  const Bytes last = datum(*schema, R"({"last":"a"})");
  const auto printed = [&](const Bytes& data) {
    std::string out;
    return schema->to_json(data, out).ok() ? out : "refused";
  };
  const auto without_last = [&](const Bytes& data) {
    constexpr std::string_view kLast = R"(,"last":"a")";
    std::string json = printed(data);
    REQUIRE(json.contains(kLast));
    return json.erase(json.rfind(kLast), kLast.size());
  };
  for (const std::string& members : std::vector<std::string>{
           R"("z":-2147483648,"i":-1,"f":-2,"d":-0.0,"s":"é","e":"MINUS")",
           R"("z":0,"i":0,"d":0,"s":"","e":0,"one":false)",
           R"("loose":[0,1.5],"packed":[0,-1,"300"],"es":[0,"MINUS"],"other":"AP8=")",
           R"("packed":[],"a":{"a":{"i":0}})",
           R"("byNumber":{"18446744073709551615":"a","0":"","2":"b"},"by_name":{"é":{},"b":{"z":1},"":{}})",
           R"("e":7,"es":[7,0])", R"("i":1,"i":0,"a":{"z":1},"a":{"f":1})",
           R"("a":{"s":")" + std::string(130, 'x') + "\"}"}) {
    CAPTURE(members);
    const Bytes data = datum(*schema, '{' + members + '}');
    CHECK(testing::must(canonical_protobuf(*schema, {}, data)) == data);
    CHECK(without_last(datum(*schema, '{' + members + R"(,"last":"a"})")) == printed(data));
    for (size_t at = 0; at < data.size(); ++at) {
      for (const int change : {0, 1, 2, 8, 0x10, 0x80}) {
        Bytes changed = data;
        changed[at] = static_cast<uint8_t>(changed[at] ^ change);
        const std::string direct = printed(changed);
        CAPTURE(at, change);
        REQUIRE((direct != "refused") == schema->validate(changed).ok());
        if (direct == "refused") continue;
        changed.insert(changed.end(), last.begin(), last.end());
        CHECK(without_last(changed) == direct);
      }
    }
  }
}

TEST_CASE("protobuf: JSON has the defaults of proto2, and needs its required fields") {
  const auto schema = proto(
      "syntax = 'proto2'; message A { required int32 n = 1; optional string s = 2 [default = 'x']; optional "
      "A a = 3; }");
  std::string json;
  testing::must(schema->to_json(datum(*schema, R"({"n":0})"), json));
  CHECK(json == R"({"n":0,"s":"x"})");
  Bytes data;
  CHECK(outcome(schema->from_json(R"({"n":1,"a":{}})", data)) == "required fields are missing: a.n");
  CHECK(outcome(schema->to_json({}, json)) == "required fields are missing: n");
}

TEST_CASE("protobuf: validation") {
  const auto schema = proto("syntax = 'proto2'; message A { required int32 n = 1; optional string s = 2; }");
  CHECK(outcome(schema->validate(Bytes{8, 1, 0x78, 1})) == "ok");  // with an unknown field
  CHECK(outcome(schema->validate({})) == "required fields are missing: n");
  CHECK(outcome(schema->validate(Bytes{8, 1, 0x10, 1})) == "field s: wrong wire type for string");
  CHECK(outcome(schema->validate(Bytes{8, 1, 0x12, 1, 0xff})) == "field s: the string is not UTF-8");
  CHECK(outcome(schema->validate(Bytes{8, 1, 0x12, 2, 'x'})).starts_with("field s: malformed"));
  CHECK(outcome(schema->validate(Bytes(70, 0x7b))) == "messages are nested too deeply");
  const auto wide =
      proto("message A { repeated B b = 1; } message B {" + numbered("bool f{0} = {0};", 500) + "}");
  const auto empty_items = [](int count) { return to_bytes(numbered(std::string_view("\x0a\0", 2), count)); };
  CHECK(wide->validate(empty_items(100)).ok());
  CHECK(outcome(wide->validate(empty_items(200))).ends_with("too many elements"));
}

TEST_CASE("protobuf: the data model") {
  const auto schema =
      proto(R"(import "google/protobuf/timestamp.proto"; import "google/protobuf/wrappers.proto";
      import "google/type/date.proto"; import "google/type/timeofday.proto"; import "confluent/type/decimal.proto";
      package io.confluent.example;
      message A { uint64 u = 1; repeated E e = 2; map<string, B> m = 3; google.protobuf.Timestamp at = 4;
        google.type.Date day = 5; google.type.TimeOfDay time = 6; google.protobuf.Int32Value w = 7;
        .confluent.type.Decimal price = 8 [(confluent.field_meta) = {
          doc: "net", params: [{key: "precision", value: "6"}, {key: "scale", value: "2"}] }];
        oneof o { string x = 9; bytes y = 10; } }
      message B { float f = 1; B next = 2; } enum E { Z = 0; })");
  const Schema& model = **schema->model();
  CHECK(model.fields[7].doc == "net");
  CHECK(model.fields[7].schema->non_null().scale == int16_t{2});
  CHECK(model.fields[0].default_value == Value::integer(0));
  const Bytes data = datum(*schema, R"({"u":"18446744073709551615","e":["Z",7],"m":{"k":{"f":1.5,"next":{}}},
      "at":"1969-12-31T23:59:59.999999Z","day":{"year":1970,"month":2,"day":1},"time":{"minutes":1},"w":0,
      "price":{"value":"BNI=","precision":6,"scale":2},"x":""})");
  Arena arena;
  const Value value = *(*schema->decoder())->decode(data, arena);
  std::string json;
  REQUIRE(outcome(append_json(model, value, json)) == "ok");
  CHECK(json == R"({"u":18446744073709551615,"e":["Z",7],"m":{"k":{"f":1.5,"next":{"f":0.0,"next":null}}},)"
                R"("at":-1,"day":31,"time":60000000,"w":0,"price":12.34,"x":"","y":null})");
  const auto encoder = *schema->encoder();
  Bytes again;
  CHECK(outcome(encoder->encode(value, again)) == "ok");
  CHECK(again == data);

  const Value part = *(*schema->decoder({.fields = {{.name = "day"}}}))->decode(data, arena);
  CHECK((part[4] == value[4] && part[0].is_null() && part[2].is_null()));
  const std::span<Value> changed = arena.copy(value.items());
  changed[9] = Value::bytes({});
  CHECK(outcome(encoder->encode(Value::record(changed), again)) ==
        "field y: another field of the oneof o is set");
  changed[0] = Value::string("1");
  CHECK(outcome(encoder->encode(Value::record(changed), again)).starts_with("field u: expected"));
}

TEST_CASE("protobuf: schema tags and message indexes") {
  const auto tagged = [](const SchemaTag& tag, Format format, const std::vector<int32_t>& message) {
    Bytes out;
    append_tag(tag, format, message, out);
    return out;
  };
  CHECK(tagged(258, Format::avro, {}) == Bytes{0, 0, 0, 1, 2});
  CHECK(tagged(1, Format::protobuf, {0}) == Bytes{0, 0, 0, 0, 1, 0});
  CHECK(tagged(1, Format::protobuf, {1, 0}) == Bytes{0, 0, 0, 0, 1, 4, 2, 0});
  const std::string guid = "00112233-4455-6677-8899-aabbccddeeff";
  const Bytes header = tagged(*uuid_of_text(guid), Format::protobuf, {70});
  const Frame frame = *Frame::read(as_bytes("datum"), ByteView(header));
  std::vector<int32_t> indexes;
  CHECK(tag_text(frame.tag()) == guid);
  CHECK(as_text(*frame.payload(Format::protobuf, indexes)) == "datum");
  CHECK(indexes == std::vector{70});
  CHECK_FALSE(uuid_of_text("0g" + guid.substr(2)));
  for (const Bytes& bad : {Bytes(), Bytes(4), Bytes(16, 1), Bytes(20, 2)})
    CHECK_FALSE(Frame::read(bad, {}).ok());
  for (const Bytes& bad : {Bytes(5), Bytes{0, 0, 0, 0, 1, 1}, Bytes{0, 0, 0, 0, 1, 4, 2}})
    CHECK_FALSE(Frame::read(bad, {})->payload(Format::protobuf, indexes).ok());
}

}  // namespace
}  // namespace millrace::serde::protobuf_test
