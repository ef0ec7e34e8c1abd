#include "platform/connectors/jdbc/last_rows.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "base/binary/crc32c.h"
#include "base/strings/text.h"

namespace millrace::connectors::jdbc {
namespace {

constexpr size_t kRowsMax = 4;
/// The hashes are short because they are in every offset.
constexpr uint32_t kHashMax = 999'999;

}  // namespace

RowHasher::RowHasher(std::span<const database::Column> columns, std::string_view number_name) {
  for (size_t i = 0; i + 1 < columns.size() && columns_.size() < RowHashes().size(); ++i) {
    if (columns[i].name != number_name) columns_.push_back(i);
  }
}

RowHashes RowHasher::hash(std::span<const database::Cell> row) const {
  constexpr size_t kBytesMax = 256;  // every row is hashed, because any can be the last of a batch
  RowHashes hashes{};
  for (size_t i = 0; const size_t index : columns_)
    hashes[i++] = 1 + crc32c(as_bytes(row[index].value_or("").substr(0, kBytesMax))) % kHashMax;
  return hashes;
}

LastRows LastRows::parse(std::string_view text) {
  LastRows parsed;
  for (std::string_view entry : split_list(text)) {
    const std::optional<int64_t> number = parse_integer(take_until(entry, ':'));
    if (!number || number <= parsed.newest()) return {};
    RowHashes hashes{};
    for (uint32_t& hash : hashes) hash = parse_integer<uint32_t>(take_until(entry, ':')).value_or(0);
    parsed.add(*number, hashes);
  }
  return parsed;
}

std::string LastRows::text() const {
  std::string text;
  for (const Row& row : rows_) {
    text += fmt::format("{}{}", text.empty() ? "" : ",", row.number);
    for (const uint32_t hash : row.hashes) text += hash != 0 ? fmt::format(":{}", hash) : "";
  }
  return text;
}

std::optional<int64_t> LastRows::oldest() const {
  return rows_.empty() ? std::nullopt : std::optional(rows_.front().number);
}

std::optional<int64_t> LastRows::newest() const {
  return rows_.empty() ? std::nullopt : std::optional(rows_.back().number);
}

void LastRows::add(int64_t number, const RowHashes& hashes) {
  // Several rows can have one number, as in a join. Their order is not certain, so they are not compared.
  if (number == newest()) {
    rows_.back().hashes = {};
    return;
  }
  if (rows_.size() == kRowsMax) rows_.erase(rows_.begin());
  rows_.push_back({number, hashes});
}

const LastRows::Row* LastRows::find(int64_t number) const {
  const auto found = std::ranges::find(rows_, number, &Row::number);
  return found == rows_.end() ? nullptr : &*found;
}

bool LastRows::is_replaced(const Row& row, const Row& present) const {
  if (row.hashes[0] == 0 || present.hashes[0] == 0) return false;
  bool has_own_value = false;
  for (const uint32_t hash : row.hashes) {
    const auto has_it = [&](const Row& other) { return std::ranges::contains(other.hashes, hash); };
    if (hash == 0 || std::ranges::count_if(rows_, has_it) > 1) continue;
    if (has_it(present)) return false;
    has_own_value = true;
  }
  const auto is_kept = [&](uint32_t hash) {
    return hash != 0 && std::ranges::contains(present.hashes, hash);
  };
  return has_own_value || std::ranges::none_of(row.hashes, is_kept);
}

bool LastRows::are_replaced_by(const LastRows& present, bool has_restarted) const {
  size_t replaced = 0;
  bool is_newest_replaced = false;
  for (const Row& row : present.rows_) {
    const Row* earlier = find(row.number);
    if (earlier == nullptr) return true;  // it has appeared between rows that were read
    is_newest_replaced = is_replaced(*earlier, row);
    if (is_newest_replaced) ++replaced;
  }
  return (is_newest_replaced && has_restarted) || (replaced > 1 && replaced == present.rows_.size());
}

std::optional<int64_t> LastRows::drop_replaced(const LastRows& present) {
  size_t kept = rows_.size();
  for (size_t i = rows_.size(); i-- > 0;) {
    const Row* now = present.find(rows_[i].number);
    if (now == nullptr) continue;
    if (!is_replaced(rows_[i], *now)) break;
    kept = i;
  }
  if (kept == rows_.size() || rows_[kept].number == INT64_MIN) return std::nullopt;
  const int64_t before = rows_[kept].number - 1;
  rows_.resize(kept);
  return newest().value_or(before);
}

void LastRows::update(const LastRows& present) {
  std::map<int64_t, RowHashes> all;
  for (const Row& row : rows_) all[row.number] = row.hashes;
  for (const Row& row : present.rows_) all[row.number] = row.hashes;
  rows_.clear();
  for (const auto& [number, hashes] : all) add(number, hashes);
}

}  // namespace millrace::connectors::jdbc
