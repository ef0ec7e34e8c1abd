// From a QueryPlan to a topology. The names of its stores and topics are persistent.

#include <fmt/format.h>

#include "platform/sql/execution/steps.h"
#include "platform/sql/formats/row_codec.h"
#include "platform/streams/topology_builder.h"

namespace millrace::sql {
namespace {

streams::FormatPtr format_made_by(std::function<std::unique_ptr<streams::Serde>()> make) {
  return std::make_shared<streams::Format>(
      streams::Format{.make = [make](const std::string&) { return make(); }});
}

streams::PerTask<streams::Rekeyer> rekeyer_from(streams::PerTask<streams::Mapper> make) {
  return [make] {
    return [key = make()](const streams::Record& in, streams::ProcessorContext& task) {
      return streams::KeyValue{key(in, task), in.value};
    };
  };
}

class PlanTranslator {
 public:
  PlanTranslator(std::shared_ptr<const QueryPlan> plan, const std::string& application_id, SchemasPtr schemas)
      : plan_(std::move(plan)), schemas_(std::move(schemas)), builder_(application_id) {}

  Result<streams::TopologyPtr> translate(const RowCallback& on_row) {
    if (plan_->places_keys) builder_.hold_time();
    Flow flow = read(0);
    for (size_t i = 0; i < plan_->joins.size(); ++i) join(flow, i);
    if (plan_->where) filter(flow, *plan_->where);
    if (!plan_->table_functions.empty())
      flow.stream = builder_.flat_map(flow.stream, [plan = plan_] { return make_table_functions(*plan); });
    if (plan_->partition_by) {
      flow.stream = builder_.rekey(flow.stream, rekeyer_from([plan = plan_, key = flow.key] {
                                     return make_partition_key(*plan, key);
                                   }));
    }
    if (plan_->grouping) aggregate(flow, *plan_->grouping);
    if (plan_->sink || on_row) {
      const streams::Stream rows =
          builder_.project(changes(flow), [plan = plan_] { return make_projection(*plan); });
      if (plan_->keeps_rows) builder_.to_table(rows, {kRowsStore, formats(stored_value(*plan_, kRowsStore))});
      if (plan_->sink) write(rows, plan_->sink);
      if (on_row) builder_.for_each(rows, [plan = plan_, on_row] { return make_row_output(*plan, on_row); });
    }
    return builder_.build();
  }

 private:
  /// The result of the steps so far.
  struct Flow {
    streams::Stream stream{};  // unless it is a table
    std::optional<streams::Table> table{};
    Encoding key{};
    std::vector<SqlField> row{};
    std::string row_name{};  // see stored_rows()
  };

  streams::Formats formats(const Encoding& value) const {
    return {bytes_, format_made_by([value, schemas = schemas_] { return make_codec(value, schemas); })};
  }
  streams::Formats formats(const Flow& flow) const { return formats(stored_value(*plan_, flow.row_name)); }

  streams::Stream changes(Flow& flow) {
    if (flow.table) flow.stream = builder_.to_stream(*flow.table);
    flow.table.reset();
    return flow.stream;
  }

  Flow read(size_t index) {
    const PlanInput& input = plan_->inputs[index];
    const Source& source = *input.source;
    Flow flow{.key = input.key, .row = row_layout(source), .row_name = fmt::format("input {}", index)};
    streams::Windows windows = source.windows;
    windows.retention_ms = std::max(windows.retention_ms, windows.size_ms + kDefaultGraceMs);
    const streams::Source records{
        .topic = source.topic,
        .windows = windows,
        .reader = [input, schemas = schemas_] { return make_source_reader(input, schemas); },
        .placement = placement(index)};
    const streams::Materialized store{fmt::format("Table-{}", index), formats(flow)};
    if (source.table && plan_->places_keys) {
      flow.table = builder_.table(records, store);
      return flow;
    }
    flow.stream = builder_.stream(records);
    // A record without a value has no TIMESTAMP column, and its own time must not close the windows of a join.
    if (!source.table && !source.timestamp_column.empty() && !plan_->joins.empty())
      flow.stream = with_values(flow.stream);
    // Equal keys may then lie in different partitions, but a table or a join needs them in one.
    if (!plan_->places_keys && input.keyed && key_bytes_can_differ(source))
      flow.stream = builder_.repartition(flow.stream, fmt::format("Source-{}", index), formats(flow));
    if (source.table) flow.table = builder_.to_table(flow.stream, store);
    return flow;
  }

  streams::Placement placement(size_t index) const {
    const PlanInput& input = plan_->inputs[index];
    if (!input.keyed) return {};
    if (!plan_->places_keys) return {.tested = !key_bytes_can_differ(*input.source)};
    const Source& source = *input.source;
    const auto same_topic = [&](const PlanInput& other) { return other.source->topic == source.topic; };
    const auto has_raw_key = [](const PlanInput& read) {
      return read.source->key.format == DataFormat::kafka && read.source->timestamp_column.empty();
    };
    // One record then reaches all these inputs together, in the order of the statement.
    const auto first = std::ranges::find_if(plan_->inputs, [&](const PlanInput& other) {
      return same_topic(other) && other.keyed && other.key.same_bytes(input.key) &&
             other.source->windows.kind == source.windows.kind;
    });
    return {.name = fmt::format("Source-{}", first - plan_->inputs.begin()),
            .by_raw_key = has_raw_key(input),
            .all = index > 0 && plan_->joins[index - 1].method == PlanJoin::Method::stream_table &&
                   std::ranges::count_if(plan_->inputs, same_topic) == 1};
  }

  streams::Stream with_values(streams::Stream input) { return builder_.filter(input, make_value_filter); }

  void filter(Flow& flow, const Formula& condition) {
    const streams::PerTask<streams::Predicate> predicate = [condition] { return make_filter(condition); };
    if (flow.table) {
      flow.table = builder_.filter(*flow.table, predicate);
    } else {
      flow.stream = builder_.filter(flow.stream, predicate);
    }
  }

  static streams::PerTask<streams::Mapper> key_from(const std::vector<Formula>& columns,
                                                    const Encoding& key) {
    return [columns, key] { return make_key(columns, key); };
  }

  /// Gives one side of a join the key of the join.
  void align(Flow& side, const std::optional<Formula>& new_key, const Encoding& key,
             const std::string& name) {
    if (new_key) {
      side.stream = builder_.rekey(side.stream, rekeyer_from(key_from({*new_key}, key)));
    } else if (!side.key.same_bytes(key)) {
      const bool is_table = side.table.has_value();
      side.stream = builder_.rekey(
          changes(side), rekeyer_from([from = side.key, key] { return make_key_converter(from, key); }));
      if (is_table) side.table = builder_.to_table(side.stream, {name, formats(side)});
    }
    side.key = key;
  }

  void join(Flow& flow, size_t index) {
    const PlanJoin& step = plan_->joins[index];
    Flow left = flow;
    Flow right = read(index + 1);
    flow.row.insert(flow.row.end(), right.row.begin(), right.row.end());
    flow.row.push_back(step.key.columns[0]);
    flow.row_name = fmt::format("join {}", index);

    streams::Join how{.name = fmt::format("Join-{}", index)};
    if (step.kind != ast::JoinKind::inner)
      how.kind = step.kind == ast::JoinKind::full ? streams::JoinKind::outer : streams::JoinKind::left;
    how.joiner = [step, left_width = left.row.size(), right_width = right.row.size()] {
      return make_joiner(step, left_width, right_width);
    };
    if (step.method != PlanJoin::Method::foreign_key) {
      align(left, step.left_key, step.key, how.name + "-left");
      align(right, step.right_key, step.key, how.name + "-right");
      flow.key = step.key;
    }
    // Without GRACE PERIOD, a late record still finds its partners, but an unmatched row is not held back for it.
    streams::JoinWindow window{step.within.before_ms, step.within.after_ms, step.within.grace_ms.value_or(0)};
    if (!step.within.grace_ms) {
      window.late_ms = kDefaultGraceMs;
      window.eager = !plan_->places_keys;  // its state has no store for the unmatched rows
    }
    // The stream library has no right join. make_joiner() puts the sides back in order.
    if (step.kind == ast::JoinKind::right) {
      std::swap(left, right);
      std::swap(window.before_ms, window.after_ms);
    }
    how.left = formats(left);
    how.right = formats(right);

    const bool is_result = plan_->sink && !plan_->grouping && index + 1 == plan_->joins.size();
    const streams::Materialized store{is_result ? result_store(*plan_) : how.name + "-result", formats(flow)};
    switch (step.method) {
      case PlanJoin::Method::streams:
        flow.stream = builder_.join(left.stream, right.stream, how, window);
        break;
      case PlanJoin::Method::stream_table:
        flow.stream = builder_.join(left.stream, *right.table, how);
        break;
      case PlanJoin::Method::tables:
        flow.table = builder_.join(*left.table, *right.table, how);
        if (is_result) flow.table = builder_.materialize(*flow.table, store);
        break;
      case PlanJoin::Method::foreign_key:
        flow.table =
            builder_.join(*left.table, *right.table, key_from({*step.left_key}, step.key), how, store);
        break;
    }
  }

  void aggregate(Flow& flow, const PlanGrouping& grouping) {
    const streams::Aggregation aggregation{
        .store = {result_store(*plan_), formats(result_store_value(*plan_))},
        .input = formats(flow).value,
        .aggregator = [plan = plan_] { return make_aggregator(*plan); },
        .windows = grouping.windows,
        .emit = grouping.emit_final ? streams::Emit::on_close : streams::Emit::on_update,
        .rejects_late = grouping.rejects_late};
    const auto group = rekeyer_from([plan = plan_] { return make_group_key(*plan); });
    if (flow.table) {
      flow.table = builder_.aggregate(*flow.table, group, aggregation);
    } else {
      flow.table = builder_.aggregate(grouping.keys.empty() ? builder_.filter(flow.stream, make_group_filter)
                                                            : builder_.rekey(flow.stream, group),
                                      aggregation);
    }
    const streams::PerTask<streams::Mapper> group_row = [plan = plan_] { return make_group_row(*plan); };
    // A final result that fails HAVING was never sent, so it needs no tombstone.
    if (grouping.having && !grouping.emit_final) {
      flow.table = builder_.project(*flow.table, group_row);
    } else {
      flow.stream = builder_.project(changes(flow), group_row);
    }
    if (grouping.having) filter(flow, *grouping.having);
  }

  void write(streams::Stream rows, const SourcePtr& target) {
    streams::Sink sink{.topic = target->topic, .formats = formats(target->value)};
    if (!plan_->key.same_bytes(target->key)) {
      sink.formats.key =
          format_made_by([plan = plan_, schemas = schemas_] { return make_key_writer(*plan, schemas); });
    }
    if (!target->timestamp_column.empty())
      sink.timestamp = [plan = plan_] { return make_sink_timestamp(*plan); };
    builder_.sink(rows, std::move(sink));
  }

  const std::shared_ptr<const QueryPlan> plan_;
  const SchemasPtr schemas_;
  const streams::FormatPtr bytes_ = streams::bytes_format();
  streams::TopologyBuilder builder_;
};

}  // namespace

Result<streams::TopologyPtr> build_topology(const std::shared_ptr<const QueryPlan>& plan,
                                            const std::string& application_id, const SchemasPtr& schemas,
                                            const RowCallback& on_row) {
  return PlanTranslator(plan, application_id, schemas).translate(on_row);
}

}  // namespace millrace::sql
