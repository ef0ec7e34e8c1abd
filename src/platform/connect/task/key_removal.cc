#include "platform/connect/task/key_removal.h"

#include <unordered_map>

#include "base/strings/text.h"
#include "client/admin/topics/configs.h"
#include "client/offsets.h"
#include "platform/connect/api/change_event.h"
#include "platform/serde/json/codec.h"

namespace millrace::connect {
namespace {

class KeyRemoval {
 public:
  KeyRemoval(const SourceOutput& output, const TableTopics::Removal& removal, const std::string& topic,
             bool is_shared)
      : output_(output), removal_(removal), topic_(topic), is_shared_(is_shared) {
    std::string_view ends = removal.kept_from ? std::string_view(*removal.kept_from) : std::string_view();
    while (!ends.empty()) kept_from_.push_back(parse_integer(take_until(ends, ',')).value_or(0));
  }

  Result<std::optional<int64_t>> run() {
    TRY(output_.settle());
    TRY_ASSIGN(starts_, bounds(client::kEarliest, false));
    TRY_ASSIGN(stable_ends_, bounds(client::kLatest, true));
    TRY_ASSIGN(ends_, bounds(client::kLatest, false));
    if (ends_.empty()) return std::optional<int64_t>(0);
    TRY(make_headers());
    // The keys may not fit into memory. Each pass takes those whose hash has one remainder.
    for (std::vector<Share> shares{{}}; !shares.empty();) {
      share_ = shares.back();
      shares.pop_back();
      const Status found = find_keys();
      if (has_unknown_table_) return std::optional<int64_t>();
      if (bytes_ > kBytesMax) {
        shares.push_back({share_.divisor * 2, share_.remainder});
        shares.push_back({share_.divisor * 2, share_.remainder + share_.divisor});
        continue;
      }
      TRY(with_needed_right(found));
      TRY(write_tombstones());
    }
    TRY(announce(std::nullopt));
    TRY(output_.settle());
    return std::optional(written_);
  }

  Result<TableTopics::Contents> contents() {
    TRY(output_.settle());
    TRY_ASSIGN(starts_, bounds(client::kEarliest, false));
    TRY_ASSIGN(ends_, bounds(client::kLatest, false));
    TableTopics::Contents found{.has_others = is_shared_};
    if (ends_.empty()) return found;
    TRY(make_headers());
    const auto visit = [&](const client::TopicPartition& where,
                           const client::FetchedRecord& record) -> Status {
      if (!record.value) return {};
      TRY_ASSIGN(const bool is_ours, is_own(where, record));
      (is_ours ? found.has_own : found.has_others) = true;
      return found.has_own && found.has_others ? Status(ErrorCode::cancelled) : Status();
    };
    const Status read =
        read_topics(output_.session, starts_, ends_, false, visit, [this] { return keep_alive(); });
    found.has_own = found.has_own || has_unknown_table_;
    if (!found.has_own || !found.has_others) TRY(with_needed_right(read));
    return found;
  }

 private:
  static constexpr size_t kBytesMax = 128 << 20;
  static constexpr size_t kEntryBytes = 100;

  struct Share {
    size_t divisor = 1;
    size_t remainder = 0;
  };
  /// Partitions can have been added, and the bytes of a key can contain its schema. So a key has several forms.
  using Form = std::pair<int32_t, std::string>;
  struct Key {
    std::vector<Form> live{};
    bool is_kept = false;
  };

  Result<TopicOffsets> bounds(int64_t which, bool only_committed) const {
    return topic_bounds(output_.session, std::vector{topic_}, which, only_committed);
  }

  Status with_needed_right(const Status& read) const {
    if (read.code() != ErrorCode::topic_authorization_failed) return read;
    return Error(read.code(),
                 fmt::format("the task's login needs the right Read on topic {}, to find the records of rows "
                             "that the table no longer has, or that a snapshot would repeat",
                             topic_));
  }

  Datum text(std::string_view value) const {
    return {output_.context.schemas().primitive(serde::Type::string), serde::Value::string(value)};
  }

  /// A tombstone without a key shows what the transforms and the converter make of the headers.
  Status make_headers() {
    const TableTopic& table = removal_.table;
    std::vector<Header> headers(removal_.headers.begin(), removal_.headers.end());
    headers.push_back({kRemovedByHeader, text(removal_.kept_from ? "snapshot" : kRemovedByTruncate)});
    const auto add_source = [&](std::string_view field, const std::string& value) {
      const std::string name = fmt::format("{}{}", kSourceHeaderPrefix, field);
      if (!value.empty()) headers.push_back({constants_.string(name).as_string(), text(value)});
    };
    add_source("db", table.database);
    add_source("schema", table.schema);
    add_source("table", table.table);
    Record probe{.topic = table.topic, .headers = headers};
    client::RecordView view{};
    const Result<bool> kept = output_.pipeline.write(probe, constants_, view);
    if (!kept.ok() && kept.code() != ErrorCode::invalid_record) return kept.error();
    if (!kept.ok() || !*kept) return {};
    for (const record::Header& header : view.headers) {
      headers_.push_back({constants_.bytes(header.key).as_bytes(), header.value});
      if (as_text(header.key) == kServerHeader && header.value) own_server_ = as_text(*header.value);
    }
    return {};
  }

  Status keep_alive() const {
    if (output_.context.stopping()) return ErrorCode::cancelled;
    output_.context.signals().begin_step();  // the task is not blocked
    return removal_.keep_alive();
  }

  Status find_keys() {
    keys_.clear();
    bytes_ = 0;
    TopicOffsets next = starts_;
    // The task's own transaction can be open, so the last records are read whether they are committed or not.
    for (const bool is_committed : {true, false}) {
      TRY(read_topics(
          output_.session, next, is_committed ? stable_ends_ : ends_, is_committed,
          [&](const client::TopicPartition& where, const client::FetchedRecord& record) {
            return note(where, record, is_committed);
          },
          [this] { return keep_alive(); }));
    }
    return {};
  }

  static std::optional<std::string_view> header_of(const client::FetchedRecord& record,
                                                   std::string_view name) {
    for (const record::Header& header : record.headers) {
      if (as_text(header.key) == name && header.value) return as_text(*header.value);
    }
    return std::nullopt;
  }

  /// Nothing if the converters cannot read it.
  Result<std::optional<Record>> converted(const client::TopicPartition& where,
                                          const client::FetchedRecord& fetched) {
    arena_.reset();
    Record record;
    const Status status = output_.pipeline.convert(where, fetched, arena_, record);
    if (status.code() == ErrorCode::invalid_record) return std::optional<Record>();
    TRY(status);
    return std::optional(record);
  }

  /// A snapshot can have written a key with another schema than before. In a copy, that is still the same row.
  Result<std::string> identity_of(const client::TopicPartition& where, client::FetchedRecord fetched) {
    std::string identity(as_text(*fetched.key));
    if (!removal_.kept_from) return identity;
    fetched.value.reset();
    TRY_ASSIGN(const std::optional<Record> record, converted(where, fetched));
    if (!record) return identity;
    std::string json;
    const Datum key = record->key;
    const Status printed = key.schema != nullptr ? serde::append_json(*key.schema, key.value, json)
                                                 : serde::append_json(key.value, json);
    return printed.ok() ? json : identity;
  }

  Result<bool> is_own(const client::TopicPartition& where, const client::FetchedRecord& fetched) {
    const TableTopic& table = removal_.table;
    const std::optional<std::string_view> server = header_of(fetched, kServerHeader);
    if (server && !own_server_.empty() && *server != own_server_) return false;
    if (topic_ == table.topic && !is_shared_) return true;
    TRY_ASSIGN(const std::optional<Record> record, converted(where, fetched));
    const Datum source = record ? member_of(record->value, "source").value_or(Datum()) : Datum();
    if (!text_member_of(source, "table").empty())
      return text_member_of(source, "name") == table.server &&
             text_member_of(source, "table") == table.table &&
             (table.schema.empty() ? text_member_of(source, "db") == table.database
                                   : text_member_of(source, "schema") == table.schema);
    if (!is_shared_) return true;
    const std::string_view origin = record ? text_member_of(record->key, kPhysicalTableField) : "";
    if (!origin.empty() && origin.starts_with(table.server)) return origin == table.topic;
    has_unknown_table_ = true;
    return ErrorCode::cancelled;
  }

  Status note(const client::TopicPartition& where, const client::FetchedRecord& record, bool is_committed) {
    if (!record.key) return {};
    // It may be of an aborted attempt at this very removal.
    if (!is_committed && header_of(record, kRemovedByHeader)) return {};
    TRY_ASSIGN(std::string identity, identity_of(where, record));
    if (std::hash<std::string>()(identity) % share_.divisor != share_.remainder) return {};
    const auto number = static_cast<size_t>(where.partition);
    const bool is_new =
        removal_.kept_from && (number >= kept_from_.size() || record.offset >= kept_from_[number]);
    // Another table's record has replaced ours in every copy, like a tombstone.
    TRY_ASSIGN(const bool is_live, record.value && !is_new ? is_own(where, record) : Result<bool>(false));
    has_foreign_records_ = has_foreign_records_ || (record.value && !is_new && !is_live);

    const size_t entry_bytes = kEntryBytes + 2 * identity.size();
    const auto [entry, is_added] = keys_.try_emplace(std::move(identity));
    if (is_added) bytes_ += entry_bytes;
    Key& key = entry->second;
    Form form{where.partition, std::string(as_text(*record.key))};
    std::erase(key.live, form);
    if (is_live) key.live.push_back(std::move(form));
    if (is_new) key.is_kept = record.value.has_value();
    if (key.live.empty() && !key.is_kept) {
      keys_.erase(entry);
      bytes_ -= entry_bytes;
    }
    return bytes_ > kBytesMax ? Status(ErrorCode::limit_exceeded) : Status();
  }

  /// Writes the event of a truncation, once. A compacted topic rejects a record without a key, so there it borrows
  /// `first_key`, whose tombstone will replace it.
  Status announce(record::OptionalBytes first_key) {
    if (!removal_.truncation || std::exchange(has_announced_, true)) return {};
    TRY_ASSIGN(auto policies, client::config_of_topics(output_.session, {topic_}, "cleanup.policy"));
    const std::string& policy = policies[topic_];
    const bool needs_key = policy != "delete";
    // Copies can have rows whose records have expired. A sink must then apply the event itself, or stop.
    const bool knows_all_keys = policy == "compact" || std::ranges::all_of(starts_, [](const auto& start) {
                                  return start.second == 0;
                                });
    // The event has no order with other partitions, and a consumer could apply it to the rows of other tables.
    if (is_shared_ || has_foreign_records_ || (knows_all_keys && ends_.size() > 1) ||
        (needs_key && !first_key))
      return {};

    Record event = *removal_.truncation;
    std::vector<Header> headers(event.headers.begin(), event.headers.end());
    if (knows_all_keys) headers.push_back({kTombstonesFollowHeader, text("true")});
    event.headers = headers;
    client::RecordView view{};
    const Result<bool> kept = output_.pipeline.write(event, constants_, view);
    if (!kept.ok())
      return kept.code() == ErrorCode::invalid_record && knows_all_keys ? Status() : kept.error();
    if (!*kept || view.topic != topic_) return {};
    if (needs_key) view.key = first_key;
    return output_.writer.add(view);
  }

  Status write_tombstones() {
    constexpr int64_t kRoundRecords = 5'000;
    for (const auto& [identity, key] : keys_) {
      if (key.is_kept) continue;
      for (const auto& [partition, bytes] : key.live) {
        TRY(announce(as_bytes(bytes)));
        TRY(output_.writer.add(
            {.topic = topic_, .partition = partition, .key = as_bytes(bytes), .headers = headers_}));
        ++output_.context.signals().records;
        if (++written_ % kRoundRecords != 0) continue;
        TRY(output_.settle());
        TRY(keep_alive());
      }
    }
    return output_.settle();  // no transaction stays open during the next pass
  }

  const SourceOutput& output_;
  const TableTopics::Removal& removal_;
  const std::string& topic_;
  const bool is_shared_;
  std::vector<int64_t> kept_from_;  // by partition
  TopicOffsets starts_, stable_ends_, ends_;
  serde::Arena constants_;
  serde::Arena arena_;  // of one record
  std::vector<record::Header> headers_;
  std::string own_server_;  // as in the header of this task's records; empty if they have none

  Share share_;
  std::unordered_map<std::string, Key> keys_;  // by identity_of()
  size_t bytes_ = 0;
  int64_t written_ = 0;
  bool has_announced_ = false;
  bool has_foreign_records_ = false;
  bool has_unknown_table_ = false;
};

}  // namespace

Result<std::optional<int64_t>> remove_topic_keys(const SourceOutput& output,
                                                 const TableTopics::Removal& removal,
                                                 const std::string& topic, bool is_shared) {
  return KeyRemoval(output, removal, topic, is_shared).run();
}

Result<TableTopics::Contents> find_topic_contents(const SourceOutput& output,
                                                  const TableTopics::Removal& removal,
                                                  const std::string& topic, bool is_shared) {
  return KeyRemoval(output, removal, topic, is_shared).contents();
}

}  // namespace millrace::connect
