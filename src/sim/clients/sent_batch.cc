#include "sim/clients/sent_batch.h"

#include "base/binary/endian.h"
#include "record/delivery_time.h"
#include "wire/messages/init_producer_id.h"

namespace millrace::sim {

namespace {

constexpr int64_t kKeys = 60;  // per partition; a few are written often, most seldom
constexpr uint64_t kTombstonePercent = 15;
// A tombstone has no value, so its number is in a header.
constexpr std::string_view kNumberHeader = "number";

check::Value number_in(const std::optional<ByteView>& bytes) {
  return bytes && bytes->size() >= 8 ? load_be<int64_t>(bytes->data()) : check::kUnknown;
}

}  // namespace

check::Value value_of(const record::Record& record) {
  if (record.value) return number_in(record.value);
  for (const record::Header& header : record.headers) {
    if (as_text(header.key) == kNumberHeader) return number_in(header.value);
  }
  return check::kUnknown;
}

check::Value value_of(const client::ConsumedRecord& record) {
  if (record.value) return number_in(ByteView(*record.value));
  for (const auto& [key, value] : record.headers) {
    if (key == kNumberHeader && value) return number_in(ByteView(*value));
  }
  return check::kUnknown;
}

void invoke_send(World& world, Dice& dice, const std::string& producer, int64_t wall_ms,
                 const record::BatchOptions& options, SentBatch& batch) {
  record::BatchBuilder builder(options);
  batch.transactional = options.transactional;
  const uint32_t place = world.recorder.partition(batch.topic, batch.partition);
  const bool keyed = world.compacted.names.contains(batch.topic);
  std::vector<check::Item> items;
  const int64_t count = dice.skewed(1, world.knobs.workload.records_max);
  for (int64_t i = 0; i < count; ++i) {
    check::Item item;
    item.partition = place;
    item.value = world.recorder.next_value();
    Bytes value(8 + static_cast<size_t>(dice.skewed(0, world.knobs.workload.value_bytes_max)));
    store_be(value.data(), item.value);
    if (keyed) {
      const std::string key = "k" + std::to_string(dice.skewed(0, kKeys - 1));
      item.key = world.recorder.key(key);
      item.tombstone = dice.percent(kTombstonePercent);
      const record::Header number{as_bytes(kNumberHeader), ByteView(value).first(8)};
      builder.append(wall_ms, as_bytes(key),
                     item.tombstone ? record::OptionalBytes() : record::OptionalBytes(ByteView(value)),
                     std::span(&number, 1));
    } else if (const int64_t ahead_ms = world.knobs.coordinated.share_delay_ms_max;
               ahead_ms > 0 && dice.percent(50)) {
      const std::string time = std::to_string(wall_ms + dice.between(0, ahead_ms + 100) - 100);
      const record::Header deliver_at{as_bytes(record::kDeliverAt), as_bytes(time)};
      builder.append(wall_ms, std::nullopt, ByteView(value), std::span(&deliver_at, 1));
    } else {
      builder.append(wall_ms, std::nullopt, ByteView(value));
    }
    items.push_back(item);
    if (keyed && world.knobs.tier.enabled)
      world.written.keyed[{batch.topic, batch.partition}][item.value] = {item.key, item.tombstone};
  }
  batch.records = builder.count();
  batch.bytes = builder.build();
  batch.sequence = options.base_sequence;
  check::Operation o;
  o.kind = check::Kind::send;
  o.idempotent = options.producer_id != kNoProducerId;
  o.client = world.recorder.client(producer);
  batch.operation = world.recorder.invoke(o, std::move(items));
}

void note_attempt(World& world, SentBatch& batch) {
  if (batch.attempts++ == 0) batch.first_sent_us = world.scheduler.now_us();
}

void note_acknowledged(World& world, const SentBatch& batch, int64_t base_offset) {
  if (batch.next_sequence() < batch.sequence) world.meet(rare("sequence-wrapped"));
  if (batch.attempts > 1 && base_offset >= 0 && world.recovered_since &&
      world.recovered_since(batch.topic, batch.partition, base_offset, batch.first_sent_us))
    world.meet(rare("retry-behind-roll"));
}

void finish_send(World& world, const SentBatch& batch, check::Outcome outcome, int64_t base_offset) {
  std::vector<check::Item>& items = world.recorder.items(batch.operation);
  if (base_offset >= 0) {
    for (size_t i = 0; i < items.size(); ++i) items[i].offset = base_offset + static_cast<int64_t>(i);
  }
  for (const check::Item& item : items) {
    if (item.key < 0 || item.offset < 0) continue;
    CompactedTopics::LastRecord& last =
        world.compacted.last_records[{batch.topic, batch.partition}][item.key];
    if (item.offset > last.offset) last = {item.offset, item.tombstone};
    if (world.knobs.tier.enabled && batch.sequence >= 0 && !batch.transactional)
      world.written.keyed[{batch.topic, batch.partition}][item.value] = {item.key, item.tombstone, true,
                                                                         item.offset};
  }
  world.recorder.finish(batch.operation, outcome);
  world.count("sends: " + std::string(check::word(outcome)));
}

int32_t draw_first_sequence(Dice& dice) {
  return dice.percent(30) ? INT32_MAX - static_cast<int32_t>(dice.below(20)) : 0;
}

void ask_identity(client::Client& client, World& world, std::function<void(ProducerIdentity)> done) {
  wire::InitProducerIdRequest request;
  request.transactional_id.reset();
  request.transaction_timeout_ms = INT32_MAX;
  client.call<wire::InitProducerIdRequest>(
      client::Target::any(), std::move(request), {},
      [](const wire::InitProducerIdResponse& r) { return error_from_wire(r.error_code); },
      [&world, done = std::move(done)](const Result<wire::InitProducerIdResponse>& r) {
        if (!r.ok() || r->error_code != 0) return done({});
        world.count("producer id given");
        done({r->producer_id, r->producer_epoch});
      });
}

}  // namespace millrace::sim
