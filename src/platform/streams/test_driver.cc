#include "platform/streams/test_driver.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>

#include "client/fetched_batch.h"
#include "client/partitioner.h"
#include "platform/streams/operators/foreign_key_join.h"
#include "platform/streams/state/task_state.h"
#include "record/builder.h"

namespace millrace::streams {
namespace {

/// The most records that one input may cause in topics that the topology reads.
constexpr size_t kDriverDeliveriesMax = 1'000'000;

std::optional<Bytes> owned_copy(OptionalBytes bytes) {
  return bytes ? std::optional(to_bytes(*bytes)) : std::nullopt;
}

Result<PartitionCounts> uniform_partition_counts(const Topology& topology, int32_t partitions) {
  std::map<std::string, int32_t> counts;
  for (const Topic& topic : topology.topics) {
    if (topic.role == TopicRole::external) counts[topic.name] = partitions;
  }
  return topology.partition_counts(counts);
}

bool topology_reads(const Topology& topology, size_t topic) {
  return std::ranges::any_of(topology.sub_topologies, [&](const SubTopology& sub) {
    return std::ranges::contains(sub.inputs, topic);
  });
}

}  // namespace

client::FetchedBatch as_fetched(const TestRecord& input, int64_t offset) {
  std::vector<record::Header> headers;
  for (const auto& [name, value] : input.headers) headers.push_back({as_bytes(name), value});
  record::BatchBuilder builder;
  builder.append(0, input.key, input.value, headers);
  const auto storage = std::make_shared<std::pair<Bytes, client::FetchedRecord>>();
  storage->first = builder.build();
  record::Record parsed;
  const auto size = record::read_record(ByteView(storage->first).subspan(record::kBatchHeaderSize), parsed);
  ASSERT(size.has_value());
  storage->second = {offset, input.timestamp_ms, parsed.key, parsed.value, parsed.headers};
  client::FetchedBatch batch;
  batch.records = {&storage->second, 1};
  batch.storage = storage;
  batch.storage_bytes = *size;
  return batch;
}

struct TestDriver::Slot {
  size_t sub_topology = 0;
  int32_t partition = 0;
  std::map<size_t, int64_t> next_offsets;                // by topic
  std::vector<std::pair<size_t, TestRecord>> changelog;  // with the index of the store
  std::unique_ptr<TaskState> state;
  std::unique_ptr<Task> task;
};

/// The records that wait in topics. The topic whose first record is the oldest comes next. The heap is written
/// out so that it breaks ties like TopologyTestDriver's. A response that Kafka Streams does not send would change
/// the order of other topics there, so it bypasses the heap as soon as it is the first of its topic.
class TestDriver::Backlog {
 public:
  bool empty() const { return heap_.empty() && bypass_.empty(); }

  void push(Pending pending) {
    Queue& queue = queues_[pending.topic];
    queue.push_back(std::move(pending));
    if (queue.size() == 1) insert(queue);
  }

  Pending pop() {
    if (!bypass_.empty()) return take_first(bypass_);
    Queue& queue = *std::exchange(heap_.front(), heap_.back());
    heap_.pop_back();
    for (size_t at = 0, child = 1; child < heap_.size(); at = child, child = 2 * at + 1) {
      if (child + 1 < heap_.size() && older(child + 1, child)) ++child;
      if (!older(child, at)) break;
      std::swap(heap_[at], heap_[child]);
    }
    Pending first = take_first(queue);
    insert(queue);
    return first;
  }

 private:
  using Queue = std::deque<Pending>;

  static Pending take_first(Queue& queue) {
    Pending first = std::move(queue.front());
    queue.pop_front();
    return first;
  }

  static bool bypasses(const TestRecord& record) {
    return record.value && is_no_partner_response(record.topic, *record.value);
  }

  bool older(size_t a, size_t b) const {
    return heap_[a]->front().content.timestamp_ms < heap_[b]->front().content.timestamp_ms;
  }

  void insert(Queue& queue) {
    while (!queue.empty() && bypasses(queue.front().content)) bypass_.push_back(take_first(queue));
    if (queue.empty()) return;
    heap_.push_back(&queue);
    for (size_t at = heap_.size() - 1; at > 0 && older(at, (at - 1) / 2); at = (at - 1) / 2) {
      std::swap(heap_[at], heap_[(at - 1) / 2]);
    }
  }

  std::map<size_t, Queue> queues_;
  std::vector<Queue*> heap_;
  Queue bypass_;
};

TestDriver::TestDriver(TopologyPtr topology, TestDriverOptions options)
    : topology_(std::move(topology)),
      options_(options),
      counts_(uniform_partition_counts(*topology_, options.partitions)) {
  for (size_t sub = 0; counts_ && sub < counts_->tasks.size(); ++sub) {
    for (int32_t partition = 0; partition < counts_->tasks[sub]; ++partition) {
      Slot& slot = *slots_.emplace_back(std::make_unique<Slot>());
      slot.sub_topology = sub;
      slot.partition = partition;
      start(slot);
    }
  }
}

TestDriver::~TestDriver() = default;

void TestDriver::start(Slot& slot) {
  const SubTopology& sub = topology_->sub_topologies[slot.sub_topology];
  const std::string clocks = slot.task ? slot.task->clocks() : std::string();
  slot.task.reset();
  slot.state = TaskState::in_memory(sub.stores, {.coalesce = options_.cache});
  for (const auto& [store, change] : slot.changelog)
    slot.state->restore(store, *change.key, change.value, change.timestamp_ms);
  slot.state->set_changelog(
      [this, &slot, &sub](size_t store, ByteView key, OptionalBytes value, int64_t time_ms) {
        TestRecord change{topology_->topics[sub.changelogs[store]].name, to_bytes(key), owned_copy(value),
                          time_ms};
        output_[TopicRole::changelog].push_back(change);
        slot.changelog.emplace_back(store, std::move(change));
      });
  slot.task = Task::make(topology_, slot.sub_topology, slot.partition, *slot.state, *this);
  slot.task->restore_clocks(clocks);
}

Status TestDriver::pipe(TestRecord input) {
  if (!counts_) return counts_.error();
  const std::optional<size_t> topic = topology_->find_topic(input.topic);
  if (!topic || !topology_reads(*topology_, *topic)) {
    return Error(ErrorCode::unknown_topic_or_partition,
                 fmt::format("the topology does not read {}", input.topic));
  }
  const int32_t partition = input.partition.value_or(input.key ? partition_of(*topic, *input.key) : 0);
  sent_.push_back({*topic, partition, std::move(input)});
  return drain();
}

Status TestDriver::commit() {
  // A flush can fill the caches behind a topic. Without a cycle, each round passes at least one topic.
  for (size_t round = 0; round <= topology_->topics.size(); ++round) {
    for (const auto& slot : slots_) TRY(slot->task->flush());
    if (sent_.empty()) return {};
    TRY(drain());
  }
  return Error(ErrorCode::limit_exceeded, "the topology keeps reading its own output");
}

Status TestDriver::restart(TopologyPtr upgraded) {
  TRY(commit());
  if (upgraded) topology_ = std::move(upgraded);
  for (const auto& slot : slots_) start(*slot);
  return {};
}

void TestDriver::append_to_changelog(const TestRecord& change) {
  for (const auto& slot : slots_) {
    const std::vector<size_t>& changelogs = topology_->sub_topologies[slot->sub_topology].changelogs;
    for (size_t store = 0; store < changelogs.size(); ++store) {
      if (change.key && topology_->topics[changelogs[store]].name == change.topic)
        slot->changelog.emplace_back(store, change);
    }
  }
}

Status TestDriver::drain() {
  Backlog backlog;
  for (size_t delivered = 0; delivered < kDriverDeliveriesMax; ++delivered) {
    for (Pending& pending : sent_) backlog.push(std::move(pending));
    sent_.clear();
    if (backlog.empty()) return {};
    TRY(deliver(backlog.pop()));
  }
  return Error(ErrorCode::limit_exceeded, "the topology keeps reading its own output");
}

Status TestDriver::deliver(const Pending& next) {
  for (const auto& slot : slots_) {
    const std::vector<size_t>& inputs = topology_->sub_topologies[slot->sub_topology].inputs;
    const auto input = std::find(inputs.begin(), inputs.end(), next.topic);
    if (input == inputs.end() || slot->partition != next.partition) continue;
    slot->task->add(static_cast<size_t>(input - inputs.begin()),
                    as_fetched(next.content, slot->next_offsets[next.topic]++));
    TRY(slot->task->process(1));
  }
  return {};
}

int32_t TestDriver::partition_of(size_t topic, ByteView key) const {
  return client::partition_of_key(key, counts_->topics[topic]);
}

void TestDriver::send(const OutputRecord& output) {
  const Topic& topic = topology_->topics[output.topic];
  TestRecord copy{topic.name, owned_copy(output.key), owned_copy(output.value), output.timestamp_ms};
  for (const record::Header& header : output.headers)
    copy.headers.emplace_back(as_text(header.key), owned_copy(header.value));
  if (topology_reads(*topology_, output.topic)) {
    const int32_t partition =
        output.partition >= 0 ? output.partition : partition_of(output.topic, output.partition_key);
    sent_.push_back({output.topic, partition, copy});
  }
  output_[topic.role].push_back(std::move(copy));
}

Status TestDriver::report(const Problem& problem) {
  problems_.emplace_back(problem.message);
  return {};
}

std::vector<TestRecord> TestDriver::take_output(TopicRole role) {
  return std::exchange(output_[role], {});
}

Status TestDriver::read(std::string_view store, const TableQuery& query, StoreVisitor visit) {
  const std::optional<StoreLocation> location = topology_->find_store(store);
  if (!location) return Error(ErrorCode::not_found, fmt::format("the topology has no store {}", store));
  for (const auto& slot : slots_) {
    if (slot->sub_topology != location->sub_topology) continue;
    TRY_ASSIGN(const bool complete, TableReader(*topology_, *location, query).read(*slot->state, visit));
    if (!complete) break;
  }
  return {};
}

TaskCounters TestDriver::counters() const {
  TaskCounters sum;
  for (const auto& slot : slots_) sum += slot->task->counters();
  return sum;
}

}  // namespace millrace::streams
