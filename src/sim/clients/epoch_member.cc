#include "sim/clients/epoch_member.h"

#include <fmt/format.h>

#include <algorithm>

#include "check/refusal.h"
#include "wire/messages/consumer_group_heartbeat.h"
#include "wire/messages/offset_commit.h"

namespace millrace::sim {

namespace {

constexpr int32_t kRevocationTimeoutMs = 3'000;
constexpr int32_t kLeaveEpoch = -1;
constexpr int32_t kStaticLeaveEpoch = -2;

}  // namespace

void SimEpochMember::begin() {
  member_id_ = fmt::format("{}-{}", name_, world_.recorder.next_value());
  earlier_ = {};
  next();
}

void SimEpochMember::next() {
  later(dice_.between(20, 500), [this] {
    if (!world_.consuming) return;
    if (owned_.epoch == 0) return heartbeat(false);
    reconcile(owned_.epoch);
    const uint64_t chosen = dice_.below(100);
    if (chosen < 30) return commit(owned_);
    if (chosen < 35) return commit(earlier_);
    if (chosen < 45) return read_stable_offsets(world_, client(), kGroup, [this](bool) { next(); });
    heartbeat(chosen < 48 && !world_.healed);
  });
}

void SimEpochMember::heartbeat(bool leave) {
  wire::ConsumerGroupHeartbeatRequest request;
  request.group_id = kGroup;
  request.member_id = member_id_;
  request.member_epoch = !leave ? owned_.epoch : static_ ? kStaticLeaveEpoch : kLeaveEpoch;
  if (static_) request.instance_id = name_;
  if (leave) own({});
  if (!reported_) {
    request.rebalance_timeout_ms = kRevocationTimeoutMs;
    request.server_assignor = range_ ? "range" : "uniform";
    request.subscribed_topic_names.emplace();
    if (by_regex_) {
      request.subscribed_topic_regex = "t[0-9]+";
    } else {
      for (const auto& [topic, partitions] : world_.topics) request.subscribed_topic_names->push_back(topic);
    }
  }
  if (reported_ != owned_.partitions) {
    auto& topics = request.topic_partitions.emplace();
    for (const client::TopicPartition& where : owned_.partitions) {
      const Uuid& id = world_.topic_ids.at(where.topic);
      if (topics.empty() || topics.back().topic_id != id) topics.emplace_back().topic_id = id;
      topics.back().partitions.push_back(where.partition);
    }
  }
  reported_.reset();
  const client::Target target = client::Target::coordinator(kGroup);
  client().call<wire::ConsumerGroupHeartbeatRequest>(
      target, std::move(request), one_attempt(1), nullptr,
      [this, target, leave](const Result<wire::ConsumerGroupHeartbeatResponse>& r) {
        note_answer(target, wire::ConsumerGroupHeartbeatRequest::kApiKey,
                    r.ok() ? error_from_wire(r->error_code) : r.code());
        if (leave) return later(dice_.skewed(0, 8'000), [this] { begin(); });
        if (r.ok() && (world_.healed || dice_.percent(95))) answered(*r);
        next();
      });
}

void SimEpochMember::answered(const wire::ConsumerGroupHeartbeatResponse& response) {
  const ErrorCode code = error_from_wire(response.error_code);
  if (code != ErrorCode::none) {
    if (is_retriable(code)) return;
    if (!owned_.partitions.empty()) world_.meet(rare("owner-fenced"));
    return own({});
  }
  reported_ = owned_.partitions;
  if (response.assignment) {
    assigned_.clear();
    for (const auto& topic : response.assignment->topic_partitions) {
      const auto known =
          std::ranges::find_if(world_.topic_ids, [&](const auto& t) { return t.second == topic.topic_id; });
      if (known == world_.topic_ids.end())
        return world_.fail("group: " + name_ + " got a topic without a subscription");
      for (const int32_t partition : topic.partitions) assigned_.insert({known->first, partition});
    }
  }
  reconcile(response.member_epoch);
}

void SimEpochMember::reconcile(int32_t epoch) {
  if (!std::ranges::includes(assigned_, owned_.partitions)) {
    const int64_t now_ms = clock_.now().mono_ms;
    if (!revoke_at_ms_)
      revoke_at_ms_ = now_ms + (world_.healed ? 0 : dice_.skewed(0, 2 * kRevocationTimeoutMs));
    // After a lost response, a new epoch and a revocation come together. The member owns the partitions in
    // that epoch until it reports that it has given them up.
    own({epoch, owned_.partitions});
    if (now_ms < *revoke_at_ms_) return;
    // With the new epoch: until the coordinator has that report, it accepts commits of both epochs.
    earlier_ = owned_;
    world_.meet(rare("partitions-revoked"));
  }
  revoke_at_ms_.reset();
  own({epoch, assigned_});
}

void SimEpochMember::own(Ownership now) {
  if (now.epoch == 0) {
    assigned_.clear();
    reported_.reset();
  }
  if (now == owned_) return;
  owned_ = std::move(now);
  if (owned_.epoch == 0) return;
  const check::Operation o = world_.recorder.make(check::Kind::assign, name_, kGroup);
  const Recorder::Id operation = world_.recorder.invoke(o, items_at(world_, owned_.partitions));
  set_epoch(operation, owned_.epoch);
  world_.recorder.finish(operation, check::Outcome::ok);
}

void SimEpochMember::set_epoch(Recorder::Id operation, int32_t epoch) {
  check::Operation& o = world_.recorder.operation(operation);
  o.member_epoch = true;
  if (!world_.group_expired) o.generation = epoch;
}

void SimEpochMember::commit(const Ownership& as) {
  if (as.partitions.empty()) return heartbeat(false);
  const int64_t offset = world_.recorder.next_value();
  wire::OffsetCommitRequest request;
  request.group_id = kGroup;
  request.member_id = member_id_;
  request.generation_id_or_member_epoch = as.epoch;
  put_offsets(request, as.partitions, offset);
  const Recorder::Id operation = invoke_commit(world_, name_, kGroup, as.partitions, offset);
  set_epoch(operation, as.epoch);
  const client::Target target = client::Target::coordinator(kGroup);
  client().call<wire::OffsetCommitRequest>(
      target, std::move(request), one_attempt(kLastOffsetsByName), nullptr,
      [this, target, operation](const Result<wire::OffsetCommitResponse>& r) {
        const ErrorCode code = r.ok() ? commit_error(*r) : r.code();
        note_answer(target, wire::OffsetCommitRequest::kApiKey, code);
        if (code == ErrorCode::stale_member_epoch) world_.meet(rare("commit-of-old-epoch"));
        const check::Outcome failure =
            check::says_nothing_committed(code) ? check::Outcome::fail : check::Outcome::info;
        world_.recorder.finish(operation, code == ErrorCode::none ? check::Outcome::ok : failure);
        next();
      });
}

}  // namespace millrace::sim
