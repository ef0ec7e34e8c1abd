// The text of a Protobuf schema, which must be the one that Confluent's registry stores, and the files that it holds.
#include "platform/serde/protobuf/protobuf.h"
#include "platform/serde/tags.h"
#include "results.h"

namespace millrace::serde::protobuf_text_test {
namespace {

ParsedSchemaPtr proto3(const std::string& body, const std::vector<Reference>& references = {}) {
  return testing::must(parse_protobuf("syntax = 'proto3'; " + body, references));
}

/// The JSON of the record that this JSON gives.
std::string stored_as(const ParsedSchema& schema, std::string_view json) {
  Bytes data;
  std::string out;
  testing::must(schema.from_json(json, data));
  testing::must(schema.to_json(data, out));
  return out;
}

const char* const kDepot = R"(package depot; import "google/protobuf/descriptor.proto";
    option go_package = "d"; option (.depot.limits).load = 0x10; option java_package = "org.depot"; option (limits).tags = "a";
    message Crate { reserved 8, 3 to 4; string code = 2 [json_name = "c", debug_redact = true, (fleet.secret) = 1.50];
      map<string,Crate> inner = 1 [(confluent.field_meta) = { tags: "Zoll" params { key: "k" value: 'Tür' } tags: "B" }];
      message Lid { oneof kind { bool flat = 2; } int32 size = 1; } }
    message Limits { int32 load = 1; repeated string tags = 2; }
    extend google.protobuf.FileOptions { Limits limits = 7001; }
    service Gate { rpc Pass(stream Crate) returns (Crate) { option deprecated = true; } })";

TEST_CASE("protobuf text: statements and options keep their order and spelling") {
  const ParsedSchemaPtr schema = proto3(kDepot);
  CHECK(schema->canonical_text() == R"(syntax = "proto3";
package depot;

import "google/protobuf/descriptor.proto";

option go_package = "d";
option (.depot.limits).load = 0x10;
option java_package = "org.depot";
option (limits).tags = "a";

message Crate {
  reserved 8, 3 to 4;

  string code = 2 [
    debug_redact = true,
    (fleet.secret) = 1.50,
    json_name = "c"
  ];
  map<string, Crate> inner = 1 [(confluent.field_meta) = {
    tags: [
      "Zoll",
      "B"
    ],
    params: {
      key: "k",
      value: "Tür"
    }
  }];

  message Lid {
    int32 size = 1;
)"
                                    "  \n"
                                    R"(    oneof kind {
      bool flat = 2;
    }
  }
}
message Limits {
  int32 load = 1;
  repeated string tags = 2;
}

extend google.protobuf.FileOptions {
  Limits limits = 7001;
}

service Gate {
  rpc Pass (stream Crate) returns (Crate) {
    option deprecated = true;
  };
}
)");
  const std::string normalized = schema->normalized_text();
  for (const char* part :
       {"option (depot.limits) = {\n  load: 16,\n  tags: \"a\"\n};\noption go_package",
        "reserved 3 to 4;\n  reserved 8;\n\n  map<string, .depot.Crate> inner", "(fleet.secret) = 1.5,",
        "extend .google.protobuf.FileOptions", "(stream .depot.Crate)"})
    CHECK_THAT(normalized, Catch::Contains(part));
  const std::string plain = *schema->formatted_text("ignore_extensions");
  CHECK_THAT(plain, !Catch::Contains("limits") && !Catch::Contains("fleet") && Catch::Contains("field_meta"));
}

TEST_CASE("protobuf text: a descriptor gives the text of Confluent's Java clients") {
  const auto source =
      proto3(R"(option go_package = "g"; option java_multiple_files = true; option optimize_for = SPEED;
      message Bin { map<int32, bool> slots = 1 [(confluent.field_meta).params = {key: "scale" value: "2"}, debug_redact = true]; })");
  const auto schema = testing::must(parse_protobuf(serialized_protobuf(*source), {}));
  for (const char* part :
       {"option java_multiple_files = true;\noption optimize_for = SPEED;\noption go_package",
        "repeated .Bin.SlotsEntry slots = 1 [\n    debug_redact = true,",
        "value: \"2\",\n          key: \"scale\"", "message SlotsEntry {\n    option map_entry = true;"})
    CHECK_THAT(schema->canonical_text(), Catch::Contains(part));
  CHECK(stored_as(*schema, R"({"slots":{"1":true}})") == R"({"slots":{"1":true}})");
  CHECK(schema->resembles(*source, false));
  CHECK_FALSE(schema->resembles(*proto3("message Bin { map<int32, bool> slots = 1; }"), false));
}

TEST_CASE("protobuf text: strings stay UTF-8, and other bytes are escaped") {
  const auto schema =
      testing::must(parse_protobuf(R"(message Stop { optional string a = 1 [default = "Z\303\274rich"];
      optional string b = 2 [default = 'Z\u00fc' "rich's"]; optional bytes c = 3 [default = "\xff\0"]; })",
                                   {}));
  for (const char* part : {R"(= "Zürich"])", R"(= "Zürich\'s"])", R"(= "\377\000"])"})
    CHECK_THAT(schema->canonical_text(), Catch::Contains(part));
  CHECK((*schema->model())->fields[0].default_value == Value::string("Zürich"));
}

TEST_CASE("protobuf text: files that protoc 3.21 refuses and other registries hold") {
  const std::pair<const char*, const char*> usable[] = {
      {"message A { string zipcode = 1; string zipCode = 2; }", R"({"zipcode":"a","zipCode":"b"})"},
      {"message A { int32 n = 1 [(fleet.unit) = KG, newer = 1, packed = true]; }", R"({"n":1})"},
      {"message A { google.protobuf.Duration d = 1; google.type.Money m = 2; }", R"({"d":"2s"})"},
      {"message A { reserved 1; bool b = 1; }", R"({"b":true})"},
      {"import 'unused.proto'; message A { bool b = 1; }", R"({"b":true})"},
      {"message A { P p = 1; Q q = 2; } enum P { NONE = 0; } enum Q { NONE = 0; ONE = 1; }",
       R"({"p":"NONE","q":"ONE"})"},
      {"message A { P p = 1; } enum P { ONE = 1; FIRST = 1; }", R"({"p":"ONE"})"},
      {"message A { repeated Pair m = 1; message Pair { option map_entry = true; string key = 1; bool value "
       "= 2; } }",
       R"({"m":{"k":true}})"}};
  for (const auto& [text, json] : usable) {
    INFO(text);
    const ParsedSchemaPtr schema = proto3(text);
    CHECK(schema->check_new().ok());
    CHECK(stored_as(*schema, json) == json);
    CHECK(proto3(text)
              ->incompatibilities(*testing::must(parse_protobuf(schema->normalized_text(), {})))
              .empty());
  }
  CHECK((*proto3(usable[0].first)->model())->fields[1].name == "zipCode");
  CHECK(proto3("import public 'b';", {{"b", "package p; message B {}"}})->name() == "p.B");
  // These are refused as new schemas, but a stored one can be read and corrected.
  for (const char* text :
       {"message A { bool b = 1; bool c = 1; }", "message A { bool b = 1; map<string, Missing> m = 2; }"}) {
    CHECK_FALSE(proto3(text)->check_new().ok());
    CHECK(stored_as(*proto3(text), R"({"b":true})") == R"({"b":true})");
    CHECK(proto3("message A { bool b = 1; }")->incompatibilities(*proto3(text)).empty());
  }
}

TEST_CASE("protobuf text: tags") {
  const TagChange changes[] = {{{"Crate.inner", true, {"Zoll"}}, false},
                               {{".Crate.Lid.kind.flat", true, {"X", "Y"}}, true},
                               {{"Limits", false, {"Z"}}, true}};
  const auto changed = testing::must(parse_protobuf(*proto3(kDepot)->retagged_text(changes), {}));
  std::string found;
  for (const TaggedEntity& entity : changed->tags())
    found += entity.path + (entity.is_field ? " field " : " record ") + entity.tags.back() + ';';
  CHECK(found == "Crate.inner field B;Crate.Lid.flat field Y;Limits record Z;");
  CHECK_THAT(changed->canonical_text(), Catch::Contains("Tür"));
  const TagChange unknown[] = {{{"Crate.Lid", true, {"X"}}, true}};
  CHECK(changed->retagged_text(unknown).code() == ErrorCode::invalid_argument);
}

TEST_CASE("protobuf text: limits apply before anything is nested or copied") {
  const auto times = [](size_t count, std::string_view part) {
    std::string text;
    for (size_t i = 0; i < count; ++i) text += part;
    return text;
  };
  const std::string name(2000, 'n'), option = " [(a) = '" + std::string(100'000, 'x') + "']; }";
  const std::pair<std::string, const char*> refused[] = {
      {"option (a)" + times(500'000, ".b") + " = 1;", "parts in a name"},
      {"message A { extensions 1" + times(200, ",1") + option, "tokens"},
      {"message A { reserved 'a'" + times(200, ",'a'") + option, "tokens"},
      // The missing type would be reported if the descriptor were built.
      {"enum " + name + " { Z = 0; } message A { optional Missing m = 1; }", "full name"},
      {"message A { optional Missing m = 1; repeated E " + name +
           " = 2; message E { option map_entry = true; optional bool key = 1; optional bool value = 2; } }",
       "full name"},
      {"message E { option map_entry = true; optional bool key = 1; optional " + name + " value = 1; }",
       "name of a type"}};
  for (const auto& [text, reason] : refused)
    CHECK_THAT(testing::refusal(parse_protobuf(text, {})), Catch::Contains(reason));
  CHECK(parse_protobuf("message A { extensions 1, 3" + option, {}).ok());
}

TEST_CASE("protobuf text: the entries of maps have no position") {
  const ParsedSchemaPtr schema = proto3("message M { map<string, string> m = 1; message A {} message B {} }");
  const auto name_at = [&](int32_t index) { return schema->name(std::vector<int32_t>{0, index}); };
  CHECK(name_at(0) == "M.A");
  CHECK(name_at(1) == "M.B");
  CHECK(name_at(2) == "M.B");  // as protoc counts
}

}  // namespace
}  // namespace millrace::serde::protobuf_text_test
