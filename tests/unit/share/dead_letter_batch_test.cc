#include "share/dead_letter_batch.h"

#include "support/catch.h"

namespace millrace::share {
namespace {

TEST_CASE("a batch of dead letters ends where it is full; a missing or huge record is not copied") {
  record::BatchBuilder source({.base_offset = Offset(1)});
  for (const size_t size : {10u, 5'000u, 20u})
    source.append(0, std::nullopt, as_bytes(std::string(size, 'v')));
  const Bytes log = source.build();
  const auto value_sizes = [&](int64_t first) {
    const DeadRange dead{Offset(first), Offset(9), 1, true};
    DeadLetterBatch letters({"g", "t", 0}, {&dead, 1}, 2'000, 0);
    letters.add_copies(log);
    const auto count = static_cast<int32_t>(letters.added().size());
    const Bytes batch = letters.build();
    record::RecordReader reader(record::BatchView::parse(batch)->records(), count);
    std::vector<size_t> sizes;
    for (record::Record r; *reader.next(r);) sizes.push_back(r.value ? r.value->size() : 0);
    return sizes;
  };
  CHECK(value_sizes(0) == std::vector<size_t>{0, 10});
  CHECK(value_sizes(2) == std::vector<size_t>{0, 20});
}

}  // namespace
}  // namespace millrace::share
