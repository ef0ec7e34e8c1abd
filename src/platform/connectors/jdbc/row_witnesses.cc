#include "platform/connectors/jdbc/row_witnesses.h"

#include <ranges>
#include <unordered_set>

#include "base/binary/crc32c.h"
#include "base/strings/text.h"

namespace millrace::connectors::jdbc {
namespace {

uint32_t row_checksum(const ChangedRow& row) {
  uint32_t checksum = crc32c(as_bytes(row.layout->table_text));
  for (const database::Parameter& value : std::span(row.values, row.layout->key_count))
    checksum = crc32c(as_bytes(value.data), checksum);
  return checksum;
}

/// The consecutive rows that have one partition and one layout.
auto runs_of(std::span<const ChangedRow> rows) {
  return rows | std::views::chunk_by([](const ChangedRow& a, const ChangedRow& b) {
           return a.layout == b.layout && a.record->origin.where == b.record->origin.where;
         });
}

}  // namespace

std::optional<RowWitnesses::Witness> RowWitnesses::Witness::parse(std::string_view text) {
  const std::optional<uint32_t> naming = parse_integer<uint32_t>(take_until(text, ' '));
  const std::optional<uint32_t> row = parse_integer<uint32_t>(take_until(text, ' '));
  if (!naming || !row) return std::nullopt;
  return Witness{.naming = *naming, .row = *row, .table = std::string(text)};
}

std::string RowWitnesses::Witness::text() const {
  return fmt::format("{} {} {}", naming, row, table);
}

RowWitnesses::RowWitnesses(const SinkSettings& settings, database::Connection& connection,
                           const TargetTables& tables, OffsetTable& offsets,
                           const connect::SinkContext& context)
    : settings_(settings),
      connection_(connection),
      tables_(tables),
      offsets_(offsets),
      context_(context),
      // The tables of other sinks are often emptied by a program that loads them elsewhere.
      is_on_(settings.operation == database::Operation::upsert && settings.key_mode != KeyMode::kafka &&
             context.checks_target()) {}

uint32_t RowWitnesses::naming_of(const client::TopicPartition& where) const {
  const auto mapped = settings_.tables_of_topics.find(where.topic);
  return crc32c(
      as_bytes(mapped == settings_.tables_of_topics.end() ? settings_.table_format : mapped->second));
}

Status RowWitnesses::check(const std::string& table, bool is_renamed) {
  // PostgreSQL may read many empty pages before it finds a row.
  constexpr int64_t kSlowMs = 500, kPauseFactor = 20;
  const int64_t began_ms = context_.wall_ms();
  const Result<database::Rows> rows = connection_.query(
      fmt::format("SELECT 1 FROM {} LIMIT 1", connection_.quoted(tables_.table_name(table))), 1);
  checked_ms_ = context_.wall_ms();
  pause_ms_ = checked_ms_ - began_ms > kSlowMs ? kPauseFactor * (checked_ms_ - began_ms) : 0;
  // MySQL lets a user write who may not read, and the transaction continues after the error.
  if (rows.code() == ErrorCode::permission_denied &&
      settings_.login.address.product == database::Product::mysql)
    return {};
  if (!rows.ok() && rows.code() != ErrorCode::not_found) return rows.error();
  if (rows.ok() && !rows->empty()) return {};
  return connect::lost_target(
      context_, is_renamed ? fmt::format("the settings now name the table {}, which is empty", table)
                           : fmt::format("the table {} was dropped or emptied", table));
}

Status RowWitnesses::check_before(std::span<const ChangedRow> rows) {
  if (!is_on_ || std::abs(context_.wall_ms() - checked_ms_) < pause_ms_) return {};
  std::set<std::string_view> checked;
  for (const auto& run : runs_of(rows)) {
    const Layout& layout = *run.front().layout;
    const client::TopicPartition& where = *run.front().record->origin.where;
    if (!layout.rules.keeps_written_rows || checked.contains(layout.table_text)) continue;
    const std::optional<Witness> witness = Witness::parse(offsets_.witness(where));
    if (!witness || (witness->table != layout.table_text && witness->naming == naming_of(where))) continue;
    checked.insert(layout.table_text);
    TRY(check(layout.table_text, witness->table != layout.table_text));
  }
  return {};
}

Status RowWitnesses::check_while_idle() {
  constexpr int64_t kIdleCheckMs = 10'000;
  if (!is_on_ || std::abs(context_.wall_ms() - checked_ms_) < std::max(kIdleCheckMs, pause_ms_)) return {};
  checked_ms_ = context_.wall_ms();
  std::set<std::string> checked;
  for (const client::TopicPartition& where : offsets_.claimed()) {
    const std::optional<Witness> witness = Witness::parse(offsets_.witness(where));
    if (witness && witness->naming == naming_of(where) && checked.insert(witness->table).second)
      TRY(check(witness->table, false));
  }
  return {};
}

void RowWitnesses::note_committed(std::span<const ChangedRow> rows) {
  if (!is_on_) {
    for (const auto& run : runs_of(rows)) offsets_.set_witness(*run.front().record->origin.where, "");
    return;
  }
  std::unordered_set<uint32_t> deleted;
  std::set<std::string_view> uncertain;  // tables from which any row may have gone
  for (const auto& run : runs_of(rows)) {
    const Layout& layout = *run.front().layout;
    bool is_certain = layout.rules.keeps_written_rows;
    for (const ChangedRow& row : run) {
      if (row.kind != Change::Kind::remove) continue;
      deleted.insert(row_checksum(row));
      is_certain = is_certain && layout.rules.batching == Batching::by_key;  // otherwise 'a' may delete 'A'
    }
    if (!is_certain) uncertain.insert(layout.table_text);
  }
  const auto survives = [&](const Witness& witness) {
    return !deleted.contains(witness.row) && !uncertain.contains(witness.table);
  };
  // A key moves to another partition when partitions are added.
  for (const client::TopicPartition& where :
       deleted.empty() && uncertain.empty() ? client::Partitions() : offsets_.claimed()) {
    const std::optional<Witness> witness = Witness::parse(offsets_.witness(where));
    if (witness && !survives(*witness)) offsets_.set_witness(where, "");
  }
  for (const auto& run : runs_of(rows)) {
    const client::TopicPartition& where = *run.front().record->origin.where;
    Witness next{.naming = naming_of(where), .table = run.front().layout->table_text};
    const std::optional<Witness> present = Witness::parse(offsets_.witness(where));
    if (present && present->table == next.table && present->naming == next.naming) continue;
    for (const ChangedRow& row : run) {
      if (row.kind != Change::Kind::write || uncertain.contains(next.table)) continue;
      next.row = row_checksum(row);
      if (!survives(next)) continue;
      offsets_.set_witness(where, next.text());
      break;
    }
  }
}

}  // namespace millrace::connectors::jdbc
