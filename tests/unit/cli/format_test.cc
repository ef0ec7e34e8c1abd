// What the tool reads and prints, without a broker.
#include "cli/arguments.h"
#include "cli/completion.h"
#include "cli/exit_codes.h"
#include "cli/output/json.h"
#include "cli/output/table.h"
#include "cli/output/terminal.h"
#include "cli/records/produce_command.h"
#include "cli/records/record_format.h"
#include "support/catch.h"

namespace millrace::cli {
namespace {

constexpr int64_t kNow = 1'700'000'000'000;

Result<client::ProducerRecord> read_back(std::string_view line) {
  registry::JsonLine object;
  TRY(object.parse(line));
  return registry::JsonLineReader().read(object);
}

client::ConsumedRecord sample_record() {
  client::ConsumedRecord r;
  r.topic = "t";
  r.partition = 3;
  r.offset = 42;
  r.timestamp_ms = kNow;
  r.key = to_bytes(std::string_view("k"));
  r.value = to_bytes(std::string_view("value"));
  r.headers = {{"a", to_bytes(std::string_view("1"))}, {"b", std::nullopt}};
  return r;
}

std::string formatted(const char* format, const client::ConsumedRecord& record) {
  const auto f = RecordFormat::parse(format);
  REQUIRE(f.ok());
  std::string out;
  f->append(out, record);
  return out;
}

TEST_CASE("format strings") {
  client::ConsumedRecord r = sample_record();
  CHECK(formatted("%t %p %o %k %s %h %T %K %S %%\\n", r) == "t 3 42 k value a=1,b= 1700000000000 1 5 %\n");
  CHECK(formatted("\\t\\r\\\\\\x41\\0", r) == std::string("\t\r\\A\0", 5));
  CHECK(formatted("", r).empty());
  CHECK(formatted("plain", r) == "plain");
  r.key.reset();
  r.value.reset();
  r.headers.clear();
  CHECK(formatted("[%k|%s|%h|%K|%S]", r) == "[|||-1|-1]");
  r.value = Bytes{};
  CHECK(formatted("%S", r) == "0");
  for (const char* bad : {"%", "%q", "\\", "\\z", "\\x", "\\x4", "\\x4g", "abc%"}) {
    CAPTURE(bad);
    CHECK(RecordFormat::parse(bad).code() == ErrorCode::invalid_argument);
  }
  CHECK(RecordFormat::parse("ab%q").error().message.contains("character 3"));
}

TEST_CASE("records as JSON") {
  client::ConsumedRecord r = sample_record();
  CHECK(
      record_json(r) ==
      R"({"topic":"t","partition":3,"offset":42,"timestamp_ms":1700000000000,"timestamp_type":"create_time",)"
      R"("key":"k","value":"value","headers":[{"key":"a","value":"1"},{"key":"b","value":null}]})"
      "\n");
  r.value = Bytes{0xff, 0x00};
  const Json j = Json::parse(record_json(r));
  CHECK(j["value"] == "/wA=");
  CHECK(j["value_encoding"] == "base64");
  CHECK_FALSE(j.contains("key_encoding"));
  r.key.reset();
  CHECK(Json::parse(record_json(r))["key"].is_null());
  r.headers = {{"\xff", Bytes()}};  // Millrace's broker refuses such a name, but another may have stored it
  CHECK(read_back(record_json(r))->headers == r.headers);
  r.value = to_bytes("null");
  CHECK(read_back(record_json(r, {.value = true}))->value == r.value);
}

TEST_CASE("a number in a JSON line keeps its digits") {
  client::ConsumedRecord r;
  r.value =
      to_bytes(GENERATE("1.123456789012345678", R"({"id":12345678901234567890123,"a":[1e-400,1.50,-0.0]})"));
  const std::string line = record_json(r, {.value = true});
  CHECK(line.contains(as_text(*r.value)));
  CHECK(read_back(line)->value == r.value);
}

TEST_CASE("a JSON line can be spelled in any way") {
  const auto record =
      read_back(R"( { "value" : "old", "k\u0065y": "\u00e9\/\n\"", "partition": 7, "value": {"a": [1, "x"]},)"
                R"( "headers": [ {"value": "/wA=", "value_encoding": "base64", "key": "h"} ] } )");
  REQUIRE(record.ok());
  CHECK(as_text(*record->key) == "é/\n\"");
  CHECK(as_text(*record->value) == R"({"a":[1,"x"]})");
  CHECK(record->partition == 7);
  CHECK(record->headers == RecordHeaders{{"h", Bytes{0xff, 0}}});
  for (const char* bad :
       {"", "7", R"(["value"])", "{}", R"({"value":1)", R"({"value":1,"kay":2})",
        R"({"value":1,"partition":1.0})", R"({"value":1,"partition":-2})", R"({"value":1,"headers":{}})",
        R"({"value":1,"headers":[1]})", R"({"value":1,"value_encoding":null})",
        R"({"value":1,"value_encoding":"base64"})", R"({"value":1,"inexact":true})"}) {
    CAPTURE(bad);
    CHECK(read_back(bad).code() == ErrorCode::invalid_argument);
  }
}

TEST_CASE("an Avro value is inexact only if its JSON has lost something") {
  const auto survives = [](std::string_view type, const Bytes& data) {
    const serde::ParsedSchemaPtr schema = serde::parse_schema(serde::Format::avro, type).value();
    std::string json;
    REQUIRE(schema->to_json(data, json).ok());
    return registry::survives_json({schema, {}, data}, serde::RecordPart::value, json);
  };
  CHECK(survives(R"("string")", {6, 0xef, 0xbf, 0xbd}));  // U+FFFD itself
  CHECK(survives(R"("string")", {6, 'N', 'a', 'N'}));
  CHECK_FALSE(survives(R"("string")", {2, 0xff}));
  CHECK(survives(R"("double")", {0, 0, 0, 0, 0, 0, 0xf8, 0x7f}));
  CHECK_FALSE(survives(R"("double")", {1, 0, 0, 0, 0, 0, 0xf8, 0x7f}));
  CHECK(survives(R"({"type":"map","values":"int"})", {4, 2, 'a', 2, 2, 'b', 4, 0}));
  CHECK_FALSE(survives(R"({"type":"map","values":"int"})", {4, 2, 'a', 2, 2, 'a', 4, 0}));
}

TEST_CASE("tables") {
  Table t({{"name", "NAME"}, {"count", "COUNT"}, {"on", "ON"}});
  t.add({std::string("a"), int64_t{5}, true});
  t.add({std::string("lönger"), int64_t{12345}, false});
  t.add({std::string("x\x1b[2J"), {}, {}});
  CHECK(t.text() ==
        "NAME      COUNT  ON\n"
        "a             5  yes\n"
        "lönger    12345  no\n"
        "x\\x1b[2J      -  -\n");
  const Json j = Json::parse(t.json());
  CHECK(j[0]["count"] == 5);
  CHECK(j[0]["on"] == true);
  CHECK(j[2]["count"].is_null());
  CHECK(j[2]["name"] == "x\x1b[2J");
  CHECK(t.json().find("\"name\"") < t.json().find("\"count\""));
  CHECK(Table(std::vector<Column>{{"a", "A"}}).text() == "A\n");
  CHECK(Table(std::vector<Column>{{"a", "A"}}).json() == "[]\n");
}

TEST_CASE("offsets as people write them") {
  using Kind = OffsetSpec::Kind;
  CHECK(*parse_offset_spec("beginning", kNow) == OffsetSpec{Kind::beginning, 0});
  CHECK(*parse_offset_spec("end", kNow) == OffsetSpec{Kind::end, 0});
  CHECK(*parse_offset_spec("0", kNow) == OffsetSpec{Kind::offset, 0});
  CHECK(*parse_offset_spec("9223372036854775807", kNow) == OffsetSpec{Kind::offset, INT64_MAX});
  CHECK(*parse_offset_spec("-7", kNow) == OffsetSpec{Kind::before_end, 7});
  CHECK(*parse_offset_spec("@1700000000123", kNow) == OffsetSpec{Kind::timestamp, 1'700'000'000'123});
  CHECK(*parse_offset_spec("@-15m", kNow) == OffsetSpec{Kind::timestamp, kNow - 900'000});
  for (const char* bad :
       {"", "x", "1x", "--1", "9223372036854775808", "-9223372036854775808", "@", "@x", "1.5", " 1"}) {
    CAPTURE(bad);
    CHECK(parse_offset_spec(bad, kNow).code() == ErrorCode::invalid_argument);
  }
}

TEST_CASE("times as people write them") {
  CHECK(*parse_time("2023-11-14", 0) == 1'699'920'000'000);
  CHECK(*parse_time("2023-11-14T22:13:20Z", 0) == kNow);
  CHECK(*parse_time("2023-11-14T22:13:20", 0) == kNow);
  CHECK(*parse_time("2023-11-14 22:13", 0) == kNow - 20'000);
  CHECK(*parse_time("2023-11-14T22:13:20.123Z", 0) == kNow + 123);
  CHECK(*parse_time("2023-11-14T22:13:20.1Z", 0) == kNow + 100);
  CHECK(*parse_time("2023-11-14T22:13:20.123456Z", 0) == kNow + 123);
  CHECK(*parse_time("2023-11-15T00:13:20+02:00", 0) == kNow);
  CHECK(*parse_time("2024-02-29", 0) == 1'709'164'800'000);
  CHECK(*parse_time("-2d", kNow) == kNow - 172'800'000);
  CHECK(*parse_time("0", kNow) == 0);
  for (const char* bad : {"", "2023", "2023-13-01", "2023-02-29", "2023-11-14T", "2023-11-14T25:00",
                          "2023-11-14T22:13:61", "2023-11-14T22:13:20.Z", "2023-11-14T22:13:20+2",
                          "2023-11-14x", "-", "-m", "-5", "-5y", "--5m", "-99999999999d", "soon"}) {
    CAPTURE(bad);
    CHECK(parse_time(bad, kNow).code() == ErrorCode::invalid_argument);
  }
  CHECK(utc_time(kNow + 7) == "2023-11-14T22:13:20.007Z");
  CHECK(utc_time(-1) == "-");
}

TEST_CASE("pairs and lists of partitions") {
  CHECK(*parse_pair("a=b=c") == std::pair<std::string, std::string>("a", "b=c"));
  CHECK(parse_pair("a=")->second.empty());
  CHECK(parse_pair("=b").code() == ErrorCode::invalid_argument);
  CHECK(parse_pair("ab").code() == ErrorCode::invalid_argument);
  CHECK(!parse_pair("password:secret").error().message.contains("secret"));
  CHECK(*parse_partitions("0,3,5-7") == std::vector<int32_t>{0, 3, 5, 6, 7});
  for (const char* bad : {"", ",", "a", "1-", "-1", "7-5", "1,,2", "0-2147483648", "0-99999999"}) {
    CAPTURE(bad);
    CHECK(parse_partitions(bad).code() == ErrorCode::invalid_argument);
  }
  CHECK(parse_topic_partitions("t")->second.empty());
  CHECK(parse_topic_partitions("t:1,2")->second == std::vector<int32_t>{1, 2});
  CHECK(parse_topic_partitions(":1").code() == ErrorCode::invalid_argument);
  CHECK(parse_topic_partitions("t:").code() == ErrorCode::invalid_argument);
  CHECK(parse_topic_partitions("").code() == ErrorCode::invalid_argument);
}

TEST_CASE("lines become records") {
  JsonInput json;
  Produce o;
  o.topic = "t";
  CHECK(as_text(*record_of_line(o, "a:b", json)->value) == "a:b");
  CHECK_FALSE(record_of_line(o, "a:b", json)->key.has_value());
  o.key_separator = "::";
  CHECK(as_text(*record_of_line(o, "a::b::c", json)->key) == "a");
  CHECK(as_text(*record_of_line(o, "a::b::c", json)->value) == "b::c");
  CHECK(record_of_line(o, "::", json)->value->empty());
  CHECK(record_of_line(o, "a:b", json).code() == ErrorCode::invalid_argument);
  o.tombstone = true;
  CHECK(as_text(*record_of_line(o, "a:b", json)->key) == "a:b");
  CHECK_FALSE(record_of_line(o, "a::b", json)->value.has_value());
  Produce keyed;
  keyed.topic = "t";
  keyed.has_key = true;
  keyed.key = "K";
  keyed.headers = {"h=1"};
  keyed.partition = 4;
  const auto r = record_of_line(keyed, "v", json);
  CHECK(as_text(*r->key) == "K");
  CHECK(r->partition == 4);
  CHECK(r->headers.size() == 1);
}

TEST_CASE("text that may be shown") {
  CHECK(printable("a\nb\x7f") == "a\\x0ab\\x7f");
  CHECK(printable("\xc2\x85, \xc2\xa7") ==
        "\\xc2\\x85, \xc2\xa7");  // U+0085 is a control character, U+00A7 is not
}

TEST_CASE("errors have exit codes and advice") {
  const std::pair<ErrorCode, ExitCode> known[] = {
      {ErrorCode::closed, ExitCode::unreachable},
      {ErrorCode::timed_out, ExitCode::unreachable},
      {ErrorCode::unknown_topic_or_partition, ExitCode::not_found},
      {ErrorCode::group_id_not_found, ExitCode::not_found},
      {ErrorCode::not_found, ExitCode::not_found},
      {ErrorCode::topic_already_exists, ExitCode::refused},
      {ErrorCode::unknown_server_error, ExitCode::refused},
      {ErrorCode::invalid_argument, ExitCode::usage},
      {ErrorCode::cancelled, ExitCode::interrupted},
      {ErrorCode::io_error, ExitCode::failed},
      {ErrorCode::corrupt, ExitCode::failed},
      {ErrorCode::none, ExitCode::ok}};
  for (const auto& [code, exit_code] : known) {
    CAPTURE(error_name(code));
    CHECK(exit_code_of(Error(code)) == exit_code);
  }
  CHECK(advice(Error(ErrorCode::closed)).contains("MILLRACE_BOOTSTRAP"));
  for (const ExitCode c : {ExitCode::ok, ExitCode::failed, ExitCode::usage, ExitCode::unreachable,
                           ExitCode::not_found, ExitCode::refused, ExitCode::interrupted}) {
    CHECK(std::string_view(kExitCodesHelp).contains(std::to_string(static_cast<int>(c)) + " "));
  }
}

TEST_CASE("completion scripts know the tree") {
  CommandTree root{"millrace",
                   "",
                   {"--help"},
                   {{"topic", "It's topics", {"-h"}, {{"create", "Make", {"--config", "-c"}, {}}}},
                    {"dump", "Files", {"--records"}, {}}}};
  const auto bash = completion_script(root, "bash");
  REQUIRE(bash.ok());
  CHECK(bash->contains("\"topic create\") words=\"--config -c\""));
  CHECK(bash->contains("complete -o default -F _millrace_complete millrace"));
  const auto fish = completion_script(root, "fish");
  CHECK(fish->contains("-l config"));
  CHECK(fish->contains("'It\\'s topics'"));
  CHECK(completion_script(root, "zsh")->starts_with("#compdef millrace"));
  CHECK(completion_script(root, "cmd").code() == ErrorCode::invalid_argument);
}

TEST_CASE("reassignments are read as people write them") {
  CHECK(parse_reassignment("t:0=1,2,3").value() == ReassignmentSpec{"t", {0}, {1, 2, 3}});
  CHECK(parse_reassignment("a.b:0,2-3=4").value() == ReassignmentSpec{"a.b", {0, 2, 3}, {4}});
  for (const char* wrong : {"t:0", "t=1", ":0=1", "t:0=", "t:0=1,1", "t:x=1", "t:0=a", "", "t:-1=2"})
    CHECK(parse_reassignment(wrong).code() == ErrorCode::invalid_argument);
}

}  // namespace
}  // namespace millrace::cli
