#include "platform/registry/writer.h"

#include "record/batch.h"

namespace millrace::registry {
namespace {

/// Brokers count producer ids up from 0 and never get here.
constexpr int64_t kFirstProducerId = int64_t{1} << 52;
/// An epoch has 15 bits, so later terms continue with the next producer id. That id would not fence the previous
/// one. Therefore the last epoch of each id is only claimed, and never used for changes.
constexpr int64_t kTermsPerProducer = INT16_MAX;

}  // namespace

int64_t term_of_producer(int64_t id, int32_t epoch) {
  constexpr int64_t kProducersMax = int64_t{1} << 32;
  if (id < kFirstProducerId || id >= kFirstProducerId + kProducersMax) return -1;
  return (id - kFirstProducerId) * kTermsPerProducer + epoch;
}

Result<StorePtr> Writer::acquire(int64_t replaced_term, int64_t lost_term) {
  constexpr int kRoundsMax = 4;
  for (int round = 0; round < kRoundsMax; ++round) {
    const StorePtr store = log_.snapshot();
    if (!store) break;
    const WriterClaim& claim = store->claim();
    const bool own = claim.instance == self_.instance;
    if (!own && claim.term != replaced_term) break;
    if (own && settled_ && claim.term == self_.term && claim.term >= lost_term &&
        (claim.term + 1) % kTermsPerProducer != 0)
      return store;
    // A new term also fences this instance's own batch with an unknown outcome.
    self_.term = std::max(claim.term, lost_term) + 1;
    sequence_ = 0;
    TRY(append({encode_record(self_)}));
  }
  return Error(ErrorCode::producer_fenced, "another instance has become the writer");
}

Status Writer::write(const Store& base, std::span<const Record> records) {
  ASSERT(settled_ && base.claim().term == self_.term && base.claim().instance == self_.instance);
  return records.empty() ? Status() : append(base.encode(records));
}

Status Writer::append(const std::vector<RawRecord>& records) {
  const ProducerStamp stamp{kFirstProducerId + self_.term / kTermsPerProducer,
                            static_cast<int16_t>(self_.term % kTermsPerProducer), sequence_};
  Status appended = log_.append(stamp, records);
  settled_ = appended.ok();
  sequence_ = record::advance_sequence(sequence_, static_cast<int32_t>(records.size()));
  return appended;
}

}  // namespace millrace::registry
