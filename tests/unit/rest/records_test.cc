// From the text of a produce request to records.
#include <nlohmann/json.hpp>

#include "platform/rest/errors.h"
#include "platform/rest/json_reader.h"
#include "platform/rest/object_splitter.h"
#include "platform/serde/json/document.h"
#include "support/catch.h"

namespace millrace::rest {
namespace {

int rest_code(const auto& result) {
  return result.ok() ? 200 : code_of(result.error(), Version::v2);
}

}  // namespace

TEST_CASE("JSON data loses its white space and nothing else") {
  const auto list = JsonReader().record_list(R"({"records": [{"key": 1.10 , "partition": "7", "value":
      {"a \" b" : [123456789012345678901234567890, -1E+400, " \u00e9 ", {}, [], null]}}, {"value": null}], "key_schema_id": 3})");
  REQUIRE(list.ok());
  REQUIRE(list->records.size() == 2);
  CHECK(as_text(*list->records[0].key) == "1.10");
  const std::string_view expected = R"({"a \" b":[123456789012345678901234567890,-1E+400," é ",{},[],null]})";
  CHECK(as_text(*list->records[0].value) == expected);
  CHECK(list->records[0].partition == 7);
  CHECK(!list->records[1].value);
  CHECK(list->key.schema_id == 3);
}

TEST_CASE("the reader agrees with another parser after every small change of a request") {
  const std::string text =
      R"({"records":[{"key":null,"partition":1,"value":{"a\n":[-0.5e1,true,"b",{}],"c":null}}]})";
  JsonReader reader;
  for (size_t at = 0; at <= text.size(); ++at) {
    for (const char* piece :
         {"", " ", ",", ":", "[", "]", "{", "}", "\"", "\\", "0", "-", ".", "x", "\t", "\xff", "],[", ",1"}) {
      for (const size_t removed : {size_t{0}, size_t{1}, text.size()}) {
        const std::string changed = std::string(text).replace(at, removed, piece);
        CAPTURE(changed);
        const auto expected = serde::parse_json(changed);
        std::string compacted;
        REQUIRE(reader.append_compact(changed, compacted).ok() == expected.ok());
        REQUIRE(
            (expected.ok() ? *serde::parse_json(compacted) == *expected : !reader.record_list(changed).ok()));
      }
    }
  }
}

TEST_CASE("requests have limits and known members") {
  JsonReader reader;
  const auto nested = [](size_t depth) {
    return R"({"value":{"data":)" + std::string(depth, '[') + std::string(depth, ']') + "}}";
  };
  CHECK(rest_code(reader.entry(nested(kJsonDepthMax))) == 200);
  CHECK(rest_code(reader.entry(nested(100'000))) == 400);
  std::string many = R"({"records":[{})";
  for (size_t i = 0; i < kRequestRecordsMax; ++i) many += ",{}";
  CHECK(rest_code(reader.record_list(many + "]}")) == 413);
  CHECK(rest_code(reader.record_list(R"({"records":[{"vaule":1}]})")) == 422);
  CHECK(rest_code(reader.entry(R"({"vaule":{"data":1}})")) == 400);
  CHECK(rest_code(reader.entry(R"({"partition_id":-1})")) == 40402);
  CHECK(rest_code(reader.record_list(R"({"records":[{"partition":4294967296}]})")) == 400);
  CHECK(rest_code(reader.batch(R"({"entries":[{"id":"a"},{"id":"a"}]})")) == 42208);
}

TEST_CASE("a key or value of v3 is null only if the request says so") {
  JsonReader reader;
  for (const std::string part : {R"("value":{"type":"JSON"})", R"("key":{"schema_id":1})", R"("value":{})"}) {
    CHECK(rest_code(reader.entry("{" + part + "}")) == 400);
    CHECK(rest_code(reader.batch(R"({"entries":[{"id":"a",)" + part + "}]}")) == 400);
  }
  for (const char* text : {R"({"value":{"data":null ,"type":"JSON"}})", R"({"value":null})", "{}"}) {
    const Result<Entry> entry = reader.entry(text);
    CHECK((entry.ok() && !entry->record.value));
  }
}

TEST_CASE("a stream gives the same objects wherever it is cut") {
  const std::vector<std::string> objects = {R"({"a":"}\"{\\"})", "{}", R"({"b":{"c":[{}]}})"};
  const std::string stream = " " + objects[0] + objects[1] + "\r\n" + objects[2] + "\n";
  for (size_t size = 1; size <= stream.size(); ++size) {
    ObjectSplitter splitter(objects[2].size());
    std::vector<std::string> found;
    for (size_t at = 0; at < stream.size(); at += size) {
      splitter.append(stream.substr(at, size));
      for (auto object = *splitter.next(); !object.empty(); object = *splitter.next())
        found.emplace_back(object);
    }
    CHECK(found == objects);
    CHECK(splitter.held_bytes() == 0);
  }
  ObjectSplitter small(4);
  small.append("{{{{{");
  CHECK(rest_code(small.next()) == 413);
}

}  // namespace millrace::rest
