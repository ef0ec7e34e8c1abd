#include "sim/clients/pipeline.h"

#include <fmt/format.h>

#include "check/refusal.h"

namespace millrace::sim {

namespace {

constexpr int64_t kAnswerMs = 4'000;
constexpr uint64_t kLostAnswersPercent = 3;

}  // namespace

void SimPipeline::drop() {
  batches_.clear();
  identity_ = {};
  sequences_.clear();
}

void SimPipeline::next() {
  batches_.clear();
  if (!world_.producing) return later(500, [this] { next(); });
  later(dice_.skewed(1, world_.knobs.workload.think_ms_max), [this] {
    if (!world_.producing || world_.topics.empty()) return next();
    if (identity_.id < 0) {
      return ask_identity(client(), world_, [this](ProducerIdentity given) {
        identity_ = given;
        sequences_.clear();
        first_sequence_ = draw_first_sequence(dice_);
        next();
      });
    }
    make_batches();
    send_all();
  });
}

void SimPipeline::make_batches() {
  std::string topic;
  int32_t partition = 0;
  (void)pick_partition(world_, dice_, topic, partition);
  int32_t& sequence = sequences_.try_emplace({topic, partition}, first_sequence_).first->second;
  for (int64_t n = dice_.between(2, kUnderWayMax); n > 0; --n) {
    Batch& b = *batches_.emplace_back(std::make_unique<Batch>());
    b.topic = topic;
    b.partition = partition;
    b.lowest_offset = world_.offsets.read_to[{topic, partition}];
    record::BatchOptions options;
    options.producer_id = ProducerId(identity_.id);
    options.producer_epoch = ProducerEpoch(identity_.epoch);
    options.base_sequence = sequence;
    invoke_send(world_, dice_, name_, clock_.now().wall_ms, options, b);
    sequence = b.next_sequence();
  }
  deadline_ms_ = clock_.now().mono_ms + kDeliveryMs;
}

void SimPipeline::send_all() {
  const Batch& first = *batches_.front();
  unanswered_ = batches_.size();
  client().reach(client::Target::leader(first.topic, first.partition), client().deadline_after(kAnswerMs),
                 [this, life = client().life()](const Result<std::shared_ptr<link::BrokerLink>>& link) {
                   if (life.expired()) return;
                   // No batch times out before the one in front of it, but it may be acknowledged after that
                   // one has timed out.
                   auto timeout_ms = static_cast<int32_t>(dice_.between(500, 3'000));
                   for (const auto& b : batches_) {
                     timeout_ms += static_cast<int32_t>(dice_.between(0, 300));
                     if (link.ok()) {
                       send(**link, *b, timeout_ms);
                     } else {
                       settle(*b, link.code());
                     }
                   }
                 });
}

void SimPipeline::send(link::BrokerLink& link, Batch& batch, int32_t timeout_ms) {
  const Result<int16_t> version = link.ranges().choose(
      wire::ApiKey::produce, wire::ProduceRequest::kMinVersion, kLastProduceByName, link.name());
  if (!version.ok()) return settle(batch, version.code());
  note_attempt(world_, batch);
  leader_host_ = link.endpoint().host;
  wire::ProduceRequest request;
  request.acks = -1;
  request.timeout_ms = timeout_ms;
  auto& t = request.topic_data.emplace_back();
  t.name = batch.topic;
  auto& p = t.partition_data.emplace_back();
  p.index = batch.partition;
  p.records.payload.append(Slice(batch.bytes));
  link.connection()->send<wire::ProduceRequest>(
      *version, request, kAnswerMs,
      [this, life = client().life(), &batch](const Result<wire::ProduceResponse>& response) {
        if (!life.expired()) answered(batch, response);
      });
}

void SimPipeline::answered(Batch& batch, const Result<wire::ProduceResponse>& response) {
  if (!response.ok()) {
    batch.doubtful = true;
    return settle(batch, response.code());
  }
  if (response->responses.size() != 1 || response->responses[0].partition_responses.size() != 1) {
    return world_.fail(name_ + " got an answer to Produce about other partitions");
  }
  const auto& p = response->responses[0].partition_responses[0];
  batch.base_offset = p.base_offset;
  batch.lowest_offset = std::max(batch.lowest_offset, p.base_offset);
  settle(batch, error_from_wire(p.error_code));
  if (!batch.acknowledged() && !check::says_nothing_stored(batch.answer)) batch.doubtful = true;
}

void SimPipeline::settle(Batch& batch, ErrorCode answer) {
  batch.answer = answer;
  if (answer != ErrorCode::none) world_.count("pipelined produce: " + std::string(error_name(answer)));
  if (--unanswered_ == 0) later(0, [this] { all_answered(); });  // not inside the connection's callback
}

void SimPipeline::all_answered() {
  const std::string place = fmt::format("{}-{}", batches_.front()->topic, batches_.front()->partition);
  // Compaction, DeleteRecords and damage remove batches, so that a broker cannot recognise them any more.
  const bool all_kept = !world_.compacted.names.contains(batches_.front()->topic) &&
                        !world_.knobs.workload.deletes_records && !world_.knobs.faults.rot;
  // As if the answers had been lost: all batches are sent again seconds later, perhaps to a broker that has
  // begun a new segment and restarted since.
  if (all_kept && batches_.front()->attempts == 1 && dice_.percent(kLostAnswersPercent)) {
    for (const auto& b : batches_) b->doubtful = true;
    return later(dice_.between(1'000, 10'000), [this] { send_all(); });
  }
  // A snapshot has only a producer's last batch. The others are read from the local log, which tiering may have deleted.
  const auto is_local = [this](const Batch& b) {
    return b.lowest_offset >= world_.offsets.local_starts[leader_host_][{b.topic, b.partition}];
  };
  // An acknowledgement also proves that all batches before it are stored.
  auto rest = batches_.end();
  while (rest != batches_.begin() && !(*std::prev(rest))->acknowledged()) --rest;
  for (auto b = batches_.begin(); b != rest; ++b) {
    if (!(*b)->acknowledged()) {
      if (!(*b)->doubtful) {
        return world_.fail(
            fmt::format("sequence: {} was told {} for a batch to {}, and the one behind it was taken", name_,
                        error_name((*b)->answer), place));
      }
      if (all_kept && is_local(**b) && (*b)->answer == ErrorCode::out_of_order_sequence_number) {
        return world_.fail(fmt::format(
            "sequence: {} repeated one of its last five batches to {}, and the broker did not recognise it",
            name_, place));
      }
      world_.meet(rare("acknowledged-by-next"));
    }
    const int64_t base_offset = (*b)->acknowledged() ? (*b)->base_offset : -1;
    note_acknowledged(world_, **b, base_offset);
    finish_send(world_, **b, check::Outcome::ok, base_offset);
  }
  batches_.erase(batches_.begin(), rest);
  if (batches_.empty()) return next();
  std::string answers;
  bool gap = false;
  for (const auto& b : batches_) {
    answers += fmt::format(" {}{}", error_name(b->answer), b->doubtful ? " (in doubt)" : "");
    // If the batch is no longer local, only the answer to a later one can tell, and that may have been lost.
    const bool may_be_forgotten =
        world_.knobs.tier.tiers_topics && b->doubtful && !is_local(*b) && b != batches_.back();
    gap = gap || (b->answer == ErrorCode::out_of_order_sequence_number && !may_be_forgotten);
  }
  if (gap) {
    return world_.fail(fmt::format("sequence: {} was told of a gap in what it sent to {}, and made none:{}",
                                   name_, place, answers));
  }
  const ErrorCode first = batches_.front()->answer;
  client().invalidate(client::Target::leader(batches_.front()->topic, batches_.front()->partition), first);
  if (clock_.now().mono_ms >= deadline_ms_) return give_up();
  later(dice_.between(20, 300), [this] { send_all(); });
}

// It is not known whether the sequence numbers were used, so the producer continues with a new id.
void SimPipeline::give_up() {
  for (const auto& b : batches_)
    finish_send(world_, *b, b->doubtful ? check::Outcome::info : check::Outcome::fail, -1);
  identity_ = {};
  next();
}

}  // namespace millrace::sim
