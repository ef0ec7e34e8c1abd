// Plain JSON, JSON documents, delimited text and Kafka's primitives.
#include <nlohmann/json.hpp>

#include "platform/serde/delimited.h"
#include "platform/serde/json/document.h"
#include "platform/serde/json/exact_text.h"
#include "platform/serde/json/scalars.h"
#include "platform/serde/json/tokens.h"
#include "platform/serde/primitive.h"
#include "unit/serde/results.h"

namespace millrace::serde::testing {
namespace {

struct PlainRow {
  SchemaPool pool;
  const Schema* text = pool.primitive(Type::string);
  const Schema& row = *pool.record("Row", {{"id", pool.primitive(Type::int8)},
                                           {"note", pool.optional(text)},
                                           {"price", pool.decimal(25, 2), Value::decimal(100, 2)}});
};

TEST_CASE("plain json: its text is cut into pieces without a parser") {
  constexpr std::string_view kText = R"( {"a\\" : [1.50, "],\"" , {}], "b":"\u0041" ,"b": -1e3} )";
  std::string compact;
  append_compact_json(kText, compact);
  CHECK(compact == R"({"a\\":[1.50,"],\"",{}],"b":"A","b":-1e3})");
  CHECK(json_member_text(kText, "b") == "-1e3");
  JsonChildren items(json_member_text(kText, R"(a\\)"));
  std::string joined;
  for (std::string_view name, text; items.next(name, text);) joined.append(text).append("|");
  CHECK(joined == R"(1.50|"],\""|{}|)");
  CHECK(items.complete());

  for (size_t size = 0; size < kText.size(); ++size) {
    const std::string cut(kText.substr(0, size));
    std::string tokens;
    for (std::string_view rest = cut; !rest.empty();) tokens += take_json_token(rest);
    std::string expected = cut;
    std::erase(expected, ' ');
    CHECK(tokens == expected);
    CHECK(json_member_text(cut, "c").empty());
  }
}

TEST_CASE("plain json: a string ends at its first quote without an escape") {
  for (const std::string middle : {"", R"(\")", R"(\\)", "#]![\xa2\xdc"}) {
    for (size_t before = 0; before < 20; ++before) {
      const std::string quoted = '"' + std::string(before, 'x') + middle + '"';
      for (const char* after : {"", R"(,"and the next")"})
        CHECK(json_string_size(quoted + after) == quoted.size());
      CHECK(json_string_size(quoted.substr(0, quoted.size() - 1)) == quoted.size() - 1);
    }
  }
}

TEST_CASE("plain json: a number of any length becomes the nearest double") {
  SchemaPool pool;
  const Schema& row = *pool.record("Row", {{"v", pool.primitive(Type::float64)}});
  const std::string digits = "5000000000000000000033333333337182818284590452353";
  for (const char* head : {"0.", "-0.", "0.000", "1.", "18446744073.", "9"}) {
    for (size_t count = 1; count <= digits.size(); ++count) {
      const std::string number = head + digits.substr(0, count), json = R"({"v":)" + number + "}";
      CAPTURE(number);
      Arena arena;
      const auto decoder = json_decoder(row);
      for (int record = 0; record < 3; ++record)  // later records take a faster way
        CHECK(must(decoder->decode(as_bytes(json), arena))[0].as_real() ==
              std::strtod(number.c_str(), nullptr));
    }
  }
}

TEST_CASE("plain json: without a schema all valid text is read, and nothing else") {
  const auto decoder = schemaless_json_decoder();
  for (const char* json :
       {"",   " ",   "1,2",  "1],[2",   "1][2",     "1]",      "[1",         "[1,]",    "[1 2]", "{",
        "}",  "{}}", "[{]}", "{\"a\"}", "{\"a\":}", "{1:2}",   "{\"a\":1,}", "01",      "1.",    "-",
        "1e", "1x",  "nul",  "truex",   "\"",       "\"a\":1", "\"\\x\"",    "\"\xff\""}) {
    INFO(json);
    CHECK(decoded(*decoder, json).starts_with("invalid JSON"));
  }
  for (const char* json :
       {"null", "-7", "1.0E-10", "18446744073709551616", R"({"a\n":[true,{},[],"ä\u001F"]})"})
    CHECK(decoded(*decoder, json) == json);
  CHECK(decoded(*decoder, " [ 1 , null\n] ") == "[1,null]");
  CHECK(decoded(*decoder, std::string(300, '[') + std::string(300, ']')).ends_with("too many elements"));
}

TEST_CASE("plain json: without a schema a number is a double only if that keeps its digits") {
  const auto decoder = schemaless_json_decoder();
  Arena arena;
  for (const char* json : {"1.123456789012345678", "-12345678901234567890.5", "9007199254740993.0",
                           "0.10000000000000001", "70368744177664.09"})
    CHECK(decoded(*decoder, json) == json);
  CHECK(decoded(*decoder, "1.2345678901234567e16") == "12345678901234567");  // sinks use this text as a key
  // Only the shortest form of a double is written again with the same digits.
  for (const char* json : {"0.30000000000000004", "0.10000000000000000000", "5.684341886080802e-14"})
    CHECK(decoder->decode(as_bytes(json), arena).value().kind() == Kind::real);
}

TEST_CASE_METHOD(PlainRow, "plain json: fields, defaults, projections and coercion") {
  const auto strict = json_decoder(row);
  CHECK(decoded(*strict, R"({"x":[{"id":3}],"id":1.0})") == "[1,null,1.00]");
  CHECK(decoded(*strict, R"({"price":12345678901234567890.1,"id":1})") == "[1,null,12345678901234567890.10]");
  CHECK(decoded(*strict, R"({"id":128})") == "field id: expected int8, found 128");
  CHECK(decoded(*strict, R"({"id":"1"})") == "field id: expected int8, found a string");
  CHECK(decoded(*strict, R"({"ID":1})") == "field id: expected int8, found nothing");
  CHECK(decoded(*strict, R"({"price":0.001})") == "field price: 0.001 does not fit decimal(25, 2)");
  CHECK(decoded(*json_decoder(row, {.fields = {{.name = "note"}}}), R"({"id":"x","note":"n"})") ==
        R"([null,"n",null])");
  CHECK(decoded(*json_decoder(row, {}, {.ignore_case = true, .coerce = true}),
                R"({"NOTE":{"a":[1]} ,"Id":"1"})") == R"([1,"{\"a\":[1]}",1.00])");
}

TEST_CASE_METHOD(PlainRow, "plain json: a variant takes the branch that loses least") {
  const Schema either{
      .type = Type::variant,
      .fields = {{"", pool.record("Empty", {})}, {"", &row}, {"", text}, {"", pool.array(text)}}};
  CHECK(decoded(*json_decoder(*pool.array(&either)), R"([{"id":1},{"x":1},"s",["t"],{}])") ==
        R"([[1,null,1.00],[],"s",["t"],[]])");
  CHECK(decoded(*json_decoder(either), "[1]") == "expected union, found a value that fits no branch");
}

TEST_CASE_METHOD(PlainRow, "plain json: the short cut for known members changes no result") {
  const auto optional = [&](Type type) { return pool.optional(pool.primitive(type)); };
  const Schema& flat = *pool.record("Flat", {{"s", optional(Type::string)},
                                             {"i", optional(Type::int32)},
                                             {"l", optional(Type::int64)},
                                             {"d", optional(Type::float64)},
                                             {"b", optional(Type::boolean)}});
  const std::string usual =
      R"({"s":"more than 8 bytes ä","x":null,"i":999999999, "l": 10,"d":-0.5,"y":"z","b":true})";
  const auto primed = [&] {
    auto decoder = json_decoder(flat);
    decoded(*decoder, usual);
    return decoder;
  };
  Arena arena;
  CHECK(must(primed()->decode(as_bytes(usual), arena))[0].as_string().data() == &usual[6]);  // not copied
  const auto check = [&](const std::string& json) {
    INFO(json);
    REQUIRE(decoded(*primed(), json) == decoded(*json_decoder(flat), json));
  };
  for (size_t i = 0; i <= usual.size(); ++i) {
    check(usual.substr(0, i));
    check(usual.substr(0, i).append("}"));
    for (const char c : std::string_view("\"\\{}[,: \n\xff-.e09n"))
      for (const size_t replaced : {0u, 1u}) check(std::string(usual).replace(i, replaced, 1, c));
  }
}

TEST_CASE("plain json: integers and strings of any length are written and read by the short cuts") {
  SchemaPool pool;
  const Schema& row = *pool.record("Row", {{"n", pool.optional(pool.primitive(Type::int64))},
                                           {"s", pool.optional(pool.primitive(Type::string))}});
  const auto decoder = json_decoder(row);
  std::array<uint8_t, 128> buffer{};
  const auto written = [&](const uint8_t* end) { return std::string(buffer.cbegin(), end); };
  for (int64_t power = 1; power <= INT64_MAX / 10; power *= 10) {
    for (const int64_t number : {power - 1, power, 7 * power + power / 3, -power}) {
      const std::string digits = std::to_string(number);
      CHECK(written(put_json_integer(buffer.data(), number)) == digits);
      CHECK(decoded(*decoder, "{\"n\":" + digits + "}") == "[" + digits + ",null]");
    }
  }
  for (int64_t number = 0; number < 100'000'000; number += 9'973)
    REQUIRE(written(put_json_integer(buffer.data(), number)) == std::to_string(number));
  for (std::string text; text.size() < 80; text += static_cast<char>('0' + text.size() % 40)) {
    REQUIRE(written(put_plain_json_string(buffer.data(), text)) == '"' + text + '"');
    REQUIRE(decoded(*decoder, R"({"s":")" + text + "\"}") == "[null,\"" + text + "\"]");
    REQUIRE(equal_short(text.data(), std::string(text).data(), text.size()));
    for (size_t i = 0; i < text.size(); ++i) {
      for (const char special : {'"', '\\', '\x1f', '\0', '\x80'}) {
        const std::string other = std::string(text).replace(i, 1, 1, special);
        REQUIRE(put_plain_json_string(buffer.data(), other) == nullptr);
        REQUIRE(!equal_short(text.data(), other.data(), text.size()));
        REQUIRE(is_ascii(other) == (special != '\x80'));
      }
    }
  }
}

TEST_CASE("json document: its exact text needs no document") {
  const auto check = [](const std::string& text, const JsonLimits& limits = {}) {
    const Result<Json> document = parse_exact(text, limits);
    std::string out = "before";
    const Status copied = append_exact_json(text, out, limits);
    CAPTURE(text);
    CHECK(copied.code() == document.code());
    CHECK(out == "before" + (document.ok() ? dump_exact(*document) : ""));
  };
  for (const std::string text : {R"( {"a" : [1.50, -0.0, 1e30, 10, {}, []], "b":{"a":null,"c":true}} )",
                                 R"(["\u00e9\/\ud83d\ude00\u001f", "é\n\\\"", false, 18446744073709551616])",
                                 R"({"a":1,"\u0062":2,"c":1e308})"}) {
    for (size_t at = 0; at < text.size(); ++at) {
      check(text.substr(0, at + 1));
      check(std::string(text).erase(at, 1));
      for (const char other : std::string_view("\"\\,:[]{}-019aeu. \t\0\xff", 20)) {
        std::string changed = text;
        changed[at] = other;
        check(changed);
      }
    }
  }
  check("[[]]", {.depth_max = 2});
  check("[[[]]]", {.depth_max = 2});
  check(R"({"a":1,"b":2})", {.members_max = 1});
  check("[1,2]", {.values_max = 2});
  check("[1,2]", {.bytes_max = 4});
}

TEST_CASE("json document: order is kept and limits hold") {
  CHECK(dump_json(must(parse_json(R"({"b":1,"a":[2,{}],"b":[3],"c":null})"))) ==
        R"({"b":[3],"a":[2,{}],"c":null})");
  CHECK(parse_json("[[]]", {.depth_max = 2}).ok());
  CHECK(parse_json("[[[]]]", {.depth_max = 2}).code() == ErrorCode::limit_exceeded);
  CHECK(parse_json(R"({"a":1,"b":2})", {.members_max = 1}).code() == ErrorCode::limit_exceeded);
  CHECK(parse_json("[1,2]", {.values_max = 2}).code() == ErrorCode::limit_exceeded);
  CHECK(refusal(parse_json("{} x")).starts_with("invalid JSON: parse error at line 1, column 4"));
}

TEST_CASE_METHOD(PlainRow, "delimited: quotes, nulls and the number of columns") {
  const auto decoder = must(delimited_decoder(row));
  for (const char* line : {"1,,0.50", "2,\"! \",-0.50", "\"-1\",\"a,\"\"\n\",0.00"}) {
    CHECK(encoded(**delimited_encoder(row), must(decoder->decode(as_bytes(line), pool.arena()))) == line);
  }
  CHECK(decoded(*decoder, "\"1\",,2\r\n") == "[1,null,2.00]");
  CHECK(decoded(*decoder, "1,a") == "expected 3 columns, found fewer");
  CHECK(decoded(*decoder, "1,a,2,") == "expected 3 columns, found more");
  CHECK(decoded(*decoder, "1,\"a,2") == "field note: a quoted column must end with its quote");
  CHECK(decoded(**delimited_decoder(row, {.fields = {{.name = "note"}}}, '\t'), "x\ta,b\ty") ==
        R"([null,"a,b",null])");
  CHECK_FALSE(delimited_encoder(*pool.record("", {{"nested", &row}})).ok());
}

TEST_CASE("primitives: the bytes of Kafka's serializers") {
  const auto check = [](Type type, Value value, std::string_view bytes) {
    const Schema schema{.type = type};
    Arena arena;
    CHECK(encoded(**primitive_encoder(schema), value) == bytes);
    CHECK(must(must(primitive_decoder(schema))->decode(as_bytes(bytes), arena)) == value);
    CHECK(must(primitive_decoder(schema))->decode(as_bytes("odd"), arena).ok() == (type == Type::string));
  };
  check(Type::boolean, Value::boolean(true), "\1");
  check(Type::int16, Value::integer(-2), "\xff\xfe");
  check(Type::int32, Value::integer(0x01020304), "\1\2\3\4");
  check(Type::int64, Value::integer(-2), "\xff\xff\xff\xff\xff\xff\xff\xfe");
  check(Type::float32, Value::real(static_cast<double>(0.1f)), "\x3d\xcc\xcc\xcd");
  check(Type::float64, Value::real(0.1), "\x3f\xb9\x99\x99\x99\x99\x99\x9a");
  check(Type::string, Value::string("key"), "key");
}

}  // namespace
}  // namespace millrace::serde::testing
