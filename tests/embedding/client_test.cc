// The client library against real brokers: producing, fetching, transactions, following a topic.
#include "client/admin/cluster/cluster_state.h"
#include "client/admin/cluster/reports.h"
#include "client/admin/topics/configs.h"
#include "embedding/client_rig.h"
#include "platform/blocking/topic_follower.h"

namespace millrace::blocking::testing {
namespace {

void write_to_each(const ClientRig& rig, Producer& producer, int32_t partitions, const std::string& value) {
  std::vector<client::ProducerRecord> records;
  for (int32_t p = 0; p < partitions; ++p) records.push_back(rig.record(p, value));
  int32_t expected = 0;
  for (const auto& outcome : producer.send(records)) CHECK(must(outcome).partition == expected++);
}

TEST_CASE("the batches for one leader share a request", "[client][embedded]") {
  ClientRig rig(12);
  const auto admin = must(cli::Session::open({rig.cluster->bootstrap_servers()}));
  const auto requests = [&] {
    return client::MetricsPage(must(client::read_report(*admin, 1, kMetricsReport)))
        .sum_by("millrace_requests_total", "api")["Produce"];
  };
  const auto requests_with = [&](const client::ProducerOptions& options) {
    Producer producer(*rig.session, options);
    write_to_each(rig, producer, 12, "the partitions are open after this");
    const double before = requests();
    write_to_each(rig, producer, 12, std::string(1'000, 'x'));
    return requests() - before;
  };
  CHECK(requests_with({.idempotent = true}) == 1);
  CHECK(requests_with({.request_bytes_max = 4'500}) == 3);
}

TEST_CASE("each batch of a request has its own outcome", "[client]") {
  ClientRig rig(2);
  Producer producer(*rig.session, {.idempotent = true});
  write_to_each(rig, producer, 2, "a");
  const std::string small = rig.name + "-small";
  must(create_topic(*rig.session, {small, 1, 1, {{"max.message.bytes", "200"}}}));
  client::ProducerRecord other = rig.record(0, "fits");
  other.topic = small;
  must(producer.send(other));
  other.value = Bytes(500);
  const Deliveries sent = producer.send({rig.record(0, "b"), other, rig.record(7, "b")});
  CHECK(must(sent[0]).offset == 1);
  CHECK(sent[1].code() == ErrorCode::message_too_large);
  CHECK(sent[2].code() == ErrorCode::unknown_topic_or_partition);
  CHECK(must(producer.send(rig.record(0, "c"))).offset == 2);
}

TEST_CASE("a transaction and a reader continue after a leader is killed", "[client][embedded]") {
  ClientRig rig(6, 3);
  Producer producer(*rig.session, {.transactional_id = rig.name, .transaction_timeout_ms = 600'000});
  must(producer.init_transactions());
  Consumer consumer(*rig.session, kFromStart);
  consumer.assign({{rig.at(0), 0}});
  write_to_each(rig, producer, 6, "before");
  rig.cluster->kill(*rig.cluster->leader(rig.name, 0));
  write_to_each(rig, producer, 6, "after");
  must(producer.commit_transaction());
  CHECK(rig.read(consumer, 2) == Values{"before", "after"});
  for (int32_t p = 1; p < 6; ++p) CHECK(rig.read(p, 2) == Values{"before", "after"});
}

TEST_CASE("enqueue refuses records beyond its limit", "[client]") {
  ClientRig rig(1);
  Producer producer(*rig.session, {.linger_ms = 1'000'000}, 1);
  Deliveries outcomes;
  const auto enqueue = [&] {
    return producer.enqueue({rig.record(0, "a")}, [&](Deliveries d) { outcomes = std::move(d); });
  };
  for (const int64_t offset : {0, 1}) {
    must(enqueue());
    CHECK(enqueue().code() == ErrorCode::limit_exceeded);
    must(producer.flush());
    CHECK(must(outcomes.at(0)).offset == offset);
  }
}

TEST_CASE("fetched records are views into one buffer that outlives the consumer", "[client]") {
  ClientRig rig(1);
  rig.write(0, {"a", "b", "c", "d"}, {.codec = GENERATE(record::Codec::none, record::Codec::zstd)});
  std::vector<client::FetchedBatch> first;
  std::vector<client::FetchedBatch> second;
  {
    Consumer consumer(*rig.session, kFromStart);
    consumer.assign({{rig.at(0), 1}});
    rig.until([&] { return !(first = must(consumer.poll(20, 2))).empty(); });
    CHECK(consumer.positions().at(rig.at(0)) == 3);
    second = must(consumer.poll(0));
  }
  CHECK(first[0].storage == second.at(0).storage);
  Values values;
  append_values(first[0], values);
  REQUIRE(values == Values{"b", "c"});
  // Each value lies inside its encoded record.
  CHECK(first[0].records[1].value->data() + 2 == first[0].records[1].headers.encoded().data());
  CHECK(second[0].next_offset() == 4);
}

TEST_CASE("seek and pause", "[client]") {
  ClientRig rig(2);
  rig.write(0, {"a", "b", "c"});
  Consumer consumer(*rig.session, kFromStart);
  consumer.assign({{rig.at(0), 0}, {rig.at(1), 0}});
  CHECK(rig.read(consumer, 1) == Values{"a"});
  must(consumer.seek(rig.at(0), 2));
  CHECK(rig.read(consumer, 1) == Values{"c"});
  must(consumer.seek(rig.at(0), client::kEarliest));
  CHECK(rig.read(consumer, 1) == Values{"a"});
  CHECK(consumer.seek(rig.at(2), 0).code() == ErrorCode::invalid_argument);

  consumer.pause({rig.at(0)});
  rig.write(1, {"x"});
  CHECK(rig.read(consumer, 1) == Values{"x"});
  CHECK(must(consumer.poll(50)).empty());
  consumer.resume({rig.at(0)});
  CHECK(rig.read(consumer, 1) == Values{"b"});

  must(consumer.seek(rig.at(0), client::kLatest));
  rig.until([&] { return consumer.positions().size() == 2; });
  rig.write(0, {"d"});
  CHECK(rig.read(consumer, 1) == Values{"d"});
}

TEST_CASE("transactions commit, abort, recover from a failed record, and are fenced", "[client]") {
  ClientRig rig(2);
  Producer producer(*rig.session, {.transactional_id = rig.name});
  CHECK(producer.send(rig.record(0, "early")).code() == ErrorCode::invalid_txn_state);
  must(producer.init_transactions());
  must(producer.commit_transaction());  // empty
  write_to_each(rig, producer, 2, "aborted");
  must(producer.abort_transaction());
  write_to_each(rig, producer, 2, "one");
  must(producer.commit_transaction());

  write_to_each(rig, producer, 2, "incomplete");
  CHECK(producer.send(rig.record(0, std::string(2 << 20, 'x'))).code() == ErrorCode::message_too_large);
  CHECK(producer.commit_transaction().code() == ErrorCode::message_too_large);
  must(producer.abort_transaction());
  write_to_each(rig, producer, 2, "two");
  must(producer.commit_transaction());

  write_to_each(rig, producer, 2, "fenced");
  Producer successor(*rig.session, {.transactional_id = rig.name});
  must(successor.init_transactions());
  CHECK(producer.commit_transaction().code() == ErrorCode::producer_fenced);
  CHECK(producer.abort_transaction().code() == ErrorCode::producer_fenced);
  write_to_each(rig, successor, 2, "three");
  must(successor.commit_transaction());
  for (const int32_t p : {0, 1}) CHECK(rig.read(p, 3) == Values{"one", "two", "three"});
}

TEST_CASE("a follower catches up, follows, and starts again with a new topic", "[client]") {
  ClientRig rig(1);
  rig.write(0, {"a", "b"});
  Values values;
  std::atomic<size_t> when_caught_up = 0;
  std::atomic<bool> missing = false;
  TopicFollower follower(
      *rig.session, rig.name,
      {.on_batch = [&](const client::FetchedBatch& batch) { append_values(batch, values); },
       .on_reset = [&] { values.clear(); },
       .on_caught_up = [&] { when_caught_up = values.size(); },
       .on_error = [&](const Error& e) { missing = e.code == ErrorCode::unknown_topic_or_partition; }});
  rig.until([&] { return when_caught_up == 2; });
  CHECK(follower.caught_up());
  CHECK(follower.wait_for(0, 3, 10).code() == ErrorCode::timed_out);

  Producer producer(*rig.session, {.transactional_id = rig.name});
  must(producer.init_transactions());
  must(producer.send(rig.record(0, "aborted")));
  rig.write(0, {"c"});
  CHECK_FALSE(follower.sync(100).ok());
  must(producer.abort_transaction());
  must(follower.wait_for(0, 5, kPatienceMs));  // includes the marker
  CHECK(values == Values{"a", "b", "c"});
  must(follower.sync(kPatienceMs));

  must(delete_topic(*rig.session, rig.name));
  if (GENERATE(false, true)) rig.until([&] { return missing.load(); });
  must(create_topic(*rig.session, {rig.name, 1}));
  const Values more_than_before{"1", "2", "3", "4", "5", "6"};
  rig.write(0, more_than_before);
  must(follower.sync(kPatienceMs));
  CHECK(values == more_than_before);
  follower.stop();
  CHECK(follower.wait_for(0, 7, kPatienceMs).code() == ErrorCode::cancelled);
}

TEST_CASE("admin calls, and cancelling one session", "[client]") {
  ClientRig rig(2);
  CHECK(create_topic(*rig.session, {rig.name}).code() == ErrorCode::topic_already_exists);
  must(change_configs(*rig.session, {rig.name}, {{"retention.ms", "1234"}}));
  rig.until([&] {
    return must(describe_configs(*rig.session, {rig.name}, {"retention.ms"})).configs.at(0).value == "1234";
  });
  const auto sibling = rig.session->sibling();
  CHECK(sibling->wait<void>([&](auto) { sibling->cancel(); }).code() == ErrorCode::cancelled);
  CHECK(must(read_cluster(*rig.session)).view.topic(rig.name)->partitions.size() == 2);
}

}  // namespace
}  // namespace millrace::blocking::testing
