// Generated logs of transactions are damaged and repaired. No batch that stays may change its outcome.
#include <random>

#include "compaction_fixture.h"
#include "log/inspect/repair.h"

namespace millrace::log {
namespace {

using namespace fixture;

constexpr uint32_t kFirstSeedWithSeals = 2000;

class DamagedTransactions : Fixture {
 public:
  explicit DamagedTransactions(uint32_t seed) : random_(seed) {
    config.segment_bytes = 1000;
    open();
    for (int step = 0; step < 60; ++step) {
      const ProducerId producer(1 + static_cast<int64_t>(below(3)));
      if (open_[producer].empty() || below(2) == 0) {
        send(producer);
      } else if (seed >= kFirstSeedWithSeals && below(5) == 0) {
        seal(producer);
      } else {
        end(producer, below(3) > 0);
      }
    }
    for (const auto& [producer, batches] : open_) {
      if (!batches.empty()) end(producer, below(3) > 0);
    }
    segments_ = log->segments();
    check_.recovery_point = check_.durable_end = log->log_end_offset();
    check_.log_start = Offset(0);
    check_.log_start_exact = true;
    REQUIRE(log->close(true).ok());
    log.reset();
  }

  void damage_records() {
    const Offset base = any_segment();
    const std::string file = path(base, FileKind::log);
    Bytes bytes = disk.has(file) ? disk.content(file) : Bytes();
    if (bytes.empty()) return;
    const size_t at = below(bytes.size());
    const size_t kind = below(4);
    if (kind == 0) {
      REQUIRE(disk.remove(file).ok());
    } else if (kind == 1) {
      std::fill_n(bytes.data() + at, std::min<size_t>(bytes.size() - at, 200), 0xee);
      disk.put(file, bytes);
    } else {
      // The checksum of a batch covers neither its offset nor its leader epoch.
      size_t begin = 0;
      for (size_t size;
           (size = record::BatchView::size_of(ByteView(bytes).subspan(begin))) > 0 && begin + size <= at;)
        begin += size;
      if (at >= begin + 16) disk.flip_bit(file, at, 0);
    }
  }

  /// The index is lost, or ends after one of its entries.
  void damage_index() {
    const std::string file = path(any_segment(), FileKind::txn_index);
    if (!disk.has(file)) return;
    Bytes bytes = disk.content(file);
    bytes.resize(below(bytes.size() / TxnIndex::kEntrySize) * TxnIndex::kEntrySize);
    disk.put(file, bytes);
    if (bytes.empty()) REQUIRE(disk.remove(file).ok());
  }

  /// Answers each question with the truth. `fail_at`: the number of the change that fails; -1 for none.
  Result<RepairPlan> repair(RepairMode mode, int fail_at) {
    TRY_ASSIGN(const RepairPlan asking, plan_repair(disk, kDirectory, mode, check_));
    TxnDecisions decisions;
    for (const UndecidedTxn& txn : asking.undecided) decisions[txn.offset] = committed_.at(txn.offset);
    if (!decisions.empty()) REQUIRE(carry_out(disk, asking).code() == ErrorCode::invalid_argument);
    questions += decisions.size();
    TRY_ASSIGN(const RepairPlan plan, plan_repair(disk, kDirectory, mode, check_, decisions));
    disk.fault = [&](test::DiskOp op, const std::string&) {
      const bool changes =
          op == test::DiskOp::rename || op == test::DiskOp::remove || op == test::DiskOp::truncate;
      return changes && fail_at-- == 0 ? ErrorCode::io_error : ErrorCode::none;
    };
    const Status done = carry_out(disk, plan);
    disk.fault = nullptr;
    TRY(done);
    return plan;
  }

  void check_outcomes(const RepairPlan& plan) {
    OpenParams p = params();
    p.log_start_offset = plan.start;
    p.recovery_point = p.durable_end = plan.log_end();
    open(p);
    std::map<ProducerId, std::vector<Offset>> waiting;
    Offset end = plan.start;
    for (const SegmentInfo& segment : log->segments()) {
      const auto walk = walk_segment(
          disk, path(segment.base_offset, FileKind::log), segment.base_offset, Offset(INT64_MAX),
          [&](const WalkedBatch& batch) {
            if (batch.header.is_seal()) {
              for (const auto& [producer, batches] : std::exchange(waiting, {})) {
                for (const Offset offset : batches) REQUIRE(committed_.at(offset));
              }
              return;
            }
            std::vector<Offset>& batches = waiting[batch.header.producer_id];
            if (!batch.header.is_control()) return batches.push_back(batch.header.base_offset);
            const bool commit = record::read_marker(*record::BatchView::parse(batch.bytes))->commit;
            for (const Offset offset : std::exchange(batches, {})) {
              INFO("the batch at " << offset.v << ", the marker at " << batch.header.base_offset.v);
              REQUIRE(commit == committed_.at(offset));
            }
          });
      REQUIRE(walk->damaged.empty());
      if (walk->batches > 0) end = walk->end;
    }
    REQUIRE(end == log->log_end_offset());
    for (const auto& [producer, batches] : waiting) REQUIRE(batches.empty());
  }

  size_t below(size_t limit) { return random_() % limit; }

  size_t questions = 0;

 private:
  Offset any_segment() { return segments_[below(segments_.size())].base_offset; }

  void send(ProducerId producer) {
    BatchSpec spec;
    spec.count = 1 + static_cast<int>(below(2));
    spec.producer = producer;
    spec.epoch = ProducerEpoch(0);
    spec.sequence = std::exchange(sequences_[producer], sequences_[producer] + spec.count);
    spec.transactional = true;
    open_[producer].push_back(log->log_end_offset());
    append(spec);
  }

  void end(ProducerId producer, bool commit) {
    for (const Offset offset : std::exchange(open_[producer], {})) committed_[offset] = commit;
    append(end_marker(producer, commit));
  }

  // As in a branch that ends within a committed transaction of this producer.
  void seal(ProducerId producer) {
    for (const auto& [other, batches] : open_) {
      if (other != producer && !batches.empty()) end(other, false);
    }
    for (const Offset offset : std::exchange(open_[producer], {})) committed_[offset] = true;
    append(seal_batch());
    sequences_.clear();
  }

  std::mt19937 random_;
  std::map<ProducerId, std::vector<Offset>> open_;
  std::map<ProducerId, int32_t> sequences_;
  std::map<Offset, bool> committed_;  // by the offset of each batch
  std::vector<SegmentInfo> segments_;
  PartitionCheck check_;
};

TEST_CASE("a repair guesses the outcome of no transaction") {
  size_t questions = 0, restored_unasked = 0;
  for (uint32_t seed = 0; seed < kFirstSeedWithSeals + 500; ++seed) {
    INFO("seed " << seed);
    DamagedTransactions f(seed);
    for (size_t i = f.below(3); i < 3; ++i) f.damage_records();
    for (size_t i = f.below(8); i < 5; ++i) f.damage_index();
    const RepairMode mode = f.below(2) == 0 ? RepairMode::skip_damaged : RepairMode::drop_from_damage;
    Result<RepairPlan> plan = f.repair(mode, static_cast<int>(f.below(30)));
    if (plan.code() == ErrorCode::io_error) plan = f.repair(mode, -1);
    if (plan.code() == ErrorCode::invalid_argument) plan = f.repair(RepairMode::skip_damaged, -1);
    INFO((plan.ok() ? std::string() : plan.error().message));
    REQUIRE(plan.ok());
    f.check_outcomes(*plan);
    questions += f.questions;
    if (f.questions == 0) restored_unasked += plan->markers.size();
  }
  CHECK(questions > 0);
  CHECK(restored_unasked > 0);
}

}  // namespace
}  // namespace millrace::log
