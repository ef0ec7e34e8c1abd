#include "memory_log.h"
#include "platform/registry/access.h"

namespace millrace::registry {

TEST_CASE("each level checks its direction and its versions") {
  // A union reads the unions that it contains.
  const char* const proposed[] = {R"(["null","int","string"])", R"(["null","string","boolean"])",
                                  R"(["null"])", R"(["string"])", R"(["string","null"])"};
  const std::map<std::string, std::string> accepted{
      {"NONE", "yyyyy"},           {"BACKWARD", "yynny"},           {"BACKWARD_TRANSITIVE", "ynnnn"},
      {"FORWARD", "nnyyy"},        {"FORWARD_TRANSITIVE", "nnynn"}, {"FULL", "nnnny"},
      {"FULL_TRANSITIVE", "nnnnn"}};
  MemoryLog history;
  history.policy.compatibility = "NONE";
  history.post("s", R"(["null","int"])");
  history.post("s", R"(["null","string"])");
  std::map<std::string, std::string> found;
  for (const auto& level : accepted) {
    for (const char* schema : proposed) {
      MemoryLog log = history;
      log.policy.compatibility = level.first;
      const int32_t result = log.post("s", schema);
      found[level.first] += result == 3 ? 'y' : result == 40901 ? 'n' : '?';
    }
  }
  CHECK(found == accepted);
}

TEST_CASE("contents with the same MD5 get their own ids and GUIDs") {
  MemoryLog log;
  const char* const other = R"(,"metadata":{"properties":{"ab":"c"}})";
  CHECK(log.post("a", R"("int")", R"(,"metadata":{"properties":{"a":"bc"}})") == 1);
  CHECK(log.post("b", R"("int")", other) == 2);
  CHECK(log.post("c", R"("int")", other) == 2);
  CHECK(guid_of(*log.store.at({"b", 1}).content) == log.store.at({"a", 1}).guid);
  CHECK(log.store.at({"b", 1}).guid != log.store.at({"a", 1}).guid);
}

TEST_CASE("one subject leaves room for the others") {
  MemoryLog log;
  CHECK(log.post("a", R"("int")") == 1);
  log.policy.store_bytes_max = log.store.bytes() * 3 / 2;
  CHECK(log.post("a", R"("long")") == 42205);
  CHECK(log.post("b", R"("long")") == 2);
}

TEST_CASE("a registry that is full or out of ids refuses new schemas") {
  MemoryLog log;
  CHECK(log.post("a", R"("int")") == 1);
  SECTION("bytes") {
    log.policy.store_bytes_max = log.store.bytes();
  }
  SECTION("ids") {
    log.add(encode_record(IdMarks{{{".", INT32_MAX}}}));
  }
  CHECK(log.post("a", R"("long")") == 42205);
  CHECK(log.post("a", R"("int")") == 1);
}

TEST_CASE("cyclic and endless references are refused") {
  const auto parsed = [](int32_t step) {
    const auto link = [](int32_t version) {
      return SchemaContent{.text = "\"int\"", .references = {{std::to_string(version), "s", version}}};
    };
    return parse_content(link(1), "s", [&](const SubjectVersion& target) {
      return std::make_shared<const SchemaContent>(link(target.version + step));
    });
  };
  CHECK(parsed(0).code() == ErrorCode::invalid_argument);
  CHECK(parsed(1).code() == ErrorCode::limit_exceeded);
}

TEST_CASE("a rule that cannot be registered here does not hide a stored schema") {
  MemoryLog log;
  const std::string rules = R"(,"ruleSet":{"domainRules":[{"name":"r","mode":"WRITE READ"}]})";
  CHECK(log.post("s", R"("int")", rules) == 42210);
  log.add({R"({"keytype":"SCHEMA","subject":"s","version":1,"magic":1})",
           R"({"id":7,"schema":"[]")" + rules + "}"});
  CHECK(log.run(get_by_id, {{"id", "7"}}).contains(rules));
}

TEST_CASE("a comparison that runs out of time registers nothing") {
  MemoryLog log;
  CHECK(log.post("s", R"("int")") == 1);
  log.policy.comparison_ms_max = 0;
  CHECK(log.post("s", R"("long")") == 42205);
  CHECK(log.run(test_compatibility, {{"subject", "s"}}, R"({"schema":"[]"})") == "42205");
}

TEST_CASE("a schema whose stored text could not be read is refused") {
  // Members of one name are printed as a list, which doubles the depth.
  const auto post = [](int levels) {
    std::string value = "1";
    for (int i = 0; i < levels; ++i) value = "{ b: 1 b: " + value + " }";
    return MemoryLog().post("s", "option (a) = " + value + "; message M {}", R"(,"schemaType":"PROTOBUF")");
  };
  CHECK(post(10) == 1);
  CHECK(post(20) == 42201);
}

TEST_CASE("grants of subject.writers") {
  const std::vector<Grant> grants = parse_grants("User:CN=a,O=b=com.*, exact; User:root=*;").value();
  const auto allowed = [&](std::string_view user, Action action, const std::string& subject) {
    return std::ranges::any_of(
        grants, [&](const Grant& g) { return g.allows(security::Principal::user(user), action, subject); });
  };
  CHECK(allowed("CN=a,O=b", Action::add, "com.x"));
  CHECK(allowed("CN=a,O=b", Action::remove, "exact"));
  CHECK(allowed("root", Action::administer, ""));
  CHECK_FALSE(allowed("CN=a,O=b", Action::add, "exactly"));
  CHECK_FALSE(allowed("CN=a,O=b", Action::administer, "com.x"));
  CHECK_FALSE(allowed("other", Action::add, "com.x"));
  CHECK_FALSE(parse_grants("alice=*").ok());
}

}  // namespace millrace::registry
