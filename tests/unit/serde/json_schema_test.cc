// JSON Schema. Texts have single quotes in the place of double quotes.
#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>

#include "platform/serde/json/codec.h"
#include "platform/serde/json_schema/document.h"
#include "platform/serde/json_schema/model.h"
#include "platform/serde/json_schema/validation.h"
#include "platform/serde/tags.h"
#include "support/catch.h"

namespace millrace::serde::json_schema {
namespace {

std::string requoted(std::string text) {
  std::ranges::replace(text, '\'', '"');
  return text;
}

template <class T>
std::string outcome(const Result<T>& result) {
  return result ? "ok" : result.error().message;
}

void check_mentions(const std::string& text, const std::string& part) {
  INFO(text);
  CHECK(text.contains(part));
}

ParsedSchemaPtr schema_of(const std::string& text, const std::vector<Reference>& references = {}) {
  const auto schema = parse_json_schema(requoted(text), references);
  REQUIRE(outcome(schema) == "ok");
  return *schema;
}

std::string validation_of(const std::string& schema, const std::string& value) {
  return outcome(schema_of(schema)->validate(as_bytes(requoted(value))));
}

std::string broken_rules(const std::string& writer, const std::string& reader) {
  std::string rules;
  for (const auto& found : schema_of(reader)->incompatibilities(*schema_of(writer)))
    rules.append(rules.empty() ? "" : " ").append(found.rule);
  return rules;
}

std::string file_text(const std::filesystem::path& path) {
  std::ifstream file(path);
  std::string text;
  std::getline(file, text, '\0');
  return text;
}

// Each definition uses the next one twice, so there are 2^levels paths to `leaf`.
std::string doubling(const std::string& keyword, int levels, const std::string& leaf,
                     const std::string& root = "'$ref':'#/$defs/0'") {
  std::string text = "{" + root + ",'$defs':{";
  for (int i = 0; i < levels; ++i)
    text += fmt::format("'{0}':{{'{1}':[{{'$ref':'#/$defs/{2}'}},{{'$ref':'#/$defs/{2}','title':''}}]}},", i,
                        keyword, i + 1);
  return text + fmt::format("'{}':{}}}}}", levels, leaf);
}

TEST_CASE("JSON Schema: the official test suite") {
  const std::filesystem::path suite = "/usr/share/json-schema-test-suite";
  for (const auto& [name, draft] :
       std::map<std::string, Draft>{{"draft4", Draft::v4}, {"draft6", Draft::v6}, {"draft7", Draft::v7}}) {
    // The suite's package depends on the one with the meta-schemas.
    std::vector<Reference> references{
        {"meta", file_text("/usr/lib/python3/dist-packages/jsonschema/schemas/" + name + ".json")}};
    for (const std::string remote :
         {"integer.json", "name.json", "subSchemas.json", "folder/folderInteger.json"})
      references.push_back({"http://localhost:1234/" + remote, file_text(suite / "remotes" / remote)});
    int cases = 0;
    for (const auto& file : std::filesystem::directory_iterator(suite / "tests" / name)) {
      if (file.is_directory()) continue;  // the optional tests
      Arena arena;
      const std::string text = file_text(file.path());
      const Value groups = *schemaless_json_decoder()->decode(as_bytes(text), arena);
      for (const Value group : groups.items()) {
        const std::string schema = sorted_text_of(*group.find("schema"));
        INFO(name << " " << schema);
        const auto graph = compile(schema, references, draft);
        REQUIRE(outcome(graph) == "ok");
        for (const Value test : group.find("tests")->items()) {
          INFO(test.find("description")->as_string());
          CHECK(validate_instance(*graph, *test.find("data"), 0).ok() == test.find("valid")->as_boolean());
          ++cases;
        }
      }
    }
    CHECK(cases >= 320);
  }
}

TEST_CASE("JSON Schema: keywords of 2019-09 and 2020-12, numbers and patterns") {
  const char* const rows[][4] = {
      // draft, keywords, a valid value, an invalid value
      {"2020-12", "'prefixItems':[{'type':'string'}],'items':false", "['a']", "['a',1]"},
      {"2020-12", "'$ref':'#n','maximum':5,'$defs':{'a':{'$anchor':'n','minimum':1}}", "5", "6"},
      {"2020-12", "'contains':{'const':1},'minContains':0,'maxContains':1", "[2]", "[1,1.0]"},
      {"2020-12", "'contains':{'const':1},'unevaluatedItems':false", "[1]", "[1,2]"},
      {"2019-09", "'dependentRequired':{'a':['b']}", "{'b':1}", "{'a':1}"},
      {"2019-09", "'dependentSchemas':{'a':{'maxProperties':1}}", "{'a':1}", "{'a':1,'b':1}"},
      {"2019-09", "'anyOf':[true,{'properties':{'a':{'const':1}}}],'unevaluatedProperties':false", "{'a':1}",
       "{'a':2}"},
      {"2019-09",
       "'$recursiveAnchor':true,'maxItems':1,'$ref':'t','$defs':{'t':{'$id':'t','$recursiveAnchor':true,"
       "'items':{'$recursiveRef':'#'}}}",
       "[[1]]", "[[1,2]]"},
      {"2020-12",
       "'$dynamicAnchor':'n','maxItems':1,'$ref':'t','$defs':{'t':{'$id':'t','$dynamicAnchor':'n',"
       "'items':{'$dynamicRef':'#n'}}}",
       "[[1]]", "[[1,2]]"},
      {"2020-12", "'maximum':0.3", "0.29999999999999999", "0.30000000000000004"},
      {"2020-12", "'type':'integer'", "1152921504606846976.0", "1152921504606846976.5"},
      {"2020-12", "'multipleOf':0.01", "19.99", "19.991"},
      {"2020-12", "'maximum':9007199254740992", "9007199254740992", "9007199254740993"},
      {"2020-12", "'maximum':18446744073709551615", "18446744073709551615", "1e999"},
      {"2020-12", R"('pattern':'^(?<x>\\u00e9)[\\s-]\\p{L}$')", "'é ß'", "'e a'"},
  };
  for (const auto& row : rows) {
    const auto schema =
        fmt::format("{{'$schema':'https://json-schema.org/draft/{}/schema',{}}}", row[0], row[1]);
    INFO(schema);
    CHECK(validation_of(schema, row[2]) == "ok");
    CHECK(validation_of(schema, row[3]) != "ok");
  }
}

TEST_CASE("JSON Schema: errors name the place") {
  const std::string schema =
      "{'properties':{'a':{'oneOf':[{'type':'null'},{'required':['b'],'properties':{'b':{'minimum':0}}}]}}}";
  CHECK(validation_of(schema, "{'a':{'b':-1}}") == "field a.b: violates minimum 0");
  CHECK(validation_of(schema, "{'a':{}}") == "field a.b: is required");
  const char* const rows[][2] = {
      {"{'properties':{'age':{'type':'int'}}}", "in 'age': unknown type 'int'"},
      {"{'required':[1]}", "must list strings"},
      {"{'minLength':'1'}", "must be integer"},
      {"{'multipleOf':0}", "positive"},
      {"{'pattern':'('}", "regular expression"},
      {"{'$ref':'#'}", "cycle"},
      {"{'$ref':'#/a/b'}", "does not exist"},
      {"{'$ref':'file:///a.json'}", "not fetched"},
      {"{'allOf':[1]}", "object or a boolean"},
      {"{\n'a'}", "line 2"},
  };
  for (const auto& row : rows)
    check_mentions(outcome(parse_json_schema(requoted(row[0]), {})), requoted(row[1]));
}

TEST_CASE("JSON Schema: references are found by name and by $id") {
  const std::vector<Reference> references{{"a.json", requoted("{'$id':'http://x/c/id','type':'integer'}")}};
  for (const std::string uri : {"a.json", "./a.json#", "../c/id", "/c/id", "//x/c/id"}) {
    const auto schema = schema_of("{'$id':'http://x/b/root','items':{'$ref':'" + uri + "'}}", references);
    CHECK(outcome(schema->validate(as_bytes("[1,null]"))) == "field 1: expected integer, found null");
  }
}

TEST_CASE("JSON Schema: canonical and normalized text") {
  const auto schema = schema_of(R"({ 'title': '\u00e9 \\', 'enum': [2, 1.50, {'b': 1e999, 'a': 2}] })");
  CHECK(schema->canonical_text() == requoted(R"({'title':'é \\','enum':[2,1.50,{'b':1e999,'a':2}]})"));
  CHECK(schema->normalized_text() == requoted(R"({'enum':[2,1.5,{'a':2,'b':1E999}],'title':'é \\'})"));
  CHECK(schema->name() == "é \\");
}

TEST_CASE("JSON Schema: a value that cannot be decided is refused, also under not") {
  check_mentions(validation_of(doubling("allOf", 20, "true", "'not':{'$ref':'#/$defs/0'}"), "1"),
                 "too many steps");
  check_mentions(validation_of("{'not':{'$ref':'#'}}", "1"), "too deeply");
  check_mentions(validation_of(R"({'not':{'pattern':'(?=a)\\y'}})", "'a'"), "not supported");
  check_mentions(validation_of("{'not':{'pattern':'^(?!b)(a*)*[bc]'}}", "'" + std::string(60, 'a') + "'"),
                 "too many steps");
  check_mentions(validation_of("{'required':['a']}", "{'a':1,'a':2}"), "same name");
  const std::string letters = "'" + std::string(100'000, 'a') + "!'";
  check_mentions(validation_of("{'pattern':'^a+$'}", letters), "does not match");
  check_mentions(validation_of("{'pattern':'a.{900}b'}", letters), "too many steps");
}

TEST_CASE("JSON Schema: patterns that need backtracking") {
  const std::array<std::string, 3> cases[] = {
      // a pattern, a match, and a text without one
      {R"(^(?=.*\\d)(?=.*[A-Z]).{4,}$)", "ab1Ü C", "ab1c"},
      {R"((?<!un)lock\\b)", "a lock.", "unlock locks"},
      {R"((?<=^|ä)x+?y)", "äxxy", "axy"},
      {R"(^(a|bc)-\\1$)", "bc-bc", "a-bc"},
      {R"(^(?<q>[#+])\\w*\\k<q>$)", "+a+", "+a#"},
      {R"(^(?!-)[\\w-.]+$)", "a-b.c", "a.b\\n"},
      {R"(^(a)?b\\1(?=\\s))", "b\\u00a0", "ab "},
      {"(?i)^(?!x)ab", "AB", "Xab"},
      {R"(^(?!x)[^\\v]*$)", "a\\nb", "a\\u000b"},
      {R"(^(?!x)[\\p{L}-_][.a.]\\Z)", "-.", "-.\\n"},
      {R"(^(?!x)[^\\uD800-\\uDFFF]*$)", "ä", "x"},
      {R"(^(?!x)\\uD834\\uDD1E{2}$)", "𝄞𝄞", "𝄞"},
      {R"(^[\\uD834\\uDD00-\\uD834\\uDDFF]$)", "𝄞", "ä"},
      {R"(^([a-z]|\\d){1,2048}$)", "a1", "a-"},
      {"^[{,}ä]{2,100000}$", "ä,", "ä"},
      {"^a{0,1001}$", std::string(1001, 'a'), std::string(1002, 'a')},
      {"^((?!foo).)*$", std::string(100'000, 'a'), std::string(100'000, 'a') + "foo"},
      {"^(?>a+)b|^a++a", "aab", "aaa"},
      {"^(?!x)(a?)*b{2,3}$", "aabb", "aabbbb"},
      {"^a{1001,}$", std::string(1001, 'a'), std::string(1000, 'a')}};
  for (const auto& [pattern, good, bad] : cases) {
    INFO(pattern);
    CHECK(validation_of("{'pattern':'" + pattern + "'}", "'" + good + "'") == "ok");
    check_mentions(validation_of("{'pattern':'" + pattern + "'}", "'" + bad + "'"), "does not match");
  }
}

TEST_CASE("JSON Schema: a record from JSON gets defaults, and its formats are checked") {
  const auto written = [](const std::string& schema, const std::string& value) {
    Bytes out;
    return schema_of(schema)->from_json(requoted(value), out).ok() ? std::string(as_text(out)) : "refused";
  };
  const std::string item = "{'type':'object','required':['n'],'properties':{'unit':{'default':'kg'}}}";
  CHECK(written("{'items':{'anyOf':[" + item + ",{}]}}", "[{}, {'n':1.50}, {'n':1,'unit':null}]") ==
        requoted("[{},{'n':1.50,'unit':'kg'},{'n':1,'unit':null}]"));
  const std::array<std::string, 3> formats[] = {
      {"date-time", "2031-05-06T07:08:09.5+02:00", "2031-05-06 07:08:09"},
      {"date", "2000-02-29", "2100-02-29"},
      {"time", "07:08:09Z", "7:08:09Z"},
      {"email", "a.b+c@mail.example.org", "a@b"},
      {"hostname", "db-1.example", "db_1"},
      {"ipv4", "10.0.0.255", "10.0.0.256"},
      {"ipv6", "fe80::1:10.0.0.1", "1:2:3:4:5:6:7"},
      {"uri", "https://example.org/a%20b?c#d", "a/b"},
      {"json-pointer", "/a~1b", "a"},
      {"regex", "(?=a)", "(a"}};
  for (const auto& [format, good, bad] : formats) {
    const std::string keyword = "'format':'" + format + "'}";
    CHECK(written("{" + keyword, "'" + good + "'") == '"' + good + '"');
    CHECK(written("{" + keyword, "'" + bad + "'") == "refused");
    CHECK(validation_of("{" + keyword, "'" + bad + "'") == "ok");
    CHECK(written("{'$schema':'https://json-schema.org/draft/2020-12/schema'," + keyword, "'" + bad + "'") !=
          "refused");
  }
}

TEST_CASE("JSON Schema: numbers in the stored text, and integer beside number") {
  const auto schema =
      schema_of("{'enum':[0.0001,2.50,1e3,0.00000012,-0.0,12345678901234567890123],'const':1,'const':2}");
  const std::string numbers = "'enum':[0.0001,2.50,1E+3,1.2E-7,0.0,12345678901234567890123]";
  CHECK(schema->canonical_text() == requoted("{" + numbers + ",'const':2}"));
  CHECK(schema->normalized_text() == requoted("{'const':2," + numbers + "}"));
  for (const std::string more : {"", "null"}) {
    const std::string split = "{'anyOf':[{'type':'number'},{'type':'integer'}" +
                              (more.empty() ? "" : ",{'type':'" + more + "'}") + "]}";
    const std::string listed = "{'type':['integer','number'" + (more.empty() ? "" : ",'" + more + "'") + "]}";
    CHECK(broken_rules(split, listed) + broken_rules(listed, split) == "");
  }
}

TEST_CASE("JSON Schema: narrowing breaks a rule, and widening does not") {
  const char* const rows[][3] = {
      // wide, narrow, rules
      {"{}", "{'type':'string'}", "TYPE_CHANGED"},
      {"{'type':'number'}", "{'type':'integer'}", "TYPE_NARROWED"},
      {"{'type':['null','string']}", "{'type':'string'}", "TYPE_CHANGED"},
      {"{'type':'string'}", "{'type':'string','enum':['a']}", "TYPE_CHANGED"},
      {"{'maxLength':5}", "{'maxLength':4,'pattern':'a'}", "MAX_LENGTH_DECREASED PATTERN_ADDED"},
      {"{'minimum':1}", "{'minimum':2,'maximum':3}", "MAXIMUM_ADDED MINIMUM_INCREASED"},
      {"{'multipleOf':0.1}", "{'multipleOf':0.3}", "MULTIPLE_OF_EXPANDED"},
      {"{'type':'integer','enum':[1,2]}", "{'type':'integer','enum':[1]}",
       "COMBINED_TYPE_SUBSCHEMAS_CHANGED ENUM_ARRAY_NARROWED"},
      {"{'not':{'type':'integer'}}", "{'not':{'type':'number'}}", "NOT_TYPE_EXTENDED"},
      {"{'type':['null','string','array']}", "{'type':['string','null']}", "SUM_TYPE_NARROWED"},
      {"{'allOf':[{'minimum':1}]}", "{'allOf':[{'maximum':2},{'minimum':1}]}", "PRODUCT_TYPE_EXTENDED"},
      {"{'anyOf':[{'maximum':9},{'maximum':2}]}", "{'oneOf':[{'maximum':1},{'maximum':8}]}",
       "COMBINED_TYPE_CHANGED"},
      {"{'type':'object'}", "{'properties':{'a':{'type':'null'}}}",
       "OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL"},
      {"{'type':'object'}", "{'additionalProperties':false}", "ADDITIONAL_PROPERTIES_REMOVED"},
      {"{'properties':{'a':{'default':1}},'required':['a'],'additionalProperties':false}",
       "{'additionalProperties':false}", "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL"},
      {"{'patternProperties':{'^a':{'type':'number'}}}", "{'properties':{'ab':{'type':'integer'}}}",
       "TYPE_NARROWED PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL"},
      {"{'properties':{'a':{}}}", "{'properties':{'a':{}},'required':['a']}", "REQUIRED_ATTRIBUTE_ADDED"},
      {"{'dependencies':{'a':[]}}", "{'dependencies':{'a':['b'],'c':{}}}",
       "DEPENDENCY_ARRAY_EXTENDED DEPENDENCY_SCHEMA_ADDED"},
      {"{'type':'array'}", "{'items':{'type':'null'},'uniqueItems':true}", "SCHEMA_ADDED UNIQUE_ITEMS_ADDED"},
      {"{'items':[{}]}", "{'items':[{},{'type':'null'}]}", "ITEM_ADDED_TO_OPEN_CONTENT_MODEL"},
      {"{'items':[{},{}]}", "{'items':[{}],'additionalItems':false}",
       "ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL ADDITIONAL_ITEMS_REMOVED"},
      {"{'items':{'$ref':'#'}}", "{'items':{'$ref':'#'},'maxItems':1}", "MAX_ITEMS_ADDED"},
  };
  for (const auto& row : rows) {
    INFO(row[0] << " " << row[1]);
    CHECK(broken_rules(row[0], row[1]) == row[2]);
    CHECK(broken_rules(row[1], row[0]) == "");
  }
}

TEST_CASE("JSON Schema: a finding names the field, and the lenient policy allows new properties") {
  const auto writer = schema_of("{'properties':{'a':{'items':{'type':'object'}}}}");
  const auto reader = schema_of("{'properties':{'a':{'items':{'properties':{'b':{'type':'null'}}}}}}");
  const auto found = reader->incompatibilities(*writer);
  REQUIRE(found.size() == 1);
  CHECK(found[0].path == "#/properties/a/items/properties/b");
  CHECK(found[0].message.starts_with("field 'a[].b': "));
  CHECK(reader->lenient_incompatibilities(*writer).empty());
}

TEST_CASE("JSON Schema: comparison of shared and recursive definitions") {
  CHECK(broken_rules(doubling("oneOf", 20, "{'const':1}"), doubling("oneOf", 20, "{'const':1}")) == "");
  CHECK(broken_rules(doubling("oneOf", 20, "{'const':1}"), doubling("oneOf", 20, "{'const':2}"))
            .ends_with("ENUM_ARRAY_CHANGED"));
  std::string chain = "{'$ref':'#/0','600':{}";
  for (int i = 0; i < 600; ++i) chain += fmt::format(",'{}':{{'items':{{'$ref':'#/{}'}}}}", i, i + 1);
  CHECK(broken_rules(chain + "}", chain + "}") == "SCHEMA_TOO_COMPLEX");
  // y seems compatible while x is tried for p, and must be compared again for q.
  const auto schema = [](std::string_view p, int limit) {
    return fmt::format(
        "{{'properties':{{'p':{},'q':{{'$ref':'#/y'}}}},'y':{{'items':{{'$ref':'#/x'}}}},"
        "'x':{{'items':{{'$ref':'#/y'}},'maxItems':{}}}}}",
        p, limit);
  };
  CHECK(broken_rules(schema("{'$ref':'#/x'}", 2), schema("{'anyOf':[{'$ref':'#/x'},true]}", 1)) ==
        "MAX_ITEMS_DECREASED");
}

TEST_CASE("JSON Schema: records pass through the model") {
  const auto parsed = schema_of(R"({'title':'Order','required':['id'],'allOf':[{'properties':{'x':{}}}],
    'properties':{'note':{'type':'string','description':'d'},'id':{'type':'integer','minimum':1,'connect.index':0},
    'state':{'enum':['a','b'],'default':'b'},'either':{'type':['null','number','string']},'next':{'$ref':'#'}}})");
  const Schema& model = **parsed->model();
  REQUIRE(model.fields.size() == 6);
  CHECK(model.name == "Order");
  CHECK(model.fields[1].doc == "d");
  CHECK(model.fields[2].schema->non_null().type == Type::enumeration);
  CHECK(&model.fields[4].schema->non_null() == &model);
  const auto rewritten = [&parsed](const std::string& text) {
    Arena arena;
    Bytes out;
    const Status status =
        (*parsed->encoder())->encode(*(*parsed->decoder())->decode(as_bytes(text), arena), out);
    return status ? std::string(as_text(out)) : outcome(status);
  };
  CHECK(rewritten(requoted("{'either':'s','id':1,'x':[{}]}")) ==
        requoted("{'id':1,'state':'b','either':'s','x':[{}]}"));
  CHECK(rewritten(requoted("{'id':0}")) == "field id: violates minimum 1");
}

TEST_CASE("JSON Schema: annotations name the types that JSON lacks") {
  SchemaPool pool;
  const Schema* small = pool.primitive(Type::int8);
  const std::string tiny = "{'type':'integer','connect.type':'int8'}";
  const std::pair<std::string, const Schema*> cases[] = {
      {tiny, small},
      {"{'type':'number','connect.type':'float32'}", pool.primitive(Type::float32)},
      {"{'type':'string','connect.type':'bytes'}", pool.primitive(Type::bytes)},
      {"{}", pool.primitive(Type::any)},
      {"{'type':'number','connect.type':'bytes','title':'org.apache.kafka.connect.data.Decimal',"
       "'connect.parameters':{'scale':'2','connect.decimal.precision':'10'}}",
       pool.decimal(10, 2)},
      {"{'type':'integer','connect.type':'int32','title':'org.apache.kafka.connect.data.Date'}",
       pool.primitive(Type::int32, Logical::date)},
      {"{'type':'integer','logicalType':'timestamp-micros'}",
       pool.primitive(Type::int64, Logical::timestamp_micros)},
      {"{'type':'string','connect.type':'bytes','connect.parameters':{'connect.fixed.size':'3'}}",
       pool.add({.type = Type::fixed, .size = 3})},
      {"{'type':'array','items':" + tiny + "}", pool.array(small)},
      {"{'type':'array','connect.type':'map','items':{'type':'array','items':[" + tiny + "," + tiny + "]}}",
       pool.map(small, small)},
      {"{'type':'object','additionalProperties':" + tiny + "}",
       pool.map(pool.primitive(Type::string), small)},
      {"{'oneOf':[{'type':'null'}," + tiny + "]}", pool.optional(small)}};
  for (const auto& [text, type] : cases) {
    INFO(text);
    const auto parsed = schema_of(text);
    const auto essence = [](const Schema& s) {
      return std::tuple(s.type, s.logical, s.size, s.precision, s.scale, s.fields.size(),
                        s.key ? s.key->type : Type::null, s.element ? s.element->type : Type::null);
    };
    CHECK((essence(**parsed->model()) == essence(*type)));
  }
}

TEST_CASE("JSON Schema: the search for tags ignores unknown types in unused definitions") {
  const auto tags = [](const std::string& definition) {
    return schema_of("{'type':'object','definitions':{'a':" + definition + "}}")->tags().size();
  };
  const std::string tagged = "{'type':'object','confluent:tags':['T']}";
  CHECK(tags("{'type':'combined'}") == 0);
  CHECK(tags("{'type':['combined']}") == 0);
  // A second visit would double the work at each level.
  CHECK(tags("{'type':'not','not':" + tagged + "}") == 1);
  CHECK(tags("{'type':['conditional'],'if':" + tagged + "}") == 1);
}

TEST_CASE("JSON Schema: regular expressions and defaults have one limit for the whole record") {
  const auto array_of = [](const std::string& schema, const std::string& item, int count) {
    std::string json = '[' + item;
    for (int i = 1; i < count; ++i) json += ',' + item;
    Bytes out;
    return outcome(schema_of("{'items':" + schema + "}")->from_json(requoted(json + ']'), out));
  };
  CHECK(array_of("{'format':'regex'}", "'a+'", 1000) == "ok");
  check_mentions(array_of("{'format':'regex'}", R"('\\pL{999}')", 30), "format regex are too many");
  // The white space pays for the steps.
  const std::string filled = "{'properties':{'p':{'default':'" + std::string(100'000, 'x') + "'}}}";
  const std::string empty = '{' + std::string(300, ' ') + '}';
  CHECK(array_of(filled, empty, 3) == "ok");
  check_mentions(array_of(filled, empty, 200), "defaults to add are too large");
}

TEST_CASE("JSON Schema: a number with a huge exponent keeps its value") {
  CHECK(exact_text(*parse_exact("[1e-99999999999,1e-7,1.5]"), false) == "[1e-99999999999,1E-7,1.5]");
}

}  // namespace
}  // namespace millrace::serde::json_schema
