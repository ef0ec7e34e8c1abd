#include "platform/connectors/jdbc/offset_table.h"

#include "base/binary/crc32c.h"
#include "base/strings/text.h"
#include "io/posix_random.h"

namespace millrace::connectors::jdbc {
namespace {

/// At most 183 characters (every product can index 191), and none that needs quoting in SQL.
std::string offset_row_id(std::string_view connector, const connect::Origin& origin) {
  const std::string names = fmt::format("{}/{}", connector, origin.where->topic);
  std::string readable = names.substr(0, 140);
  std::ranges::replace_if(
      readable, [](unsigned char c) { return std::isalnum(c) == 0 && c != '/' && c != '.' && c != '-'; },
      '_');
  return fmt::format("{}/{}/{}/{:08x}", readable, origin.where->partition, origin.history->id.to_string(),
                     crc32c(as_bytes(names)));
}

database::Parameter text_parameter(std::string_view text) {
  return {database::Parameter::Kind::text, text};
}

}  // namespace

OffsetTable::OffsetTable(database::TableName name, database::Connection& connection,
                         connect::SinkContext& context)
    : name_(std::move(name)),
      connection_(connection),
      context_(context),
      token_(io::PosixRandom().uuid().to_string()) {}

std::string OffsetTable::note_prefix() const {
  return fmt::format("jdbc-1 {:08x} ", crc32c(as_bytes(name_.text())));
}

Error OffsetTable::other_history(const client::TopicPartition& where, int64_t next) const {
  return Error(
      ErrorCode::offset_out_of_range,
      fmt::format(
          "the database has records of {0} up to offset {1} that the topic no longer has; the brokers were "
          "probably restored. To store the present records, confirm or change the offsets. {2}",
          to_string(where), next - 1, connect::how_to_set_offsets(context_.connector())));
}

Status OffsetTable::prepare() {
  using database::SqlType;
  const database::Column wanted[] = {{connection_.folded("id"), SqlType::text},
                                     {connection_.folded("task_token"), SqlType::text},
                                     {connection_.folded("next_offset"), SqlType::int64},
                                     {connection_.folded("last_checksum"), SqlType::int64}};
  std::string sql = fmt::format("CREATE TABLE {} (", connection_.quoted(name_));
  for (const database::Column& column : wanted)
    sql +=
        fmt::format("{} {} NOT NULL, ", connection_.quoted(column.name), connection_.type_name(column, true));
  sql += fmt::format("PRIMARY KEY ({}))", connection_.quoted(wanted[0].name));

  TRY_ASSIGN(std::vector<database::Column> found, connection_.describe(name_));
  Status created;
  if (found.empty()) {
    created = connection_.execute(sql);
    if (!created.ok() && connect::is_transient(created.error())) return created;
    TRY_ASSIGN(found, connection_.describe(name_));  // another task may have been faster
  }
  for (const database::Column& column : wanted) {
    const database::Column* existing = find_column(found, column.name);
    if (existing == nullptr)
      return connect::wrong_setting(
          "offsets.table",
          fmt::format(
              "the sink needs this table to reject the writes of a replaced task, but {}. Run `{}` and grant "
              "SELECT, INSERT and UPDATE on it. With offsets.table=none the sink works without it, and "
              "repeats records after a crash",
              created.ok() ? "it has no column " + column.name
                           : "cannot create it: " + created.error().message,
              sql));
    columns_.push_back(*existing);
  }
  return {};
}

Status OffsetTable::claim(std::span<const connect::Record> records) {
  const client::TopicPartition* previous = nullptr;
  for (const connect::Record& record : name_.name.empty() ? records.first(0) : records) {
    if (std::exchange(previous, record.origin.where) == record.origin.where) continue;
    if (claims_.contains(*record.origin.where)) continue;
    if (columns_.empty()) TRY(prepare());
    if (const Status claimed = claim(record.origin); !claimed.ok())
      return Error(claimed.code(), fmt::format("table {}: {}", name_.text(), claimed.error().message));
  }
  return {};
}

Status OffsetTable::claim(const connect::Origin& origin) {
  const client::TopicPartition& where = *origin.where;
  Claim claim{offset_row_id(context_.connector(), origin)};
  TRY(write_owner(claim.id));
  const std::string note = context_.note(where);
  TRY(context_.commit_note(where, origin.fetched->offset, note));

  std::string_view rest = note;
  const std::optional<int64_t> noted =
      take_prefix(rest, note_prefix()) ? parse_integer(take_until(rest, ' '), 0) : std::nullopt;
  if (!noted) {
    // Some ODBC drivers count only the rows that an update has changed.
    claim.last.bits = crc32c(as_bytes(token_));
    TRY_ASSIGN(const Claim earlier, read_row(claim.id));
    if (note.empty() && earlier.next > origin.fetched->offset)
      return Error(
          ErrorCode::offset_out_of_range,
          fmt::format(
              "the database has the records of {0} before offset {1}, but the sink has no offset for "
              "them; the brokers were probably restored. Set the offset to {1} if the topic still has "
              "those records, or confirm it to store the present ones. {2}",
              to_string(where), earlier.next, connect::how_to_set_offsets(context_.connector())));
    TRY(connection_.begin());
    TRY(write_next(where, claim, earlier.next));
    TRY(connection_.commit());
    TRY(context_.commit_note(where, origin.fetched->offset, note_prefix() + "0"));
  } else {
    TRY_ASSIGN(claim, read_row(claim.id));
    if (claim.next > origin.fetched->offset) {
      TRY_ASSIGN(const connect::RecordMatch match, context_.match_record(where, claim.next - 1, claim.last));
      if (match == connect::RecordMatch::other) return other_history(where, claim.next);
      if (match == connect::RecordMatch::compacted)
        return connect::unprovable_history(context_.connector(), "the database", where, claim.next,
                                           "confirm the present offset");
    }
    if (claim.next == *noted) claim.witness = rest;
    if (claim.next < *noted)
      return Error(ErrorCode::offset_out_of_range,
                   fmt::format("the database has the records of {0} before offset {1}, but the sink had "
                               "stored all before offset {2}. The database was restored or replaced. To "
                               "store the missing records, set the offset to {1}. {3}",
                               to_string(where), claim.next, *noted,
                               connect::how_to_set_offsets(context_.connector())));
  }
  claims_[where] = std::move(claim);
  return {};
}

Result<OffsetTable::Claim> OffsetTable::read_row(const std::string& id) {
  TRY_ASSIGN(const database::Rows rows,
             connection_.query(
                 fmt::format("SELECT {}, {} FROM {} WHERE {} = '{}'", connection_.quoted(columns_[2].name),
                             connection_.quoted(columns_[3].name), connection_.quoted(name_),
                             connection_.quoted(columns_[0].name), id),
                 2));
  if (rows.empty()) return Claim{id};
  return Claim{id, parse_integer(rows[0][0], 0).value_or(0), {parse_integer(rows[0][1], 0).value_or(0)}};
}

Status OffsetTable::write_owner(const std::string& id) {
  using database::Operation;
  const database::Parameter values[] = {text_parameter(id),
                                        text_parameter(token_),
                                        {database::Parameter::Kind::number, "0"},
                                        {database::Parameter::Kind::number, "0"}};
  const database::Parameter* const rows[] = {values};
  TRY(connection_.begin());
  TRY_ASSIGN(const size_t found,
             connection_.write({Operation::update, name_, std::span(columns_).first(2), 1, rows}));
  if (found == 0) {
    const Result<size_t> inserted = connection_.write({Operation::insert, name_, columns_, 1, rows});
    if (inserted.code() == ErrorCode::invalid_record) return connect::unavailable(inserted.error().message);
    TRY(inserted);
  }
  return connection_.commit();
}

Status OffsetTable::write_next(const client::TopicPartition& where, const Claim& claim, int64_t expected) {
  using Kind = database::Parameter::Kind;
  const std::string before = std::to_string(expected), next = std::to_string(claim.next),
                    checksum = std::to_string(claim.last.bits);
  // The old offset is part of the condition, because a backup that was restored under this connection has the task's
  // own token.
  const database::Column columns[] = {columns_[0], columns_[1], columns_[2], columns_[2], columns_[3]};
  const database::Parameter values[] = {text_parameter(claim.id),
                                        text_parameter(token_),
                                        {Kind::number, before},
                                        {Kind::number, next},
                                        {Kind::number, checksum}};
  const database::Parameter* const rows[] = {values};
  const Result<size_t> found = connection_.write({database::Operation::update, name_, columns, 3, rows});
  // No record is at fault for this statement.
  if (found.code() == ErrorCode::invalid_record)
    return Error(ErrorCode::invalid_config, found.error().message);
  TRY(found);
  if (*found > 0) return {};
  return connect::unavailable(fmt::format("another task has claimed {} in {}, or the row has changed",
                                          to_string(where), name_.text()));
}

void OffsetTable::release(const client::Partitions& partitions) {
  for (const client::TopicPartition& where : partitions) claims_.erase(where);
}

bool OffsetTable::has_stored(const connect::Record& record) const {
  const auto found = claims_.find(*record.origin.where);
  return found != claims_.end() && record.origin.fetched->offset < found->second.next;
}

client::Partitions OffsetTable::claimed() const {
  client::Partitions partitions;
  for (const auto& [where, claim] : claims_) partitions.insert(partitions.end(), where);
  return partitions;
}

std::string_view OffsetTable::witness(const client::TopicPartition& where) const {
  const auto found = claims_.find(where);
  return found != claims_.end() ? std::string_view(found->second.witness) : "";
}

void OffsetTable::set_witness(const client::TopicPartition& where, std::string text) {
  const auto found = claims_.find(where);
  if (found == claims_.end() || found->second.witness == text) return;
  found->second.witness = std::move(text);
  set_note(where, found->second);
}

void OffsetTable::set_note(const client::TopicPartition& where, const Claim& claim) {
  context_.set_note(where, fmt::format("{}{}{}{}", note_prefix(), claim.next,
                                       claim.witness.empty() ? "" : " ", claim.witness));
}

void OffsetTable::add(const connect::Record& record) {
  if (name_.name.empty()) return;
  if (added_.empty() || added_.back().where != record.origin.where) added_.emplace_back();
  added_.back() = record.origin;
}

Status OffsetTable::commit() {
  std::map<client::TopicPartition, Claim> changed;
  for (const connect::Origin& last : std::exchange(added_, {}))
    changed[*last.where] = {claims_.at(*last.where).id, last.fetched->offset + 1,
                            connect::Fingerprint::of(*last.fetched), claims_.at(*last.where).witness};
  // The rejected records before these offsets are not delivered again.
  TRY(context_.await_dead_letters());
  for (const auto& [where, claim] : changed) TRY(write_next(where, claim, claims_.at(where).next));
  TRY(connection_.commit());
  for (auto& [where, claim] : changed) {
    set_note(where, claim);
    claims_[where] = std::move(claim);
  }
  return {};
}

}  // namespace millrace::connectors::jdbc
