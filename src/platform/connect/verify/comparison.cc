#include "platform/connect/verify/comparison.h"

#include <fcntl.h>

#include <cstring>
#include <filesystem>
#include <unordered_map>

#include "io/posix_error.h"

namespace millrace::connect {
namespace {

/// An entry of a range is this, a RecordPlace if it is a record, the table's index with the key, and the cells.
struct EntryHeader {
  uint32_t key_bytes;
  uint16_t cell_count;
  bool is_record;
  bool is_deletion;
};

struct StoredCell {
  uint32_t column;
  uint32_t checksum;
};

template <class T>
void append_plain(const T& value, std::string& out) {
  out.append(static_cast<const char*>(static_cast<const void*>(&value)), sizeof value);
}

template <class T>
T take_plain(std::string_view& bytes) {
  T value;
  std::memcpy(static_cast<void*>(&value), bytes.data(), sizeof value);
  bytes.remove_prefix(sizeof value);
  return value;
}

using Cell = ComparableRow::Cell;
using Checksums = std::vector<std::optional<uint32_t>>;  // by column

void apply_cells(std::string_view cells, Checksums& checksums) {
  while (!cells.empty()) {
    const auto cell = take_plain<StoredCell>(cells);
    if (cell.column >= checksums.size()) checksums.resize(cell.column + 1);
    if (cell.checksum != Cell::kUnchanged || !checksums[cell.column]) checksums[cell.column] = cell.checksum;
  }
}

}  // namespace

struct Comparison::KeyState {
  /// Records of different partitions are ordered by their timestamps.
  void add_record(const RecordPlace& place, bool is_deletion, std::string_view cells) {
    is_recent |= place.is_recent;
    if (record && record->partition != place.partition) {
      if (place.timestamp_ms < record->timestamp_ms) return;
      is_tied = place.timestamp_ms == record->timestamp_ms;
    }
    record = place;
    is_deleted = is_deletion;
    if (is_deletion) in_topic.clear();
    apply_cells(cells, in_topic);
    writers.resize(in_topic.size());
    while (!cells.empty()) {
      const auto cell = take_plain<StoredCell>(cells);
      if (cell.checksum == in_topic[cell.column]) writers[cell.column] = place;
    }
  }

  std::vector<RecordPlace> earlier_records() const {
    std::vector<RecordPlace> earlier;
    for (size_t i = 0; i < in_topic.size(); ++i) {
      const auto is_same = [&](const RecordPlace& other) {
        return other.partition == writers[i].partition && other.offset == writers[i].offset;
      };
      if (in_topic[i] && !is_same(*record) && std::ranges::none_of(earlier, is_same))
        earlier.push_back(writers[i]);
    }
    return earlier;
  }

  int table_rows = 0;
  Checksums in_table;
  std::optional<RecordPlace> record;
  bool is_deleted = false;
  bool is_recent = false;
  bool is_tied = false;
  Checksums in_topic;
  std::vector<RecordPlace> writers;  // of each column's latest value
};

Result<uint16_t> Comparison::table_index(std::string_view name) {
  if (const auto known = table_indexes_.find(name); known != table_indexes_.end()) return known->second;
  if (tables_.size() == UINT16_MAX) return Error(ErrorCode::limit_exceeded, "there are too many tables");
  tables_.push_back({std::string(name)});
  return table_indexes_[std::string(name)] = static_cast<uint16_t>(tables_.size() - 1);
}

void Comparison::set_expired(std::string_view table) {
  if (const Result<uint16_t> index = table_index(table)) tables_[*index].is_expired = true;
}

void Comparison::set_shared(std::string_view table) {
  if (const Result<uint16_t> index = table_index(table)) tables_[*index].is_shared = true;
}

Status Comparison::add_record(const ComparableRow& row, const RecordPlace& place) {
  if (row.kind != ComparableRow::Kind::truncation) return add(row, &place);
  TRY_ASSIGN(const uint16_t index, table_index(row.table));
  std::optional<RecordPlace>& latest = tables_[index].truncation;
  if (!latest || place.is_recent || (!latest->is_recent && place.timestamp_ms >= latest->timestamp_ms))
    latest = place;
  return {};
}

Status Comparison::add(const ComparableRow& row, const RecordPlace* place) {
  if (row.kind == ComparableRow::Kind::without_key) {
    counts_.without_key += place == nullptr ? 1 : 0;
    return {};
  }
  TRY_ASSIGN(const uint16_t index, table_index(row.table));
  std::vector<std::string>& columns = tables_[index].columns;
  if (columns.size() + row.cells.size() > UINT16_MAX)
    return Error(ErrorCode::limit_exceeded, fmt::format("{} has too many columns", row.table));

  Range& range = ranges_[(std::hash<std::string>()(row.key) + index) % kRanges];
  const size_t before = range.buffer.size();
  append_plain(EntryHeader{static_cast<uint32_t>(sizeof index + row.key.size()),
                           static_cast<uint16_t>(row.cells.size()), place != nullptr,
                           row.kind == ComparableRow::Kind::deletion},
               range.buffer);
  if (place != nullptr) append_plain(*place, range.buffer);
  append_plain(index, range.buffer);
  range.buffer += row.key;
  for (size_t at = 0; const auto& [column, checksum] : row.cells) {
    // Nearly all rows have their columns in the same order.
    if (at >= columns.size() || columns[at] != column)
      at = static_cast<size_t>(std::ranges::find(columns, column) - columns.begin());
    if (at == columns.size()) columns.emplace_back(column);
    append_plain(StoredCell{static_cast<uint32_t>(at++), checksum}, range.buffer);
  }
  range.bytes += range.buffer.size() - before;
  return range.buffer.size() >= limits_.buffer_bytes ? spill(range) : Status();
}

Status Comparison::spill(Range& range) {
  if (!file_) {
    std::error_code unknown;
    const std::string folder = std::filesystem::temp_directory_path(unknown);
    std::string path = (unknown ? "/tmp" : folder) + "/millrace-verify-XXXXXX";
    const int fd = ::mkostemp(path.data(), O_CLOEXEC);
    if (fd < 0) return io::posix_error(errno, "create", path + " (TMPDIR chooses the folder)");
    file_.emplace(fd);
    ::unlink(path.c_str());
  }
  range.chunks.emplace_back(file_bytes_, static_cast<uint32_t>(range.buffer.size()));
  for (std::string_view rest = range.buffer; !rest.empty();) {
    const ssize_t written = ::write(file_->get(), rest.data(), rest.size());
    if (written < 0 && errno != EINTR) return io::posix_error(errno, "write", "the temporary file in TMPDIR");
    rest.remove_prefix(static_cast<size_t>(std::max<ssize_t>(written, 0)));
  }
  file_bytes_ += range.buffer.size();
  range.buffer.clear();
  if (range.buffer.capacity() > 4 * limits_.buffer_bytes) range.buffer.shrink_to_fit();  // after a huge key
  return {};
}

Status Comparison::for_each_chunk(const Range& range,
                                  const std::function<void(std::string_view)>& visit) const {
  std::string chunk;
  for (const auto& [position, size] : range.chunks) {
    chunk.resize(size);
    if (::pread(file_->get(), chunk.data(), size, static_cast<off_t>(position)) != static_cast<ssize_t>(size))
      return io::posix_error(errno, "read", "the temporary file in TMPDIR");
    visit(chunk);
  }
  visit(range.buffer);
  return {};
}

Result<ComparisonCounts> Comparison::finish(const std::function<Status(Difference)>& visit,
                                            const std::function<Status()>& go_on) {
  std::unordered_map<std::string, KeyState> keys;
  for (const Range& range : ranges_) {
    const uint64_t passes = range.bytes / limits_.pass_bytes + 1;
    for (uint64_t pass = 0; pass < passes; ++pass) {
      TRY(go_on());
      keys.clear();
      TRY(for_each_chunk(range, [&](std::string_view entries) {
        while (!entries.empty()) {
          const auto header = take_plain<EntryHeader>(entries);
          const RecordPlace place = header.is_record ? take_plain<RecordPlace>(entries) : RecordPlace();
          const std::string_view key = entries.substr(0, header.key_bytes);
          const std::string_view cells = entries.substr(key.size(), header.cell_count * sizeof(StoredCell));
          entries.remove_prefix(key.size() + cells.size());
          if (passes > 1 && crc32c(as_bytes(key)) % passes != pass) continue;

          KeyState& state = keys[std::string(key)];
          if (!header.is_record) {
            ++state.table_rows;
            apply_cells(cells, state.in_table);
            continue;
          }
          state.add_record(place, header.is_deletion, cells);
        }
      }));
      for (const auto& [key, state] : keys) {
        if (std::optional<Difference> difference = judge(key, state)) TRY(visit(std::move(*difference)));
      }
    }
  }
  return counts_;
}

std::optional<Difference> Comparison::judge(std::string_view table_and_key, const KeyState& state) {
  using enum Difference::Kind;
  const Table& table = tables_[take_plain<uint16_t>(table_and_key)];
  bool is_in_topic = state.record && !state.is_deleted;
  bool has_clear_order = !state.is_tied;
  bool is_truncated = false;
  if (const std::optional<RecordPlace>& cut = table.truncation; cut && state.record) {
    const bool is_same_partition = cut->partition == state.record->partition;
    is_truncated = is_same_partition ? state.record->offset < cut->offset
                                     : state.record->timestamp_ms < cut->timestamp_ms;
    is_in_topic = is_in_topic && !is_truncated;
    has_clear_order =
        has_clear_order && (is_same_partition || state.record->timestamp_ms != cut->timestamp_ms);
  }

  std::optional<Difference::Kind> kind;
  std::vector<std::string> columns;
  if (is_in_topic != (state.table_rows > 0)) kind = is_in_topic ? only_in_topic : only_in_table;
  for (size_t i = 0; is_in_topic && i < state.in_table.size(); ++i) {
    std::optional<uint32_t> sent = i < state.in_topic.size() ? state.in_topic[i] : std::nullopt;
    if (!sent && requires_all_columns_) sent = Cell::kNull;
    const std::optional<uint32_t> stored = state.in_table[i];
    if (sent && stored && sent != stored && sent != Cell::kUnchanged && stored != Cell::kUnchanged)
      columns.push_back(table.columns[i]);
  }
  if (!columns.empty()) kind = values;
  if (is_in_topic && state.table_rows > 1) kind = duplicate;

  if (!kind || (kind == only_in_topic && table.is_shared)) {
    counts_.equal += state.table_rows > 0 ? 1 : 0;
  } else if (state.is_recent || !has_clear_order || (table.truncation && table.truncation->is_recent)) {
    ++counts_.changing;
  } else if (!state.record && table.is_expired) {
    ++counts_.expired;
  } else {
    ++counts_.different;
    return Difference{*kind,
                      table.name,
                      std::string(table_and_key),
                      std::move(columns),
                      is_truncated ? std::nullopt : state.record,
                      state.earlier_records()};
  }
  return std::nullopt;
}

}  // namespace millrace::connect
