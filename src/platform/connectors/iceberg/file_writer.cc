#include "platform/connectors/iceberg/file_writer.h"

#include "platform/serde/decimal.h"

namespace millrace::connectors::iceberg {
namespace {

/// As the default of write.metadata.metrics.max-inferred-column-defaults.
constexpr size_t kMeasuredColumnsMax = 100;
constexpr size_t kTextBoundBytes = 40;
constexpr size_t kPartBytes = s3::kPartBytesMin;

/// A bound of Parquet as a bound of Iceberg.
std::optional<std::string> bound_of(const parquet::Column& column, std::string plain, bool upper) {
  if (column.type.logical == serde::Logical::decimal) {
    if (column.physical != parquet::Physical::fixed) std::ranges::reverse(plain);
    serde::Arena arena;
    return std::string(
        as_text(serde::decimal_to_bytes(*serde::decimal_from_bytes(as_bytes(plain), 0), arena)));
  }
  // Readers skip a delete file by the whole locations in its bounds.
  size_t size = column.field_id == kDeletedFileId ? parquet::kBoundBytesMax : kTextBoundBytes;
  if (plain.size() <= size) return plain;
  if (column.physical == parquet::Physical::fixed) return std::nullopt;
  // It must stay UTF-8. An upper bound ends with an ASCII character that is increased.
  while (size > 0 && (upper ? static_cast<uint8_t>(plain[size - 1]) >= 0x7f : (plain[size] & 0xc0) == 0x80))
    --size;
  if (size == 0) return std::nullopt;
  if (upper) ++plain[size - 1];
  return plain.substr(0, size);
}

}  // namespace

FileWriter::FileWriter(Table& table, const parquet::Layout& layout, FileRules rules, DataFile file)
    : storage_(table.storage()),
      layout_(layout),
      rules_(rules),
      file_(std::move(file)),
      writer_(layout, rules.codec, table.environment().codecs) {
  output_.location = file_.location =
      table.new_location("data", file_.content == Content::data ? ".parquet" : "-deletes.parquet");
}

Status FileWriter::add(std::span<const parquet::Cell> row) {
  TRY(writer_.add(row));
  ++file_.rows;
  return writer_.row_group_bytes() >= rules_.row_group_bytes ? drain() : Status();
}

Status FileWriter::drain() {
  TRY(writer_.end_row_group(ready_));
  if (ready_.size() < kPartBytes) return {};
  // Parts of one size, which Cloudflare's R2 demands.
  size_t sent = 0;
  for (; sent + kPartBytes <= ready_.size(); sent += kPartBytes)
    TRY(storage_.append(output_, ready_.substr(sent, kPartBytes), false));
  ready_.erase(0, sent).shrink_to_fit();
  return {};
}

Result<DataFile> FileWriter::finish() {
  ASSERT(file_.rows > 0);
  TRY(drain());
  TRY(writer_.finish(ready_));
  for (; ready_.size() > kPartBytes; ready_.erase(0, kPartBytes))
    TRY(storage_.append(output_, ready_.substr(0, kPartBytes), false));
  ASSERT(writer_.statistics().size() == layout_.columns().size());
  TRY(storage_.append(output_, std::move(ready_), true));
  file_.bytes = std::exchange(output_, {}).bytes;
  for (size_t i = 0; i < layout_.columns().size() && file_.columns.size() < kMeasuredColumnsMax; ++i) {
    const parquet::Column& column = layout_.columns()[i];
    const parquet::Statistics& statistics = writer_.statistics()[i];
    if (column.repetition_max > 0) continue;
    ColumnMetrics& metrics = file_.columns[column.field_id];
    metrics.counts = {statistics.bytes, statistics.entries, statistics.nulls};
    if (statistics.has_bounds())
      metrics.bounds = {bound_of(column, *statistics.min, false), bound_of(column, *statistics.max, true)};
  }
  return std::move(file_);
}

Result<std::vector<DataFile>> write_deletions(Table& table, std::vector<Deletion> deletions) {
  const Field row{.required = true,
                  .children = {{kDeletedFileId, "file_path", Type::string, true},
                               {kDeletedPositionId, "pos", Type::int64, true}}};
  serde::SchemaPool pool;
  TRY_ASSIGN(const parquet::Layout layout, parquet::Layout::of(*file_schema(row, pool)));
  TRY_ASSIGN(const FileRules rules,
             FileRules::of(table.environment().settings.write_properties, table.metadata().properties));
  // The specification demands the order of locations and positions.
  std::map<std::pair<int64_t, std::string>, std::map<std::string, std::vector<int64_t>>> partitions;
  for (Deletion& deletion : deletions)
    partitions[{deletion.spec_id, deletion.partition}][deletion.location] = std::move(deletion.positions);
  std::vector<DataFile> files;
  for (auto& [partition, members] : partitions) {
    FileWriter writer(
        table, layout, rules,
        {.content = Content::position_deletes, .spec_id = partition.first, .partition = partition.second});
    for (auto& [location, positions] : members) {
      std::ranges::sort(positions);
      for (const int64_t position : positions) {
        const parquet::Cell cells[] = {{.column = 0, .value = serde::Value::string(location)},
                                       {.column = 1, .value = serde::Value::integer(position)}};
        TRY(writer.add(cells));
      }
    }
    TRY_ASSIGN(files.emplace_back(), writer.finish());
  }
  return files;
}

}  // namespace millrace::connectors::iceberg
