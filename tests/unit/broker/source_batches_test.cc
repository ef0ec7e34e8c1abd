#include "broker/mirror/source_batches.h"

#include <fmt/format.h>

#include "record/batch_iterator.h"
#include "record/control_batch.h"
#include "support/catch.h"

namespace millrace::broker {
namespace {

// Each batch has one record.
Bytes batches_of_source(const std::vector<std::pair<int64_t, int32_t>>& offsets_and_epochs) {
  Bytes all;
  for (const auto& [offset, epoch] : offsets_and_epochs) {
    Bytes batch = record::build_marker({ProducerId(1), ProducerEpoch(0), true}, 0);
    record::set_base_offset(batch, Offset(offset));
    record::set_leader_epoch(batch, LeaderEpoch(epoch));
    all.insert(all.end(), batch.begin(), batch.end());
  }
  return all;
}

// "BASE-NEXT@EPOCH" for each batch, and a bar after each append.
std::string appends_of(ByteView records, int64_t next) {
  SourceBatches source(records, {Offset(next), LeaderEpoch(2)}, LeaderEpoch(9));
  for (std::string text;; text += "| ") {
    const Result<ByteView> part = source.take();
    if (!part || part->empty()) return text + std::string(error_name(part.code()));
    record::BatchIterator batches(*part);
    for (auto batch = batches.next(); batch && *batch; batch = batches.next())
      text += fmt::format("{}-{}@{} ", (*batch)->base_offset().v, (*batch)->next_offset().v,
                          (*batch)->leader_epoch().v);
  }
}

TEST_CASE("mirror: gaps are filled, also wide ones, and epochs never fall") {
  CHECK(appends_of(batches_of_source({{5, 2}, {8, 3}, {9, -1}, {10, 4}}), 5) ==
        "5-6@2 6-8@3 8-9@3 9-10@3 10-11@4 | NONE");
  CHECK(appends_of(batches_of_source({{3'000'000'000, 2}}), 0) ==
        "0-2147483647@2 | 2147483647-3000000000@2 3000000000-3000000001@2 | NONE");
}

TEST_CASE("mirror: the batches before a wrong or incomplete one are taken") {
  CHECK(appends_of(batches_of_source({{5, 2}, {5, 2}}), 5) == "5-6@2 | OFFSET_OUT_OF_RANGE");
  CHECK(appends_of(batches_of_source({{5, 2}, {6, 9}}), 5) == "5-6@2 | UNKNOWN_LEADER_EPOCH");
  CHECK(appends_of(batches_of_source({{5, 2}, {int64_t{1} << 50, 2}}), 5) == "5-6@2 | CORRUPT_MESSAGE");
  Bytes two = batches_of_source({{5, 2}, {6, 2}});
  two.back() ^= 1;
  CHECK(appends_of(two, 5) == "5-6@2 | CORRUPT_MESSAGE");
  two.pop_back();
  CHECK(appends_of(two, 5) == "5-6@2 | NONE");
}

}  // namespace
}  // namespace millrace::broker
