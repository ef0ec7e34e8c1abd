#include "platform/sql/migration/state_transfer.h"

#include <fmt/format.h>

#include <queue>

#include "base/binary/endian.h"
#include "client/partitioner.h"
#include "platform/blocking/producer.h"
#include "platform/sql/expression/cast.h"
#include "platform/sql/planner/queries.h"
#include "platform/streams/runtime/topic_layout.h"
#include "platform/streams/task.h"

namespace millrace::sql {
namespace {

using record::OptionalBytes;

constexpr size_t kTransferCacheBytes = 64 << 20;  // of all tasks
constexpr size_t kTransferBatchBytes = 4 << 20;

std::optional<Bytes> owned_bytes(OptionalBytes bytes) {
  return bytes ? std::optional(Bytes(bytes->begin(), bytes->end())) : std::nullopt;
}

client::FetchedBatch batch_of_copy(const client::FetchedRecord& record) {
  struct Copy {
    std::optional<Bytes> key;
    std::optional<Bytes> value;
    client::FetchedRecord view{};
  };
  const auto copy = std::make_shared<Copy>(Copy{owned_bytes(record.key), owned_bytes(record.value)});
  copy->view = {record.offset, record.timestamp_ms, copy->key, copy->value, {}};
  return {.where = {}, .records = {&copy->view, 1}, .storage = copy};
}

/// With EMIT FINAL, Kafka Streams commits the time up to which it has sent closed windows. The metadata is base64 of:
///   2 | partition time i64 | count i32 | for each: size i32 | name | value i64
std::optional<int64_t> last_close_time(const std::string& metadata) {
  constexpr size_t kCountAt = 9, kNameAt = 17;
  Arena arena;
  const Value decoded = bytes_of_base64(metadata, arena);
  const ByteView bytes = decoded.is_null() ? ByteView() : decoded.as_bytes();
  if (bytes.size() < kNameAt + sizeof(int64_t) || bytes[0] != 2 || load_be<int32_t>(&bytes[kCountAt]) != 1)
    return std::nullopt;
  return load_be<int64_t>(bytes.last(sizeof(int64_t)).data());
}

/// From a row in ksqlDB's copy of a table to a record that the query can read.
class StoredRows {
 public:
  StoredRows(const KsqldbInput& theirs, const Source& table, const SchemasPtr& schemas)
      : width_(table.value.columns.size()),
        has_offsets_(theirs.stores_offsets),
        to_(make_codec(internal_value(table.value.columns), nullptr)) {
    Encoding stored = theirs.store_value;
    stored.columns = table.value.columns;
    if (has_offsets_)
      stored.columns.insert(stored.columns.end(),
                            {{"ROWPARTITION", TypeId::integer}, {"ROWOFFSET", TypeId::bigint}});
    stored.wrapped |= stored.columns.size() != 1;
    if (stored.check()) from_ = make_codec(stored, schemas);
  }

  Result<client::FetchedBatch> convert(client::FetchedRecord record) {
    if (!from_) return Error(ErrorCode::invalid_record, "its format cannot hold the columns");
    arena_.reset();
    TRY_ASSIGN(const Value row, record.value ? from_->decode(*record.value, arena_) : Value());
    record.value.reset();
    if (row.is_null()) return batch_of_copy(record);
    bytes_.clear();
    TRY(to_->encode(Value::record(row.items().first(width_)), bytes_));
    record.value = bytes_;
    if (has_offsets_ && !row.items().back().is_null())
      record.offset = std::clamp<int64_t>(row.items().back().as_integer(), 0, INT64_MAX - 1);
    return batch_of_copy(record);
  }

 private:
  const size_t width_;
  const bool has_offsets_;
  std::unique_ptr<RowCodec> from_;
  const std::unique_ptr<RowCodec> to_;
  Arena arena_;
  Bytes bytes_;
};

class StateTransfer final : private streams::TaskOutput {
 public:
  StateTransfer(const Succession& succession, Handover& handover, blocking::Session& writer)
      : succession_(succession),
        handover_(handover),
        writer_(writer),
        topology_(succession.topology),
        producer_(writer, {.idempotent = true, .linger_ms = 0, .create_topics = false}) {}

  Status run(streams::StateDirectory& directory, const std::string& scratch,
             const streams::ApplicationOptions& options) {
    TRY_ASSIGN(layout_, streams::TopicLayout::establish(writer_, *topology_, options));
    TRY(read_tables_from_changelogs());
    TRY(open_tasks(directory, scratch));
    TRY(replay());
    if (handover_.aggregation) TRY(copy_aggregates());
    for (const LogRange& range : handover_.unread) TRY(copy_unread(range));
    TRY(deliver());
    return commit();
  }

 private:
  struct OpenTask {
    std::unique_ptr<streams::TaskState> state;
    std::unique_ptr<streams::Task> task;
  };
  /// For the task that reads `topic` and `partition`.
  struct Delivery {
    size_t topic;
    int32_t partition;
    client::FetchedBatch batch;
  };

  /// The topology for the replay has the same topics and stores, but reads these tables as StoredRows writes them.
  Status read_tables_from_changelogs() {
    auto plan = std::make_shared<QueryPlan>(*succession_.plan);
    for (const Handover::Replay& replay : handover_.replays) {
      if (!replay.from_changelog) continue;
      auto table = std::make_shared<Source>(*plan->inputs[replay.input].source);
      stored_rows_.try_emplace(replay.input, succession_.theirs.inputs[replay.input], *table,
                               succession_.schemas);
      table->value = internal_value(table->value.columns);
      plan->inputs[replay.input].source = std::move(table);
    }
    TRY_ASSIGN(topology_, build_topology(plan, topology_->application_id, succession_.schemas));
    ASSERT(topology_->topics.size() == layout_.partitions.size());
    return {};
  }

  Status open_tasks(streams::StateDirectory& directory, const std::string& scratch) {
    const streams::StateOptions options{.cache_bytes = kTransferCacheBytes / layout_.tasks.size(),
                                        .coalesce = true};
    for (const streams::TaskId id : layout_.tasks) {
      const streams::SubTopology& sub = topology_->sub_topologies[id.sub_topology];
      OpenTask& open = tasks_[id];
      TRY_ASSIGN(open.state, directory.open_task(scratch, id.name(), sub.stores, options));
      open.state->set_changelog(
          [this, &sub, id](size_t store, ByteView key, OptionalBytes value, int64_t timestamp_ms) {
            // A replay that is not complete gives wrong aggregates, and wrong rows after them.
            const std::string& name = sub.stores[store].name;
            if (!handover_.aggregation || (name != result_store(*succession_.plan) && name != kRowsStore))
              write(sub.changelogs[store], id.partition, key, value, timestamp_ms);
          });
      open.task = streams::Task::make(topology_, id.sub_topology, id.partition, *open.state, *this);
    }
    return {};
  }

  /// All partitions together, oldest record first, so that windows close about when they did in ksqlDB.
  Status replay() {
    struct Feed {
      size_t input;
      size_t topic;
      const LogRange& range;
      PartitionReader reader;
      client::FetchedBatch head{};
    };
    std::deque<Feed> feeds;
    std::priority_queue<std::pair<int64_t, size_t>, std::vector<std::pair<int64_t, size_t>>, std::greater<>>
        oldest;
    const auto advance = [&](size_t index) -> Status {
      TRY_ASSIGN(auto next, feeds[index].reader.next());
      if (!next) return {};
      feeds[index].head = std::move(*next);
      oldest.emplace(feeds[index].head.records[0].timestamp_ms, index);
      return {};
    };
    for (const Handover::Replay& replay : handover_.replays) {
      const size_t topic = *topology_->find_topic(succession_.plan->inputs[replay.input].source->topic);
      for (const LogRange& range : replay.ranges) {
        feeds.push_back(
            {replay.input, topic, range, PartitionReader(succession_.session, range, succession_.stopped)});
        TRY(advance(feeds.size() - 1));
      }
    }
    while (!oldest.empty()) {
      const size_t index = oldest.top().second;
      oldest.pop();
      Feed& feed = feeds[index];
      const auto rows = stored_rows_.find(feed.input);
      Result<client::FetchedBatch> batch =
          rows == stored_rows_.end() ? feed.head : rows->second.convert(feed.head.records[0]);
      if (!batch) return unreadable(feed.range, feed.head.records[0], batch.error());
      deliveries_.push_back({feed.topic, feed.range.where.partition, std::move(*batch)});
      TRY(settle());
      TRY(advance(index));
    }
    // A flush can send records to other tasks, which must then flush again.
    for (bool sent = true; sent;) {
      for (auto& [id, open] : tasks_) TRY(open.task->flush());
      sent = !deliveries_.empty();
      TRY(settle());
    }
    return {};
  }

  /// Runs the tasks until no record is on its way.
  Status settle() {
    for (; !deliveries_.empty(); deliveries_.pop_front()) {
      Delivery& next = deliveries_.front();
      for (size_t sub = 0; sub < topology_->sub_topologies.size(); ++sub) {
        const std::vector<size_t>& inputs = topology_->sub_topologies[sub].inputs;
        const auto input = std::ranges::find(inputs, next.topic);
        const auto open = tasks_.find({sub, next.partition});
        if (input == inputs.end() || open == tasks_.end()) continue;
        streams::Task& task = *open->second.task;
        task.add(static_cast<size_t>(input - inputs.begin()), next.batch);
        TRY(task.process(1));
        if (!open->second.state->full()) continue;
        TRY(task.flush());
        TRY(open->second.state->checkpoint(streams::Checkpoint::now));
      }
    }
    return deliver_if_many();
  }

  // ksqlDB has written the results, and has logged the problems.
  void send(const streams::OutputRecord& output) override {
    if (topology_->topics[output.topic].role != streams::TopicRole::repartition) return;
    const int32_t partition =
        output.partition >= 0 ? output.partition
        : output.key ? client::partition_of_key(output.partition_key, layout_.partitions[output.topic])
                     : 0;
    deliveries_.push_back(
        {output.topic, partition,
         batch_of_copy({next_offset_++, output.timestamp_ms, output.key, output.value, {}})});
  }
  Status report(const streams::Problem&) override { return {}; }
  int32_t partitions(size_t topic) const override { return layout_.partitions[topic]; }

  Status copy_aggregates() {
    const streams::Windows& windows = succession_.plan->grouping->windows;
    const streams::StoreLocation store = *topology_->find_store(result_store(*succession_.plan));
    const streams::SubTopology& sub = topology_->sub_topologies[store.sub_topology];
    const size_t topic = sub.changelogs[store.store];
    const size_t window_bytes = windows.kind == streams::WindowKind::none      ? 0
                                : windows.kind == streams::WindowKind::session ? 16
                                                                               : 12;
    Bytes key;
    for (const LogRange& range : handover_.aggregate_changelog) {
      std::set<int32_t> targets;
      int64_t time_ms = -1;
      TRY(each_record(range, [&](const client::FetchedRecord& record) -> Status {
        if (!record.key || record.key->size() < window_bytes)
          return Error(ErrorCode::invalid_record, "it has no key");
        TRY_ASSIGN(const ByteView columns,
                   handover_.aggregation->key(record.key->first(record.key->size() - window_bytes)));
        // The key may have other bytes here, or its producer another hash, and so it may have another partition.
        const int32_t partition = client::partition_of_key(columns, layout_.partitions[topic]);
        key.assign(columns.begin(), columns.end());
        key.insert(key.end(), record.key->end() - static_cast<ptrdiff_t>(window_bytes), record.key->end());
        OptionalBytes state;
        if (record.value) {
          TRY_ASSIGN(state, handover_.aggregation->state(*record.value));
        }
        write(topic, partition, key, state, record.timestamp_ms);
        targets.insert(partition);
        time_ms = std::max(time_ms, record.timestamp_ms);
        return {};
      }));
      if (window_bytes == 0) continue;
      // Where keys of several partitions meet, the least time counts, so that no open window is taken as closed.
      time_ms = std::min(time_ms, emitted_until(range.where.partition).value_or(streams::kTimeMsMax));
      for (const int32_t partition : targets) {
        int64_t& known_ms =
            aggregate_times_.try_emplace({store.sub_topology, partition}, time_ms).first->second;
        known_ms = std::min(known_ms, time_ms);
      }
    }
    return {};
  }

  /// The stream time at which ksqlDB's task last sent closed windows. It does that at intervals.
  std::optional<int64_t> emitted_until(int32_t partition) const {
    const streams::Windows& windows = succession_.plan->grouping->windows;
    const int64_t delay_ms =
        windows.grace_ms + (windows.kind == streams::WindowKind::session ? windows.size_ms : 0);
    std::optional<int64_t> latest_ms;
    for (const auto& [where, committed] : handover_.committed) {
      if (where.partition == partition && succession_.plan->grouping->emit_final)
        latest_ms = std::max(latest_ms, last_close_time(committed.metadata));
    }
    if (!latest_ms) return std::nullopt;
    return std::clamp(*latest_ms, -1 - delay_ms, streams::kTimeMsMax - delay_ms) + delay_ms;
  }

  Status copy_unread(const LogRange& range) {
    const size_t topic = *aggregate_repartition(succession_);
    return each_record(range, [&](const client::FetchedRecord& record) -> Status {
      if (!record.key || !record.value) return {};  // ksqlDB would skip it
      TRY_ASSIGN(const ByteView key, handover_.aggregation->key(*record.key));
      TRY_ASSIGN(const ByteView row, handover_.aggregation->row(*record.value));
      write(topic, client::partition_of_key(key, layout_.partitions[topic]), key, row, record.timestamp_ms);
      return {};
    });
  }

  Status each_record(const LogRange& range, const std::function<Status(const client::FetchedRecord&)>& take) {
    PartitionReader reader(succession_.session, range, succession_.stopped);
    while (true) {
      TRY_ASSIGN(const auto batch, reader.next());
      if (!batch) return {};
      if (const Status taken = take(batch->records[0]); !taken)
        return unreadable(range, batch->records[0], taken.error());
      TRY(deliver_if_many());
    }
  }

  static Error unreadable(const LogRange& range, const client::FetchedRecord& record, const Error& error) {
    return {error.code, fmt::format("offset {} of {} cannot be read: {}", record.offset,
                                    client::to_string(range.where), error.message)};
  }

  void write(size_t topic, int32_t partition, ByteView key, OptionalBytes value, int64_t timestamp_ms) {
    unsent_.push_back(
        {topology_->topics[topic].name, partition, owned_bytes(key), owned_bytes(value), {}, timestamp_ms});
    unsent_bytes_ += sizeof(client::ProducerRecord) + key.size() + value.value_or(ByteView()).size();
  }

  Status deliver_if_many() { return unsent_bytes_ < kTransferBatchBytes ? Status() : deliver(); }

  Status deliver() {
    if (unsent_.empty()) return {};
    for (const Result<client::Delivery>& outcome : producer_.send(unsent_)) TRY(outcome);
    unsent_.clear();
    unsent_bytes_ = 0;
    return {};
  }

  Status commit() {
    streams::Offsets offsets;
    client::OffsetMetadata metadata;
    for (const auto& [id, open] : tasks_) {
      std::string clocks = open.task->clocks();
      // No operator after an aggregation has a clock.
      if (aggregate_times_.contains(id))
        clocks.replace(clocks.rfind(',') + 1, clocks.npos, std::to_string(aggregate_times_.at(id)));
      for (const client::TopicPartition& input : layout_.inputs(*topology_, id)) {
        const bool external =
            topology_->topics[*topology_->find_topic(input.topic)].role == streams::TopicRole::external;
        if (external && !handover_.starts.contains(input))
          return Error(ErrorCode::invalid_partitions, input.topic + " now has more partitions");
        offsets[input] = external ? handover_.starts.at(input) : 0;
        metadata[input] = clocks;
      }
    }
    return client::status_of_commit(writer_.wait<std::map<client::TopicPartition, ErrorCode>>([&](auto done) {
      client::commit_offsets(writer_.client(), {topology_->application_id, "", -1, std::nullopt}, offsets,
                             writer_.timeout_ms(), std::move(done), client::Purpose::group, metadata);
    }));
  }

  const Succession& succession_;
  Handover& handover_;
  blocking::Session& writer_;
  streams::TopologyPtr topology_;
  streams::TopicLayout layout_;
  blocking::Producer producer_;
  std::vector<client::ProducerRecord> unsent_;
  size_t unsent_bytes_ = 0;
  std::map<size_t, StoredRows> stored_rows_;  // by input
  std::deque<Delivery> deliveries_;
  // Of the records between tasks. They are negative, so that LATEST_BY_OFFSET takes all real ones as later.
  int64_t next_offset_ = INT64_MIN / 2;
  std::map<streams::TaskId, int64_t> aggregate_times_;
  std::map<streams::TaskId, OpenTask> tasks_;
};

}  // namespace

Status transfer_state(const Succession& succession, Handover& handover, blocking::Session& writer,
                      streams::StateDirectory& directory, const streams::ApplicationOptions& options) {
  const std::string scratch = "migration";
  TRY(directory.remove_application(scratch));
  const Status transferred = StateTransfer(succession, handover, writer).run(directory, scratch, options);
  const Status removed = directory.remove_application(scratch);
  return transferred ? removed : transferred;
}

}  // namespace millrace::sql
