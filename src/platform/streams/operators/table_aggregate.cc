// The aggregation of a table. Regroup turns an update into changes of one or two groups, which go through a
// repartition topic to TableAggregate. Their values are those of Kafka Streams (KIP-904):
//
//   old row | 0          new row | 1          varint size of new row | new row | old row | 2
//
// Nothing remembers a skipped row, and its next change asks to undo it. So a problem can be skipped only if it follows
// from the row alone, and thus comes again then. The aggregator reports all others with a code that ends the task.
#include <algorithm>

#include "base/binary/varint.h"
#include "platform/streams/operators/aggregate_table.h"
#include "platform/streams/operators/held_problem.h"

namespace millrace::streams {
namespace {

struct GroupChange {
  static constexpr uint8_t kRemoved = 0, kAdded = 1, kReplaced = 2;

  OptionalBytes added{};
  OptionalBytes removed{};

  ByteView encode(ProcessorContext& context) const {
    if (!added) return concatenate(context, {*removed, big_endian(kRemoved)});
    if (!removed) return concatenate(context, {*added, big_endian(kAdded)});
    uint8_t size[kMaxVarint64];
    const size_t size_bytes = encode_varint(zigzag(std::ssize(*added)), size);
    return concatenate(context, {ByteView(size, size_bytes), *added, *removed, big_endian(kReplaced)});
  }

  static std::optional<GroupChange> decode(Value value) {
    if (value.is_null() || value.as_bytes().empty()) return std::nullopt;
    const uint8_t kind = value.as_bytes().back();
    const ByteView rows = value.as_bytes().first(value.as_bytes().size() - 1);
    if (kind == kRemoved) return GroupChange{.removed = rows};
    if (kind == kAdded) return GroupChange{.added = rows};
    uint64_t number = 0;
    const size_t size_bytes = decode_varint(rows, kMaxVarint32, number);
    const auto size = static_cast<size_t>(unzigzag(number));
    if (kind != kReplaced || size_bytes == 0 || size > rows.size() - size_bytes) return std::nullopt;
    return GroupChange{rows.subspan(size_bytes, size), rows.subspan(size_bytes + size)};
  }
};

class Regroup final : public Operator {
 public:
  Regroup(const Setup& setup, const PerTask<Rekeyer>& group, const FormatPtr& rows, const std::string& topic)
      : Operator(setup), group_(group()), added_(setup, rows, topic), removed_(setup, rows, topic) {}

  void process(const Event& event, size_t) override {
    GroupChange change;
    const Value new_key = group_of(event, context_, added_, change.added);
    // The problem of an old row was reported, and skipped, when the row was new.
    const Value old_key =
        group_of(event.with_value(event.old_value), old_problem_.begin(), removed_, change.removed);
    const auto send = [&](Value key, const GroupChange& part) {
      const int64_t known = problems();
      forward(event.with({key, Value::bytes(part.encode(context_))}));
      if (problems() != known) refuse_skip();
    };
    if (change.added && change.removed && new_key == old_key) return send(new_key, change);
    if (change.removed) send(old_key, {.removed = change.removed});
    if (change.added) send(new_key, {.added = change.added});
  }

 private:
  /// Sets `encoded` only if the row belongs to a group.
  Value group_of(const Event& row, ProcessorContext& context, ValueCodec& codec, OptionalBytes& encoded) {
    if (row.value.is_null()) return {};
    const KeyValue grouped = group_(row, context);
    if (!grouped.key.is_null()) codec.encode(grouped.value, encoded);
    return grouped.key;
  }

  [[gnu::cold]] void refuse_skip() {
    context_.reject(
        ProblemKind::serialization, node_.name,
        Error(ErrorCode::limit_exceeded,
              "the change of this row is too large for the repartition topic. To skip it would leave its "
              "group wrong, so raise max.message.bytes of that topic"));
  }

  Rekeyer group_;
  HeldProblem old_problem_{context_};
  ValueCodec added_;
  ValueCodec removed_;
};

class TableAggregate final : public AggregateTable {
 public:
  TableAggregate(const Setup& setup, const Aggregation& aggregation, const std::string& topic)
      : AggregateTable(setup, aggregation), input_(setup, aggregation.input, topic) {}

  void process(const Event& event, size_t) override {
    const auto change = GroupChange::decode(event.value);
    if (!change) return report_malformed();
    Event update = event;
    Value added, removed;
    if (!prepare(update) || !input_.decode(change->added, added) || !input_.decode(change->removed, removed))
      return;
    if (OpenRow* open = find_open(update.key_bytes, {})) {
      if (!removed.is_null()) {
        open->state->undo(event.with_value(removed), problem_.begin());
        problem_.pass_on();
      }
      if (!added.is_null()) {
        open->state->add(event.with_value(added), problem_.begin());
        problem_.pass_on();
      }
      open->timestamp_ms = std::max(open->timestamp_ms, event.timestamp_ms);
      return;
    }
    const TableRow before = get(update);
    Value state = before.value;
    if (!removed.is_null() && !state.is_null()) {
      state = aggregator_.undo(event.with_value(removed), state, problem_.begin());
      problem_.pass_on();
    }
    if (!added.is_null()) {
      const Value next = aggregator_.add(
          event.with_value(added), state.is_null() ? aggregator_.initial(context_) : state, problem_.begin());
      problem_.pass_on();
      if (!problem_.failed()) state = next;
    }
    update.value = state;
    update.old_value = before.value;
    update.timestamp_ms = std::max(event.timestamp_ms, before.timestamp_ms);
    put(update, event);
    if (!before.value.is_null()) open_if_large(update.key_bytes, {}, {state, update.timestamp_ms});
  }

 private:
  ValueCodec input_;
  HeldProblem problem_{context_};
};

}  // namespace

Table TopologyBuilder::aggregate(Table input, PerTask<Rekeyer> group, const Aggregation& aggregation) {
  graph_->require(aggregation.windows.kind == WindowKind::none && aggregation.emit == Emit::on_update,
                  "a table cannot be aggregated in windows");
  graph_->require(aggregation.input && aggregation.aggregator().undo,
                  "the aggregation of a table needs an input format and an undo function");
  const std::string name = aggregation.store.name + "-repartition";
  const std::string topic = graph_->internal_name(name);
  const size_t regroup =
      graph_->add("REGROUP", {input.node}, maker<Regroup>(std::move(group), aggregation.input, topic));
  graph_->nodes[regroup].windows = {};
  graph_->request_old_values(input.node);
  const size_t changes =
      graph_->add_round_trip(regroup, name, {aggregation.store.formats.key, bytes_format()});
  const size_t node = graph_->add("TABLE-AGGREGATE", {changes}, maker<TableAggregate>(aggregation, topic));
  graph_->add_table_store(node, aggregation.store);
  return {node};
}

}  // namespace millrace::streams
