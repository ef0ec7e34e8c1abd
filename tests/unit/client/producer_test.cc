// What the producer sends: batches, sequence numbers, repetition.
#include "client/producer.h"

#include "record/batch_iterator.h"
#include "record/opened_batch.h"
#include "support/catch.h"
#include "unit/client/fake_cluster.h"
#include "wire/messages/init_producer_id.h"

namespace millrace::client::testing {
namespace {

struct SentBatch {
  int32_t partition = 0;
  int64_t producer_id = -1;
  int32_t base_sequence = -1;
  std::vector<std::string> values;
};

struct ProducerRig {
  VirtualLoop loop;
  FakeCluster cluster{loop};
  Client client{loop, cluster, loop, fake_options()};
  std::vector<SentBatch> sent;
  std::deque<ErrorCode> answers;  // then none
  int64_t next_offset = 0;
  int64_t next_producer_id = 500;
  std::unique_ptr<Producer> producer;
  std::vector<Result<Delivery>> outcomes;

  explicit ProducerRig(ProducerOptions options = {}) {
    cluster.add_topic("t", {1, 1});
    cluster.on<wire::ProduceRequest>([this](int, const wire::ProduceRequest& q) { return produce(q); });
    cluster.on<wire::InitProducerIdRequest>([this](int, const wire::InitProducerIdRequest& q) {
      CHECK_FALSE(q.transactional_id.has_value());
      wire::InitProducerIdResponse r;
      r.producer_id = next_producer_id++;
      return r;
    });
    producer = std::make_unique<Producer>(client, options);
  }

  wire::ProduceResponse produce(const wire::ProduceRequest& q) {
    wire::ProduceResponse r;
    for (const auto& topic : q.topic_data) {
      auto& t = r.responses.emplace_back();
      t.name = topic.name;
      t.topic_id = topic.topic_id;
      for (const auto& p : topic.partition_data) {
        const auto batch = record::single_batch(p.records.view);
        REQUIRE(batch.ok());
        CHECK(batch->crc_matches());
        SentBatch s{p.index, batch->producer_id().v, batch->base_sequence(), {}};
        record::Codecs codecs;
        const auto opened = record::OpenedBatch::open(*batch, codecs, 1 << 20);
        REQUIRE(opened.ok());
        auto reader = opened->reader();
        record::Record rec;
        while (*reader.next(rec)) s.values.emplace_back(rec.value ? as_text(*rec.value) : "(null)");
        auto& out = t.partition_responses.emplace_back();
        out.index = p.index;
        if (!answers.empty()) {
          out.error_code = static_cast<int16_t>(answers.front());
          answers.pop_front();
        }
        if (out.error_code == 0) {
          out.base_offset = next_offset;
          next_offset += static_cast<int64_t>(s.values.size());
        }
        sent.push_back(std::move(s));
      }
    }
    return r;
  }
  void send(const std::string& value, std::optional<int32_t> partition = 0,
            std::optional<std::string> key = {}) {
    ProducerRecord r;
    r.topic = "t";
    r.partition = partition;
    if (key) r.key = to_bytes(*key);
    r.value = to_bytes(value);
    producer->send(std::move(r), [this](Result<Delivery> d) { outcomes.push_back(std::move(d)); });
  }
};

TEST_CASE("records gather while they linger") {
  ProducerRig rig;
  rig.send("a");
  rig.send("b");
  rig.loop.run(3);
  CHECK(rig.sent.empty());
  rig.loop.run(100);
  REQUIRE(rig.sent.size() == 1);
  CHECK(rig.sent[0].values == std::vector<std::string>{"a", "b"});
  REQUIRE(rig.outcomes.size() == 2);
  CHECK(rig.outcomes[0]->offset == 0);
  CHECK(rig.outcomes[1]->offset == 1);
  CHECK(rig.producer->held_bytes() == 0);
}

TEST_CASE("a whole batch uses one sequence number for each record, and is reported once") {
  ProducerRig rig({.idempotent = true});
  record::BatchBuilder batch;
  for (const char* value : {"a", "b", "c"}) batch.append(1, std::nullopt, as_bytes(value));
  for (int i = 0; i < 2; ++i)
    rig.producer->queue_batch({"t", 0}, batch, [&](const auto& outcome) { rig.outcomes.push_back(outcome); });
  rig.producer->send_all();
  rig.loop.run(500);
  REQUIRE(rig.outcomes.size() == 2);
  CHECK(rig.outcomes[1]->offset == 3);
  CHECK(rig.sent.at(1).base_sequence == 3);
  CHECK(rig.producer->held_bytes() == 0);
}

TEST_CASE("a full batch does not linger, a flush sends at once, each record is told where it went") {
  ProducerOptions o;
  o.batch_bytes_max = 300;
  o.linger_ms = 1'000'000;
  o.codec = record::Codec::zstd;
  ProducerRig rig(o);
  for (int i = 0; i < 6; ++i) rig.send(std::string(100, static_cast<char>('a' + i)));
  rig.loop.run(500);
  CHECK(rig.sent.size() == 2);  // of two records each; the other two may still get company
  rig.send("last", 1);
  bool flushed = false;
  rig.producer->flush([&] { flushed = true; });
  CHECK_FALSE(flushed);
  rig.loop.run(500);
  CHECK(flushed);
  CHECK(rig.outcomes.size() == 7);
  CHECK(rig.sent.back().partition == 1);
  flushed = false;
  rig.producer->flush([&] { flushed = true; });
  CHECK(flushed);
}

TEST_CASE("records of a flush that comes before the topic is known share a batch") {
  ProducerRig rig;
  for (const char* v : {"a", "b", "c"}) rig.send(v);
  bool flushed = false;
  rig.producer->flush([&] { flushed = true; });
  rig.loop.run(1'000);
  CHECK(flushed);
  REQUIRE(rig.sent.size() == 1);
  CHECK(rig.sent[0].values.size() == 3);
}

TEST_CASE("a retriable answer repeats the same batch, in order") {
  ProducerRig rig;
  rig.answers = {ErrorCode::not_leader_or_follower, ErrorCode::not_enough_replicas};
  rig.send("a");
  rig.loop.run(20);
  rig.send("b");
  rig.loop.run(10'000);
  REQUIRE(rig.sent.size() == 4);
  for (const size_t i : {0u, 1u, 2u}) CHECK(rig.sent[i].values == std::vector<std::string>{"a"});
  CHECK(rig.sent[3].values == std::vector<std::string>{"b"});
  CHECK(rig.outcomes.size() == 2);
  CHECK(rig.outcomes[1]->offset == 1);
}

TEST_CASE("an error that is final is told to every record of the batch") {
  ProducerRig rig;
  rig.answers = {ErrorCode::message_too_large};
  rig.send("a");
  rig.send("b");
  rig.loop.run(1'000);
  REQUIRE(rig.outcomes.size() == 2);
  CHECK(rig.outcomes[0].code() == ErrorCode::message_too_large);
  CHECK(rig.outcomes[1].code() == ErrorCode::message_too_large);
  CHECK(rig.sent.size() == 1);
}

TEST_CASE("a producer that stops at a failure stores exactly the records before the one at fault") {
  using enum ErrorCode;
  using Values = std::vector<std::string>;
  const ErrorCode fault = GENERATE(message_too_large, invalid_record);
  const record::Codec codec = GENERATE(record::Codec::none, record::Codec::lz4);
  ProducerRig rig({.idempotent = true, .codec = codec, .stops_at_failure = true});
  rig.answers = {fault, none, fault, fault};
  for (const char* value : {"a", "b", "c", "d"}) rig.send(value);
  rig.loop.run(1'000);
  rig.send("e");
  rig.send("other partition", 1);
  rig.loop.run(1'000);

  REQUIRE(rig.sent.size() == 5);
  const Values values[] = {{"a", "b", "c", "d"}, {"a", "b"}, {"c", "d"}, {"c"}, {"other partition"}};
  const int32_t sequences[] = {0, 0, 2, 2, 0};
  for (size_t i = 0; i < rig.sent.size(); ++i) {
    CHECK(rig.sent[i].values == values[i]);
    CHECK(rig.sent[i].base_sequence == sequences[i]);
    CHECK(rig.sent[i].producer_id == rig.sent[0].producer_id);
  }
  std::vector<ErrorCode> codes;
  for (const auto& outcome : rig.outcomes) codes.push_back(outcome.code());
  CHECK(codes == std::vector{none, none, fault, operation_not_attempted, operation_not_attempted, none});
  CHECK(rig.producer->held_bytes() == 0);
}

TEST_CASE("records are not called rejected if an earlier attempt may have stored them") {
  using enum ErrorCode;
  ProducerRig rig({.idempotent = true, .request_timeout_ms = 1'000, .stops_at_failure = true});
  rig.answers = {message_too_large, out_of_order_sequence_number};
  SECTION("an error after the append") {
    rig.answers.push_front(not_enough_replicas_after_append);
  }
  SECTION("no answer") {
    rig.cluster.no_answer<wire::ProduceRequest>();
  }
  for (const char* value : {"a", "b"}) rig.send(value);
  rig.loop.run(500);
  rig.cluster.on<wire::ProduceRequest>([&](int, const wire::ProduceRequest& q) { return rig.produce(q); });
  rig.loop.run(10'000);
  REQUIRE(rig.outcomes.size() == 2);
  CHECK(rig.answers.empty());
  for (const auto& outcome : rig.outcomes) CHECK(may_be_stored(outcome.code()));
}

TEST_CASE("a copy goes on if the connection breaks while the client repeats a batch") {
  ProducerRig rig({.idempotent = true, .stops_at_failure = true});
  rig.answers = {ErrorCode::not_leader_or_follower};
  rig.send("a");
  while (rig.sent.empty()) rig.loop.run(1);
  rig.cluster.no_answer<wire::ProduceRequest>();
  rig.loop.run(2'000);
  rig.cluster.on<wire::ProduceRequest>([&](int, const wire::ProduceRequest& q) { return rig.produce(q); });
  rig.cluster.drop_connections();
  rig.loop.run(5'000);
  REQUIRE(rig.outcomes.size() == 1);
  CHECK(rig.outcomes[0].ok());
}

TEST_CASE("a write that a shutdown or a lost answer cuts off may be stored") {
  using enum ErrorCode;
  for (const ErrorCode code :
       {cancelled, closed, timed_out, request_timed_out, not_enough_replicas_after_append})
    CHECK(may_be_stored(code));
  for (const ErrorCode code :
       {message_too_large, invalid_record, topic_authorization_failed, operation_not_attempted})
    CHECK_FALSE(may_be_stored(code));
}

TEST_CASE("delivery ends at its timeout") {
  ProducerOptions o;
  o.delivery_timeout_ms = 2'000;
  ProducerRig rig(o);
  rig.cluster.no_answer<wire::ProduceRequest>();
  rig.send("a");
  rig.loop.run(1'900);
  CHECK(rig.outcomes.empty());
  rig.loop.run(200);
  REQUIRE(rig.outcomes.size() == 1);
  CHECK(rig.outcomes[0].code() == ErrorCode::timed_out);
}

TEST_CASE("idempotent batches carry id and sequence; a repetition carries the same") {
  ProducerOptions o;
  o.idempotent = true;
  ProducerRig rig(o);
  rig.send("a");
  rig.send("b");
  rig.loop.run(100);
  rig.answers = {ErrorCode::not_leader_or_follower};
  rig.send("c");
  rig.send("x", 1);
  rig.loop.run(5'000);
  REQUIRE(rig.sent.size() == 4);
  CHECK(rig.sent[0].producer_id == 500);
  CHECK(rig.sent[0].base_sequence == 0);
  for (const SentBatch& s : rig.sent) {
    if (s.values[0] == "c") CHECK(s.base_sequence == 2);
    if (s.values[0] == "x") CHECK(s.base_sequence == 0);  // partitions count for themselves
    CHECK(s.producer_id == 500);
  }
  // After a failure the fate of sequence numbers is unknown: a new id, counted from 0.
  rig.answers = {ErrorCode::out_of_order_sequence_number};
  rig.send("d");
  rig.loop.run(1'000);
  CHECK(rig.outcomes.back().code() == ErrorCode::out_of_order_sequence_number);
  rig.send("e");
  rig.loop.run(1'000);
  CHECK(rig.sent.back().producer_id == 501);
  CHECK(rig.sent.back().base_sequence == 0);
  CHECK(rig.outcomes.back().ok());
  // What the broker has already is stored.
  rig.answers = {ErrorCode::duplicate_sequence_number};
  rig.send("f");
  rig.loop.run(1'000);
  CHECK(rig.outcomes.back().ok());
}

TEST_CASE("acks 0 does not wait for anybody") {
  ProducerOptions o;
  o.acks = 0;
  ProducerRig rig(o);
  rig.cluster.no_answer<wire::ProduceRequest>();
  rig.send("a");
  rig.loop.run(100);
  REQUIRE(rig.outcomes.size() == 1);
  CHECK(rig.outcomes[0]->offset == -1);
  CHECK(rig.cluster.count(wire::ApiKey::produce) == 1);
}

TEST_CASE("partitions that are not there, topics that are not there") {
  ProducerOptions o;
  o.create_topics = false;
  ProducerRig rig(o);
  rig.send("a", 5);
  ProducerRecord r;
  r.topic = "nope";
  rig.producer->send(std::move(r), [&](Result<Delivery> d) { rig.outcomes.push_back(std::move(d)); });
  rig.loop.run(5'000);
  REQUIRE(rig.outcomes.size() == 2);
  CHECK(rig.outcomes[0].code() == ErrorCode::unknown_topic_or_partition);
  CHECK(rig.outcomes[1].code() == ErrorCode::unknown_topic_or_partition);
  CHECK(rig.sent.empty());
}

TEST_CASE("keys choose the partition, the held bytes hold back the source") {
  ProducerRig rig;
  rig.send("a", std::nullopt, "k0");
  rig.loop.run(100);
  REQUIRE(rig.sent.size() == 1);
  CHECK(rig.sent[0].partition == partition_of_key(as_bytes("k0"), 2));
  rig.send("12345678", 0);
  CHECK(rig.producer->held_bytes() == 8);
  bool room = false;
  rig.producer->when_below(7, [&] { room = true; });
  CHECK_FALSE(room);
  rig.loop.run(100);
  CHECK(room);
}

TEST_CASE("an answer about another partition is no answer") {
  ProducerRig rig;
  rig.cluster.on<wire::ProduceRequest>([](int, const wire::ProduceRequest& q) {
    wire::ProduceResponse r;
    auto& t = r.responses.emplace_back();
    t.topic_id = q.topic_data.at(0).topic_id;
    t.partition_responses.emplace_back().index = 77;
    return r;
  });
  rig.send("a");
  rig.loop.run(1'000);
  REQUIRE(rig.outcomes.size() == 1);
  CHECK(rig.outcomes[0].code() == ErrorCode::corrupt);
}

}  // namespace
}  // namespace millrace::client::testing
