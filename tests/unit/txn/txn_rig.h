// Stand-ins for what surrounds a transaction coordinator: its runner, and the leader of a partition.
#pragma once

#include <memory>

#include "log/producers/producer_state.h"
#include "log/producers/txn_guard.h"
#include "txn/coordinator.h"

namespace millrace::txn {

/// A coordinator on a log in memory.
struct Host {
  Now now{1'000, 1'700'000'000'000};
  Settings settings;
  std::vector<Output::Record> records;
  std::unique_ptr<Coordinator> machine;
  int32_t epoch = -1;
  bool refuses = false;  // appends

  Host() { load(); }

  /// A new coordinator takes over.
  void load() {
    ++epoch;
    machine = std::make_unique<Coordinator>();
    machine->configure(settings);
    for (const Output::Record& r : records) apply(r);
    machine->on_loaded(now);
  }
  /// Continues a log that ends with this state.
  void load(const std::string& id, Producer producer) {
    Transaction t;
    t.producer = producer;
    t.timeout_ms = 3'000;
    t.updated_wall_ms = now.wall_ms;
    records.push_back({encode_key(id), encode_value(t)});
    load();
  }
  /// Appends and applies the records of `out`, or changes `out` as the runner does after a refusal.
  void append(Output& out) {
    if (refuses && !out.records.empty()) {
      Output undone;
      machine->on_refused(out, now, undone);
      for (Output::Reply& r : out.replies) r.response = {ErrorCode::coordinator_not_available};
      out.messages.clear();
      return;
    }
    for (const Output::Record& r : out.records) apply(records.emplace_back(r));
  }
  void apply(const Output::Record& r) const {
    machine->apply(r.key, r.value ? std::optional<ByteView>(*r.value) : std::nullopt, now);
  }
  void pass(int64_t ms) { now = {now.mono_ms + ms, now.wall_ms + ms}; }
};

/// A partition with the log's own rules for producers. Each batch has one record, a number.
struct Leader {
  log::ProducerState producers;
  log::TxnGuard guard;
  LeaderEpoch epoch{0};
  Offset end{0};
  std::map<ProducerId, std::vector<size_t>> open;
  std::vector<size_t> committed;  // what a read_committed consumer gets

  std::optional<log::Verification> begin(Producer p) {
    return guard.begin({p.id, p.epoch, epoch, end}, producers.find(p.id));
  }
  ErrorCode produce(Producer p, int32_t sequence, size_t value) {
    const log::BatchHeader h = header(p, sequence);
    const log::ProducerVerdict verdict = producers.check(h);
    if (verdict.error != ErrorCode::none || verdict.duplicate_of) return verdict.error;
    if (const Status s = guard.check_batch(h, producers.find(p.id)); !s.ok()) return s.code();
    producers.apply_data(h, 0);
    open[p.id].push_back(value);
    ++end;
    return ErrorCode::none;
  }
  ErrorCode mark(const log::TxnMarker& marker) {
    const auto& [id, producer_epoch, commit, coordinator_epoch] = marker.content;
    if (const Status s = guard.check_marker(marker, epoch, producers.find(id)); !s.ok()) return s.code();
    producers.apply_marker(header({id, producer_epoch}, -1), !commit, coordinator_epoch, 0);
    guard.on_marker(marker);
    if (commit) committed.insert(committed.end(), open[id].begin(), open[id].end());
    open.erase(id);
    ++end;
    return ErrorCode::none;
  }
  log::BatchHeader header(Producer p, int32_t sequence) const {
    return {.base_offset = end,
            .leader_epoch = epoch,
            .producer_id = p.id,
            .base_sequence = sequence,
            .record_count = 1,
            .attributes = 0x10,
            .producer_epoch = p.epoch};
  }
};

}  // namespace millrace::txn
