#include "broker/storage/partition_placement.h"

#include "broker/storage/data_directories.h"

namespace millrace::broker {
namespace {

constexpr size_t kPreferredMax = 100'000;

}  // namespace

void PartitionPlacement::set_count(size_t directory, size_t partitions) {
  counts_.resize(directories_.size());
  counts_[directory] = partitions;
}

void PartitionPlacement::prefer(const log::TopicPartition& key, size_t directory) {
  if (preferred_.size() < kPreferredMax || preferred_.contains(key)) preferred_[key] = directory;
}

Result<size_t> PartitionPlacement::place(const log::TopicPartition& key) {
  size_t best = directories_.size();
  const auto better = [&](size_t a, size_t b) {
    if (directories_.state(a).full() != directories_.state(b).full()) return directories_.state(b).full();
    return counts_[a] < counts_[b];
  };
  for (size_t i = 0; i < directories_.size(); ++i) {
    if (!directories_.state(i).failed() && (best == directories_.size() || better(i, best))) best = i;
  }
  if (best == directories_.size())
    return Error(ErrorCode::kafka_storage_error, "every log directory is offline");
  if (const auto wish = preferred_.extract(key); wish && !directories_.state(wish.mapped()).failed())
    best = wish.mapped();
  ++counts_[best];
  return best;
}

void PartitionPlacement::removed(size_t directory) {
  ASSERT(directory < counts_.size());
  if (counts_[directory] > 0) --counts_[directory];
}

void PartitionPlacement::moved(const std::string& from, const std::string& to) {
  removed(directories_.index_of(from));
  ++counts_[directories_.index_of(to)];
}

}  // namespace millrace::broker
