#include "platform/streams/operators/topics.h"

namespace millrace::streams {
namespace {

const std::string& topic_name_of(const Setup& setup) {
  return setup.graph.topics[*setup.node.topic].name;
}

class SinkOperator final : public Operator {
 public:
  SinkOperator(const Setup& setup, const Sink& sink, bool keep_partition)
      : Operator(setup),
        keys_(setup, sink.formats.key, topic_name_of(setup)),
        values_(setup, sink.formats.value, topic_name_of(setup)),
        timestamp_(sink.timestamp ? sink.timestamp() : nullptr),
        writes_keys_(sink.formats.key != nullptr),
        keep_partition_(keep_partition) {}

  [[gnu::flatten]] void process(const Event& event, size_t) override {
    OutputRecord output{.topic = *node_.topic,
                        .partition = keep_partition_ ? event.partition : -1,
                        .timestamp_ms = event.timestamp_ms,
                        .headers = event.headers};
    if (timestamp_) {
      const Result<int64_t> time_ms = timestamp_(event, context_);
      if (!time_ms) return context_.report(node_.name, time_ms.error());
      if (!is_valid_time(*time_ms)) return context_.report(node_.name, invalid_time(*time_ms));
      output.timestamp_ms = *time_ms;
    }
    if (writes_keys_ && !event.key.is_null()) {
      // Without the window, so that all windows of a key are in one partition.
      if (!keys_.bytes_of(event, output.partition_key)) return;
      output.key = keys_.with_window(output.partition_key, event.window);
    }
    if (values_.encode(event.value, output.value)) context_.send(output);
  }

 private:
  KeyCodec keys_;
  ValueCodec values_;
  TimestampExtractor timestamp_;
  bool writes_keys_;
  bool keep_partition_;
};

/// Keeps records out of a repartition topic that its readers would skip (KIP-962).
class NullKeyFilter final : public Operator {
 public:
  using Operator::Operator;

  void process(const Event& event, size_t) override {
    if (event.key.is_null() && !node_.needs_null_keys) return count_dropped();
    forward(event);
  }
};

}  // namespace

SourceOperator::SourceOperator(const Setup& setup)
    : Operator(setup),
      keys_(setup, node_.source->formats.key, topic_name_of(setup)),
      values_(setup, node_.source->formats.value, topic_name_of(setup)),
      reader_(node_.source->reader ? node_.source->reader() : nullptr),
      partition_(setup.partition) {
  if (node_.moved_from) placing_ = Placing::moved;
  if (!node_.moves_to) return;
  const bool is_raw = node_.source->placement.by_raw_key && node_.windows.kind == WindowKind::none;
  placing_ = is_raw ? Placing::by_raw_key : Placing::by_decoded_key;
  homes_ = context_.partitions(*node_.moves_to);
}

void MovedRecord::encode(Bytes& out) const {
  out.resize(kHeadBytes);
  store_be(out.data(), partition);
  store_be(&out[sizeof(partition)], offset);
  out.back() = value ? 1 : 0;
  if (value) out.insert(out.end(), value->begin(), value->end());
}

std::optional<MovedRecord> MovedRecord::decode(const OptionalBytes& data) {
  if (!data || data->size() < kHeadBytes) return std::nullopt;
  MovedRecord moved{load_be<int32_t>(data->data()), load_be<int64_t>(&(*data)[sizeof(partition)])};
  if ((*data)[kHeadBytes - 1] != 0) moved.value = data->subspan(kHeadBytes);
  return moved;
}

void SourceOperator::move(const client::FetchedRecord& raw, int32_t home) {
  if (!node_.moves_records) return;
  MovedRecord{partition_, raw.offset, raw.value}.encode(moved_);
  context_.send({.topic = *node_.moves_to,
                 .partition = home,
                 .key = raw.key,
                 .value = ByteView(moved_),
                 .timestamp_ms = raw.timestamp_ms,
                 .headers = raw.headers});
}

bool SourceOperator::read_moved(const client::FetchedRecord& raw, Event& event) {
  const std::optional<MovedRecord> moved = MovedRecord::decode(raw.value);
  if (!moved) {
    report_malformed();
    return false;
  }
  event.partition = moved->partition;
  event.offset = moved->offset;
  return read(raw.key, moved->value, event);
}

[[gnu::flatten]] bool SourceOperator::decode(OptionalBytes key, const OptionalBytes& value, Event& event) {
  if (key && !keys_.take_window(*key, event.window)) return false;
  if (reader_) return read_by_reader(key, value, event);
  return (!key || keys_.decode(*key, node_.writer.has_value(), event)) && values_.decode(value, event.value);
}

bool SourceOperator::reject(const Error& error) {
  context_.reject(ProblemKind::deserialization, node_.name, error);
  return false;
}

size_t Graph::add_source(size_t topic, Source source) {
  const size_t index = add("SOURCE", {}, maker<SourceOperator>());
  ProcessorNode& node = nodes[index];
  node.topic = topic;
  node.inputs = {topic};
  node.windows = source.windows;
  node.source = std::move(source);
  return index;
}

size_t Graph::add_sink(size_t parent, size_t topic, Sink sink, bool keep_partition) {
  const size_t node = add("SINK", {parent}, maker<SinkOperator>(std::move(sink), keep_partition));
  nodes[node].topic = topic;
  return node;
}

Stream TopologyBuilder::stream(Source source) {
  graph_->require_durations({source.windows.size_ms, source.windows.retention_ms});
  const size_t topic = graph_->add_topic({.name = source.topic});
  const size_t direct = graph_->add_source(topic, source);
  if (source.placement.name.empty()) return {direct};

  const std::string name = source.placement.name + "-repartition";
  const auto shared = std::ranges::find(graph_->topics, graph_->internal_name(name), &Topic::name);
  const bool is_first = shared == graph_->topics.end();
  const size_t between =
      is_first ? graph_->add_repartition_topic(name) : static_cast<size_t>(shared - graph_->topics.begin());
  const size_t moved = graph_->add_source(between, source);
  graph_->nodes[moved].moved_from = topic;
  ProcessorNode& node = graph_->nodes[direct];
  node.moves_to = between;
  node.moves_records = is_first;
  node.inputs = {between};
  return source.placement.all ? Stream{moved} : merge({direct}, {moved});
}

void TopologyBuilder::sink(Stream input, Sink target) {
  const size_t topic = graph_->add_topic({.name = target.topic});
  graph_->add_sink(input.node, topic, std::move(target));
}

Stream TopologyBuilder::repartition(Stream input, const std::string& name, const Formats& formats,
                                    int32_t partitions) {
  graph_->require(partitions >= 0, "the number of partitions is negative");
  const size_t keyed = graph_->add("NULL-KEY-FILTER", {input.node}, maker<NullKeyFilter>());
  const size_t source = graph_->add_round_trip(keyed, name + "-repartition", formats);
  graph_->topics[*graph_->nodes[source].topic].partitions = partitions;
  return {source};
}

Stream TopologyBuilder::partitioned_by_key(Stream input, const std::string& name, const Formats& formats) {
  return graph_->nodes[input.node].rekeyed ? repartition(input, name, formats) : input;
}

}  // namespace millrace::streams
