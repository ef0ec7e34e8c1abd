#include "unit/streams/text_topology.h"

#include <fmt/format.h>

#include "base/strings/text.h"
#include "support/catch.h"

namespace millrace::streams::text {
namespace {

class PickySerde final : public Serde {
  Result<Value> decode(ByteView data, serde::Arena&) override {
    if (as_text(data) == "unreadable") return Error(ErrorCode::invalid_record, "cannot read");
    if (as_text(data) == "fatal") return ErrorCode::io_error;
    return Value::string(as_text(data));
  }
  Status encode(Value value, Bytes& out) override {
    if (value.as_string() == "unwritable") return Error(ErrorCode::invalid_record, "cannot write");
    out.insert(out.end(), value.as_bytes().begin(), value.as_bytes().end());
    return {};
  }
};

std::string_view shown(Value value) {
  return value.is_null() ? "-" : value.as_string();
}

Value appended(Value first, Value second, ProcessorContext& context) {
  return context.arena().string(fmt::format("{}{}", shown(first), shown(second)));
}

Value initial_of(const Record& input, ProcessorContext&) {
  return shown(input.value).starts_with('_') ? Value() : Value::string(shown(input.value).substr(0, 1));
}

}  // namespace

Formats formats() {
  const auto format = std::make_shared<Format>();
  format->make = [](const std::string&) { return std::make_unique<PickySerde>(); };
  return {format, format};
}

Aggregation concatenation(const std::string& store, Windows windows, Emit emit) {
  Aggregator aggregator{.initial = [](ProcessorContext&) { return Value::string(""); }, .merge = appended};
  aggregator.add = [](const Record& input, Value state, ProcessorContext& context) {
    return appended(state, input.value, context);
  };
  aggregator.undo = [](const Record& input, Value state, ProcessorContext& context) {
    std::string rest(state.as_string());
    return context.arena().string(rest.erase(rest.find(shown(input.value)), shown(input.value).size()));
  };
  return {{store, formats()}, formats().value, each_task(aggregator), windows, emit};
}

Join pairing(JoinKind kind) {
  const Joiner joiner = [](const Record& left, Value right, ProcessorContext& context) {
    return context.arena().string(fmt::format("{}/{}", shown(left.value), shown(right)));
  };
  return {kind, each_task(joiner), "j", formats(), formats()};
}

PerTask<Rekeyer> by_initial() {
  return each_task([](const Record& input, ProcessorContext& context) {
    return KeyValue{initial_of(input, context), input.value};
  });
}

PerTask<Mapper> initial() {
  return each_task(initial_of);
}

TopologyPtr Builder::show(Stream result) {
  const Mapper print = [](const Record& r, ProcessorContext& context) {
    const std::string window =
        r.window == Window{} ? "" : fmt::format("[{},{}]", r.window.start_ms, r.window.end_ms);
    return context.arena().string(fmt::format("{}{}={}", shown(r.key), window, shown(r.value)));
  };
  sink(project(result, each_task(print)), {"out", formats()});
  return *build();
}

TestRecord parse(std::string_view line) {
  const auto take = [&](char end) {
    const std::string_view word = take_until(line, end);
    return word == "-" ? std::nullopt : std::optional(to_bytes(word));
  };
  return {std::string(take_until(line, ' ')), take('='), take('@'), std::stoll(std::string(line))};
}

std::string step(TestDriver& driver, std::string_view line) {
  REQUIRE((line == "commit" ? driver.commit() : driver.pipe(parse(line))).ok());
  std::string outputs;
  for (const TestRecord& output : driver.take_output()) {
    outputs += fmt::format(" {}@{}", as_text(output.value.value()), output.timestamp_ms);
  }
  return std::string(trim(outputs));
}

void check_story(const TopologyPtr& topology, std::string_view story, TestDriverOptions options) {
  for (const bool restarts : {false, true}) {
    if (restarts && options.cache) break;
    TestDriver driver(topology, options);
    for (std::string_view rest = story; !rest.empty();) {
      const std::string line(trim(take_until(rest, '\n')));
      if (line.empty()) continue;
      CAPTURE(restarts, line);
      const size_t arrow = line.find("->");
      CHECK(step(driver, trim(line.substr(0, arrow))) == std::string(trim(line.substr(arrow + 2))));
      if (restarts) REQUIRE(driver.restart().ok());
    }
  }
}

}  // namespace millrace::streams::text
