#include "platform/connect/store/sink_checkpoints.h"
#include "support/catch.h"

namespace millrace::connect {
namespace {

Uuid topic_id_with(uint8_t byte) {
  std::array<uint8_t, 16> bytes{};
  bytes.fill(byte);
  return Uuid::from_random(bytes);
}

TEST_CASE("a sink starts only at an offset of the present topic") {
  const client::TopicPartition where{"t", 0};
  const Uuid old_id = topic_id_with(1), id = topic_id_with(2);
  const TopicHistory first{id}, second{.id = id, .generation = 1, .label = id};
  const auto committed = [](int64_t offset, std::string metadata) {
    return client::CommittedOffset{ErrorCode::none, offset, std::move(metadata)};
  };
  const auto start = [&](const TopicHistory& history, const client::CommittedOffset& commit,
                         const std::optional<SinkCheckpoint>& checkpoint = {}, bool accepts_loss = false) {
    const Result<SinkStart> chosen = choose_start(where, history, commit, checkpoint, accepts_loss);
    if (!chosen.ok()) return std::string("refused");
    return chosen->offset ? fmt::format("{} {}", *chosen->offset, chosen->note) : "by policy";
  };

  CHECK(start(first, {}) == "by policy");
  CHECK(start(first, committed(5, commit_metadata(id, "a b"))) == "5 a b");
  CHECK(start(second, committed(5, "of an earlier release")) == "5 of an earlier release");
  CHECK(start(first, committed(5, commit_metadata(old_id, "a"))) == "0 ");
  CHECK(start(second, {}, SinkCheckpoint{old_id, 5}) == "0 ");
  CHECK(start({.id = id, .generation = 1, .label = id, .offsets_were_set = true}, {}) == "by policy");

  CHECK(start(first, {}, SinkCheckpoint{id, 5}) == "refused");
  CHECK(start(first, {}, SinkCheckpoint{id, 5}, true) == "5 ");
  CHECK(start(first, {}, SinkCheckpoint{id, 0}) == "0 ");
  CHECK(start(first, {}, SinkCheckpoint{id, 5, "note", true}) == "5 note");

  const SinkCheckpoint refused{.topic_id = id, .offset = 5, .refusal = "beyond the end"};
  CHECK(start(first, committed(5, ""), refused, true) == "refused");
  CHECK(start(first, committed(2, ""), refused) == "2 chosen-by-user");
}

TEST_CASE("the history of a topic outlives a reset of the offsets") {
  OffsetStore store(memory_journal());
  SinkCheckpoints checkpoints(store, "out", "group");
  const client::TopicPartition where{"t", 0};
  CHECK(checkpoints.history("t", topic_id_with(1), "")->suffix("+").empty());
  CHECK(checkpoints.history("t", topic_id_with(2), "")->generation == 1);
  REQUIRE(checkpoints.store({{where, {topic_id_with(2), 7}}}).ok());
  CHECK(checkpoints.find(where)->offset == 7);
  CHECK_FALSE(SinkCheckpoints(store, "out", "another group").find(where));

  for (const int64_t offset : {4, 2, 6})
    REQUIRE(checkpoints.request_redelivery({{where, {topic_id_with(2), offset}}}).ok());
  CHECK(checkpoints.redelivery(where)->offset == 2);

  REQUIRE(checkpoints.forget(std::nullopt).ok());
  CHECK_FALSE(checkpoints.find(where));
  CHECK_FALSE(checkpoints.redelivery(where));
  const TopicHistory history = checkpoints.history("t", topic_id_with(2), "").value();
  CHECK(history.offsets_were_set);
  CHECK(history.suffix("+") == "+" + topic_id_with(2).to_string());
  CHECK_FALSE(checkpoints.history("t", topic_id_with(3), "")->offsets_were_set);
}

TEST_CASE("each restore of the cluster begins a generation with names of its own") {
  OffsetStore store(memory_journal());
  SinkCheckpoints checkpoints(store, "out", "group");
  const auto in_cluster = [&](uint8_t cluster) {
    return checkpoints.history("t", topic_id_with(1), topic_id_with(cluster).to_string()).value();
  };
  REQUIRE(checkpoints.history("t", topic_id_with(1), "").ok());  // as an earlier release has left it
  CHECK(in_cluster(7).generation == 0);
  REQUIRE(checkpoints.forget(std::nullopt).ok());
  CHECK_FALSE(in_cluster(8).offsets_were_set);
  CHECK(in_cluster(8).suffix("+") == "+" + topic_id_with(8).to_string());
  CHECK((in_cluster(9).generation == 2 && in_cluster(9).confirmed_suffix("+").empty()));
  REQUIRE(checkpoints.forget(std::nullopt).ok());
  CHECK(in_cluster(9).confirmed_suffix("+") == "+" + topic_id_with(9).to_string());
}

}  // namespace
}  // namespace millrace::connect
