#include "meta/retention_defaults.h"
#include "unit/control/cluster_fixture.h"

using namespace millrace;
using namespace millrace::control;

namespace {

const meta::ConfigValues kKeepsAll{{"log.retention.ms", "-1"}};

bool registers_with(Cluster& c, int32_t id, const meta::ConfigValues& file) {
  RegisterBroker request = c.registration(id);
  request.own = true;
  request.retention_defaults = meta::retention_defaults_of(file);
  return c.run(request).outcome.ok();
}

bool sets_retention(Cluster& c, const std::string& broker, const std::optional<std::string>& value) {
  const Alteration change{"log.retention.ms", value ? AlterOp::set : AlterOp::remove, value};
  const IncrementalAlterConfigs request{{{{meta::ResourceType::broker, broker}, {change}}}, false};
  return c.run(request).resources.at(0).outcome.ok();
}

}  // namespace

TEST_CASE("a broker with another default for retention is not registered") {
  Cluster c(0, kKeepsAll);  // the controller's own file does not count
  REQUIRE(registers_with(c, 1, {}));
  for (const meta::RetentionKey& key : meta::kRetentionKeys) {
    const char* value = key.name.ends_with("policy") ? "compact"
                        : key.name.ends_with("type") ? "LogAppendTime"
                                                     : "5";
    CHECK_FALSE(registers_with(c, 2, {{std::string(key.name), value}}));
  }
  CHECK(registers_with(c, 2, {{"log.retention.minutes", "10080"}, {"log.cleanup.policy", " delete,delete"}}));
}

TEST_CASE("a default for retention is changed for all brokers or for none") {
  Cluster c(0);
  REQUIRE(registers_with(c, 1, kKeepsAll));
  REQUIRE(registers_with(c, 2, kKeepsAll));
  CHECK_FALSE(sets_retention(c, "1", "5"));
  CHECK_FALSE(registers_with(c, 1, {}));
  SECTION("at run time") {
    CHECK(sets_retention(c, "", "5"));
    CHECK(registers_with(c, 1, {}));
    CHECK_FALSE(sets_retention(c, "", std::nullopt));
    CHECK(registers_with(c, 2, {}));
    CHECK(sets_retention(c, "", std::nullopt));
  }
  SECTION("in all files") {
    CHECK(registers_with(c, 2, {}));
    CHECK(registers_with(c, 1, {}));
  }
  SECTION("a change that was taken back does not count") {
    CHECK(registers_with(c, 1, kKeepsAll));
    CHECK_FALSE(registers_with(c, 2, {}));
  }
}

TEST_CASE("brokers that differed before an upgrade stay, and their topics are disputed") {
  Cluster c(2);
  meta::Broker stored = *c.image().broker(BrokerId(1));
  stored.retention_defaults = meta::retention_defaults_of(kKeepsAll);
  c.append({meta::RegisterBrokerRecord{stored}}, true);
  CHECK(registers_with(c, 2, {}));
  CHECK(registers_with(c, 2, {}));
  CHECK(meta::DisputedTopics(c.image(), meta::Deletion::retention).contains("t"));
  CHECK_FALSE(meta::DisputedTopics(c.image(), meta::Deletion::compaction).contains("t"));
  CHECK(sets_retention(c, "", "5"));
  CHECK_FALSE(meta::DisputedTopics(c.image(), meta::Deletion::retention).contains("t"));
}

TEST_CASE("the controller's own file does not override the safeguards of the brokers") {
  Cluster c(0, {{"unclean.leader.election.enable", "true"}});
  for (const int32_t id : {1, 2}) {
    REQUIRE(registers_with(c, id,
                           {{"log.cleanup.policy", "compact"},
                            {"delete.topic.enable", "false"},
                            {"default.replication.factor", "2"}}));
    (void)c.heartbeat(id);
  }
  CreateTopics create;
  create.topics.emplace_back().name = "t";
  REQUIRE(c.run(create).topics.at(0).outcome.ok());
  CHECK(c.partition("t").replicas.size() == 2);
  CHECK(c.run(DeleteTopics{{{"t", {}}}}).topics.at(0).outcome.error == ErrorCode::topic_deletion_disabled);

  const Alteration append{"cleanup.policy", AlterOp::append, "compact"};
  (void)c.run(IncrementalAlterConfigs{{{{meta::ResourceType::topic, "t"}, {append}}}, false});
  CHECK(c.image().topic_config("t")->at("cleanup.policy") == "compact");

  const int32_t leader = c.partition("t").leader.v;
  REQUIRE(c.alter("t", 0, {leader}).outcome.ok());
  c.crash(leader);
  (void)c.heartbeat(3 - leader);
  CHECK(c.partition("t").leader == kNoBroker);
}
