#include "platform/connectors/iceberg/table_writer.h"

#include "platform/connectors/iceberg/expiry.h"

namespace millrace::connectors::iceberg {
namespace {

// Estimates, with what a commit needs for them.
constexpr size_t kKeyOverheadBytes = 128;
constexpr size_t kFileOverheadBytes = 1024;
constexpr size_t kColumnMetricsBytes = 256;
/// The credentials that a catalog gives expire.
constexpr int64_t kRefreshMs = 300'000;

bool is_repair(const connect::Origin& origin) {
  return origin.history == &connect::kUnknownHistory;
}

std::optional<int64_t> entry_of(const Offsets& offsets, const Round::Span& span) {
  const auto topic = offsets.find(span.topic);
  if (topic == offsets.end() || !topic->second.contains(span.partition)) return std::nullopt;
  return topic->second.at(span.partition);
}

}  // namespace

Result<Round::Span*> TableWriter::span_of(const connect::Origin& origin) {
  const client::TopicPartition& where = *origin.where;
  if (const auto found = spans_.find(where); found != spans_.end()) return &found->second;
  Round::Span span{fmt::format("{}/{}", where.topic, origin.history->id.to_string()), where.partition, -1, 0};
  if (table_.exists()) span.end = entry_of(table_.metadata().offsets, span).value_or(0);
  span.base = span.end;
  if (table_.exists()) TRY(check_rollback(origin, span));
  if (span.end > origin.fetched->offset) {
    std::optional<connect::Fingerprint> last;
    if (const std::optional<int64_t> bits = entry_of(table_.metadata().checksums, span)) last = {*bits};
    TRY_ASSIGN(const connect::RecordMatch match, context_.match_record(where, span.end - 1, last));
    if (match == connect::RecordMatch::compacted)
      return connect::unprovable_history(context_.connector(), table_.name(), where, span.end,
                                         "create a connector with another name");
    if (match == connect::RecordMatch::other)
      return Error(
          ErrorCode::offset_out_of_range,
          fmt::format(
              "{} has records of {} up to offset {} that the topic no longer has; the brokers were probably "
              "restored. A connector with another name stores the topic's records from the offsets that you "
              "give it",
              table_.name(), to_string(where), span.end - 1));
  }
  return &spans_.emplace(where, std::move(span)).first->second;
}

Status TableWriter::check_rollback(const connect::Origin& origin, const Round::Span& span) const {
  const int64_t reached = entry_of(table_.metadata().reached, span).value_or(0);
  if (reached <= span.end || origin.fetched->offset < reached || is_repair(origin) ||
      context_.note(*origin.where) == connect::kChosenByUserNote)
    return {};
  return Error(
      ErrorCode::offset_out_of_range,
      fmt::format(
          "{0} was rolled back, and has lost the records of {1} from offset {2} to {3}. To store them "
          "again, set the offset to {2}; to do without them, set it to {4}. {5}",
          table_.name(), to_string(*origin.where), span.end, reached - 1, origin.fetched->offset,
          connect::how_to_set_offsets(context_.connector())));
}

Status TableWriter::write(const connect::Origin& origin, const Change& change, int64_t now_ms) {
  if (spans_.empty() || now_ms - refreshed_ms_ >= kRefreshMs) {
    TRY(table_.refresh());
    refreshed_ms_ = now_ms;
  }
  TRY_ASSIGN(Round::Span* const span, span_of(origin));
  const int64_t offset = origin.fetched->offset;
  if (offset < span->end) {
    if (!std::exchange(has_skipped_, true))
      context_.trace().info("{} has the records of {} before offset {}; they are skipped", table_.name(),
                            to_string(*origin.where), span->end);
    return {};
  }
  if (!table_.exists() && change.row.value.is_null()) {
    TRY(table_.refresh());
    if (!table_.exists()) return {};
  }
  if (records_ == 0) {
    TRY(shaper_.follow_table(change));
    round_.checks_rows =
        table_.environment().settings.upserts && context_.checks_target() && !is_repair(origin);
  }
  TRY(apply(change));
  if (span->first < 0) span->first = offset;
  span->end = offset + 1;
  span->last = connect::Fingerprint::of(*origin.fetched);
  if (records_++ == 0) began_ms_ = now_ms;
  return {};
}

Status TableWriter::apply(const Change& change) {
  if (change.row.value.is_null()) {
    const Result<std::string> key = shaper_.deleted_key(change);
    if (key) replace(*key, std::nullopt);
    return key ? Status() : key.error();
  }
  TRY_ASSIGN(const ShapedRow* const row, shaper_.shape_row(change));
  TRY_ASSIGN(const RowPlace place, add(*row));
  // An update can change the id columns.
  if (!change.before.value.is_null()) {
    if (const Result<std::string> old = shaper_.key_of(change.before)) replace(*old, std::nullopt);
  }
  if (!row->key.empty()) replace(row->key, place);
  return {};
}

Result<RowPlace> TableWriter::add(const ShapedRow& row) {
  if (shape_ != shaper_.shape()) {
    TRY(close_all());
    shape_ = shaper_.shape();
  }
  OpenFile& file = open_[row.partition];
  if (file.writer) {
    file_bytes_ -= file.writer->held_bytes();
  } else {
    file = {std::make_unique<FileWriter>(table_, shape_->layout, shape_->rules,
                                         DataFile{.spec_id = shape_->spec.id, .partition = row.partition}),
            static_cast<uint32_t>(round_.files.size())};
    round_.files.emplace_back();
    round_bytes_ += kFileOverheadBytes + 2 * row.partition.size();
  }
  const RowPlace place{file.index, static_cast<uint32_t>(file.writer->rows())};
  TRY(file.writer->add(row.cells));
  file_bytes_ += file.writer->held_bytes();
  if (file.writer->is_full()) TRY(close(row.partition));
  return place;
}

void TableWriter::replace(const std::string& key, std::optional<RowPlace> place) {
  ASSERT(!place || place->file < round_.files.size());
  const auto [entry, is_new] = round_.keys.try_emplace(key);
  round_bytes_ += is_new ? kKeyOverheadBytes + key.size() : 2 * sizeof(int64_t);
  if (const std::optional<RowPlace> old = std::exchange(entry->second, place))
    round_.replaced[old->file].push_back(old->position);
}

Status TableWriter::close(std::string partition) {
  const OpenFile file = std::move(open_.extract(partition).mapped());
  ASSERT(file.writer && file.index < round_.files.size());
  file_bytes_ -= file.writer->held_bytes();
  TRY_ASSIGN(round_.files[file.index], file.writer->finish());
  round_bytes_ += round_.files[file.index].columns.size() * kColumnMetricsBytes;
  return {};
}

Status TableWriter::close_all() {
  while (!open_.empty()) TRY(close(open_.begin()->first));
  return {};
}

Status TableWriter::shrink() {
  std::multimap<size_t, std::string, std::greater<>> largest;
  for (const auto& [partition, file] : open_) largest.emplace(file.writer->held_bytes(), partition);
  const size_t goal = file_bytes_ / 2;
  for (const auto& [bytes, partition] : largest) {
    if (file_bytes_ <= goal) break;
    // A large file goes on with a new row group.
    FileWriter& writer = *open_.at(partition).writer;
    if (bytes >= 2 * s3::kPartBytesMin) TRY(writer.drain());
    file_bytes_ += writer.held_bytes() - bytes;
    if (writer.held_bytes() > bytes / 2) TRY(close(partition));
  }
  return {};
}

Status TableWriter::commit() {
  if (records_ == 0) return {};
  context_.set_activity(fmt::format("committing {} records to {}", records_, table_.name()));
  if (context_.wall_ms() - refreshed_ms_ >= kRefreshMs) TRY(table_.refresh());
  TRY(close_all());
  for (const auto& [where, span] : spans_) {
    if (span.first >= 0) round_.spans.push_back(span);
  }
  if (!finder_ && !round_.keys.empty()) finder_.emplace(table_, shaper_.id_columns());
  TRY(iceberg::commit(table_, round_, finder_ ? &*finder_ : nullptr));
  context_.trace().info("committed {} records in {} files to {}", records_, round_.files.size(),
                        table_.name());
  for (const auto& [where, span] : spans_) {
    if (span.first >= 0) context_.set_note(where, "");  // the user's offset does not excuse a later rollback
  }
  context_.request_commit();
  if (finder_) finder_->forget_matches();
  round_ = {};
  spans_.clear();
  records_ = 0;
  round_bytes_ = 0;
  if (const Status expired = table_.environment().settings.expires ? expire_snapshots(table_) : Status();
      !expired)
    context_.trace().warn("old snapshots or files of {} are left: {}", table_.name(),
                          expired.error().message);
  return {};
}

std::optional<int64_t> TableWriter::first_pending(const client::TopicPartition& where) const {
  const auto found = spans_.find(where);
  return found == spans_.end() || found->second.first < 0 ? std::nullopt : std::optional(found->second.first);
}

}  // namespace millrace::connectors::iceberg
