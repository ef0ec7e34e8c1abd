#include "program.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/binary/endian.h"
#include "base/strings/text.h"
#include "platform/streams/topology_builder.h"

namespace millrace::sim {

std::string text_of(const Bag& bag) {
  std::string text;
  for (const auto& [number, count] : bag)
    text += count == 1 ? fmt::format("{} ", number) : fmt::format("{}x{} ", number, count);
  return text;
}

Bag bag_of(std::string_view text) {
  Bag bag;
  while (!text.empty()) {
    std::string_view item = take_until(text, ' ');
    const int number = std::stoi(std::string(take_until(item, 'x')));
    bag[number] = item.empty() ? 1 : std::stoi(std::string(item));
  }
  return bag;
}

namespace {

using namespace streams;  // NOLINT(google-build-using-namespace)
using Compute = std::function<Rows(const Inputs&)>;
using TableRows = std::map<std::string, Bag>;

constexpr int64_t kWindowMs = 400;
constexpr int64_t kGapMs = 100;
constexpr int64_t kJoinMs = 150;
constexpr int64_t kGraceMs = kRoundSpanMs + kWindowMs;

Bag plus(Bag sum, const Bag& other, int sign = 1) {
  for (const auto& [number, count] : other) {
    if ((sum[number] += sign * count) == 0) sum.erase(number);
  }
  return sum;
}

Bag bag_in(Value value) {
  return value.is_null() ? Bag() : bag_of(value.as_string());
}

Value value_of(const Bag& bag, ProcessorContext& context) {
  return context.arena().bytes(as_bytes(text_of(bag)));
}

// The functions of a query. They get bags with one number.
int first(const Bag& bag) {
  return bag.begin()->first;
}
bool closes(const Bag& bag) {
  return first(bag) >= kFirstCloser;
}
bool passes(const Bag& bag) {
  return closes(bag) || first(bag) % 4 != 0;
}
std::string new_key(const Bag& bag) {
  return key_name(first(bag));  // closers are numbered by their keys
}
std::vector<Bag> copies(const Bag& bag) {
  std::vector<Bag> out{bag};
  for (int i = 1; i <= first(bag) % 3 && first(bag) < kCopy; ++i)
    out.push_back({{first(bag) + i * kCopy, 1}});
  return out;
}

std::string with_times(std::string key, std::initializer_list<int64_t> times) {
  for (const int64_t time : times) {
    uint8_t bytes[8];
    store_be(bytes, time);
    key += as_text(ByteView(bytes));
  }
  return key;
}

TableRows latest(const Rows& rows) {
  TableRows table;
  for (const Row& row : rows) table[row.key] = row.value;
  std::erase_if(table, [](const auto& entry) { return entry.second.empty(); });
  return table;
}

Rows rows_of(const TableRows& table) {
  Rows rows;
  for (const auto& [key, value] : table) rows.push_back({key, value});
  return rows;
}

Rows aggregate_sessions(Rows rows) {
  std::ranges::sort(rows, {}, [](const Row& row) { return std::pair(row.key, row.time_ms); });
  Rows out;
  for (size_t begin = 0, end = 0; begin < rows.size(); begin = end) {
    Bag bag;
    do {
      bag = plus(bag, rows[end++].value);
    } while (end < rows.size() && rows[end].key == rows[begin].key &&
             rows[end].time_ms - rows[end - 1].time_ms <= kGapMs);
    out.push_back({with_times(rows[begin].key, {rows[end - 1].time_ms, rows[begin].time_ms}), bag});
  }
  return out;
}

Rows aggregate(const Rows& rows, const Windows& windows) {
  if (windows.kind == WindowKind::session) return aggregate_sessions(rows);
  TableRows table;
  const auto add = [&](const std::string& key, const Row& row) { table[key] = plus(table[key], row.value); };
  for (const Row& row : rows) {
    if (windows.kind == WindowKind::none) {
      add(row.key, row);
      continue;
    }
    const int64_t step = windows.kind == WindowKind::hopping ? windows.advance_ms : windows.size_ms;
    for (int64_t start = row.time_ms / step * step; start + windows.size_ms > row.time_ms; start -= step)
      add(with_times(row.key, {start}), row);
  }
  return rows_of(table);
}

Rows join_streams(const Rows& left, const Rows& right, JoinKind kind) {
  const auto match = [](const Row& a, const Row& b) {
    return a.key == b.key && std::abs(a.time_ms - b.time_ms) <= kJoinMs;
  };
  const auto alone = [&](const Row& row, const Rows& others) {
    return std::ranges::none_of(others, [&](const Row& other) { return match(row, other); });
  };
  Rows out;
  for (const Row& l : left) {
    for (const Row& r : right) {
      if (match(l, r)) out.push_back({l.key, plus(l.value, r.value)});
    }
    if (kind != JoinKind::inner && alone(l, right)) out.push_back(l);
  }
  for (const Row& r : right) {
    if (kind == JoinKind::outer && alone(r, left)) out.push_back(r);
  }
  return out;
}

/// `foreign`: by new_key() of the left value.
Rows look_up(const Rows& left, const TableRows& right, JoinKind kind, bool foreign = false) {
  Rows out;
  for (const Row& row : left) {
    const auto partner = right.find(foreign ? new_key(row.value) : row.key);
    if (partner != right.end()) out.push_back({row.key, plus(row.value, partner->second)});
    if (partner == right.end() && kind != JoinKind::inner) out.push_back(row);
  }
  return out;
}

class Generator {
 public:
  Generator(Dice dice, std::function<void()> work) : dice_(dice), work_(std::move(work)) {}

  Program generate(const Bag& variant) {
    const uint64_t roll = dice_.below(100);
    const Flow<Stream> result = roll < 12   ? plain_stream()
                                : roll < 55 ? changes(aggregated_stream())
                                : roll < 70 ? joined_streams()
                                : roll < 75 ? enriched_stream()
                                : roll < 85 ? changes(aggregated_table())
                                            : changes(joined_tables());
    const Mapper vary = [variant](const Record& r, ProcessorContext& context) {
      return variant.empty() || r.value.is_null() ? r.value
                                                  : value_of(plus(bag_in(r.value), variant), context);
    };
    builder_.sink(builder_.project(result.node, each_task(vary)), {kResultTopic, formats_});
    Result<TopologyPtr> topology = builder_.build();
    ASSERT(topology.ok());
    program_.topology = *topology;
    program_.compute = result.compute;
    return program_;
  }

 private:
  template <class Node>
  struct Flow {
    Node node;
    Compute compute;
  };

  void say(std::string_view step) { program_.description.append(step).append(" "); }

  template <class Node>
  static Flow<Node> each_row(Node node, const Compute& input, std::function<Rows(Row)> change) {
    return {node, [input, change](const Inputs& inputs) {
              Rows out;
              for (const Row& row : input(inputs)) std::ranges::copy(change(row), std::back_inserter(out));
              return out;
            }};
  }

  template <class Node>
  Flow<Node> filtered(const Flow<Node>& in) {
    say("filter");
    const Predicate predicate = [](const Record& r, ProcessorContext&) { return passes(bag_in(r.value)); };
    return each_row(builder_.filter(in.node, each_task(predicate)), in.compute,
                    [](Row row) { return passes(row.value) ? Rows{row} : Rows{}; });
  }

  Flow<Stream> multiplied(const Flow<Stream>& in) {
    say("flat-map");
    const FlatMapper mapper = [](const Record& r, ProcessorContext& context) -> std::span<const Value> {
      std::vector<Value> values;
      for (const Bag& bag : copies(bag_in(r.value))) values.push_back(value_of(bag, context));
      return context.arena().copy(values);
    };
    return each_row(builder_.flat_map(in.node, each_task(mapper)), in.compute, [](Row row) {
      Rows out;
      for (const Bag& bag : copies(row.value)) out.push_back({row.key, bag, row.time_ms});
      return out;
    });
  }

  static Rekeyer rekeyer() {
    return [](const Record& r, ProcessorContext& context) {
      return KeyValue{context.arena().bytes(as_bytes(new_key(bag_in(r.value)))), r.value};
    };
  }

  Flow<Stream> rekeyed(const Flow<Stream>& in) {
    say("rekey");
    return each_row(builder_.rekey(in.node, each_task(rekeyer())), in.compute,
                    [](Row row) { return Rows{{new_key(row.value), row.value, row.time_ms}}; });
  }

  Flow<Stream> source(const std::string& topic) {
    say("stream(" + topic + ")");
    program_.streams.push_back(topic);
    return {builder_.stream({topic, formats_}), [topic](const Inputs& inputs) { return inputs.at(topic); }};
  }

  Flow<Stream> any_stream(const std::string& topic) {
    Flow<Stream> flow = source(topic);
    if (dice_.percent(25)) flow = filtered(flow);
    if (dice_.percent(20)) flow = multiplied(flow);
    if (dice_.percent(40)) flow = rekeyed(flow);
    if (dice_.percent(10)) {
      say("repartition");
      flow.node = builder_.repartition(flow.node, "through-" + topic, formats_);
    }
    return flow;
  }

  Flow<Table> table(const std::string& topic) {
    say("table(" + topic + ")");
    if (topic != kLookupTopic) program_.tables.push_back(topic);
    const Flow<Table> flow{builder_.table({topic, formats_}, {topic + "-rows", formats_}),
                           [topic](const Inputs& inputs) { return rows_of(latest(inputs.at(topic))); }};
    return dice_.percent(25) ? filtered(flow) : flow;
  }

  Flow<Stream> changes(const Flow<Table>& in) {
    program_.is_table = true;
    return {builder_.to_stream(in.node), in.compute};
  }

  Flow<Stream> plain_stream() {
    if (dice_.percent(50)) return any_stream("a");
    const bool large = dice_.percent(50);
    const Flow<Stream> in = multiplied(source("a"));
    say(large ? "large-result" : "slow-results");
    program_.oddity = large ? Program::Oddity::large_result : Program::Oddity::slow_results;
    const Mapper mapper = [large, work = work_](const Record& r, ProcessorContext& context) {
      const int number = first(bag_in(r.value));
      if (!large && number % kCopy == kOddNumber) work();
      if (!large || number != kOddNumber) return r.value;
      return context.arena().bytes(as_bytes(std::string(kResultBytesMax, '0')));
    };
    return each_row(builder_.project(in.node, each_task(mapper)), in.compute, [large](Row row) {
      return large && first(row.value) == kOddNumber ? Rows{} : Rows{row};
    });
  }

  Aggregation bags() const {
    const auto step = [](int sign) {
      return [sign](const Record& r, Value state, ProcessorContext& context) {
        return value_of(plus(bag_in(state), bag_in(r.value), sign), context);
      };
    };
    const Aggregator aggregator{
        .initial = [](ProcessorContext& context) { return value_of({}, context); },
        .add = step(1),
        .undo = step(-1),
        .merge = [](Value a, Value b,
                    ProcessorContext& context) { return value_of(plus(bag_in(a), bag_in(b)), context); }};
    return {.store = {"bags", formats_}, .input = formats_.value, .aggregator = each_task(aggregator)};
  }

  Flow<Table> aggregated_stream() {
    const Flow<Stream> in = any_stream("a");
    Aggregation how = bags();
    constexpr std::pair<const char*, Windows> kinds[] = {
        {"aggregate", {}},
        {"aggregate", {}},
        {"tumbling", {WindowKind::tumbling, kWindowMs, 0, kGraceMs}},
        {"hopping", {WindowKind::hopping, kWindowMs, kWindowMs / 2, kGraceMs}},
        {"session", {WindowKind::session, kGapMs, 0, kGraceMs}}};
    const auto& [name, windows] = kinds[dice_.index(std::size(kinds))];
    say(name);
    how.windows = windows;
    program_.windowed = windows.kind != WindowKind::none;
    program_.grows = windows.kind != WindowKind::session;
    if (!program_.windowed) program_.store = how.store.name;
    if (windows.kind == WindowKind::session) program_.replay = Program::Replay::miscounts;
    if (program_.windowed && dice_.percent(40)) {
      say("on-close");
      how.emit = Emit::on_close;
    }
    return {builder_.aggregate(in.node, how),
            [in, how](const Inputs& inputs) { return aggregate(in.compute(inputs), how.windows); }};
  }

  Flow<Table> aggregated_table() {
    const Flow<Table> in = table("t");
    say("regroup");
    program_.replay = Program::Replay::miscounts;
    return {builder_.aggregate(in.node, each_task(rekeyer()), bags()), [in](const Inputs& inputs) {
              Rows rows = in.compute(inputs);
              for (Row& row : rows) row.key = new_key(row.value);
              return aggregate(rows, {});
            }};
  }

  Join join(bool may_be_outer) {
    const size_t kind = dice_.index(may_be_outer ? 3 : 2);
    say(std::array{"inner-join", "left-join", "outer-join"}[kind]);
    const Joiner joiner = [](const Record& left, Value right, ProcessorContext& context) {
      return value_of(plus(bag_in(left.value), bag_in(right)), context);
    };
    return {static_cast<JoinKind>(kind), each_task(joiner), "join", formats_, formats_};
  }

  Flow<Stream> joined_streams() {
    const Flow<Stream> left = any_stream("a");
    const Join how = join(true);
    const Flow<Stream> right = any_stream("b");
    program_.windowed = true;
    if (how.kind != JoinKind::inner) program_.replay = Program::Replay::adds_unmatched;
    return {builder_.join(left.node, right.node, how, {kJoinMs, kJoinMs, kGraceMs}),
            [left, right, how](const Inputs& inputs) {
              return join_streams(left.compute(inputs), right.compute(inputs), how.kind);
            }};
  }

  Flow<Stream> enriched_stream() {
    const Flow<Stream> left = any_stream("a");
    const Join how = join(false);
    const Flow<Table> right = table(kLookupTopic);
    return {builder_.join(left.node, right.node, how), [left, right, how](const Inputs& inputs) {
              return look_up(left.compute(inputs), latest(right.compute(inputs)), how.kind);
            }};
  }

  Flow<Table> joined_tables() {
    const Flow<Table> left = table("t");
    program_.replay = Program::Replay::leaves_rows;
    if (dice_.percent(20)) return left;
    const bool foreign = dice_.percent(50);
    if (foreign) say("foreign-key");
    const Join how = join(!foreign);
    const Flow<Table> right = table("u");
    const Mapper foreign_key = [](const Record& r, ProcessorContext& context) {
      return rekeyer()(r, context).key;
    };
    return {foreign ? builder_.join(left.node, right.node, each_task(foreign_key), how, {"joined", formats_})
                    : builder_.join(left.node, right.node, how),
            [left, right, how, foreign](const Inputs& inputs) {
              const TableRows partners = latest(right.compute(inputs));
              TableRows out = latest(look_up(left.compute(inputs), partners, how.kind, foreign));
              if (how.kind == JoinKind::outer) out.insert(partners.begin(), partners.end());
              return rows_of(out);
            }};
  }

  Dice dice_;
  const std::function<void()> work_;
  const Formats formats_{bytes_format(), bytes_format()};
  TopologyBuilder builder_{"query"};
  Program program_;
};

}  // namespace

Program draw_program(Dice dice, const std::function<void()>& work, const Bag& variant) {
  return Generator(dice, work).generate(variant);
}

}  // namespace millrace::sim
