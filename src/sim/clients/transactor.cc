#include "sim/clients/transactor.h"

#include <fmt/format.h>

#include "check/refusal.h"
#include "group/partition_for.h"
#include "wire/messages/add_offsets_to_txn.h"
#include "wire/messages/add_partitions_to_txn.h"
#include "wire/messages/end_txn.h"
#include "wire/messages/init_producer_id.h"
#include "wire/messages/produce.h"
#include "wire/messages/txn_offset_commit.h"

namespace millrace::sim {

namespace {

constexpr int kTxnAttemptsMax = 12;
constexpr int64_t kClockLookMs = 50;   // the interval at which the clocks of the nodes are checked
constexpr int64_t kTxnRoundingMs = 5;  // brokers count in whole milliseconds

}  // namespace

template <class Request>
Request SimTransactor::with_identity() const {
  Request request;
  request.transactional_id = id_;
  request.producer_id = identity_.id;
  request.producer_epoch = identity_.epoch;
  return request;
}

template <class Request>
SimTransactor::Attempt SimTransactor::prepare(client::Target target, Request request, int64_t version,
                                              Answer (*read)(const typename Request::Response&)) {
  const std::string what =
      fmt::format("{}: transaction {}, producer {} epoch {}: {} {} for {}", name_, txn_.number, identity_.id,
                  identity_.epoch, wire::api_name(Request::kApiKey), version, target.name);
  return [=, this](const Answered& done) {
    client().call<Request>(
        target, request, one_attempt(version), nullptr,
        [=, this](const Result<typename Request::Response>& response) {
          Answer answer = response.ok() ? read(*response) : Answer{ErrorCode::request_timed_out};
          answer.doubtful = !answer.ok() && !check::says_transaction_unchanged(answer.code);
          world_.say(fmt::format("{}: {}", what, error_name(answer.code)));
          note_answer(target, Request::kApiKey, response.ok() ? answer.code : response.code());
          done(answer);
        });
  };
}

void SimTransactor::repeat(const Attempt& attempt, const Answered& done, int attempts, bool doubtful) {
  attempt([=, this](Answer answer) {
    answer.doubtful = answer.doubtful || doubtful;
    txn_.doubtful = txn_.doubtful || answer.doubtful;
    if (answer.ok() || !is_retriable(answer.code) || attempts == kTxnAttemptsMax) return done(answer);
    later(dice_.between(1, 60) * attempts,
          [=, this] { repeat(attempt, done, attempts + 1, answer.doubtful); });
  });
}

void SimTransactor::drop() {
  identity_ = {};
  needs_epoch_ = true;
  busy_ = false;
}

void SimTransactor::next() {
  busy_ = false;
  later(rival_ ? dice_.between(2'000, 15'000) : dice_.skewed(1, 2'000), [this] {
    if (!world_.producing || (rival_ && world_.healed)) return;
    busy_ = true;
    txn_ = {};
    txn_.number = world_.recorder.next_value();
    txn_.rounds_left = dice_.between(1, 2);
    if (rival_) identity_ = {};
    if (needs_epoch_ || rival_) return init();
    write_round();
  });
}

// With an identity, the request asks for the next epoch of this instance (KIP-360).
void SimTransactor::init() {
  version2_ = dice_.percent(50);
  timeout_ms_ = static_cast<int32_t>(dice_.between(1'000, 6'000));
  auto request = with_identity<wire::InitProducerIdRequest>();
  request.transaction_timeout_ms = timeout_ms_;
  const Recorder::Id operation =
      world_.recorder.invoke(world_.recorder.make(check::Kind::txn_init, name_, id_));
  const auto read = [](const wire::InitProducerIdResponse& r) {
    return Answer{.code = error_from_wire(r.error_code), .identity = {r.producer_id, r.producer_epoch}};
  };
  repeat(prepare(client::Target::transaction_coordinator(id_), request, version2_ ? 5 : 4, read),
         [this, operation](const Answer& answer) {
           world_.recorder.finish(operation, answer.ok() ? check::Outcome::ok : check::Outcome::info);
           identity_ = answer.ok() ? answer.identity : ProducerIdentity();
           needs_epoch_ = !answer.ok();
           sequences_.clear();
           answer.ok() ? write_round() : next();
         });
}

void SimTransactor::write_round() {
  Partitions chosen;
  for (int64_t n = dice_.between(1, 3); n > 0; --n) {
    client::TopicPartition where;
    if (pick_partition(world_, dice_, where.topic, where.partition)) chosen.insert(where);
  }
  const bool with_offsets = --txn_.rounds_left == 0 && dice_.percent(50);
  txn_.pending = chosen.size() + (with_offsets ? 1 : 0);
  for (const client::TopicPartition& where : chosen) produce(where);
  if (with_offsets) commit_offsets(chosen);
}

void SimTransactor::produce(const client::TopicPartition& where) {
  wire::AddPartitionsToTxnRequest add;
  add.v3_and_below_transactional_id = id_;
  add.v3_and_below_producer_id = identity_.id;
  add.v3_and_below_producer_epoch = identity_.epoch;
  add.v3_and_below_topics.emplace_back().name = where.topic;
  add.v3_and_below_topics[0].partitions = {where.partition};
  const auto read_added = [](const wire::AddPartitionsToTxnResponse& r) {
    return Answer{error_from_wire(
        r.results_by_topic_v3_and_below.at(0).results_by_partition.at(0).partition_error_code)};
  };

  SentBatch batch;
  batch.topic = where.topic;
  batch.partition = where.partition;
  invoke_send(world_, dice_, name_, clock_.now().wall_ms,
              {.producer_id = ProducerId(identity_.id),
               .producer_epoch = ProducerEpoch(identity_.epoch),
               .base_sequence = sequences_[where],
               .transactional = true},
              batch);
  world_.recorder.operation(batch.operation).txn = txn_.number;
  sequences_[where] = batch.next_sequence();
  wire::ProduceRequest request;
  request.transactional_id = id_;
  request.acks = -1;
  request.timeout_ms = static_cast<int32_t>(dice_.between(500, 2'500));
  request.topic_data.emplace_back().name = where.topic;
  auto& data = request.topic_data[0].partition_data.emplace_back();
  data.index = where.partition;
  data.records.payload.append(Slice(std::move(batch.bytes)));
  const auto read = [](const wire::ProduceResponse& r) {
    const auto& p = r.responses.at(0).partition_responses.at(0);
    return Answer{error_from_wire(p.error_code), p.error_code == 0 ? p.base_offset : -1};
  };
  const int64_t version = version2_ ? 12 : dice_.between(9, 11);
  write(prepare(client::Target::transaction_coordinator(id_), add, 3, read_added),
        prepare(client::Target::leader(where.topic, where.partition), request, version, read),
        [this, batch, number = txn_.number](const Answer& answer) {
          if (world_.knobs.tier.enabled && answer.base_offset >= 0)
            world_.written.transactions[{batch.topic, batch.partition}][answer.base_offset] = number;
          finish_send(world_, batch, answer.outcome(), answer.base_offset);
          written(answer);
        });
}

// The offset is the number of the transaction, so that a read shows which transaction has written it.
void SimTransactor::commit_offsets(const Partitions& partitions) {
  auto add = with_identity<wire::AddOffsetsToTxnRequest>();
  auto request = with_identity<wire::TxnOffsetCommitRequest>();
  add.group_id = request.group_id = id_;
  put_offsets(request, partitions, txn_.number);
  const Recorder::Id operation = invoke_commit(world_, name_, id_, partitions, txn_.number);
  world_.recorder.operation(operation).txn = txn_.number;
  const auto read_added = [](const wire::AddOffsetsToTxnResponse& r) {
    return Answer{error_from_wire(r.error_code)};
  };
  const auto read = [](const wire::TxnOffsetCommitResponse& r) { return Answer{commit_error(r)}; };
  write(prepare(client::Target::transaction_coordinator(id_), add, 3, read_added),
        prepare(client::Target::coordinator(id_), request, version2_ ? 5 : 3, read),
        [this, operation](const Answer& answer) {
          world_.recorder.finish(operation, answer.outcome());
          written(answer);
        });
}

void SimTransactor::write(const Attempt& add, const Attempt& request, const Answered& done) {
  const auto send = [=, this](const Answer& added) {
    if (!added.ok()) return done({added.code});
    if (misbehaves(5)) {
      txn_.late.push_back(request);
      return done({.code = ErrorCode::request_timed_out, .doubtful = true});
    }
    repeat(request, [=, this](const Answer& answer) {
      if (answer.ok() && misbehaves(3)) txn_.late.push_back(request);
      done(answer);
    });
  };
  version2_ ? send({}) : repeat(add, send);
}

void SimTransactor::written(const Answer& answer) {
  if (!answer.ok()) txn_.must_abort = true;
  // A new coordinator with a wrong clock begins the timeout again.
  if (answer.ok() && world_.knobs.clocks_agree() && !world_.knobs.faults.one_clock)
    txn_.expires_us =
        std::min(txn_.expires_us, world_.recorder.stamp() + (timeout_ms_ + kTxnRoundingMs) * 1'000);
  if (--txn_.pending > 0) return;
  if (dice_.percent(10)) read_stable_offsets(world_, client(), id_, [](bool) {});
  const int64_t pause_ms = misbehaves(3) ? timeout_ms_ + dice_.between(-200, 500) : dice_.skewed(0, 400);
  later(pause_ms, [this] {
    // The coordinator has to abort an abandoned transaction: at its timeout, or for the next instance.
    if (!world_.producing || misbehaves(2)) {
      drop();
      return next();
    }
    if (txn_.rounds_left > 0 && !txn_.must_abort) return write_round();
    end(!txn_.must_abort && dice_.percent(80));
  });
}

void SimTransactor::end(bool commit) {
  auto request = with_identity<wire::EndTxnRequest>();
  request.committed = commit;
  check::Operation o =
      world_.recorder.make(commit ? check::Kind::txn_commit : check::Kind::txn_abort, name_, id_);
  o.txn = txn_.number;
  o.expires = txn_.expires_us;
  // A coordinator that loads the transaction before its clock is confirmed also begins the timeout again.
  if (const std::vector<int64_t>& times = world_.unconfirmed_clock_us; !times.empty()) {
    const auto own = static_cast<size_t>(group::partition_for(id_, static_cast<int32_t>(times.size())));
    o.expires = std::max(o.expires, times[own] + (timeout_ms_ + kClockLookMs) * 1'000);
  }
  const Recorder::Id operation = world_.recorder.invoke(o);
  if (commit && world_.scheduler.now_us() > o.expires) world_.meet(rare("commit-after-timeout"));
  const auto read = [](const wire::EndTxnResponse& r) {
    return Answer{.code = error_from_wire(r.error_code), .identity = {r.producer_id, r.producer_epoch}};
  };
  const int64_t version = version2_ ? 5 : dice_.between(1, 4);
  const Attempt attempt = prepare(client::Target::transaction_coordinator(id_), request, version, read);
  repeat(attempt, [=, this](const Answer& answer) {
    world_.recorder.finish(operation, answer.outcome());
    if (answer.ok() && misbehaves(10)) txn_.late.push_back(attempt);
    ended(commit, answer);
  });
}

void SimTransactor::ended(bool commit, const Answer& answer) {
  world_.count(fmt::format("transactions of version {}, {}: {}", version2_ ? 2 : 1,
                           commit ? "commit" : "abort", check::word(answer.outcome())));
  if (answer.code == ErrorCode::producer_fenced) world_.meet(rare("producer-fenced"));
  if (commit && answer.ok() && answer.doubtful) world_.meet(rare("commit-repeated"));
  if (commit && answer.ok() && world_.healed) recovered_ = true;
  needs_epoch_ = !answer.ok() || (!version2_ && (txn_.doubtful || txn_.must_abort || !txn_.late.empty()));
  if (answer.ok() && version2_) {
    identity_ = answer.identity;
    sequences_.clear();
  }
  for (const Attempt& attempt : txn_.late) {
    later(dice_.skewed(0, 2'000), [this, attempt] {
      attempt([this](const Answer& late) {
        if (late.outcome() == check::Outcome::fail) world_.meet(rare("late-request-refused"));
      });
    });
  }
  if (dice_.percent(50)) return next();
  later(dice_.skewed(0, 200),
        [this] { read_stable_offsets(world_, client(), id_, [this](bool) { next(); }); });
}

}  // namespace millrace::sim
