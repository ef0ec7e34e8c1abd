#include "sim/clients/retained.h"

#include <fmt/format.h>

#include <algorithm>

#include "check/refusal.h"
#include "client/offsets.h"
#include "record/builder.h"
#include "sim/clients/sent_batch.h"
#include "wire/messages/create_topics.h"
#include "wire/messages/produce.h"

namespace millrace::sim {

namespace {

constexpr int64_t kGreatestTimestamp = -3;  // ListOffsets: the record with the greatest timestamp (KIP-734)
constexpr int32_t kRetainedTimeoutMs = 3'000;
// Longer than the time between two checks of the nodes: World::starts then includes every log start that can
// have influenced the answer.
constexpr int64_t kSettledMs = 100;
// A clock that runs fast is ahead by at most 1/kDriftShare of the elapsed time.
constexpr int64_t kDriftShare = 16;

}  // namespace

SimRetained::SimRetained(World& world, std::string name) : ClientProcess(world, std::move(name)) {
  // If clocks are set, the age of a record cannot be judged.
  const bool by_time = !world_.knobs.faults.clock && dice_.percent(60);
  if (by_time) retention_ms_ = dice_.skewed(1'000, 20'000);
  if (!by_time || dice_.percent(30)) retention_bytes_ = dice_.between(1, 6) * world_.knobs.log.segment_bytes;
}

void SimRetained::begin() {
  if (created_) return next();
  create();
}

void SimRetained::drop() {
  doubtful_bytes_ += std::exchange(under_way_bytes_, 0);
  busy_ = false;
}

void SimRetained::create() {
  wire::CreateTopicsRequest request;
  request.timeout_ms = kRetainedTimeoutMs;
  auto& t = request.topics.emplace_back();
  t.name = kTopic;
  t.num_partitions = 1;
  t.replication_factor = world_.knobs.replication_factor;
  const auto set = [&t](const char* name, int64_t value) {
    auto& c = t.configs.emplace_back();
    c.name = name;
    c.value = std::to_string(value);
  };
  set("retention.ms", retention_ms_);
  set("retention.bytes", retention_bytes_);
  set("file.delete.delay.ms", 1'000);
  for (const auto& [key, value] : world_.knobs.tier.topic_settings()) t.configs.push_back({key, value});
  client().call<wire::CreateTopicsRequest>(
      client::Target::controller(), std::move(request), {}, nullptr, [this](const auto& r) {
        const ErrorCode code =
            r.ok() && r->topics.size() == 1 ? error_from_wire(r->topics[0].error_code) : r.code();
        created_ = r.ok() && (code == ErrorCode::none || code == ErrorCode::topic_already_exists);
        later(200, [this] { begin(); });
      });
}

void SimRetained::next() {
  busy_ = false;
  later(dice_.skewed(20, 400), [this] {
    judge_start(world_.offsets.starts[{kTopic, 0}]);
    if (!world_.producing) return next();
    busy_ = true;
    const uint64_t chosen = dice_.below(20);
    if (chosen < 12) return send();
    if (chosen < 17) return look_up();
    if (chosen < 18) return ask_for_greatest();
    ask_for_start();
  });
}

// Most records have the current time; some are older than the retention allows, some are from the near
// future.
int64_t SimRetained::draw_timestamp() {
  const int64_t now_ms = clock_.now().wall_ms;
  const int64_t age_ms = retention_ms_ > 0 ? retention_ms_ : 10'000;
  if (dice_.percent(10)) return now_ms - dice_.between(0, 2 * age_ms);
  if (dice_.percent(5)) return now_ms + dice_.between(0, age_ms / 2);
  return now_ms;
}

void SimRetained::send() {
  record::BatchOptions options;
  options.codec = dice_.percent(30) ? record::Codec::lz4 : record::Codec::none;
  // Some clients write a wrong greatest timestamp into the header: the timestamps of the records count.
  if (dice_.percent(15)) options.max_timestamp = clock_.now().wall_ms - dice_.between(0, 60'000);
  record::BatchBuilder builder(options);
  Batch batch;
  for (int64_t n = dice_.between(1, world_.knobs.workload.records_max); n > 0; --n) {
    batch.timestamps.push_back(draw_timestamp());
    Bytes value(static_cast<size_t>(dice_.between(1, world_.knobs.workload.value_bytes_max)));
    for (uint8_t& b : value) b = static_cast<uint8_t>(dice_.next());
    builder.append(batch.timestamps.back(), std::nullopt, ByteView(value));
  }
  Result<Bytes> bytes = builder.build(codecs_);
  ASSERT(bytes.ok());
  batch.bytes = static_cast<int64_t>(bytes->size());
  under_way_bytes_ = batch.bytes;
  wire::ProduceRequest request;
  request.acks = -1;
  request.timeout_ms = kRetainedTimeoutMs;
  auto& t = request.topic_data.emplace_back();
  t.name = kTopic;
  t.partition_data.emplace_back().records.payload.append(Slice(std::move(*bytes)));
  client::CallOptions call;
  call.timeout_ms = 2 * kRetainedTimeoutMs;
  call.version_max = kLastProduceByName;
  call.repeat_after_loss = false;
  const client::Target leader = client::Target::leader(kTopic, 0);
  client().call<wire::ProduceRequest>(
      leader, std::move(request), call, nullptr,
      [this, leader, batch = std::move(batch)](const Result<wire::ProduceResponse>& r) {
        under_way_bytes_ = 0;
        const bool answered =
            r.ok() && r->responses.size() == 1 && r->responses[0].partition_responses.size() == 1;
        const ErrorCode code = answered ? error_from_wire(r->responses[0].partition_responses[0].error_code)
                                        : ErrorCode::request_timed_out;
        world_.count("retained topic, produce: " + std::string(error_name(code)));
        if (code == ErrorCode::none) {
          batches_[r->responses[0].partition_responses[0].base_offset] = batch;
        } else {
          if (!check::says_nothing_stored(code)) doubtful_bytes_ += batch.bytes;
          client().invalidate(leader, code);
        }
        next();
      });
}

void SimRetained::look_up() {
  int64_t asked = draw_timestamp();
  if (!batches_.empty() && dice_.percent(70)) {
    const Batch& known =
        std::next(batches_.begin(), static_cast<std::ptrdiff_t>(dice_.index(batches_.size())))->second;
    asked = known.timestamps[dice_.index(known.timestamps.size())] + dice_.between(0, 1);
  }
  client::list_offsets(client(), {{{kTopic, 0}, asked}}, false, kRetainedTimeoutMs,
                       [this, asked, known = batches_](const auto& r) {
                         if (!r.ok() || r->size() != 1 || r->begin()->second.error != ErrorCode::none)
                           return next();
                         const client::OffsetAt& at = r->begin()->second;
                         if (at.offset >= 0) world_.meet(rare("found-by-time"));
                         later(kSettledMs, [this, asked, known, found = Found{at.offset, at.timestamp}] {
                           judge_found(asked, found, known);
                           next();
                         });
                       });
}

// `known`: the batches that were acknowledged when the request was sent.
void SimRetained::judge_found(int64_t asked, Found found, const std::map<int64_t, Batch>& known) {
  const auto tell = [&](const std::string& what) {
    world_.fail(
        fmt::format("time: {}-0 was asked for the first record from {} on and answered offset {} of {}, "
                    "but {}",
                    kTopic, asked, found.offset, found.timestamp, what));
  };
  if (found.offset >= 0 && found.timestamp < asked) return tell("that is older");
  for (const auto& [base, batch] : known) {
    for (size_t i = 0; i < batch.timestamps.size(); ++i) {
      const int64_t offset = base + static_cast<int64_t>(i);
      const int64_t timestamp = batch.timestamps[i];
      if (offset == found.offset && timestamp != found.timestamp)
        return tell(fmt::format("the record there is of {}", timestamp));
      const bool passed_over = timestamp >= asked && (found.offset < 0 || offset < found.offset);
      if (passed_over && offset >= world_.offsets.starts[{kTopic, 0}])
        return tell(fmt::format("offset {} is of {}", offset, timestamp));
    }
  }
}

void SimRetained::ask_for_greatest() {
  client::list_offsets(
      client(), {{{kTopic, 0}, kGreatestTimestamp}}, false, kRetainedTimeoutMs,
      [this, known = batches_](const auto& r) {
        if (!r.ok() || r->size() != 1 || r->begin()->second.error != ErrorCode::none) return next();
        later(kSettledMs, [this, known, at = r->begin()->second] {
          for (const auto& [base, batch] : known) {
            for (size_t i = 0; i < batch.timestamps.size(); ++i) {
              const int64_t offset = base + static_cast<int64_t>(i);
              if (offset < world_.offsets.starts[{kTopic, 0}] || batch.timestamps[i] <= at.timestamp)
                continue;
              world_.fail(
                  fmt::format("time: the youngest record of {}-0 was said to be offset {} of {}, but "
                              "offset {} is of {}",
                              kTopic, at.offset, at.timestamp, offset, batch.timestamps[i]));
            }
          }
          next();
        });
      });
}

void SimRetained::ask_for_start() {
  client::list_offsets(client(), {{{kTopic, 0}, client::kEarliest}}, false, kRetainedTimeoutMs,
                       [this](const auto& r) {
                         if (r.ok() && r->size() == 1 && r->begin()->second.error == ErrorCode::none)
                           judge_start(r->begin()->second.offset);
                         next();
                       });
}

void SimRetained::judge_start(int64_t start) {
  const int64_t fast_ms = world_.knobs.faults.drift ? world_.scheduler.now_us() / 1'000 / kDriftShare : 0;
  const int64_t now_ms = clock_.now().wall_ms + fast_ms;
  const auto age_ms = [&](const Batch& batch) { return now_ms - std::ranges::max(batch.timestamps); };
  const auto expired = [&](const Batch& batch) {
    return retention_ms_ >= 0 && age_ms(batch) > retention_ms_;
  };
  int64_t left_bytes = doubtful_bytes_ + under_way_bytes_;
  int64_t expired_bytes = 0;  // of the last deleted batches: they may have gone by age after others by size
  for (const auto& [base, batch] : batches_) {
    if (base + static_cast<int64_t>(batch.timestamps.size()) > start) {
      left_bytes += batch.bytes;
    } else if (expired(batch)) {
      expired_bytes += batch.bytes;
    } else {
      expired_bytes = 0;
    }
  }
  const bool too_large = retention_bytes_ >= 0 && left_bytes + expired_bytes >= retention_bytes_;
  while (!batches_.empty()) {
    const auto& [base, batch] = *batches_.begin();
    if (base + static_cast<int64_t>(batch.timestamps.size()) > start) return;
    const bool too_old = expired(batch);
    if (!too_old && !too_large) {
      return world_.fail(
          fmt::format("retention: {}-0 begins at {}: the batch at {} is gone after {} ms, and {} bytes are "
                      "left; retention.ms is {}, retention.bytes is {}",
                      kTopic, start, base, age_ms(batch), left_bytes, retention_ms_, retention_bytes_));
    }
    world_.meet(too_old ? rare("deleted-by-age") : rare("deleted-by-size"));
    batches_.erase(batches_.begin());
  }
}

}  // namespace millrace::sim
