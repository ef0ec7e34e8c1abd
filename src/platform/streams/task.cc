#include "platform/streams/task.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <deque>

#include "base/strings/text.h"
#include "client/fetched_batch.h"
#include "platform/streams/operators/topics.h"
#include "platform/streams/state/task_state.h"

namespace millrace::streams {
namespace {

constexpr size_t kViewsMax = 128;

/// The queued records of one input partition.
struct InputQueue {
  std::string_view topic;
  TopicCounters* counters = nullptr;  // of the topic
  std::vector<SourceOperator*> sources;
  std::string_view origin;  // if the records were moved here (Source::placement): the topic that had them
  bool wins_ties = false;
  bool comes_first = false;  // a table with versions
  bool expects_more = false;
  bool idles = false;

  std::deque<client::FetchedBatch> batches;
  std::vector<client::FetchedRecord> views;        // for FetchedBatch::rest
  std::span<const client::FetchedRecord> records;  // the next ones of the first batch
  size_t announced = 0;                            // of `records`; see Operator::expect()
  int64_t read_ahead_end = 0;                      // the offset behind the records whose keys were read ahead
  size_t bytes = 0;
  int64_t position = -1;
  int64_t time_ms = -1;
  int64_t waits_before = -1;

  // The first record is decoded early, because its timestamp can be in its content.
  bool decoded = false;
  bool valid = false;
  int32_t home = -1;  // see SourceOperator::read()
  Event head;
  serde::Arena arena;

  const client::FetchedRecord& front() const { return records.front(); }
  /// A rejected record is removed first, since it has no timestamp.
  std::pair<int64_t, bool> rank() const { return {valid ? head.timestamp_ms : -1, !wins_ties}; }

  void push(client::FetchedBatch batch) {
    if (batch.records.empty()) return;
    bytes += sizeof(batch) + batch.storage_bytes;
    if (records.empty()) records = batch.records;
    batches.push_back(std::move(batch));
  }

  void pop() {
    position = front().offset + 1;
    decoded = false;
    --announced;
    arena.reset();
    records = {records.data() + 1, records.size() - 1};
  }

  /// Announces the next records, across batches, for TaskState::read_ahead().
  void announce_far(size_t count) {
    const auto announce = [&](std::span<const client::FetchedRecord> some) {
      while (!some.empty() && count > 0) {
        const auto next = some.first(std::min({some.size(), count, kExpectedMax}));
        for (SourceOperator* source : sources) source->expect(next);
        read_ahead_end = next.back().offset + 1;
        some = some.subspan(next.size());
        count -= next.size();
      }
    };
    std::array<client::FetchedRecord, kExpectedMax> few;
    for (size_t i = 0; i < batches.size() && count > 0; ++i) {
      announce(i == 0 ? records : batches[i].records);
      for (client::UnreadRecords rest = batches[i].rest; !rest.empty() && count > 0;) {
        const auto read = rest.read(few);
        if (!read) return;  // refill() reports it, after the records before it
        announce(*read);
      }
    }
  }

  /// Call it when `records` is empty. Error: corrupt.
  [[gnu::noinline]] Status refill() {
    if (client::UnreadRecords& rest = batches.front().rest; !rest.empty()) {
      views.resize(kViewsMax);
      TRY_ASSIGN(records, rest.read(views));
      if (!records.empty()) return {};
    }
    bytes -= sizeof(client::FetchedBatch) + batches.front().storage_bytes;
    batches.pop_front();
    if (!batches.empty()) records = batches.front().records;
    return {};
  }
};

class GraphTask final : public Task, private OperatorContext {
 public:
  GraphTask(TopologyPtr topology, size_t sub_topology, int32_t partition, TaskState& state,
            TaskOutput& output)
      : topology_(std::move(topology)),
        partition_(partition),
        state_(state),
        output_(output),
        inputs_(topology_->sub_topologies[sub_topology].inputs.size()),
        topic_counters_(topology_->topics.size()) {
    const Graph& graph = *topology_->graph;
    const std::vector<size_t>& topics = topology_->sub_topologies[sub_topology].inputs;
    operators_.resize(graph.nodes.size());
    for (size_t i = 0; i < graph.nodes.size(); ++i) {
      const ProcessorNode& node = graph.nodes[i];
      if (node.sub_topology != sub_topology) continue;
      operators_[i] = node.make({graph, node, partition, *this, state, operators_});
      if (!node.source) continue;
      InputQueue& input =
          inputs_.begin()[std::find(topics.begin(), topics.end(), *node.topic) - topics.begin()];
      input.topic = graph.topics[*node.topic].name;
      input.counters = &topic_counters_[*node.topic];
      if (node.moved_from) input.origin = graph.topics[*node.moved_from].name;
      input.wins_ties = graph.lookup_topics.contains(*node.topic) ||
                        (node.moves_to && graph.lookup_topics.contains(*node.moves_to));
      input.comes_first = graph.versioned_topics.contains(*node.topic);
      input.sources.push_back(static_cast<SourceOperator*>(operators_[i].get()));
    }
  }

  void add(size_t input, client::FetchedBatch batch) override { inputs_[input].push(std::move(batch)); }
  size_t queued_bytes(size_t input) const override { return inputs_[input].bytes; }
  void expect_more(size_t input, bool expected) override { inputs_[input].expects_more = expected; }
  void idle_for(size_t input, bool idles) override { inputs_[input].idles = idles; }
  void flush_each_record(bool flushes) override { flushes_each_record_ = flushes; }

  [[gnu::flatten]] Result<size_t> process(size_t records_max) override {
    InputQueue* const only = only_input();
    size_t count = 0;
    for (; count < records_max; ++count) {
      if (count % 8 == 7 && state_.full()) break;  // one record can write to thousands of windows
      if (!status_) break;
      InputQueue* input = only != nullptr ? ready(*only) : oldest_input();
      if (!input || !status_) break;
      process_front(*input);
    }
    current_ = nullptr;
    counts.consumed += static_cast<int64_t>(count);
    progress_ += static_cast<int64_t>(count);
    TRY(status_);
    TRY(state_.status());
    return count;
  }

  [[gnu::noinline]] Status flush() override {
    TRY(status_);
    for (const auto& step : operators_) {
      if (step) step->flush();
    }
    TRY(state_.flush());
    ++progress_;
    return status_;
  }

  InputRecord failed_record() const override { return failed_record_; }
  void wait_before(InputRecord record) override {
    inputs_[record.input].waits_before = record.offset;
    waiting_ = false;
  }
  bool is_waiting() const override { return waiting_; }

  int64_t position(size_t input) const override { return inputs_[input].position; }

  std::string clocks() const override { return fmt::format("{}{}", kClocksPrefix, fmt::join(clocks_, ",")); }

  void restore_clocks(std::string_view text) override {
    if (!take_prefix(text, kClocksPrefix)) return;
    std::vector<int64_t> numbers;
    for (const std::string_view item : split_list(text)) {
      int64_t number = 0;  // not by parse_integer(), because CommittedState follows the last number
      const std::errc error = std::from_chars(item.data(), item.data() + item.size(), number).ec;
      if (error != std::errc() || number < -1 || number > kTimeMsMax) return;
      numbers.push_back(number);
    }
    if (numbers.size() != clocks_.size() || numbers.front() < progress_) return;
    std::copy(numbers.begin(), numbers.end(), clocks_.begin());
    if (limit_clock_ != nullptr) time_limit = *limit_clock_;
  }

  int64_t stream_time_ms() const override { return stream_time_ms_; }
  int64_t input_time_ms(size_t input) const override { return inputs_[input].time_ms; }
  int64_t time_limit_ms() const override { return time_limit; }

  Status limit_time(int64_t time_ms) override {
    time_limit = time_ms;
    if (limit_clock_ != nullptr) *limit_clock_ = time_ms;
    for (const auto& step : operators_) {
      if (step) step->advance_time();
    }
    state_.limit_expiry(time_ms);  // afterwards, because a window can expire as soon as it closes
    TRY(status_);
    return state_.status();
  }

  const TaskCounters& counters() const override { return counts; }
  std::span<const TopicCounters> topic_counters() const override { return topic_counters_; }

 private:
  static constexpr std::string_view kClocksPrefix = "clocks=";

  /// Null unless the other inputs neither have nor expect records, which cannot change during process().
  InputQueue* only_input() {
    InputQueue* only = nullptr;
    for (InputQueue& input : inputs_) {
      if (input.records.empty() && !input.expects_more && !input.idles) continue;
      if (only != nullptr) return nullptr;
      only = &input;
    }
    return only;
  }

  // Records of different inputs are processed in the order of their timestamps. Null while an empty input
  // expects more, because its next record may be the oldest.
  InputQueue* oldest_input() {
    InputQueue* oldest = nullptr;
    int64_t complete_before_ms = INT64_MAX;
    for (InputQueue& input : inputs_) {
      if (!ready(input)) {
        if (input.idles)
          complete_before_ms = std::min(complete_before_ms, input.comes_first ? input.time_ms : INT64_MIN);
        if (input.expects_more) complete_before_ms = INT64_MIN;
      } else if (input.comes_first) {
        return &input;
      } else if (!oldest || input.rank() < oldest->rank()) {
        oldest = &input;
      }
    }
    const bool complete =
        complete_before_ms == INT64_MAX || (oldest != nullptr && oldest->rank().first < complete_before_ms);
    return complete && !waiting_ ? oldest : nullptr;
  }

  bool stream_has_records() const override {
    return std::ranges::any_of(inputs_, [](const InputQueue& input) {
      return !input.comes_first && (!input.records.empty() || input.expects_more);
    });
  }
  int32_t partitions(size_t topic) const override { return output_.partitions(topic); }

  /// The input with its first record decoded, or null if it is empty.
  InputQueue* ready(InputQueue& input) {
    if (input.records.empty()) return nullptr;
    if (input.front().offset == input.waits_before) [[unlikely]] {
      waiting_ = true;
      return nullptr;
    }
    if (!input.decoded) decode_front(input, *input.sources.front());
    return &input;
  }

  void select(InputQueue& input) {
    current_ = &input;
    use_arena(input.arena);
  }

  void decode_front(InputQueue& input, SourceOperator& source) {
    select(input);
    const client::FetchedRecord& raw = input.front();
    Event& head = input.head;  // nothing sets its old value
    head.key = {};
    head.value = {};
    head.timestamp_ms = raw.timestamp_ms;
    head.window = {};
    head.partition = partition_;
    head.offset = raw.offset;
    head.headers = raw.headers;
    head.key_format = nullptr;
    input.valid = source.read(raw, input.head, input.home);
    input.decoded = true;
  }

  void process_front(InputQueue& input) {
    select(input);
    if (input.announced < std::min(2 * kExpectedMax, input.records.size())) announce(input);
    for (SourceOperator* source : input.sources) {
      // Several sources can read one topic, as in a self-join, and each decodes the record in its own way.
      if (source != input.sources.front()) decode_front(input, *source);
      if (!input.valid) continue;
      input.time_ms = std::max(input.time_ms, input.head.timestamp_ms);
      if (input.home >= 0) {
        source->move(input.front(), input.home);
        continue;
      }
      stream_time_ms_ = std::max(stream_time_ms_, input.head.timestamp_ms);
      source->forward(input.head);
    }
    if (flushes_each_record_) [[unlikely]]
      (void)flush();  // process() returns its error
    ++input.counters->consumed;
    input.pop();
    if (input.records.empty()) refill(input);
  }

  [[gnu::noinline]] void announce(InputQueue& input) {
    if (input.front().offset >= input.read_ahead_end)
      state_.read_ahead([&input](size_t records) { input.announce_far(records); });
    while (input.announced < std::min(2 * kExpectedMax, input.records.size())) {
      const auto next = input.records.subspan(input.announced,
                                              std::min(input.records.size() - input.announced, kExpectedMax));
      for (SourceOperator* source : input.sources) source->expect(next);
      input.announced += next.size();
    }
    if (input.announced < input.records.size()) return;
    for (SourceOperator* source : input.sources) source->expect({});
  }

  [[gnu::noinline]] void refill(InputQueue& input) {
    if (const Status read = input.refill(); !read && status_)
      status_ = Error(read.code(), fmt::format("{}-{} behind offset {}: {}", input.topic, partition_,
                                               input.position - 1, read.error().message));
  }

  void send(const OutputRecord& output) override {
    if (failed()) return;
    if (const Status admitted = output_.admit(output); !admitted)
      return reject(ProblemKind::serialization, "Sink", admitted.error());
    ++counts.produced;
    ++topic_counters_[output.topic].produced;
    output_.send(output);
  }

  void report(std::string_view step, const Error& error) override {
    pass_on(ProblemKind::processing, step, error);
  }

  // An invalid_record is a problem of one record, which the output may skip. Any other error ends the task.
  [[gnu::noinline]] void reject(ProblemKind kind, std::string_view step, const Error& error) override {
    if (error.code == ErrorCode::invalid_record) return pass_on(kind, step, error);
    if (!status_) return;
    status_ = !current_ ? error
                        : Error(error.code, fmt::format("at offset {} of {}-{}: {}", current_->front().offset,
                                                        current_->topic, partition_, error.message));
  }

  void pass_on(ProblemKind kind, std::string_view step, const Error& error) {
    if (!status_) return;
    Problem problem{.kind = kind, .step = step, .message = error.message, .partition = partition_};
    if (current_) {
      problem.topic = current_->topic;
      problem.offset = current_->front().offset;
      problem.key = current_->front().key;
      problem.value = current_->front().value;
      if (const auto moved = MovedRecord::decode(problem.value); moved && !current_->origin.empty()) {
        problem.topic = current_->origin;
        problem.partition = moved->partition;
        problem.offset = moved->offset;
        problem.value = moved->value;
      }
      if (kind == ProblemKind::deserialization)
        ++topic_counters_[*topology_->find_topic(problem.topic)].unreadable;
    }
    ++counts.problems;
    status_ = output_.report(problem);
    if (!status_ && current_)
      failed_record_ = {static_cast<size_t>(current_ - inputs_.data()), current_->front().offset};
  }

  bool failed() const override { return !status_ || !state_.status(); }
  int64_t& add_clock(int64_t initial_ms) override { return clocks_.emplace_back(initial_ms); }

  const TopologyPtr topology_;
  const int32_t partition_;
  TaskState& state_;
  TaskOutput& output_;
  std::deque<int64_t> clocks_{0, -1};
  int64_t& progress_ = clocks_[0];  // only grows, and so tells which of two texts is later
  int64_t& stream_time_ms_ = clocks_[1];
  int64_t* const limit_clock_ = topology_->holds_time ? &clocks_.emplace_back(kTimeMsMax) : nullptr;
  InputRecord failed_record_;
  bool waiting_ = false;
  bool flushes_each_record_ = false;
  std::vector<std::unique_ptr<Operator>> operators_;
  std::vector<InputQueue> inputs_;
  std::vector<TopicCounters> topic_counters_;
  const InputQueue* current_ = nullptr;
  Status status_;
};

}  // namespace

std::unique_ptr<Task> Task::make(TopologyPtr topology, size_t sub_topology, int32_t partition,
                                 TaskState& state, TaskOutput& output) {
  ASSERT(sub_topology < topology->sub_topologies.size());
  ASSERT(state.specs().size() == topology->sub_topologies[sub_topology].stores.size());
  return std::make_unique<GraphTask>(std::move(topology), sub_topology, partition, state, output);
}

}  // namespace millrace::streams
