#include "platform/sql/formats/row_codec.h"
#include "support/catch.h"

namespace millrace::sql {

// Another text would get another schema id, and keys would move to other partitions.
TEST_CASE("the schemas that are made from columns keep their text") {
  Encoding encoding{.format = DataFormat::json_sr,
                    .columns = {{"B", SqlType::decimal(4, 2)}, {"A", TypeId::timestamp}}};
  CHECK(encoding.generate_schema().value().text ==
        R"({"type":"object","properties":{"A":{"connect.index":1,"oneOf":[{"type":"null"},{"type":"integer",)"
        R"("title":"org.apache.kafka.connect.data.Timestamp","connect.version":1,"connect.type":"int64"}]},)"
        R"("B":{"connect.index":0,"oneOf":[{"type":"null"},{"type":"number",)"
        R"("title":"org.apache.kafka.connect.data.Decimal","connect.version":1,"connect.type":"bytes",)"
        R"("connect.parameters":{"scale":"2","connect.decimal.precision":"4"}}]}}})");

  encoding = {.format = DataFormat::protobuf,
              .columns = {{"A", SqlType::array(TypeId::bigint)}, {"B", SqlType::decimal(4, 2)}},
              .nulls = ProtobufNulls::wrapper};
  CHECK(encoding.generate_schema().value().text == R"(syntax = "proto3";

import "google/protobuf/wrappers.proto";
import "confluent/type/decimal.proto";

message ConnectDefault1 {
  repeated google.protobuf.Int64Value A = 1;
  confluent.type.Decimal B = 2 [(confluent.field_meta) = {
    params: [
      {
        value: "4",
        key: "precision"
      },
      {
        value: "2",
        key: "scale"
      }
    ]
  }];
}
)");
}

TEST_CASE("a running query notices that a schema id has got another meaning") {
  const auto order = [](const std::string& first, const std::string& second) {
    return NewSchema{.subject = "other",
                     .text = R"({"type":"record","name":"O","fields":[{"type":"int","name":")" + first +
                             R"("},{"type":"int","name":")" + second + "\"}]}"};
  };
  struct TimedSchemas : MemorySchemas {
    int64_t mono_ms() const override { return now_ms; }
    int64_t now_ms = 0;
  };
  const auto schemas = std::make_shared<TimedSchemas>();
  const SqlType number(TypeId::integer);
  const auto codec = make_codec({.format = DataFormat::avro,
                                 .columns = {{"PRICE", number}, {"QTY", number}},
                                 .subject = "own",
                                 .schema_name = "Own"},
                                schemas);
  Arena arena;
  const auto price = [&] {
    const Bytes one_and_two = to_bytes(as_bytes(std::string_view("\0\0\0\0\1\2\4", 7)));
    return codec->decode(one_and_two, arena).value()[0].as_integer();
  };
  const auto written_id = [&] {
    const Value row[] = {Value::integer(1), Value::integer(2)};
    Bytes out;
    REQUIRE(codec->encode(Value::record(row), out).ok());
    return static_cast<int>(out[4]);
  };
  REQUIRE(schemas->add(order("price", "qty")).ok());
  REQUIRE(schemas->add({.subject = "filler", .text = "\"int\""}).ok());
  CHECK(price() == 1);
  CHECK(written_id() == 3);
  CHECK((price() == 1 && written_id() == 3));

  *schemas = TimedSchemas();
  REQUIRE(schemas->add(order("qty", "price")).ok());
  CHECK(price() == 1);  // not every record is checked
  schemas->now_ms = 1'000;
  CHECK(price() == 2);
  CHECK(written_id() == 2);
}

}  // namespace millrace::sql
