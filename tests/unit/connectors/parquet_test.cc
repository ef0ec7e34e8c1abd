// The readers of Parquet and Avro files, with our own files. tests/e2e/connect/iceberg has those of other writers.
#include <catch2/catch.hpp>

#include "platform/connectors/formats/avro_file.h"
#include "platform/connectors/parquet/reader.h"
#include "platform/connectors/parquet/writer.h"
#include "support/parquet_page.h"

namespace millrace::connectors::parquet {
namespace {

using serde::Value;

/// Runs, then repetitions, then too many values for a dictionary.
int64_t number_at(int64_t row) {
  return row < 1000 ? row / 40 : row < 50'000 ? row % 300 : -row;
}

std::string file_with(int64_t rows, record::Codec codec) {
  serde::SchemaPool pool;
  const Layout layout = *Layout::of(*pool.record(
      "", {{.name = "n", .schema = pool.primitive(serde::Type::int64), .number = 1},
           {.name = "text", .schema = pool.optional(pool.primitive(serde::Type::string)), .number = 2}}));
  record::Codecs codecs;
  Writer writer(layout, codec, codecs);
  serde::Arena arena;
  std::vector<Cell> cells;
  for (int64_t row = 0; row < rows; ++row, arena.reset()) {
    const Value text = row % 7 == 0 ? Value() : arena.string(std::to_string(number_at(row)));
    if (!layout.split(arena.record({Value::integer(number_at(row)), text}), arena, cells) ||
        !writer.add(cells))
      FAIL(row);
  }
  std::string file;
  REQUIRE(writer.finish(file));
  return file;
}

/// The number of rows that are as they were written.
Result<int64_t> right_rows(const std::string& file) {
  const WantedColumn columns[] = {{2, "renamed"}, {1, "n"}};
  int64_t row = 0, right = 0;
  const auto compare = [&](std::span<const Value> values) {
    const std::string text = std::to_string(number_at(row));
    right += values[0] == (row % 7 == 0 ? Value() : Value::bytes(as_bytes(text))) &&
             values[1] == Value::integer(number_at(row));
    ++row;
  };
  TRY(read_columns([&](uint64_t at, uint64_t size) { return file.substr(at, size); }, file.size(), columns,
                   compare));
  return right;
}

}  // namespace

TEST_CASE("a Parquet column goes on without its dictionary when that is full") {
  CHECK(file_with(50'000, record::Codec::none).size() < 3 * 50'000);
  CHECK(*right_rows(file_with(300'000, record::Codec::snappy)) == 300'000);
}

TEST_CASE("a changed bit in a Parquet file gives rows or the error corrupt") {
  const std::string file = file_with(100, record::Codec::none);
  size_t refused = 0;
  for (size_t bit = 0; bit < 8 * file.size(); ++bit) {
    std::string changed = file;
    changed[bit / 8] ^= static_cast<char>(1 << bit % 8);
    const ErrorCode code = right_rows(changed).code();
    REQUIRE((code == ErrorCode::none || code == ErrorCode::corrupt));
    refused += code == ErrorCode::corrupt;
  }
  CHECK(refused > file.size());
}

TEST_CASE("a Parquet page with a wrong checksum is refused") {
  HandMadePage page{.bytes = "abcd", .checksum = 0xed82cd11};
  CHECK(*count_rows(page.file()) == 1);
  page.bytes = "abce";
  CHECK(count_rows(page.file()).code() == ErrorCode::corrupt);
}

TEST_CASE("a changed value in an Avro block with Snappy is refused") {
  record::Codecs codecs;
  AvroFileWriter writer("snappy", -1, codecs);
  std::string file = writer.header({{"avro.schema", "\"string\""}});
  REQUIRE((writer.add("\x08path", file) && writer.end_block(file)));
  file.at(file.find("path")) = 'b';
  CHECK(read_avro_file(file, [](const serde::Schema&, Value) { return Status(); }).code() ==
        ErrorCode::corrupt);
}

TEST_CASE("an Avro file is read in each codec, and refused if it ends within a block") {
  record::Codecs codecs;
  AvroFileWriter writer(GENERATE("null", "deflate", "snappy", "zstandard"), -1, codecs);
  std::string file = writer.header({{"avro.schema", "\"long\""}});
  const size_t header_bytes = file.size();
  REQUIRE((writer.add("\x02", file) && writer.add("\x08", file) && writer.end_block(file)));
  int64_t sum = 0;
  const auto add = [&](const serde::Schema&, Value value) {
    sum += value.as_integer();
    return Status();
  };
  for (size_t size = 0; size <= file.size(); ++size)
    CHECK(read_avro_file(file.substr(0, size), add).ok() == (size == header_bytes || size == file.size()));
  CHECK(sum == 5);
}

}  // namespace millrace::connectors::parquet
