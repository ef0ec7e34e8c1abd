#include <random>

#include "memory_log.h"

namespace millrace::registry {

TEST_CASE("records have Confluent's bytes") {
  MemoryLog log;
  log.post("s", R"("int")");
  log.post(":.c:j", "{}", R"(,"schemaType":"JSON","metadata":{"properties":{"b":"1","a":"2"},"tags":null})");
  log.run(put_config, {}, R"({"compatibility":"full"})");
  log.run(put_mode, {{"subject", "s"}}, R"({"mode":"READWRITE"})");
  log.run(delete_subject, {{"subject", "s"}});
  log.run(delete_subject, {{"subject", "s"}, {"permanent", "true"}});
  std::string text = "\n";
  for (const RawRecord& raw : log.records)
    text += fmt::format("{}\n  {}\n", raw.key, raw.value.value_or("null"));
  const std::string expected = R"(
{"keytype":"SCHEMA","subject":"s","version":1,"magic":1}
  {"subject":"s","version":1,"id":1,"schema":"\"int\"","deleted":false}
{"keytype":"CONTEXT","tenant":"default","context":".c","magic":0}
  {"tenant":"default","context":".c"}
{"keytype":"SCHEMA","subject":":.c:j","version":1,"magic":1}
  {"subject":":.c:j","version":1,"id":1,"schemaType":"JSON",)"
                               R"("metadata":{"properties":{"a":"2","b":"1"}},"schema":"{}","deleted":false}
{"keytype":"CONFIG","subject":null,"magic":0}
  {"compatibilityLevel":"FULL"}
{"keytype":"MODE","subject":"s","magic":0}
  {"mode":"READWRITE"}
{"keytype":"DELETE_SUBJECT","subject":"s","magic":0}
  {"subject":"s","version":1}
{"keytype":"NOOP","magic":0  }
  {".":1,".c":1}
{"keytype":"SCHEMA","subject":"s","version":1,"magic":1}
  null
{"keytype":"MODE","subject":"s","magic":0}
  null
)";
  CHECK(text == expected);
}

TEST_CASE("a deletion also removes the keys of Karapace and Redpanda") {
  MemoryLog log;
  const std::string value = R"({"subject":"s","version":1,"id":7,"schema":"\"int\"","deleted":true})";
  log.add({R"({"keytype":"SCHEMA","subject":"s","version":1,"magic":1,"seq":0,"node":2})", value});
  log.add({R"({"subject":"s","version":1,"magic":1,"keytype":"SCHEMA"})", value});
  log.add({R"({"keytype":"CONFIG","subject":"s","magic":0,"seq":2,"node":0})",
           R"({"compatibilityLevel":"NONE"})"});
  CHECK(log.run(delete_subject, {{"subject", "s"}, {"permanent", "true"}}) == "[1]");
  CHECK(log.compacted().bytes() == 0);
  CHECK(log.compacted().highest_id(".") == 7);
}

TEST_CASE("damaged records are errors") {
  RecordDecoder decoder;
  const char* key = R"({"keytype":"SCHEMA","subject":"s","version":1,"magic":1})";
  for (const char* value : {"[]", "{", "{}", R"({"id":4294967297})"})
    CHECK(decoder.decode(0, key, value).code() == ErrorCode::corrupt);
  for (const char* bad : {"", "1", R"({"keytype":"SCHEMA","subject":"s","version":-1})"})
    CHECK(decoder.decode(0, bad, std::nullopt).code() == ErrorCode::corrupt);
}

TEST_CASE("random changes: snapshots stay, compaction changes nothing, and no id has two schemas") {
  const auto listed = [](const Store& store) {
    const http::Request request{.query_params = {{"deleted", "true"}}};
    return fmt::format("{} {} {}", list_schemas({store, Policy(), request})->body, store.highest_id("."),
                       store.bytes());
  };
  std::mt19937 random(1);
  MemoryLog log;
  log.policy.compatibility = "NONE";
  std::map<int32_t, std::string> given;
  for (int step = 0; step < 400; ++step) {
    const StorePtr snapshot = log.snapshot();
    const std::string before = listed(*snapshot);
    const std::string subject = std::to_string(random() % 2);
    if (const auto choice = random() % 4; choice == 0) {
      const std::string schema = fmt::format(R"({{"type":"fixed","name":"f","size":{}}})", 1 + random() % 4);
      REQUIRE(given.emplace(log.post(subject, schema), schema).first->second == schema);
    } else {
      log.run(choice == 1 ? delete_subject : delete_version,
              {{"subject", subject},
               {"version", std::to_string(1 + random() % 3)},
               {"permanent", random() % 2 == 0 ? "true" : "false"}});
    }
    REQUIRE(listed(*snapshot) == before);
    REQUIRE(listed(log.compacted()) == listed(log.store));
  }
  CHECK(given.size() > 20);
}

}  // namespace millrace::registry
