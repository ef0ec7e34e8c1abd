// Real brokers with a new topic, for tests of the client library. If MILLRACE_TEST_BOOTSTRAP is set, tests that
// need one broker use that cluster, for example Apache Kafka.
#pragma once

#include <cstdlib>

#include "client/admin/topics/topics.h"
#include "millrace/cluster.h"
#include "platform/blocking/consumer.h"
#include "platform/blocking/producer.h"
#include "support/catch.h"

namespace millrace::blocking::testing {

using Values = std::vector<std::string>;

inline constexpr int64_t kPatienceMs = 60'000;
inline const client::ConsumerOptions kFromStart{
    .fetch_wait_ms = 20, .read_committed = true, .start = client::StartAt::beginning};

template <class T>
T must(Result<T> result) {
  INFO((result.ok() ? "" : std::string(error_name(result.code())) + " " + result.error().message));
  REQUIRE(result.ok());
  if constexpr (!std::is_void_v<T>) return std::move(*result);
}

inline void append_values(const client::FetchedBatch& batch, Values& out) {
  for (const client::FetchedRecord& r : batch.records) out.emplace_back(as_text(*r.value));
}

struct ClientRig {
  explicit ClientRig(int32_t partitions, int brokers = 1) {
    const char* outside = brokers == 1 ? std::getenv("MILLRACE_TEST_BOOTSTRAP") : nullptr;
    if (outside == nullptr) {
      cluster.emplace(
          ClusterOptions{.brokers = brokers,
                         .settings = {"group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=1",
                                      "transaction.state.log.num.partitions=1"}});
    }
    client::ClientProperties properties;
    properties.bootstrap = cluster ? cluster->bootstrap_servers() : outside;
    SessionSetup setup = must(SessionSetup::load(properties, kPatienceMs));
    if (brokers > 1) setup.options.unknown_topic_grace_ms = kPatienceMs;
    session = std::make_unique<Session>(std::move(setup));
    name = "test-" + std::to_string(session->wall_ms());
    must(create_topic(*session, {name, partitions}));
  }

  client::TopicPartition at(int32_t partition) const { return {name, partition}; }
  client::ProducerRecord record(int32_t partition, const std::string& value) const {
    return {name, partition, std::nullopt, to_bytes(value), {}};
  }
  void write(int32_t partition, const Values& values, const client::ProducerOptions& options = {}) const {
    std::vector<client::ProducerRecord> records;
    for (const std::string& value : values) records.push_back(record(partition, value));
    for (const auto& outcome : Producer(*session, options).send(records)) must(outcome);
  }
  Values read(Consumer& consumer, size_t count) const {
    Values out;
    until([&] {
      for (const auto& batch : must(consumer.poll(20, count - out.size()))) append_values(batch, out);
      return out.size() == count;
    });
    return out;
  }
  Values read(int32_t partition, size_t count) const {
    Consumer consumer(*session, kFromStart);
    consumer.assign({{at(partition), client::kEarliest}});
    return read(consumer, count);
  }
  void until(const std::function<bool()>& condition) const {
    const int64_t deadline_ms = session->mono_ms() + kPatienceMs;
    while (!condition()) {
      REQUIRE(session->mono_ms() < deadline_ms);
      must(session->pause(2));
    }
  }

  std::optional<Cluster> cluster;
  std::unique_ptr<Session> session;
  std::string name;  // of the topic, the group and the transactional id
};

}  // namespace millrace::blocking::testing
