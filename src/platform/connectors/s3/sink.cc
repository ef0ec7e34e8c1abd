// The task of the sinks for S3, HDFS and Google Cloud Storage, and why each record is in exactly one object.
//
// The records of a partition are cut into rounds. A round has an object for each folder, and stores all of them
// together. Where a round ends depends on the clock and on the memory of other tasks. But which objects it has, with
// which names and records, depends only on its records and its Plan. A round is stored in this order:
//
//   1. Commit its first offset, with the plan as metadata, and wait for the answer. Until then the store has at most
//      parts of uploads, which no reader sees.
//   2. Store each object, replacing any of the same name.
//   3. Let the committed offset pass the round. Step 1 of the next round does that, too.
//
// A task that gets a partition reads the plan with the offset. If the plan ends after that offset, the task repeats the
// round: it ignores all other reasons to end it, and takes the time and the names from the plan. Now the cases:
//
//   - A kill before 1: nothing of the round is visible, and the next task may cut as it likes.
//   - A kill after 1: the next task stores the same records under the same names. That may be killed, too.
//   - A task that has lost the partition and does not know it: the group refuses its commit, so it never reaches 2 with
//     a new plan. If it is already in 2, it writes what its successor writes, and their order does not matter.
//
// So the group's generation is the fence, and the store only has to replace an object atomically. No object is deleted,
// and none that a reader has seen loses a record that is still in the topic. A user who sets the offsets removes the plan.
//
// Offsets start again in a recreated topic, so its objects have the topic's id in their names. A connector cannot know
// the topics from before its own time, nor that the brokers were restored. So unless a user has set its offsets, the
// first round of a task that is no repetition replaces no object. Once a user has set the offsets in a restored cluster,
// the names have that cluster's id.
//
// The argument needs the same folder for a record that is read twice: the settings must not change between a kill and
// the repetition, and no transform may put the present time into the folder.
#include <map>

#include "base/binary/crc32c.h"
#include "base/strings/text.h"
#include "platform/connectors/s3/plan.h"
#include "platform/connectors/s3/projection.h"
#include "platform/connectors/s3/sink_config.h"
#include "platform/serde/json/codec.h"
#include "platform/serde/scalar_text.h"

namespace millrace::connectors::s3 {
namespace {

using connect::Datum;
using connect::Record;

constexpr std::string_view kRoleInfix[kRoles] = {"", ".keys", ".headers"};
/// S3 allows 10,000.
constexpr size_t kPartsMax = 9'000;
/// The task reports its memory to the budget in such steps. It may always keep one: otherwise it would store each
/// record alone while other tasks exhaust the budget.
constexpr size_t kMemoryStepBytes = 256 << 10;
constexpr size_t kObjectOverheadBytes = 1024;

struct Object {
  std::unique_ptr<File> file;  // null until it has a record
  const serde::Schema* schema = nullptr;
  Upload upload;

  size_t part_bytes = 0;  // of each part but the last

  size_t held_bytes() const {
    return file ? kObjectOverheadBytes + file->ready.capacity() + file->buffered_bytes() : 0;
  }
};

/// The objects whose names differ only in their extensions.
struct Group {
  std::string name;
  Plan::Start start;
  int64_t last_offset = 0;
  int64_t records = 0;
  std::array<Object, kRoles> objects;
};

struct Round {
  std::vector<std::unique_ptr<Group>> groups;
  std::unordered_map<std::string, Group*> open;  // by the prefix of the name
  int64_t first_offset = 0;
  int64_t end = 0;
  int64_t records = 0;
  int64_t wall_ms = 0;  // at the first record
  int64_t last_wall_ms = 0;
  int64_t first_time_ms = 0;  // by the extractor
  int64_t scheduled_ms = INT64_MAX;
  size_t held_bytes = 0;
  bool has_most_parts = false;
};

struct Partition {
  client::TopicPartition where;
  std::string topic_suffix;  // see TopicHistory::confirmed_suffix()
  bool may_replace = false;  // a user has set the offsets, or a new round has had free names
  bool is_restored = false;  // setting the offsets would change `topic_suffix`
  Round round{};
  std::optional<Plan> repeated{};  // while the round is a repetition
  int64_t rounds_stored = 0;
};

class Sink final : public connect::SinkTask {
 public:
  Sink(SinkConfig config, connect::SinkContext& context) : config_(std::move(config)), context_(context) {
    connect::Schemas& schemas = context.schemas();
    const serde::Schema* text = schemas.primitive(serde::Type::string);
    const serde::Schema* header = schemas.add({.type = serde::Type::record,
                                               .name = "Header",
                                               .fields = {{"key", text}, {"value", schemas.optional(text)}}});
    headers_schema_ = schemas.add({.type = serde::Type::array, .element = header});
  }

  ~Sink() override {
    for (auto& [where, partition] : partitions_) discard(partition.round);
  }

  Status put(std::span<const Record> records) override {
    now_ms_ = context_.wall_ms();
    for (auto& [where, partition] : partitions_) {
      if (const std::string_view reason = overdue(partition); !reason.empty()) TRY(store(partition, reason));
    }
    Partition* partition = nullptr;
    for (const Record& record : records) {
      if (partition == nullptr || partition->where != *record.origin.where)
        partition = &partition_of(record.origin);
      TRY(put(*partition, record));
      if (held_bytes_ > leased_bytes_ + kMemoryStepBytes) TRY(keep_budget());
    }
    TRY(keep_budget());
    report();
    return {};
  }

  /// The evidence is "WALL_MS NAME" of the topic's newest object.
  Result<connect::TargetFinding> inspect(const connect::TargetPart& part, const std::string& earlier,
                                         bool) override {
    const auto newest = newest_objects_.find(part.topic);
    TRY_ASSIGN(const bool has_newer,
               newest != newest_objects_.end() ? config_.store->exists(newest->second) : false);
    constexpr int64_t kShortestExpiryMs = 86'000'000;  // a lifecycle rule can remove an object after a day
    std::string_view seen = earlier;
    const bool may_expire =
        parse_integer(take_until(seen, ' ')).value_or(0) + kShortestExpiryMs < context_.wall_ms();
    TRY_ASSIGN(const bool has_earlier, may_expire ? true : config_.store->exists(std::string(seen)));
    if (!has_earlier) return connect::TargetFinding{.loss = fmt::format("the object {} is gone", seen)};
    if (newest == newest_objects_.end()) return connect::TargetFinding();
    const std::string name = std::move(newest_objects_.extract(newest).mapped());
    if (!has_newer) return connect::TargetFinding();  // a login that may only write sees nothing
    return connect::TargetFinding{fmt::format("{} {}", context_.wall_ms(), name)};
  }

  std::optional<int64_t> first_pending(const client::TopicPartition& where) const override {
    const auto found = partitions_.find(where);
    if (found == partitions_.end() || found->second.round.records == 0) return std::nullopt;
    return found->second.round.first_offset;
  }

  /// Nothing can repeat these rounds, so they need no plan. An object that exists is from a repetition or from a
  /// later owner, and has these records, too.
  Status drain(const client::Partitions& gone) override {
    for (const client::TopicPartition& where : gone) {
      const auto found = partitions_.find(where);
      if (found == partitions_.end()) continue;
      Partition& partition = found->second;
      name_objects(partition);
      for (const std::unique_ptr<Group>& group : partition.round.groups) {
        for (Object& object : group->objects) {
          TRY_ASSIGN(const bool is_done, object.file ? config_.store->exists(object.upload.object) : true);
          if (!is_done) TRY(store(partition.round, *group, object));
        }
      }
      discard(partition.round);
      partition.repeated.reset();
    }
    return {};
  }

  void close(const client::Partitions& lost) override {
    for (const client::TopicPartition& where : lost) {
      if (auto node = partitions_.extract(where)) discard(node.mapped().round);
    }
  }

 private:
  Partition& partition_of(const connect::Origin& origin) {
    const client::TopicPartition& where = *origin.where;
    if (const auto found = partitions_.find(where); found != partitions_.end()) return found->second;
    const std::optional<Plan> plan = Plan::parse(context_.note(where));
    return partitions_[where] = {
               .where = where,
               .topic_suffix = origin.history->confirmed_suffix(config_.partitioner.file_delimiter()),
               .may_replace = origin.history->offsets_were_set,
               .is_restored = origin.history->label != origin.history->confirmed_label,
               .repeated = plan};
  }

  /// Why the clock ends the partition's round; empty if it does not.
  std::string_view overdue(const Partition& partition) const {
    const Round& round = partition.round;
    if (round.records == 0 || partition.repeated) return "";
    if (now_ms_ >= round.scheduled_ms) return "rotate.schedule.interval.ms";
    if (config_.interval_ms > 0 && now_ms_ - round.last_wall_ms >= config_.interval_ms)
      return "no record for rotate.interval.ms";
    // The plan has one time for all records.
    return config_.partitioner.folder_changes(round.wall_ms, now_ms_) ? "the clock has reached another folder"
                                                                      : "";
  }

  Status put(Partition& partition, const Record& record) {
    const int64_t offset = record.origin.fetched->offset;
    // An offset before the plan comes only from a log that was truncated.
    if (partition.repeated && (offset >= partition.repeated->end || offset < partition.repeated->first))
      TRY(store(partition, "repeated after a restart"));
    if (!record.value.value.is_null() || config_.tombstones != "ignore") {
      const Status added = add(partition, record);
      TRY(added.code() == ErrorCode::invalid_record ? context_.reject(record, added.error()) : added);
    }
    if (partition.repeated)
      return offset + 1 == partition.repeated->end ? store(partition, "repeated after a restart") : Status();
    if (partition.round.records >= config_.round_records) return store(partition, "flush.size");
    return partition.round.has_most_parts ? store(partition, "the most parts that an object can have")
                                          : Status();
  }

  /// Error: invalid_record if the record is in no object; any other ends the task.
  Status add(Partition& partition, const Record& record) {
    const bool tombstone = record.value.value.is_null();
    if (tombstone && config_.tombstones == "fail")
      return Error(ErrorCode::invalid_record,
                   "the value is null; set behavior.on.null.values to ignore or write");
    Round& round = partition.round;
    const int64_t wall_ms = partition.repeated ? partition.repeated->wall_ms : now_ms_;
    TRY(config_.partitioner.prefix_of(record, wall_ms, prefix_));
    std::optional<int64_t> time_ms;
    if (config_.interval_ms > 0 && !tombstone) {
      TRY_ASSIGN(time_ms, config_.partitioner.time_of(record, wall_ms));
    }
    if (time_ms && round.records > 0 && !partition.repeated &&
        *time_ms - round.first_time_ms >= config_.interval_ms)
      TRY(store(partition, "rotate.interval.ms"));

    arena_.reset();
    std::array<Datum, kRoles> data = {record.value, record.key};
    if (config_.formats[2]) {
      TRY_ASSIGN(data[2], headers_of(record));
    }
    const size_t first_role = tombstone ? 1 : 0;
    const auto found = round.open.find(prefix_);
    Group* group = found != round.open.end() ? found->second : nullptr;
    const bool new_schema = group != nullptr && !adapt(*group, data);
    for (size_t role = first_role; role < kRoles; ++role) {
      if (config_.formats[role]) TRY(config_.formats[role]->stage(data[role]));
    }
    // The round ends, so that the order of the objects in a folder is that of their records.
    if (new_schema && !partition.repeated) TRY(store(partition, "the schema has changed"));

    const int64_t offset = record.origin.fetched->offset;
    if (round.records++ == 0) {
      round.first_offset = offset;
      round.wall_ms = wall_ms;
      round.first_time_ms = time_ms.value_or(wall_ms);
      if (config_.schedule_ms > 0)
        round.scheduled_ms = config_.partitioner.next_on_schedule(now_ms_, config_.schedule_ms);
    }
    round.end = offset + 1;
    round.last_wall_ms = now_ms_;
    if (group == nullptr || new_schema) group = open_group(partition, record);
    group->last_offset = offset;
    ++group->records;
    for (size_t role = first_role; role < kRoles; ++role) {
      if (config_.formats[role]) TRY(add_staged(round, *group, role, data[role].schema));
    }
    return {};
  }

  /// A list of pairs, because names may repeat. Bytes are base64, and values with elements are JSON.
  Result<Datum> headers_of(const Record& record) {
    const std::span<serde::Value> pairs = arena_.values(record.headers.size());
    for (size_t i = 0; i < pairs.size(); ++i) {
      const auto& [name, datum] = record.headers[i];
      const serde::Schema any{.type = serde::Type::any};
      const serde::Schema& schema = datum.schema != nullptr ? datum.schema->non_null() : any;
      std::string text;
      if (datum.value.kind() < serde::Kind::array) {
        serde::append_scalar(schema, datum.value, text);
      } else {
        TRY(serde::append_json(schema, datum.value, text));
      }
      pairs[i] = arena_.record(
          {serde::Value::string(name), datum.value.is_null() ? serde::Value() : arena_.string(text)});
    }
    return Datum{headers_schema_, serde::Value::array(pairs)};
  }

  /// Whether the record can join the group. It may then have been converted to the group's schema.
  bool adapt(const Group& group, std::array<Datum, kRoles>& data) {
    const Object& keys = group.objects[1];
    if (keys.file && config_.formats[1]->has_schema() && keys.schema != data[1].schema) return false;
    const serde::Schema* open = group.objects[0].schema;
    Datum& value = data[0];
    if (!group.objects[0].file || value.value.is_null() || open == value.schema) return true;
    if (config_.compatibility == "NONE") return !config_.formats[0]->has_schema();
    if (open == nullptr || value.schema == nullptr) return false;
    const std::optional<int32_t> open_version = version_of(open), version = version_of(value.schema);
    if (!open_version || !version ||
        (config_.compatibility == "FORWARD" ? *version <= *open_version : *version >= *open_version))
      return false;
    const std::optional<serde::Value> projected = project(*value.schema, *open, value.value, arena_);
    if (projected) value = {open, *projected};
    return projected.has_value();
  }

  std::optional<int32_t> version_of(const serde::Schema* schema) {
    const auto [entry, added] = versions_.try_emplace(schema);
    if (added) entry->second = connect::version_of(*schema);
    return entry->second;
  }

  Group* open_group(Partition& partition, const Record& record) {
    Group& group = *partition.round.groups.emplace_back(std::make_unique<Group>());
    group.start = {crc32c(as_bytes(prefix_)), record.origin.fetched->offset};
    if (partition.repeated)
      group.start.offset = partition.repeated->take_start(group.start.checksum).value_or(group.start.offset);
    group.name =
        prefix_ + partition.topic_suffix + config_.partitioner.suffix_of(partition.where, group.start.offset);
    if (record.value.schema != nullptr && !warned_of_field_) {
      for (const serde::Field& field : record.value.schema->non_null().fields) {
        if (!config_.partitioner.hides_field(field.name)) continue;
        warned_of_field_ = true;
        context_.trace().warn(
            "the field {0} has the name of a folder, {0}=. DuckDB and polars read the folder's value instead "
            "of the field's; rename the field with ReplaceField",
            field.name);
      }
    }
    return partition.round.open[prefix_] = &group;
  }

  Status add_staged(Round& round, Group& group, size_t role, const serde::Schema* schema) {
    Object& object = group.objects[role];
    const size_t before = object.held_bytes();
    if (!object.file) {
      object.file = config_.formats[role]->new_file();
      object.schema = schema;
      object.upload.object =
          fmt::format("{}{}{}", group.name, kRoleInfix[role], config_.formats[role]->extension());
      config_.store->begin(object.upload);
    }
    ASSERT(object.schema == schema || !config_.formats[role]->has_schema());
    TRY(object.file->add_staged());
    TRY(upload_whole_parts(round, object, config_.part_bytes));
    count(round, before, object.held_bytes());
    return {};
  }

  /// Cloudflare's R2 demands parts of one size, so `first_bytes` counts only for an object's first part.
  Status upload_whole_parts(Round& round, Object& object, size_t first_bytes) {
    ASSERT(object.file);
    std::string& ready = object.file->ready;
    const size_t bytes = object.upload.etags.empty() ? first_bytes : object.part_bytes;
    if (ready.size() < bytes) return {};
    object.part_bytes = bytes;
    while (ready.size() >= bytes) {
      std::string part = std::exchange(ready, ready.substr(bytes));
      part.resize(bytes);
      TRY(config_.store->add_part(object.upload, std::move(part)));
    }
    if (object.upload.etags.size() >= kPartsMax) round.has_most_parts = true;
    return {};
  }

  void count(Round& round, size_t bytes_before, size_t bytes_now) {
    round.held_bytes += bytes_now - bytes_before;
    held_bytes_ += bytes_now - bytes_before;
  }

  /// While the worker's budget is exhausted, frees the memory of the largest rounds.
  Status keep_budget() {
    const auto exhausted = [this] {
      lease_.reset();
      lease_ = context_.memory().take(leased_bytes_ = held_bytes_);
      return context_.memory().exhausted() && held_bytes_ > kMemoryStepBytes;
    };
    if (!exhausted()) return {};
    std::vector<Partition*> largest;
    for (auto& [where, partition] : partitions_) largest.push_back(&partition);
    std::ranges::sort(largest, std::greater(),
                      [](const Partition* partition) { return partition->round.held_bytes; });
    for (Partition* partition : largest) {
      const size_t before = held_bytes_;
      TRY(upload_large_parts(partition->round));
      // A repetition cannot end early. It has fitted into a budget before.
      if (held_bytes_ + kPartBytesMin > before && !partition->repeated)
        TRY(store(*partition, "the worker's sink.buffer.max.bytes"));
      if (!exhausted()) break;
    }
    return {};
  }

  Status upload_large_parts(Round& round) {
    for (const std::unique_ptr<Group>& group : round.groups) {
      for (Object& object : group->objects) {
        const size_t before = object.held_bytes();
        if (before < kPartBytesMin) continue;
        if (object.file->buffered_bytes() >= kPartBytesMin) TRY(object.file->drain());
        TRY(upload_whole_parts(round, object, kPartBytesMin));
        count(round, before, object.held_bytes());
      }
    }
    return {};
  }

  static int64_t end_of_round(const Partition& partition) {
    return partition.repeated ? partition.repeated->end : partition.round.end;
  }

  /// Completes the names of the round's objects.
  void name_objects(Partition& partition) {
    if (!config_.names_have_end) return;
    // Not the offset of the object's last record, which compaction may remove before a repetition.
    const std::string last = config_.partitioner.offset_text(end_of_round(partition) - 1);
    for (const std::unique_ptr<Group>& group : partition.round.groups) {
      for (Object& object : group->objects) {
        if (object.file) object.upload.object.insert(group->name.size(), last);
      }
    }
  }

  Status check_names_are_free(const Partition& partition) {
    for (const std::unique_ptr<Group>& group : partition.round.groups) {
      for (const Object& object : group->objects) {
        TRY_ASSIGN(const bool is_taken, object.file ? config_.store->exists(object.upload.object) : false);
        if (!is_taken) continue;
        // This fails if the task has been replaced, and its successor has written the object.
        TRY(context_.commit_note(partition.where, partition.round.first_offset,
                                 context_.note(partition.where)));
        if (partition.is_restored)
          return Error(ErrorCode::already_exists,
                       fmt::format("{} already exists: the cluster was restored, and the sink had stored "
                                   "more than the restore "
                                   "point has. To store the records from offset {} on under new names, "
                                   "confirm the offsets. {}",
                                   object.upload.object, partition.round.first_offset,
                                   connect::how_to_set_offsets(context_.connector())));
        return Error(
            ErrorCode::already_exists,
            fmt::format(
                "{0} already exists, and may have records of an earlier topic, of another cluster, "
                "or from before a restore. "
                "Choose another topics.dir. If the objects may be replaced, run `millrace connect "
                "stop {1}`, `millrace connect offsets {1} --reset --yes` and `millrace connect resume {1}`",
                object.upload.object, context_.connector()));
      }
    }
    return {};
  }

  /// Steps 1 to 3.
  Status store(Partition& partition, std::string_view reason) {
    Round& round = partition.round;
    if (round.records > 0) {
      ASSERT(!round.groups.empty());
      name_objects(partition);
      if (!partition.repeated && !std::exchange(partition.may_replace, true))
        TRY(check_names_are_free(partition));
      Plan plan{round.first_offset, end_of_round(partition), round.wall_ms};
      for (const std::unique_ptr<Group>& group : round.groups) plan.starts.push_back(group->start);
      TRY(context_.commit_note(partition.where, round.first_offset, plan.to_text()));
      for (const std::unique_ptr<Group>& group : round.groups) {
        for (Object& object : group->objects) {
          if (!object.file) continue;
          TRY(store(round, *group, object));
          // A killed task can have left uploads for the round of its last plan and for the next one.
          if (partition.rounds_stored < 2) config_.store->abort_others(object.upload.object);
          newest_objects_[partition.where.topic] = object.upload.object;
          last_stored_ = fmt::format("{} with {} records ({})", object.upload.object, group->records, reason);
          context_.trace().info("stored {}", last_stored_);
        }
      }
      ++partition.rounds_stored;
      context_.request_commit();
    }
    discard(round);
    partition.repeated.reset();
    return {};
  }

  Status store(Round& round, const Group& group, Object& object) {
    ASSERT(object.file);
    TRY(object.file->finish());
    if (!object.upload.etags.empty()) TRY(upload_whole_parts(round, object, object.part_bytes));
    TRY(config_.store->complete(object.upload, std::move(object.file->ready)));
    object.file.reset();
    if (!config_.tags) return {};
    const Status tagged =
        config_.store->tag(object.upload.object, {{"startOffset", std::to_string(group.start.offset)},
                                                  {"endOffset", std::to_string(group.last_offset)},
                                                  {"recordCount", std::to_string(group.records)}});
    if (tagged || config_.tags_must_work) return tagged;
    context_.trace().warn("an object has no tags: {}", tagged.error().message);
    return {};
  }

  void discard(Round& round) {
    for (const std::unique_ptr<Group>& group : round.groups) {
      for (const Object& object : group->objects) config_.store->abort(object.upload);
    }
    held_bytes_ -= round.held_bytes;
    round = {};
  }

  void report() {
    int64_t records = 0;
    for (const auto& [where, partition] : partitions_) records += partition.round.records;
    context_.set_activity(fmt::format("{} {} for flush.size or a rotation{}{}", records,
                                      records == 1 ? "record waits" : "records wait",
                                      last_stored_.empty() ? "" : "; last stored ", last_stored_));
  }

  SinkConfig config_;
  connect::SinkContext& context_;
  std::map<client::TopicPartition, Partition> partitions_;
  std::unordered_map<const serde::Schema*, std::optional<int32_t>> versions_;
  const serde::Schema* headers_schema_ = nullptr;
  service::Budget::Lease lease_;
  size_t leased_bytes_ = 0;
  size_t held_bytes_ = 0;
  int64_t now_ms_ = 0;  // at the start of put()
  bool warned_of_field_ = false;
  std::string last_stored_;
  std::map<std::string, std::string> newest_objects_;  // by topic, since its last inspect()
  // For the present record.
  std::string prefix_;
  serde::Arena arena_;
};

}  // namespace

connect::ConnectorPlugin sink_plugin(connect::PluginInfo info,
                                     Result<SinkConfig> (*read_config)(const service::Options&,
                                                                       connect::Context&)) {
  return {.info = std::move(info),
          .make_sink = [=](const service::Options& options,
                           connect::SinkContext& context) -> Result<std::unique_ptr<connect::SinkTask>> {
            TRY_ASSIGN(SinkConfig config, read_config(options, context));
            return {std::make_unique<Sink>(std::move(config), context)};
          },
          .check = [=](const service::Options& options, connect::Context& context) -> Status {
            TRY(read_config(options, context));
            return {};
          },
          .test_connection = [=](const service::Options& options, connect::Context& context) -> Status {
            TRY_ASSIGN(const SinkConfig config, read_config(options, context));
            return config.store->probe();
          }};
}

}  // namespace millrace::connectors::s3
