#include "platform/connect/verify/comparison.h"

#include <random>

#include "support/catch.h"

namespace millrace::connect {
namespace {

using RowKind = ComparableRow::Kind;
using Found = std::map<std::string, Difference::Kind>;

ComparableRow comparable(RowKind kind, std::string key,
                         const std::map<std::string_view, std::string>& values = {}) {
  ComparableRow row{kind, "t", std::move(key), {}};
  for (const auto& [column, value] : values) row.add(column, value);
  return row;
}

ComparisonCounts finish(Comparison& comparison, Found& found) {
  const auto keep = [&](const Difference& difference) {
    found[difference.key] = difference.kind;
    return Status();
  };
  return comparison.finish(keep, [] { return Status(); }).value();
}

TEST_CASE(
    "a value that the records of a source lack is a difference, unless they have a placeholder for it") {
  Comparison comparison({});
  comparison.require_all_columns();
  ComparableRow unchanged = comparable(RowKind::row, "compacted"), null = comparable(RowKind::row, "null");
  unchanged.cells.push_back({"a", ComparableRow::Cell::kUnchanged});
  null.add("a", std::nullopt);
  REQUIRE(comparison.add_record(unchanged, {}).ok());
  REQUIRE(comparison.add_table_row(null).ok());
  for (const char* key : {"lacking", "null"})
    REQUIRE(comparison.add_record(comparable(RowKind::row, key), {}).ok());
  for (const char* key : {"lacking", "compacted"})
    REQUIRE(comparison.add_table_row(comparable(RowKind::row, key, {{"a", "7"}})).ok());
  Found found;
  CHECK(finish(comparison, found).equal == 2);
  CHECK(found == Found{{"lacking", Difference::Kind::values}});
}

TEST_CASE("a comparison that overflows into its file finds what a map would") {
  std::mt19937 random(GENERATE(1U, 2U, 3U));
  Comparison comparison({.buffer_bytes = 100, .pass_bytes = 300});
  std::map<std::string, std::map<std::string_view, std::string>> rows;
  for (int64_t offset = 0; offset < 30'000; ++offset) {
    const std::string key = std::to_string(random() % 8000);
    std::map<std::string_view, std::string> values{{"a", std::to_string(offset)}};
    if (!rows.contains(key) || random() % 2 == 0) values["b"] = std::to_string(random());
    const bool deletes = random() % 5 == 0;
    REQUIRE(
        comparison
            .add_record(deletes ? comparable(RowKind::deletion, key) : comparable(RowKind::row, key, values),
                        {.offset = offset})
            .ok());
    values.merge(rows[key]);
    rows[key] = values;
    if (deletes) rows.erase(key);
  }
  Found expected{{"new", Difference::Kind::only_in_table}}, found;
  REQUIRE(comparison.add_table_row(comparable(RowKind::row, "new")).ok());
  for (auto& [key, values] : rows) {
    const auto fault = random() % 100;
    if (fault == 0) values["b"] += "x";
    if (fault < 3)
      expected[key] = std::array{Difference::Kind::values, Difference::Kind::only_in_topic,
                                 Difference::Kind::duplicate}[fault];
    for (int copies = fault == 1 ? 0 : fault == 2 ? 2 : 1; copies > 0; --copies)
      REQUIRE(comparison.add_table_row(comparable(RowKind::row, key, values)).ok());
  }
  const ComparisonCounts counts = finish(comparison, found);
  CHECK(found == expected);
  CHECK(counts.equal + counts.different == std::ssize(rows) + 1);
}

TEST_CASE("a key is not judged if its latest record is recent, expired or without a clear order") {
  Comparison comparison({});
  const auto record = [&](RowKind kind, const char* key, RecordPlace place) {
    REQUIRE(comparison.add_record(comparable(kind, key), place).ok());
  };
  record(RowKind::row, "truncated", {0, 0, 10});
  record(RowKind::row, "truncated elsewhere", {1, 9, 9});
  record(RowKind::row, "at the truncation", {1, 10, 10});
  record(RowKind::truncation, "", {0, 1, 10});
  record(RowKind::row, "lost", {0, 2, 10});
  record(RowKind::row, "recent", {0, 3, 11, true});
  record(RowKind::deletion, "moved", {0, 4, 13});
  record(RowKind::row, "moved", {1, 11, 12});
  record(RowKind::deletion, "tied", {0, 5, 14});
  record(RowKind::row, "tied", {1, 12, 14});
  comparison.set_expired("t");
  REQUIRE(comparison.add_table_row(comparable(RowKind::row, "expired")).ok());
  Found found;
  const ComparisonCounts counts = finish(comparison, found);
  CHECK(found == Found{{"lost", Difference::Kind::only_in_topic}});
  CHECK(counts.changing == 3);
  CHECK(counts.expired == 1);
}

}  // namespace
}  // namespace millrace::connect
