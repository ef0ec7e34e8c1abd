#include "broker/quorum/quorum_identity.h"

#include "broker/quorum/metadata_ledger.h"
#include "broker/quorum/peers.h"
#include "broker/storage/partition_host.h"
#include "broker_rig.h"

namespace millrace::broker {
namespace {

TEST_CASE("a voter whose metadata log is lost does not vote under its old identity", "[broker]") {
  const bool had_a_log = GENERATE(true, false);
  test_rig::BrokerRig rig;
  const BrokerEnvironment env = rig.environment();
  const BrokerConfig config = rig.config();
  const Uuid cluster = rig.random.uuid();
  PartitionHost host(rig.files, rig.clock, rig.random, Trace(), [](const std::string&, const Error&) {});
  REQUIRE(host.open_directories({config.log_dirs, cluster.to_string(), config.node_id, {}}).ok());
  const Uuid directory = host.data_directories().metadata_directory().id();
  Peers peers({&rig.loop, &rig.connects, &rig.clock, Trace()}, config.node_id);
  MetadataLedger metadata({&rig.loop, &rig.files, &rig.clock, &rig.random, Trace()}, peers);
  REQUIRE(metadata.open(host.data_directories().metadata_path(), false).ok());  // empty

  ledger::StoredIdentity stored;
  stored.founding.cluster_id = cluster;
  stored.founding.voters = {{BrokerId(1), directory}, {BrokerId(2), rig.random.uuid()}};
  stored.begun = had_a_log;
  QuorumIdentity identity(env, config, host, peers, metadata);
  identity.adopt({stored, true, "", {}});
  REQUIRE(identity.prepare().ok());
  CHECK(identity.founding().may_vote == !had_a_log);
  CHECK((identity.directory() == directory) == !had_a_log);
}

}  // namespace
}  // namespace millrace::broker
