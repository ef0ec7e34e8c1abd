#include "sim/clients/member.h"

#include "check/refusal.h"
#include "sim/clients/group_offsets.h"
#include "sim/clients/sent_batch.h"

namespace millrace::sim {

void SimMember::begin() {
  client::ConsumerOptions options;
  options.fetch_wait_ms = 100;
  options.fetch_bytes_max = world_.knobs.workload.fetch_bytes;
  options.partition_bytes_max = world_.knobs.workload.fetch_bytes;
  options.start = client::StartAt::beginning;
  options.commit = false;
  consumer_ = std::make_unique<client::Consumer>(client(), options);
  client::GroupOptions group;
  group.group = group_;
  for (const auto& [topic, partitions] : world_.topics) group.topics.push_back(topic);
  if (group.topics.empty()) {
    consumer_.reset();
    return later(500, [this] { begin(); });
  }
  group.session_timeout_ms = world_.knobs.workload.group_session_ms;
  group.rebalance_timeout_ms = 5'000;
  group.heartbeat_interval_ms = 500;
  group.give_up_ms = 600'000;
  consumer_->subscribe(group);
  next();
}

void SimMember::drop() {
  consumer_.reset();
  noted_generation_ = -1;
  noted_assignment_ = 0;
  polling_ = committing_ = false;
}

bool SimMember::settled() const {
  return consumer_ && consumer_->assigned() && consumer_->member() != nullptr &&
         consumer_->member()->stable();
}

int32_t SimMember::generation() const {
  return consumer_ && consumer_->member() != nullptr ? consumer_->member()->identity().generation : -1;
}

std::vector<client::TopicPartition> SimMember::owned() const {
  std::vector<client::TopicPartition> all;
  if (!consumer_) return all;
  for (const auto& [where, position] : consumer_->positions()) all.push_back(where);
  return all;
}

void SimMember::next() {
  later(dice_.skewed(5, 100), [this] { poll(); });
}

void SimMember::note_assignment() {
  const bool is_settled = settled();
  const int32_t generation = is_settled ? this->generation() : -1;
  const uint64_t assignment = consumer_->assignment();
  if (is_settled && generation == noted_generation_ && assignment == noted_assignment_) return;
  reset_ = true;
  read_.clear();
  noted_generation_ = generation;
  noted_assignment_ = assignment;
  if (!is_settled) return;
  check::Operation o;
  o.kind = check::Kind::assign;
  o.client = world_.recorder.client(name_);
  o.group = world_.recorder.group(group_);
  if (!world_.group_expired) o.generation = generation;
  std::vector<check::Item> items;
  for (const client::TopicPartition& where : owned()) {
    check::Item item;
    item.partition = world_.recorder.partition(where.topic, where.partition);
    items.push_back(item);
  }
  world_.recorder.finish(world_.recorder.invoke(o, std::move(items)), check::Outcome::ok);
  world_.count("group assignment taken");
  if (world_.blocked_links > 0) world_.meet(rare("rebalance-in-partition"));
}

void SimMember::poll() {
  note_assignment();
  check::Operation o;
  o.kind = check::Kind::poll;
  o.client = world_.recorder.client(name_);
  polling_ = true;
  const Recorder::Id operation = world_.recorder.invoke(o);
  consumer_->poll(200, 50, [this, operation](Result<std::vector<client::ConsumedRecord>> records) {
    polled(operation, std::move(records));
  });
}

void SimMember::polled(Recorder::Id operation, Result<std::vector<client::ConsumedRecord>> records) {
  polling_ = false;
  if (!records.ok()) {
    world_.recorder.finish(operation, check::Outcome::info);
    world_.count("member failed: " + std::string(error_name(records.code())));
    // After an error this consumer cannot be used; a new one joins.
    loop_.post([this] {
      drop();
      begin();
    });
    return;
  }
  note_assignment();
  // A new assignment begins at the committed offsets. Deleted records are skipped, perhaps inside one answer:
  // then it is recorded as two polls.
  std::vector<check::Item> items;
  const auto finish = [&] {
    if (!items.empty()) world_.recorder.operation(operation).position_reset = std::exchange(reset_, false);
    world_.recorder.finish(operation, check::Outcome::ok, std::exchange(items, {}));
  };
  for (const client::ConsumedRecord& r : *records) {
    const auto [next, first] = read_.try_emplace({r.topic, r.partition}, r.offset);
    if (!first && r.offset != next->second &&
        next->second < world_.offsets.deleted_to[{r.topic, r.partition}]) {
      finish();
      check::Operation o;
      o.kind = check::Kind::poll;
      o.client = world_.recorder.client(name_);
      operation = world_.recorder.invoke(o);
      reset_ = true;
    }
    next->second = r.offset + 1;
    check::Item& item = items.emplace_back();
    item.partition = world_.recorder.partition(r.topic, r.partition);
    item.offset = r.offset;
    item.value = value_of(r);
  }
  finish();
  if (!records->empty() && dice_.percent(40) && settled()) return commit();
  next();
}

void SimMember::commit() {
  const client::GroupIdentity identity = consumer_->member()->identity();
  wire::OffsetCommitRequest request;
  request.group_id = group_;
  request.generation_id_or_member_epoch = identity.generation;
  request.member_id = identity.member_id;
  std::vector<check::Item> items;
  for (const auto& [where, position] : consumer_->positions()) {
    if (request.topics.empty() || request.topics.back().name != where.topic) {
      request.topics.emplace_back().name = where.topic;
    }
    auto& p = request.topics.back().partitions.emplace_back();
    p.partition_index = where.partition;
    p.committed_offset = position;
    check::Item item;
    item.partition = world_.recorder.partition(where.topic, where.partition);
    item.offset = position;
    items.push_back(item);
  }
  if (items.empty()) return next();
  check::Operation o;
  o.kind = check::Kind::commit;
  o.client = world_.recorder.client(name_);
  o.group = world_.recorder.group(group_);
  if (!world_.group_expired) o.generation = identity.generation;
  committing_ = true;
  const Recorder::Id operation = world_.recorder.invoke(o, std::move(items));
  client::CallOptions options;
  options.timeout_ms = 4'000;
  options.request_timeout_ms = 4'000;
  options.repeat_after_loss = false;
  options.version_max = kLastOffsetsByName;
  client().call<wire::OffsetCommitRequest>(
      client::Target::coordinator(group_), std::move(request), options, nullptr,
      [this, operation](Result<wire::OffsetCommitResponse> response) {
        committing_ = false;
        check::Outcome outcome = check::Outcome::info;
        if (response.ok()) {
          bool all = true, none = true;
          for (const auto& topic : response->topics) {
            for (const auto& p : topic.partitions) {
              const ErrorCode code = error_from_wire(p.error_code);
              all = all && code == ErrorCode::none;
              none = none && check::says_nothing_committed(code);
              if (code != ErrorCode::none) {
                world_.count("commit: " + std::string(error_name(code)));
                if (code == ErrorCode::illegal_generation || code == ErrorCode::unknown_member_id)
                  world_.meet(rare("commit-of-old-member"));
                client().invalidate(client::Target::coordinator(group_), code);
              }
            }
          }
          if (all) outcome = check::Outcome::ok;
          if (none) outcome = check::Outcome::fail;
        }
        world_.recorder.finish(operation, outcome);
        world_.count("commits: " + std::string(check::word(outcome)));
        next();
      });
}

}  // namespace millrace::sim
