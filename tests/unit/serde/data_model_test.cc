// The claims of docs/internals/data-model.md: one Value for all formats, and room for the types of SQL and Connect.
#include "platform/serde/decimal.h"
#include "platform/serde/delimited.h"
#include "platform/serde/parsed_schema.h"
#include "unit/serde/results.h"

namespace millrace::serde::testing {
namespace {

/// Returns the encoded value, after checking that it decodes to the same.
std::string there_and_back(Encoder& encoder, Decoder& decoder, Value value) {
  const std::string data = encoded(encoder, value);
  Arena arena;
  CHECK(must(decoder.decode(as_bytes(data), arena)) == value);
  return data;
}

void check_in_format(Format format, std::string_view text, Value value, std::string_view plain_json) {
  INFO(text);
  const auto schema = must(parse_schema(format, text));
  must(schema->validate(as_bytes(there_and_back(*must(schema->encoder()), *must(schema->decoder()), value))));
  const Schema& model = *must(schema->model());
  CHECK(there_and_back(*json_encoder(model), *json_decoder(model), value) == plain_json);
}

TEST_CASE("data model: the same value passes through Avro, Protobuf and JSON Schema") {
  Arena arena;
  const Value last =
      arena.record({Value::integer(2), Value::string("NEW"), arena.array({}), arena.map({}), Value()});
  const Value order = arena.record({Value::integer(1), Value::string("PAID"), arena.array({Value::real(0.5)}),
                                    arena.map({Value::string("gift"), Value::boolean(true)}), last});
  const auto json = R"({"id":1,"state":"PAID","weights":[0.5],"flags":{"gift":true},)"
                    R"("next":{"id":2,"state":"NEW","weights":[],"flags":{},"next":null}})";
  check_in_format(Format::avro, R"({"type":"record","name":"Order","fields":[{"name":"id","type":"long"},
      {"name":"state","type":{"type":"enum","name":"State","symbols":["NEW","PAID"]}},
      {"name":"weights","type":{"type":"array","items":"double"}},
      {"name":"flags","type":{"type":"map","values":"boolean"}}, {"name":"next","type":["null","Order"]}]})",
                  order, json);
  check_in_format(Format::protobuf, R"(syntax = "proto3"; enum State { NEW = 0; PAID = 1; }
      message Order { int64 id = 1; State state = 2; repeated double weights = 3;
                      map<string, bool> flags = 4; Order next = 5; })",
                  order, json);
  check_in_format(Format::json_schema, R"({"type":"object","properties":{"id":{"type":"integer"},
      "state":{"type":"string","enum":["NEW","PAID"]}, "weights":{"type":"array","items":{"type":"number"}},
      "flags":{"type":"object","additionalProperties":{"type":"boolean"}},
      "next":{"oneOf":[{"type":"null"},{"$ref":"#"}]}}})",
                  order, json);
}

TEST_CASE("data model: the scalar types of SQL and Connect") {
  SchemaPool pool;
  const auto check = [&](const Schema* type, Value value, const std::string& avro, const std::string& json) {
    const Schema& row = *pool.record("", {{"A", pool.optional(type)}, {"B", pool.optional(type)}});
    const Value columns = pool.arena().record({value, Value()});
    CHECK(there_and_back(*json_encoder(row), *json_decoder(row), columns) ==
          "{\"A\":" + json + ",\"B\":null}");
    there_and_back(*must(delimited_encoder(row)), *must(delimited_decoder(row)), columns);
    const std::string text = R"(["null",{"type":)" + avro + "}]";
    check_in_format(Format::avro, text, value, json);
    const auto parsed = must(parse_schema(Format::avro, text));
    CHECK(must(parsed->model())->non_null().logical == type->logical);
  };
  check(pool.primitive(Type::boolean), Value::boolean(true), R"("boolean")", "true");
  check(pool.primitive(Type::int8), Value::integer(-128), R"("int","connect.type":"int8")", "-128");
  check(pool.primitive(Type::int16), Value::integer(32767), R"("int","connect.type":"int16")", "32767");
  check(pool.primitive(Type::int64), Value::integer(INT64_MIN), R"("long")", "-9223372036854775808");
  check(pool.primitive(Type::float32), Value::real(static_cast<double>(0.1f)), R"("float")", "0.1");
  check(pool.primitive(Type::float64), Value::real(1e7), R"("double")", "1.0E7");
  check(pool.primitive(Type::string), Value::string(""), R"("string")", R"("")");
  check(pool.primitive(Type::bytes), Value::bytes(as_bytes("\x04\xd2")), R"("bytes")", R"("BNI=")");
  check(pool.primitive(Type::int32, Logical::date), Value::integer(19724), R"("int","logicalType":"date")",
        "19724");
  check(pool.primitive(Type::int32, Logical::time_millis), Value::integer(5),
        R"("int","logicalType":"time-millis")", "5");
  check(pool.primitive(Type::int64, Logical::timestamp_millis), Value::integer(-1),
        R"("long","logicalType":"timestamp-millis")", "-1");
  for (const std::string& number : {std::string("-0.05"), std::string(63, '9') + ".99"}) {
    check(pool.decimal(65, 2), must(decimal_from_text(number, pool.arena())),
          R"("bytes","logicalType":"decimal","precision":65,"scale":2)", number);
  }
}

TEST_CASE("data model: Connect's maps, schemaless values and attributes") {
  SchemaPool pool;
  Arena& arena = pool.arena();
  const Schema& row =
      *pool.record("", {{"by_id", pool.map(pool.primitive(Type::int32), pool.primitive(Type::any))},
                        {"numeric", pool.decimal(0, std::nullopt)},
                        {"serial", pool.primitive(Type::int64, Logical::uint64)}});
  const Value value =
      arena.record({arena.map({Value::integer(1), arena.array({Value::string("a"), Value()})}),
                    Value::decimal(12340, 3), Value::integer(-1)});
  CHECK(there_and_back(*json_encoder(row), *json_decoder(row), value) ==
        R"({"by_id":[[1,["a",null]]],"numeric":12.340,"serial":18446744073709551615})");

  const auto parsed = must(parse_schema(Format::avro, R"({"type":"record","name":"Value","namespace":"db.t",
      "connect.version":2,"fields":[{"name":"c","doc":"a column","default":"b",
      "type":["null",{"type":"string","connect.parameters":{"allowed":"a,b"}}]}]})"));
  const Schema& model = *must(parsed->model());
  CHECK(model.name == "db.t.Value");
  CHECK(*find_property(model.properties, "connect.version") == "2");
  CHECK(model.fields[0].doc == "a column");
  CHECK(model.fields[0].default_value == Value::string("b"));
  CHECK(model.fields[0].schema->non_null().properties.at(0).json == R"({"allowed":"a,b"})");
}

TEST_CASE("data model: decimals at the limits of 64 bits and of the precision") {
  Arena arena;
  for (const std::string& text :
       std::vector<std::string>{"0", "0.00", "-1.28", "9223372036854775807", "9223372036854775808",
                                "-9223372036854775808", "-9223372036854775809", std::string(1000, '9')}) {
    const Value value = must(decimal_from_text(text, arena));
    CHECK(decimal_to_text(value) == text);
    CHECK(must(decimal_from_bytes(decimal_to_bytes(value, arena), value.scale())) == value);
  }
  CHECK(as_text(decimal_to_bytes(Value::decimal(-129, 0), arena)) == "\xff\x7f");
  CHECK(decimal_to_text(must(decimal_from_text("1.2e3", arena))) == "1200");
  for (const char* text : {"", ".", "1e", "1e2000", "1 ", "--1"})
    CHECK_FALSE(decimal_from_text(text, arena).ok());
  CHECK_FALSE(fit_decimal({.precision = 3, .scale = int16_t{2}}, Value::decimal(10, 0), arena).ok());
}

TEST_CASE("data model: which numbers a double or a float would round") {
  for (const char* kept : {"0.1", "0.30000000000000004", "5e-324", "0e999", "1.5000000000000000000"})
    CHECK_FALSE(real_loses_digits<double>(kept));
  for (const char* rounded :
       {"9007199254740993", " +9007199254740993 ", "1.23456e-321", "1e999", "1e-999", "1e99999999999"})
    CHECK(real_loses_digits<double>(rounded));
  for (const char* longer : {"0.10000000000000001", "70368744177664.09", "9223372036854775808"}) {
    CHECK(real_loses_digits<double>(longer));
    CHECK_FALSE(real_loses_digits<double>(longer, Printed::in_any_length));
  }
  CHECK_FALSE(real_loses_digits<float>("1.1"));
  for (const char* rounded : {"16777217", "1.2345e-44", "1e39"}) CHECK(real_loses_digits<float>(rounded));
  CHECK(fits_double("-123456789.012345000"));
  for (const char* other : {"0.30000000000000004", "5e-324", "1e999"}) CHECK_FALSE(fits_double(other));
}

TEST_CASE("data model: a number of any size is written as Java writes it") {
  CHECK(java_number_text("-0.0") == "0.0");
  CHECK(java_number_text("1.50e1") == "15.0");
  CHECK(java_number_text("0.00000012") == "1.2E-7");
  CHECK(java_number_text("12e5000") == "1.2E+5001");
  CHECK(java_number_text("1e99999999999") == "1e99999999999");
}

TEST_CASE("data model: a clone outlives its source, and an arena reuses its memory") {
  Arena batch, state;
  const auto make = [&](std::string_view text) {
    return batch.record({batch.variant(1, batch.string(text))});
  };
  const Value first = make("old");
  const Value kept = state.clone(first);
  batch.reset();
  const Value second = make("new");
  CHECK(second.items().data() == first.items().data());
  CHECK(kept != second);
  CHECK(kept[0].content().as_string() == "old");
}

}  // namespace
}  // namespace millrace::serde::testing
