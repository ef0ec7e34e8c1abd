// Millrace's side of tests/differential/streams/compare. Reads programs (Program.java) from standard input. For each input
// record it prints the records that it caused, and an empty line. KafkaRun.java has the same functions.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <iostream>

#include "platform/streams/test_driver.h"
#include "platform/streams/topology_builder.h"

namespace millrace::streams {
namespace {

struct ProgramStep {
  int64_t id = 0;
  std::string operation;
  int64_t left = 0;
  int64_t right = 0;
  std::string kind;
  int64_t a = 0;
  int64_t b = 0;
  int64_t grace = 0;
  bool flag = false;
};

class DecimalSerde final : public Serde {
  Result<Value> decode(ByteView data, serde::Arena&) override {
    return Value::integer(std::stoll(std::string(as_text(data))));
  }
  Status encode(Value value, Bytes& out) override {
    for (const char digit : std::to_string(value.as_integer())) out.push_back(static_cast<uint8_t>(digit));
    return {};
  }
};

struct Mix {
  static int64_t number(Value value) { return value.is_null() ? -1 : value.as_integer(); }
  int64_t of(int64_t a, int64_t b) const { return ((a + 2) * 7919 + (b + 2) * 104'729 + step * 31) % 9973; }
  int64_t operator()(const Record& r) const {
    return of(number(r.key) + 3 * r.window.start_ms + 5 * r.window.end_ms, number(r.value));
  }
  Value operator()(Value a, Value b) const { return Value::integer(of(number(a), number(b))); }

  int64_t step;
};

Value value_of(int64_t mixed) {
  return mixed % 13 == 0 ? Value() : Value::integer(mixed);
}
Value key_of(int64_t mixed) {
  return mixed % 11 == 0 ? Value() : Value::integer(mixed % 4);
}

Aggregation aggregation_of(const ProgramStep& s, const Materialized& store) {
  const std::map<std::string, WindowKind> kinds = {{"-", WindowKind::none},
                                                   {"tumbling", WindowKind::tumbling},
                                                   {"hopping", WindowKind::hopping},
                                                   {"sliding", WindowKind::sliding},
                                                   {"session", WindowKind::session}};
  const Mix mix{s.id};
  Aggregator aggregator{
      .initial = [](ProcessorContext&) { return Value::integer(0); },
      .add = [mix](const Record& r, Value state, ProcessorContext&) { return mix(state, r.value); },
      .undo = [mix](const Record& r, Value state, ProcessorContext&) { return mix(r.value, state); },
      .merge = [mix](Value first, Value second, ProcessorContext&) { return mix(first, second); }};
  if (s.operation == "aggregate" && s.kind == "-")
    aggregator.add = [mix](const Record& r, Value state, ProcessorContext&) {
      return value_of(mix(state, r.value).as_integer());
    };
  return {store,
          store.formats.value,
          each_task(aggregator),
          {kinds.at(s.kind), s.a, s.b, s.grace, s.flag || s.id % 3 == 0 ? 100'000 : 0},
          s.flag ? Emit::on_close : Emit::on_update};
}

size_t add_join(TopologyBuilder& builder, const ProgramStep& s, size_t left, size_t right,
                const Materialized& store) {
  const Mix mix{s.id};
  const JoinKind kind = s.kind == "inner"  ? JoinKind::inner
                        : s.kind == "left" ? JoinKind::left
                                           : JoinKind::outer;
  const Joiner joiner = [mix](const Record& r, Value other, ProcessorContext&) {
    return mix(r.value, other);
  };
  const Join how{kind, each_task(joiner), store.name, store.formats, store.formats};
  if (s.operation == "window_join")
    return builder.join(Stream{left}, Stream{right}, how, {s.a, s.b, s.grace, s.flag}).node;
  if (s.operation == "lookup_join") return builder.join(Stream{left}, Table{right}, how).node;
  if (s.operation == "table_join") return builder.join(Table{left}, Table{right}, how).node;
  const Mapper foreign_key = [mix](const Record& r, ProcessorContext&) { return key_of(mix(r)); };
  return builder.join(Table{left}, Table{right}, each_task(foreign_key), how, store).node;
}

size_t add_step(TopologyBuilder& builder, const ProgramStep& s, size_t in, size_t other,
                const Formats& formats) {
  const Mix mix{s.id};
  const Predicate keep = [mix](const Record& r, ProcessorContext&) { return mix(r) % 4 != 0; };
  const Mapper map = [mix](const Record& r, ProcessorContext&) { return value_of(mix(r)); };
  const Rekeyer rekey = [mix](const Record& r, ProcessorContext&) {
    return KeyValue{key_of(mix(r)), r.value};
  };
  const FlatMapper expand = [mix](const Record& r, ProcessorContext& context) {
    return context.arena()
        .array({r.value, Value::integer(mix(r))})
        .items()
        .first(static_cast<size_t>(mix(r) % 3));
  };
  const Materialized store{fmt::format("s{}", s.id), formats};
  const std::string& what = s.operation;
  if (what == "stream") return builder.stream({store.name, formats}).node;
  if (what == "table") return builder.table({store.name, formats}, store).node;
  if (what == "filter") return builder.filter(Stream{in}, each_task(keep)).node;
  if (what == "filter_table") return builder.filter(Table{in}, each_task(keep)).node;
  if (what == "project") return builder.project(Stream{in}, each_task(map)).node;
  if (what == "project_table") return builder.project(Table{in}, each_task(map)).node;
  if (what == "flat_map") return builder.flat_map({in}, each_task(expand)).node;
  if (what == "rekey") return builder.rekey({in}, each_task(rekey)).node;
  if (what == "repartition") return builder.repartition({in}, store.name, formats).node;
  if (what == "merge") return builder.merge({in}, {other}).node;
  if (what == "to_table") return builder.to_table({in}, store).node;
  if (what == "to_stream") return builder.to_stream({in}).node;
  if (what == "materialize") return builder.materialize({in}, store).node;
  if (what == "aggregate") return builder.aggregate({in}, aggregation_of(s, store)).node;
  if (what == "regroup") return builder.aggregate({in}, each_task(rekey), aggregation_of(s, store)).node;
  if (what.ends_with("_join")) return add_join(builder, s, in, other, store);
  ASSERT(what == "sink");
  builder.sink({in}, {store.name, formats});
  return in;
}

std::string shown(const std::optional<Bytes>& bytes) {
  if (!bytes) return "null";
  if (as_text(*bytes).find_first_not_of("0123456789") == std::string::npos)
    return std::string(as_text(*bytes));
  return fmt::format("x{:02x}", fmt::join(*bytes, ""));
}

std::optional<Bytes> read_number() {
  std::string word;
  std::cin >> word;
  return word == "-1" ? std::nullopt : std::optional(to_bytes(word));
}

Status run_input(TestDriver& driver, int number) {
  TestRecord input{.headers = {{"input", to_bytes(std::to_string(number))}}};
  std::cin >> input.topic;
  input.key = read_number();
  input.value = read_number();
  std::cin >> input.timestamp_ms;
  TRY(driver.pipe(input));
  for (const TopicRole role : {TopicRole::external, TopicRole::repartition, TopicRole::changelog}) {
    for (const TestRecord& r : driver.take_output(role)) {
      std::cout << r.topic << ' ' << shown(r.key) << ' ' << shown(r.value) << ' ' << r.timestamp_ms;
      if (role == TopicRole::external && !r.headers.empty()) std::cout << " #" << shown(r.headers[0].second);
      std::cout << '\n';
    }
  }
  std::cout << '\n';
  return {};
}

Status run_program(std::string word) {
  const auto make = [](const std::string&) { return std::make_unique<DecimalSerde>(); };
  // Both kinds of formats occur, because keys in a canonical one are passed on as bytes.
  const FormatPtr formats[] = {std::make_shared<Format>(Format{make, true}),
                               std::make_shared<Format>(Format{make, false})};
  TopologyBuilder builder("a");
  std::map<int64_t, size_t> nodes = {{-1, 0}};
  for (ProgramStep s; word == "step"; std::cin >> word) {
    std::cin >> s.id >> s.operation >> s.left >> s.right >> s.kind >> s.a >> s.b >> s.grace >> s.flag;
    const FormatPtr& format = formats[s.id % 4 / 3];
    nodes[s.id] = add_step(builder, s, nodes.at(s.left), nodes.at(s.right), {format, format});
  }
  TRY_ASSIGN(const TopologyPtr topology, builder.build());
  TestDriver driver(topology);
  for (int inputs = 0; std::cin && word != "end"; std::cin >> word)
    TRY(word == "restart" ? driver.restart() : run_input(driver, inputs++));
  return {};
}

}  // namespace
}  // namespace millrace::streams

int main() {
  std::cin.tie(nullptr);
  for (std::string word; std::cin >> word; std::cout.flush()) {
    const millrace::Status status = millrace::streams::run_program(word);
    if (status.ok()) continue;
    std::cerr << status.error().message << '\n';
    return 1;
  }
}
