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
      reader_(node_.source->reader ? node_.source->reader() : nullptr) {}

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
  return {graph_->add_source(topic, std::move(source))};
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
