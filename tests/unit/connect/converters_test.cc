// What tests/differential/connect cannot show: the meant differences from Java, the registry's formats, bad input.
#include <random>

#include "platform/connect/api/change_event.h"
#include "platform/connect/converters/json_data.h"
#include "platform/connect/converters/registry_schemas.h"
#include "platform/serde/json/codec.h"
#include "support/catch.h"
#include "support/connect_plugins.h"

namespace millrace::connect::converters {
namespace {

using serde::Format;

template <class T>
T value_of(Result<T> result) {
  INFO((result ? "" : result.error().message));
  REQUIRE(result.ok());
  return std::move(*result);
}

struct ConverterRig : BuiltInPlugins {
  Result<Datum> read(Converter& reader, std::string_view data) {
    return reader.read("t", arena.string(data).as_bytes(), {}, arena);
  }
  Datum envelope(std::string_view schema, std::string_view payload) {
    return value_of(read(*json, fmt::format(R"({{"schema":{},"payload":{}}})", schema, payload)));
  }
  static std::string written(Converter& writer, Datum datum) {
    Bytes out;
    return value_of(writer.write("t", datum, out)) ? std::string(as_text(out)) : "(null)";
  }
  /// The JSON of `datum` after a transform, or the error.
  std::string after(std::string_view name, Values settings, Datum datum) {
    const auto change = value_of(transform(name, std::move(settings)));
    Record record{.topic = "t", .value = datum};
    const Result<bool> kept = change->apply(record, arena);
    return kept ? written(*plain, name == "ValueToKey" ? record.key : record.value) : kept.error().message;
  }
  Datum object(std::string_view text) { return value_of(read(*plain, text)); }

  Arena arena;
  std::unique_ptr<Converter> json = value_of(converter("JsonConverter"));
  std::unique_ptr<Converter> plain = value_of(converter("JsonConverter", {{"schemas.enable", "false"}}));
};

constexpr std::string_view kEveryType = R"({"type":"struct","name":"shop.Order","fields":[
  {"field":"small","type":"int8"}, {"field":"real","type":"float","optional":true},
  {"field":"price","type":"bytes","name":"org.apache.kafka.connect.data.Decimal","version":1,"parameters":{"scale":"2"}},
  {"field":"day","type":"int32","name":"org.apache.kafka.connect.data.Date","version":1,"optional":true},
  {"field":"time","type":"int32","name":"org.apache.kafka.connect.data.Time","version":1},
  {"field":"at","type":"int64","name":"org.apache.kafka.connect.data.Timestamp","version":1},
  {"field":"raw","type":"bytes","default":"AP8="}, {"field":"count","type":"int32","optional":true,"default":3},
  {"field":"by_id","type":"map","keys":{"type":"int32"},"values":{"type":"string"}},
  {"field":"by_name","type":"map","keys":{"type":"string"},"values":{"type":"int16"}},
  {"field":"lines","type":"array","items":{"type":"struct","fields":[{"field":"ok","type":"boolean"}]}}]})";
constexpr std::string_view kEveryValue =
    R"({"small":-128,"real":null,"price":"BNI=","day":-1,"time":1001,"at":-1,"raw":"AQ==","count":null,)"
    R"("by_id":[[1,"a"]],"by_name":{"b":2},"lines":[{"ok":true}]})";

TEST_CASE_METHOD(ConverterRig, "a change event is recognized by its fields, whatever its schema is called") {
  using enum ChangeEvent::Operation;
  using enum ChangeEvent::Among;
  const auto operation = [](Datum value, ChangeEvent::Among among) {
    const std::optional<ChangeEvent> event = value_of(ChangeEvent::of(value, among));
    return event ? std::optional(event->operation) : std::nullopt;
  };
  const Datum renamed =
      envelope(R"({"type":"struct","name":"KsqlDataSourceSchema","fields":[{"field":"op","type":"string"},
      {"field":"source","type":"struct","fields":[{"field":"connector","type":"string"}]},
      {"field":"before","type":"struct","optional":true,"fields":[{"field":"id","type":"int32"}]}]})",
               R"({"op":"d","source":{"connector":"mysql"},"before":{"id":1}})");
  for (const ChangeEvent::Among among : {any_rows, changes}) {
    CHECK(operation(renamed, among) == remove);
    CHECK(operation(object(written(*plain, renamed)), among) == remove);
    CHECK(operation(object(R"({"op":"t","source":{"connector":"mysql"}})"), among) == truncate);
    CHECK(operation(object(R"({"op":"merge","source":{"connector":"mysql"},"after":{}})"), among) == unknown);
    for (const char* row : {R"({"op":"d","source":{"ip":"::1"}})", R"({"id":1,"op":"d","before":{}})", "[]"})
      CHECK(!operation(object(row), among));
    const Datum without_images = object(R"({"id":1,"op":"d","source":{"connector":"usb-c"}})");
    CHECK(ChangeEvent::of(without_images, among).code() == ErrorCode::invalid_record);
  }
  // The row of a ledger must not empty its table, and an event must not be stored as a row.
  for (const std::string source : {"null", R"("web")", R"({"app":"web"})"}) {
    const std::string fields = R"("op":"T","before":{"sum":1},"after":{"sum":2},"source":)" + source;
    const Datum bare = object("{" + fields + "}"), with_id = object(R"({"id":1,)" + fields + "}");
    CHECK(ChangeEvent::of(bare, any_rows).code() == ErrorCode::invalid_record);
    CHECK(operation(bare, changes) == truncate);
    CHECK(!operation(with_id, any_rows));
    CHECK(ChangeEvent::of(with_id, changes).code() == ErrorCode::invalid_record);
  }
}

TEST_CASE_METHOD(ConverterRig, "a key gets its unit from its row, and from another row only with a doubt") {
  const Datum typed = envelope(R"({"type":"struct","fields":[
      {"field":"at","type":"int64","name":"io.debezium.time.MicroTime"}]})",
                               R"({"at":7})");
  const auto key_of = [](int64_t number) { return Member{"at", {nullptr, Value::integer(number)}}; };
  using enum KeyTypes::Source;
  const client::TopicPartition first{"t", 0};
  KeyTypes types;
  CHECK(types.restore(first, key_of(8), typed, false).source == none);  // a transform has changed the key
  CHECK(types.restore(first, key_of(7), typed, false).datum.schema == typed.schema->fields[0].schema);
  CHECK(types.restore(first, key_of(7), {}, true).source == other_row);  // the number can be equal by chance
  CHECK(types.restore(first, key_of(7), typed, true).source == row);
  CHECK(types.restore(first, key_of(7), {}, true).source == row);
  CHECK(types.restore(first, key_of(8), {}, true).source == other_row);
  CHECK(types.restore({"t", 1}, key_of(7), {}, true).source == other_row);
  CHECK(types.restore({"s", 0}, key_of(7), {}, true).source == none);
}

TEST_CASE_METHOD(ConverterRig, "the unit of a time survives each format of the registry") {
  const auto imported = [&](Format format, const std::string& text) {
    const auto parsed = value_of(serde::parse_schema(format, text));
    return value_of(import_schema(format, *value_of(parsed->model()), {}, context.schemas()));
  };
  const auto is_micros = [](const Schema* field, TimeType::Kind kind) {
    const std::optional<TimeType> time = field_time_type(*field);
    return time && time->kind == kind && time->per_second == 1'000'000;
  };
  const Datum row = envelope(R"({"type":"struct","name":"Row","fields":[
      {"field":"at","type":"int64","optional":true,"name":"io.debezium.time.MicroTimestamp"},
      {"field":"times","type":"array","items":{"type":"int64","name":"io.debezium.time.MicroTime"}}]})",
                             R"({"at":1,"times":[]})");
  const SchemaStyle style{.wrapper_for_nullables = GENERATE(false, true)};
  for (const Format format : {Format::avro, Format::protobuf, Format::json_schema}) {
    const std::string text = value_of(export_schema(format, *row.schema, style));
    INFO(text);
    const Schema* back = imported(format, text);
    CHECK(is_micros(back->fields[0].schema, TimeType::Kind::local_timestamp));
    CHECK(is_micros(required(*back->fields[1].schema).element, TimeType::Kind::time_of_day));
  }
  CHECK(value_of(export_schema(Format::protobuf, *row.schema, {.connect_meta_data = false}))
            .find("field_meta") == std::string::npos);
  CHECK(is_micros(imported(Format::json_schema, R"({"type":"integer","logicalType":"timestamp-micros"})"),
                  TimeType::Kind::instant));
  CHECK(is_micros(imported(Format::avro, R"({"type":"long","logicalType":"timestamp-micros",
      "connect.name":"io.debezium.time.MicroTimestamp"})"),
                  TimeType::Kind::local_timestamp));
}

TEST_CASE_METHOD(ConverterRig, "the outbox router does not take the days of a date for milliseconds") {
  const auto routed = [&](std::string_view type) {
    const std::string row =
        fmt::format(R"("type":"struct","optional":true,"fields":[{{"field":"id","type":"string"}},
        {{"field":"aggregatetype","type":"string"}}, {{"field":"aggregateid","type":"string"}},
        {{"field":"payload","type":"string"}}, {{"field":"at",{}}}])",
                    type);
    const std::string schema = fmt::format(R"({{"type":"struct","name":"outbox.Envelope","fields":[
        {{"field":"op","type":"string"}}, {{"field":"before",{0}}}, {{"field":"after",{0}}}]}})",
                                           row);
    const Datum event = envelope(
        schema,
        R"({"op":"c","after":{"id":"1","aggregatetype":"a","aggregateid":"1","payload":"p","at":18262}})");
    return after("EventRouter", {{"table.field.event.timestamp", "at"}}, event);
  };
  CHECK(routed(R"("type":"int64","name":"io.debezium.time.Timestamp")") == R"("p")");
  CHECK(routed(R"("type":"int32","name":"io.debezium.time.Date")").contains("no timestamp"));
}

TEST_CASE_METHOD(ConverterRig, "Confluent's transforms drop parts and records, and choose the topic") {
  const Datum order = object(R"({"to":"north","in":{"a b":"south"},"no":null,"list":[]})");
  const Header headers[] = {{"to", {nullptr, Value::string("first")}},
                            {"to", {nullptr, Value::string("last")}}};
  const auto topic = [&](std::string_view name, Values settings, Datum value) -> std::string {
    auto made = transform(name, std::move(settings));
    if (!made) return "refused";
    Record record{.topic = "t", .key = {nullptr, Value::string("key")}, .value = value, .headers = headers};
    const Result<bool> kept = (*made)->apply(record, arena);
    return !kept ? "invalid" : *kept ? std::string(record.topic) : "dropped";
  };
  CHECK(topic("ExtractTopic$Key", {}, order) == "key");
  CHECK(topic("ExtractTopic$Header", {{"field", "to"}}, order) == "last");
  CHECK(topic("ExtractTopic$Header", {}, order) == "refused");
  CHECK(topic("ExtractTopic$Value", {{"field", "to"}}, order) == "north");
  CHECK(topic("ExtractTopic$Value", {{"field", "no"}}, order) == "invalid");
  CHECK(topic("ExtractTopic$Value", {{"field", "no"}, {"skip.missing.or.null", "true"}}, order) == "t");
  CHECK(topic("ExtractTopic$Value", {{"field", "list"}, {"skip.missing.or.null", "true"}}, order) ==
        "invalid");
  for (const char* path : {"$.in['a b']", R"($["in"]["a b"])"})
    CHECK(topic("ExtractTopic$Value", {{"field", path}, {"field.format", "JSON_PATH"}}, order) == "south");
  CHECK(topic("ExtractTopic$Value", {{"field", "$..to"}, {"field.format", "JSON_PATH"}}, order) == "refused");

  CHECK(topic("TombstoneHandler", {}, order) == "t");
  CHECK(topic("TombstoneHandler", {}, {}) == "dropped");
  CHECK(topic("TombstoneHandler", {{"behavior", "fail"}}, {}) == "invalid");

  for (const char* condition : {"$.in[?(@['a b'] == 'south')]", "$.[?(@.to)]", "$.in['a b']"})
    CHECK(topic("Filter$Value", {{"filter.condition", condition}, {"filter.type", "exclude"}}, order) ==
          "dropped");

  const Datum number = envelope(R"({"type":"int32"})", "1");
  CHECK(after("Drop$Value", {}, number) == "(null)");
  CHECK(topic("Drop$Value", {{"schema.behavior", "validate"}}, number) == "invalid");
  Record record{.topic = "t", .key = number, .value = number};
  REQUIRE(value_of(
      value_of(transform("Drop$Key", {{"schema.behavior", "force_optional"}}))->apply(record, arena)));
  CHECK((record.key.value.is_null() && record.key.schema->nullable() && record.value.value == number.value));
}

TEST_CASE_METHOD(ConverterRig, "a filter compares fields with constants, and refuses the rest of JsonPath") {
  const auto verdict = [&](std::string_view condition, Datum datum,
                           std::string missing = "fail") -> std::string {
    auto filter = transform("Filter$Value", {{"filter.condition", fmt::format("$[?({})]", condition)},
                                             {"filter.type", "include"},
                                             {"missing.or.null.behavior", missing}});
    if (!filter) return "refused";
    Record record{.topic = "t", .value = datum};
    const Result<bool> kept = (*filter)->apply(record, arena);
    return !kept ? "invalid" : *kept ? "kept" : "dropped";
  };
  const Datum plan = object(R"({"n":9007199254740993,"r":0.1,"s":"a/b'","no":null,"in":{"a b":true}})");
  const std::pair<std::string, std::vector<std::string>> cases[] = {
      {"kept",
       {"@.r in [1,0.1]", "@.s nin ['a', 'b']", "@.n > 9007199254740992", "@.r==0.1", "@.r <= 0.1",
        R"(@.s == 'a/b\'')", R"(@.s =~ /A\/.*/i)", "@.no == null", "@.in['a b'] != false", "@.s",
        "@.r > 1 && @.r > 2 || @.s < \"b\""}},
      {"dropped",
       {"@.r in [1, 2]", "@.r nin [1, 0.1]", "@.r < 0.1", "@.s =~ /a/", "@.no", "@.no < 1", "@.s == null",
        "@.r > 1 && (@.r > 2 || @.s)"}},
      {"invalid", {"@.absent == 1", "@.s > 1", "@.n =~ /9.*/", "@.s.x"}},
      {"refused",
       {"", "@", "@..s", "@.*", "@.s[0]", "@.s in []", "@.n == @.r", "@.s == 'a", "@.s =~ /(/",
        "@.s.length() > 1", std::string(50, '(') + "@.s" + std::string(50, ')')}}};
  for (const auto& [expected, conditions] : cases) {
    for (const std::string& condition : conditions) {
      INFO(condition);
      CHECK(verdict(condition, plan) == expected);
    }
  }
  CHECK(verdict("@.price == 12.34 && @.small < 0", envelope(kEveryType, kEveryValue)) == "kept");
  CHECK(verdict("@.s", {}, "include") == "kept");
  CHECK(verdict("@.absent", plan, "exclude") == "dropped");
}

TEST_CASE_METHOD(ConverterRig, "the transforms of other collections rename topics and move times") {
  const auto changed = [&](std::string_view name, Values settings, Record record) {
    return value_of(transform(name, std::move(settings)))->apply(record, arena).ok()
               ? record
               : Record{.topic = "invalid"};
  };
  const auto cased = [&](const char* from, const char* to, std::string_view topic) {
    return changed("ChangeTopicCase", {{"from", from}, {"to", to}}, {.topic = topic}).topic;
  };
  CHECK(cased("LOWER_HYPHEN", "UPPER_CAMEL", "new-orders-2") == "NewOrders2");
  CHECK(cased("UPPER_CAMEL", "UPPER_UNDERSCORE", "NewOrders") == "NEW_ORDERS");
  CHECK(cased("UPPER_UNDERSCORE", "LOWER_CAMEL", "NEW_ORDERS") == "newOrders");
  CHECK(cased("LOWER_UNDERSCORE", "LOWER_HYPHEN", "_a__b_") == "-a--b-");

  const Record record{.topic = "t",
                      .value = object(R"({"no":null,"iso":"2026-03-01","own":"2/3/2026","ms":86400000})")};
  const auto routed = [&](const char* keys, const char* format = "") {
    return changed("MessageTimestampRouter",
                   {{"message.timestamp.keys", keys}, {"message.timestamp.format", format}}, record)
        .topic;
  };
  CHECK(routed("absent,no,iso,ms") == "t-2026.03.01");
  CHECK(routed("own", "d/M/yyyy") == "t-2026.03.02");
  CHECK(routed("ms") == "t-1970.01.02");
  CHECK(routed("own") == "invalid");
  CHECK(changed("ExtractTimestamp$Value", {{"field.name", "ms"}}, record).timestamp_ms == 86'400'000);
  CHECK(changed("ExtractTimestamp$Value", {{"field.name", "iso"}}, record).topic == "invalid");

  const Datum typed =
      envelope(R"({"type":"struct","fields":[{"field":"a","type":"string"}]})", R"({"a":"x"})");
  for (const Datum datum : {typed, object(R"({"a":"x"})")})
    CHECK(after("TimestampNowField$Value", {{"fields", "b,a"}}, datum) ==
          R"({"a":1700000000000,"b":1700000000000})");
}

TEST_CASE_METHOD(ConverterRig, "names that transforms multiply have a limit") {
  for (const auto& router :
       {value_of(transform("RegexRouter", {{"regex", ".*"}, {"replacement", "$0$0"}})),
        value_of(transform("TimestampRouter", {{"topic.format", "${topic}${topic}"}}))}) {
    Record record{.topic = "t", .timestamp_ms = 0};
    for (int i = 0; i < 12; ++i) REQUIRE(router->apply(record, arena).ok());
    CHECK(router->apply(record, arena).code() == ErrorCode::invalid_record);
  }
  std::string leaves;
  for (int i = 0; i < 200; ++i)
    leaves += fmt::format(R"({}{{"field":"f{}","type":"int8"}})", i > 0 ? "," : "", i);
  const Datum nested = envelope(
      fmt::format(
          R"({{"type":"struct","fields":[{{"field":"{}","type":"struct","optional":true,"fields":[{}]}}]}})",
          std::string(100'000, 'n'), leaves),
      "{}");
  CHECK(after("Flatten$Value", {}, nested).substr(0, 100) == "the flattened names are too long");
}

TEST_CASE_METHOD(ConverterRig, "a schema that repeats a large type is not written out") {
  const Schema* schema = context.schemas().add({.type = Type::int8, .doc = std::string(1 << 20, 'd')});
  for (int level = 0; level < 5; ++level)
    schema = context.schemas().add(
        {.type = Type::record, .fields = {{.name = "a", .schema = schema}, {.name = "b", .schema = schema}}});
  std::string text;
  CHECK(append_json_schema(*schema, {}, text).code() == ErrorCode::invalid_record);
}

TEST_CASE_METHOD(ConverterRig, "a struct with every type passes through each format of the registry") {
  const Datum datum = envelope(kEveryType, kEveryValue);
  const bool wrapped = GENERATE(false, true);
  const SchemaStyle style{.optional_for_nullables = !wrapped, .wrapper_for_nullables = wrapped};
  for (const Format format : {Format::avro, Format::protobuf, Format::json_schema}) {
    const std::string text = value_of(export_schema(format, *datum.schema, style));
    INFO(text);
    const auto parsed = value_of(serde::parse_schema(format, text));
    const Schema& model = *value_of(parsed->model());
    Datum back{value_of(import_schema(format, model, style, context.schemas()))};
    Bytes data;
    std::string document;
    if (format == Format::json_schema) {
      REQUIRE(append_json_value(datum.schema, datum.value, {.json_schema = true}, document).ok());
      back = value_of(value_of(JsonReader::make(model, *back.schema, false)).read(as_bytes(document), arena));
    } else {
      const Value foreign =
          value_of(value_of(Mapping::compile(*datum.schema, model)).apply(datum.value, arena));
      REQUIRE(value_of(parsed->encoder())->encode(foreign, data).ok());
      const Value decoded = value_of(value_of(parsed->decoder())->decode(data, arena));
      back.value = value_of(value_of(Mapping::compile(model, *back.schema)).apply(decoded, arena));
    }
    CHECK(written(*plain, back) == kEveryValue);
    CHECK(required(*back.schema->fields[0].schema).type == Type::int8);
    // Protobuf makes all fields optional and has no defaults.
    if (format != Format::protobuf) CHECK(written(*json, back) == written(*json, datum));
  }
}

TEST_CASE_METHOD(ConverterRig, "an Avro schema has the annotations of Confluent's converter") {
  const Datum datum =
      envelope(R"({"type":"struct","fields":[{"field":"a b","type":"int16","optional":true,"default":1},
    {"field":"d","type":"bytes","name":"org.apache.kafka.connect.data.Decimal","version":1,"parameters":{"scale":"2"}}]})",
               R"({"d":1})");
  const std::string text =
      value_of(export_schema(Format::avro, *datum.schema, {.scrub_invalid_names = true}));
  CHECK(
      value_of(serde::parse_schema(Format::avro, text))->canonical_text() ==
      R"({"type":"record","name":"ConnectDefault","namespace":"io.confluent.connect.avro","fields":[)"
      R"({"name":"a_b","type":[{"type":"int","connect.default":1,"connect.type":"int16"},"null"],"default":1},)"
      R"({"name":"d","type":{"type":"bytes","scale":2,"precision":64,"connect.version":1,"connect.parameters":)"
      R"({"scale":"2"},"connect.name":"org.apache.kafka.connect.data.Decimal","logicalType":"decimal"}}]})");
  CHECK(!export_schema(Format::protobuf, *datum.schema, {}).ok());
}

TEST_CASE_METHOD(ConverterRig, "a recursive type becomes JSON text where it repeats") {
  const auto parsed = value_of(serde::parse_schema(
      Format::avro,
      R"({"type":"record","name":"N","fields":[{"name":"n","type":"int"},{"name":"next","type":["null","N"]}]})"));
  const Schema& model = *value_of(parsed->model());
  const Schema* schema = value_of(import_schema(Format::avro, model, {}, context.schemas()));
  const Value list = arena.record({Value::integer(1), arena.record({Value::integer(2), Value()})});
  CHECK(written(*plain, {schema, value_of(value_of(Mapping::compile(model, *schema)).apply(list, arena))}) ==
        R"({"n":1,"next":"{\"n\":2,\"next\":null}"})");
}

TEST_CASE_METHOD(ConverterRig, "a schema whose shared types multiply is refused") {
  std::string text = R"("int")";
  for (int i = 0; i < 40; ++i) {
    text = fmt::format(
        R"({{"type":"record","name":"R{}","fields":[{{"name":"a","type":{}}},{{"name":"b","type":"{}"}}]}})",
        i, text, i == 0 ? "int" : fmt::format("R{}", i - 1));
  }
  const auto parsed = value_of(serde::parse_schema(Format::avro, text));
  CHECK(import_schema(Format::avro, *value_of(parsed->model()), {}, context.schemas()).code() ==
        ErrorCode::invalid_record);
}

TEST_CASE_METHOD(ConverterRig, "a damaged envelope is an error or a datum that can be written") {
  const std::string good = written(*json, envelope(kEveryType, kEveryValue));
  std::mt19937 random(1);
  for (int i = 0; i < 500; ++i) {
    std::string text = good;
    const size_t at = i % 2 == 0 ? random() % text.size() : text.size() - 1 - random() % kEveryValue.size();
    text.replace(at, random() % 3, 1, R"({}[]",:\0n-)"[random() % 11]);
    INFO(text);
    const Result<Datum> datum = read(*json, text);
    datum ? void(written(*json, *datum)) : [&] { CHECK(datum.code() == ErrorCode::invalid_record); }();
  }
}

TEST_CASE_METHOD(ConverterRig, "a member of a schema that is repeated in another spelling does no harm") {
  const Datum datum = envelope(R"({"type":"array","items":[1],"it\u0065ms":{"type":"int8"}})", "[1]");
  CHECK(written(*plain, datum) == "[1]");
}

TEST_CASE_METHOD(ConverterRig, "null stays null unless replace.null.with.default is set") {
  const Datum datum =
      envelope(R"({"type":"struct","fields":[{"field":"n","type":"int32","optional":true,"default":3}]})",
               R"({"n":null})");
  CHECK(written(*plain, datum) == R"({"n":null})");
  for (const char* name : {"Flatten$Value", "ReplaceField$Value"}) {
    CHECK(after(name, {}, datum) == R"({"n":null})");
    CHECK(after(name, {{"replace.null.with.default", "true"}}, datum) == R"({"n":3})");
  }
}

TEST_CASE_METHOD(ConverterRig, "the default header converter changes no bytes") {
  const auto header = make_default_header_converter(context);
  for (const std::string_view text : {"01234", "12", "\xff\xfe"}) {
    const Datum datum = value_of(read(*header, text));
    CHECK(datum.value.kind() == (text[0] == '\xff' ? Kind::bytes : Kind::string));
    CHECK(written(*header, datum) == text);
  }
  CHECK(written(*header, {context.schemas().timestamp(), Value::integer(0)}) == "1970-01-01T00:00:00.000Z");
}

TEST_CASE_METHOD(ConverterRig, "a hidden field does not leak by an old key or a repeated name") {
  const Datum datum = object(R"({"note":"a","id":1,"note":"b"})");
  CHECK(after("ReplaceField$Value", {{"blacklist", "note"}}, datum) == R"({"id":1})");
  CHECK(after("ReplaceField$Value", {{"whitelist", "id"}}, datum) == R"({"id":1})");
  CHECK(after("MaskField$Value", {{"fields", "note"}}, datum) == R"({"note":"","id":1})");
}

TEST_CASE_METHOD(ConverterRig, "wrong settings are refused with their key") {
  const auto key_of = [](auto result) {
    return result ? "" : result.error().message.substr(0, result.error().message.find(':'));
  };
  CHECK(key_of(transform("InsertField$Value", {{"static.field", "a"}})) == "static.value");
  CHECK(key_of(transform("RegexRouter", {{"regex", "(a)"}, {"replacement", "$2"}})) == "replacement");
  CHECK(key_of(transform("RegexRouter", {{"regex", "(?!a).*"}, {"replacement", "b"}})) == "regex");
  CHECK(key_of(converter("JsonConverter", {{"schema.content", "{}"}})) == "schema.content");
  CHECK(key_of(converter("AvroConverter", {{"schema.registry.url", "registry:8081"}})) ==
        "schema.registry.url");
  CHECK(key_of(converter("AvroConverter",
                         {{"schema.registry.url", "https://r"}, {"schema.registry.ssl.trust", "x"}})) ==
        "schema.registry.ssl.trust");
}

}  // namespace
}  // namespace millrace::connect::converters
