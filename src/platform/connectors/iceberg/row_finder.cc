#include "platform/connectors/iceberg/row_finder.h"

#include "base/binary/byte_reader.h"
#include "base/binary/endian.h"
#include "base/strings/text.h"
#include "platform/connectors/parquet/reader.h"
#include "platform/serde/decimal.h"

namespace millrace::connectors::iceberg {
namespace {

using serde::Kind;
using serde::Value;

std::string_view take_sized(ByteReader& input) {
  return input.text(static_cast<uint64_t>(input.signed_varint()));
}

/// Big-endian without the sign, so that the order of the bytes is that of the numbers.
std::array<uint8_t, 8> ordered(int64_t number) {
  std::array<uint8_t, 8> bytes{};
  store_be(bytes.data(), number ^ INT64_MIN);
  return bytes;
}

/// A bound in the form of a key's part, if that has the order of the type.
std::optional<std::string> part_of_bound(Type type, const std::optional<std::string>& bound) {
  if (!bound || type == Type::string || type == Type::binary) return bound;
  if (type > Type::timestamptz || (bound->size() != 4 && bound->size() != 8)) return std::nullopt;
  const char* bytes = bound->data();
  return std::string(
      as_text(ordered(bound->size() == 4 ? load_native<int32_t>(bytes) : load_native<int64_t>(bytes))));
}

Status read_rows(Table& table, const DataFile& file, std::span<const parquet::WantedColumn> columns,
                 const std::function<void(std::span<const Value>)>& visit) {
  table.environment().context.set_activity("looking for the rows to replace in " + table.name());
  const auto read = [&](uint64_t position, uint64_t size) {
    return table.storage().read(file.location, position, size);
  };
  int64_t rows = 0;
  Status status = parquet::read_columns(read, static_cast<uint64_t>(file.bytes), columns,
                                        [&](std::span<const Value> row) {
                                          if (rows++ < file.rows) visit(row);
                                        });
  if (status && rows != file.rows) status = bad_metadata("the manifest has a different number of rows");
  return status ? status
                : Error(status.code(),
                        fmt::format("{}: {}", bounded_text(file.location), status.error().message));
}

}  // namespace

void append_key_part(Type type, Value value, std::string& key) {
  // A decimal is an integer if it can be, whatever its width in a file is.
  if (type == Type::decimal && value.kind() == Kind::bytes) {
    if (const Result<Value> decimal = serde::decimal_from_bytes(value.as_bytes(), 0)) value = *decimal;
  }
  if (value.kind() == Kind::decimal && !value.is_wide_decimal()) value = Value::integer(value.unscaled());
  if (value.kind() == Kind::boolean) value = Value::integer(value.as_boolean() ? 1 : 0);
  if (value.kind() == Kind::real) value = Value::integer(std::bit_cast<int64_t>(value.as_real()));
  append_avro_bytes(value.kind() == Kind::integer ? as_text(ordered(value.as_integer())) : value.as_string(),
                    key);
}

Result<std::vector<Deletion>> RowFinder::find(const ChangedKeys& keys, std::span<const Manifest> manifests) {
  TRY(list_files(manifests));
  std::vector<std::string_view> first_parts;
  for (const auto& [key, place] : keys) {
    ByteReader parts{key};
    first_parts.push_back(take_sized(parts));
  }
  std::ranges::sort(first_parts);
  std::vector<Deletion> deletions;
  for (auto& [location, rows] : data_files_) {
    if (rows.deleted_count == rows.file->rows) {
      std::string().swap(rows.keys);
      rows.lease.reset();
      continue;
    }
    if (!may_have(*rows.file, first_parts)) continue;
    if (!rows.matches) TRY(search(rows, keys));
    Deletion deletion{rows.file->spec_id, rows.file->partition, location};
    for (const int64_t position : *rows.matches) {
      const auto at = static_cast<size_t>(position);
      if (at >= rows.deleted.size() || !rows.deleted[at]) deletion.positions.push_back(position);
    }
    if (!deletion.positions.empty()) deletions.push_back(std::move(deletion));
  }
  return deletions;
}

Status RowFinder::visit_rows(std::span<const Manifest> manifests, std::span<const Field> columns,
                             const std::function<Status(std::span<const Value>)>& visit) {
  TRY(list_files(manifests));
  for (const auto& [location, files] : manifests_) {
    if (std::ranges::count(files, Content::equality_deletes, &DataFile::content) > 0)
      return bad_metadata("another writer has added equality deletes; let an engine compact the table");
  }
  std::vector<parquet::WantedColumn> wanted;
  for (const Field& column : columns) wanted.push_back({column.id, column.name, true});
  Status visited;
  for (const auto& entry : data_files_) {
    const Rows& rows = entry.second;
    if (rows.deleted_count == rows.file->rows) continue;
    size_t position = 0;
    TRY(read_rows(table_, *rows.file, wanted, [&](std::span<const Value> row) {
      if (visited && (position >= rows.deleted.size() || !rows.deleted[position])) visited = visit(row);
      ++position;
    }));
    TRY(visited);
  }
  return {};
}

Result<int64_t> RowFinder::count_rows(std::span<const Manifest> manifests) {
  TRY(list_files(manifests));
  int64_t count = 0;
  for (const auto& [location, rows] : data_files_)
    count += std::clamp<int64_t>(rows.file->rows - rows.deleted_count, 0, INT64_MAX - count);
  return count;
}

void RowFinder::forget_matches() {
  for (auto& [location, rows] : data_files_) rows.matches.reset();
}

Status RowFinder::list_files(std::span<const Manifest> manifests) {
  auto known = std::exchange(manifests_, {});
  std::map<std::string_view, const DataFile*> deletes;
  for (auto& [location, rows] : data_files_) rows.file = nullptr;
  for (const Manifest& manifest : manifests) {
    if (!manifests_.insert(known.extract(manifest.location)).inserted) {
      std::vector<DataFile> files;
      const auto keep = [&](DataFile& file) {
        std::erase_if(file.columns, [&](const auto& column) { return column.first != id_columns_[0].id; });
        files.push_back(std::move(file));
        return Status();
      };
      TRY(read_manifest(table_.storage(), manifest, keep));
      manifests_.emplace(manifest.location, std::move(files));
    }
    // Equality deletes are not read. It does no harm to delete a row twice.
    for (const DataFile& file : manifests_.at(manifest.location)) {
      if (file.content == Content::data) data_files_[file.location].file = &file;
      if (file.content == Content::position_deletes) deletes[file.location] = &file;
    }
  }
  std::erase_if(data_files_, [](const auto& entry) { return entry.second.file == nullptr; });

  // A rollback brings rows back.
  if (!std::ranges::all_of(applied_deletes_,
                           [&](const std::string& location) { return deletes.contains(location); })) {
    applied_deletes_.clear();
    for (auto& [location, rows] : data_files_) {
      rows.deleted.clear();
      rows.deleted_count = 0;
    }
  }
  for (const auto& [location, file] : deletes) {
    if (applied_deletes_.emplace(location).second) TRY(read_deletes(*file));
  }
  return {};
}

Status RowFinder::read_deletes(const DataFile& file) {
  const parquet::WantedColumn columns[] = {{kDeletedFileId, "file_path"}, {kDeletedPositionId, "pos"}};
  auto found = data_files_.end();
  return read_rows(table_, file, columns, [&](std::span<const Value> row) {
    if (row[0].kind() != Kind::bytes || row[1].kind() != Kind::integer) return;
    if (found == data_files_.end() || found->first != row[0].as_string())
      found = data_files_.find(row[0].as_string());
    if (found == data_files_.end() || found->second.file->sequence > file.sequence) return;
    Rows& rows = found->second;
    rows.deleted.resize(static_cast<size_t>(rows.file->rows));
    const auto position = static_cast<size_t>(row[1].as_integer());
    if (position >= rows.deleted.size() || rows.deleted[position]) return;
    rows.deleted[position] = true;
    ++rows.deleted_count;
  });
}

bool RowFinder::may_have(const DataFile& file, std::span<const std::string_view> first_parts) const {
  if (file.columns.empty()) return true;
  const auto& [lower, upper] = file.columns.begin()->second.bounds;
  const std::string least = part_of_bound(id_columns_[0].type, lower).value_or("");
  const std::optional<std::string> most = part_of_bound(id_columns_[0].type, upper);
  const auto next = std::ranges::lower_bound(first_parts, std::string_view(least));
  return next != first_parts.end() && (!most || *next <= *most);
}

Status RowFinder::search(Rows& rows, const ChangedKeys& keys) {
  std::vector<int64_t> matches;
  int64_t position = 0;
  const auto look_at = [&](std::string_view key) {
    if (keys.contains(key)) matches.push_back(position);
    ++position;
  };
  for (ByteReader cached{rows.keys}; !cached.at_end();) look_at(take_sized(cached));
  if (rows.keys.empty()) {
    // The cache saves most for small files, where the requests take longer than the reading.
    Environment& environment = table_.environment();
    const size_t room = environment.key_cache.exhausted() ? 0 : environment.settings.key_cache_bytes / 4;
    std::vector<parquet::WantedColumn> columns;
    for (const Field& column : id_columns_) columns.push_back({column.id, column.name});
    std::string key, all;
    const auto visit = [&](std::span<const Value> row) {
      key.clear();
      // With a null the key is too short to match any.
      for (size_t i = 0; i < row.size() && !row[i].is_null(); ++i)
        append_key_part(id_columns_[i].type, row[i], key);
      look_at(key);
      if (all.size() < room) append_avro_bytes(key, all);
    };
    TRY(read_rows(table_, *rows.file, columns, visit));
    if (all.size() < room) {
      rows.keys = all;
      rows.lease = environment.key_cache.take(all.size());
    }
  }
  rows.matches = std::move(matches);
  return {};
}

}  // namespace millrace::connectors::iceberg
