// A stand-in for the runner: hosts one GroupShard on a log in memory. Appends and applies at once, delivers
// replies at once; reload() throws the machine away and replays the log.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "group/shard.h"
#include "support/catch.h"
#include "unit/group/shard_state.h"
#include "wire/records/consumer_protocol.h"
#include "wire/versioned.h"

namespace millrace::group::testing {

inline Uuid test_uuid(uint32_t n) {
  Uuid u;
  for (size_t i = 0; i < 4; ++i) u.bytes[15 - i] = static_cast<uint8_t>(n >> (8 * i));
  return u;
}

inline Bytes subscription_bytes(const std::vector<std::string>& topics) {
  wire::ConsumerProtocolSubscription s;
  s.topics = topics;
  return wire::encode_versioned(s, 1);
}

class ShardHost {
 public:
  explicit ShardHost(GroupLimits limits) : limits_(limits), shard_(std::make_unique<GroupShard>(limits)) {
    shard_->on_loaded(now);
  }

  GroupShard& shard() { return *shard_; }
  const GroupShard& shard() const { return *shard_; }

  template <class Request>
  Token send(const Request& request, ClientContext client) {
    const Token token{++last_token_};
    if (client.fresh_uuid.is_zero()) client.fresh_uuid = test_uuid(++last_uuid_);
    Output out;
    shard_->handle(token, request, client, now, out);
    take(std::move(out));
    return token;
  }

  /// Ticks for as long as something is due now.
  void settle() {
    while (shard_->next_deadline_mono_ms() <= now.mono_ms) tick();
  }

  void tick() {
    Output out;
    shard_->tick(now, out);
    take(std::move(out));
  }

  /// Lets the time pass, ticking at every deadline on the way.
  void advance(int64_t ms) {
    const int64_t target = now.mono_ms + ms;
    int ticks = 0;
    while (shard_->next_deadline_mono_ms() <= target) {
      REQUIRE(++ticks < 10'000);  // every tick gets on
      const int64_t step = std::max<int64_t>(0, shard_->next_deadline_mono_ms() - now.mono_ms);
      pass(step);
      tick();
    }
    pass(target - now.mono_ms);
  }

  /// Takes the replies that came so far.
  std::vector<Reply> take_replies() { return std::exchange(replies_, {}); }
  /// Takes the only reply so far and its type.
  template <class Response>
  Response only_reply() {
    REQUIRE(replies_.size() == 1);
    auto replies = take_replies();
    return std::move(response_as<Response>(replies[0].response));
  }

  /// The topics that there are, by name; `removed`: those that were there before.
  void set_topics(const std::map<std::string, Uuid>& topics, const std::vector<std::string>& removed) {
    image = {};
    for (const auto& [name, id] : topics) REQUIRE(image.apply(meta::TopicRecord{name, id}).ok());
    publish(removed);
  }
  /// Creates the topic, or adds partitions until it has so many. Partition p is on broker p % `brokers`.
  Uuid add_topic(const std::string& name, int32_t partitions, int32_t brokers = 1) {
    if (image.topic(name) == nullptr)
      REQUIRE(image.apply(meta::TopicRecord{name, test_uuid(++last_uuid_)}).ok());
    const Uuid id = image.topic(name)->id;
    for (auto p = static_cast<int32_t>(image.topic(name)->partitions.size()); p < partitions; ++p) {
      meta::Partition state;
      state.leader = BrokerId(p % brokers);
      state.replicas = state.isr = {state.leader};
      REQUIRE(image.apply(meta::PartitionRecord{id, PartitionId(p), state}).ok());
    }
    publish();
    return id;
  }
  void remove_topic(const std::string& name) {
    REQUIRE(image.apply(meta::RemoveTopicRecord{image.topic(name)->id}).ok());
    publish({name});
  }
  void set_group_config(const std::string& group_id, const std::string& key, const std::string& value) {
    REQUIRE(image.apply(meta::ConfigRecord{{meta::ResourceType::group, group_id}, key, value}).ok());
    publish();
  }
  /// Passes `image` and `settings` to the shard.
  void publish(const std::vector<std::string>& removed = {}) {
    cluster_ = {std::make_shared<meta::Image>(image), BrokerId(0),
                std::make_shared<meta::ConfigValues>(settings)};
    shard_->set_cluster(cluster_, removed, now);
  }

  /// A fresh machine that has read the log; with `compacted` only the newest record of each key.
  std::unique_ptr<GroupShard> replay(bool compacted) const {
    auto fresh = std::make_unique<GroupShard>(limits_);
    if (cluster_.image) fresh->set_cluster(cluster_, {}, now);
    std::map<Bytes, size_t> newest;
    for (size_t i = 0; i < log.size(); ++i) newest[log[i].key] = i;
    for (size_t i = 0; i < log.size(); ++i) {
      if (compacted && newest[log[i].key] != i) continue;
      apply(*fresh, log[i]);
    }
    return fresh;
  }

  /// The coordinator moves: outstanding requests are never answered by this machine.
  void reload() {
    shard_ = replay(true);
    shard_->on_loaded(now);
  }

  void check_replay() {
    shard_->classic().check();
    const std::string expected = replicated_text(*shard_);
    REQUIRE(replicated_text(*replay(false)) == expected);
    REQUIRE(replicated_text(*replay(true)) == expected);
  }

  Now now{1'000'000, 1'700'000'000'000};
  std::vector<RecordOut> log;
  meta::Image image;
  meta::ConfigValues settings;
  bool refuse_appends = false;  // drops each Output that has records

 private:
  void pass(int64_t ms) {
    now.mono_ms += ms;
    now.wall_ms += ms;
  }
  void apply(GroupShard& shard, const RecordOut& r) const {
    std::optional<ByteView> value;
    if (r.value) value = ByteView(*r.value);
    shard.apply(r.key, value, now);
  }
  void take(Output out) {
    if (refuse_appends && !out.records.empty()) {
      const Output refused = std::exchange(out, {});
      if (!refused.only_records) shard_->on_refused(refused, now, out);
    }
    for (RecordOut& r : out.records) {
      apply(*shard_, r);
      log.push_back(std::move(r));
    }
    for (Reply& r : out.replies) replies_.push_back(std::move(r));
    shard_->classic().check();
  }

  GroupLimits limits_;
  Cluster cluster_;
  std::unique_ptr<GroupShard> shard_;
  std::vector<Reply> replies_;
  uint64_t last_token_ = 0;
  uint32_t last_uuid_ = 1'000'000;
};

}  // namespace millrace::group::testing
