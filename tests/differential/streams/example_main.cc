// A stream processing application without SQL: the two topologies of the mission's talks. tests/mission runs it.
//
// usage: millrace-streams-example widgets|movies BOOTSTRAP STATE_DIRECTORY [KEY=VALUE...]
// It prints its number of active tasks for each line of standard input, and stops at the end of that input.
#include <algorithm>
#include <charconv>
#include <iostream>

#include "platform/blocking/session.h"
#include "platform/serde/json/codec.h"
#include "platform/streams/runtime/application.h"
#include "platform/streams/state/state_directory.h"
#include "platform/streams/topology_builder.h"

namespace millrace::streams {
namespace {

class JsonSerde final : public Serde {
 public:
  Result<Value> decode(ByteView data, serde::Arena& arena) override { return decoder_->decode(data, arena); }
  Status encode(Value value, Bytes& out) override {
    std::string text;
    TRY(serde::append_json(value, text));
    out.insert(out.end(), text.begin(), text.end());
    return {};
  }

 private:
  std::unique_ptr<serde::Decoder> decoder_ = serde::schemaless_json_decoder();
};

Formats json_values() {
  return {bytes_format(),
          std::make_shared<Format>(Format{[](const std::string&) { return std::make_unique<JsonSerde>(); }})};
}

void red_widgets(TopologyBuilder& builder) {
  const auto is_red = [](const Record& widget, ProcessorContext&) {
    const Value* colour = widget.value.kind() == serde::Kind::map ? widget.value.find("colour") : nullptr;
    return colour != nullptr && *colour == Value::string("RED");
  };
  const Formats json = json_values();
  builder.sink(builder.filter(builder.stream({"widgets", json}), each_task(is_red)), {"widgets_red", json});
}

/// A field of a value such as "a::b::c"; empty if there is none.
std::string_view field_of(const Record& line, int index) {
  std::string_view rest = line.value.is_null() ? "" : line.value.as_string();
  for (; index > 0; --index) {
    const size_t end = rest.find("::");
    if (end == std::string_view::npos) return {};
    rest.remove_prefix(end + 2);
  }
  return rest.substr(0, rest.find("::"));
}

/// From "movie::title".
KeyValue parse_movie(const Record& line, ProcessorContext&) {
  return {Value::bytes(as_bytes(field_of(line, 0))), Value::string(field_of(line, 1))};
}

/// From "user::movie::rating". A bad line gets no key, so the aggregation skips it.
KeyValue parse_rating(const Record& line, ProcessorContext&) {
  const std::string_view text = field_of(line, 2);
  int rating = 0;
  if (std::from_chars(text.data(), text.data() + text.size(), rating).ec != std::errc()) return {};
  return {Value::bytes(as_bytes(field_of(line, 1))), Value::integer(rating)};
}

/// Joins the title of each movie with the average of its ratings.
void rated_movies(TopologyBuilder& builder) {
  const Formats lines{.value = bytes_format()};
  const Formats json = json_values();
  builder.sink(builder.rekey(builder.stream({"raw-movies", lines}), each_task(parse_movie)),
               {"movies", json});
  const Table movies = builder.table({"movies", json}, {"movies-store", json});

  const Aggregator count_and_sum{
      .initial =
          [](ProcessorContext& task) { return task.arena().array({Value::integer(0), Value::integer(0)}); },
      .add =
          [](const Record& rating, Value state, ProcessorContext& task) {
            return task.arena().array({Value::integer(state[0].as_integer() + 1),
                                       Value::integer(state[1].as_integer() + rating.value.as_integer())});
          }};
  const auto divide = [](const Record& row, ProcessorContext&) {
    return Value::real(static_cast<double>(row.value[1].as_integer()) /
                       static_cast<double>(row.value[0].as_integer()));
  };
  const Stream ratings = builder.rekey(builder.stream({"raw-ratings", lines}), each_task(parse_rating));
  const Table sums = builder.aggregate(ratings, {{"ratings", json}, json.value, each_task(count_and_sum)});
  const Table averages = builder.project(sums, each_task(divide));
  builder.sink(builder.to_stream(averages), {"average-ratings", json});

  const auto with_title = [](const Record& average, Value title, ProcessorContext& task) {
    return task.arena().map({Value::string("title"), title, Value::string("rating"), average.value});
  };
  const Table rated = builder.join(averages, movies, {.joiner = each_task(with_title)});
  builder.sink(builder.to_stream(rated), {"rated-movies", json});
}

Status run_example(const std::vector<std::string>& arguments) {
  if (arguments.size() < 3 || (arguments[0] != "widgets" && arguments[0] != "movies"))
    return Error(ErrorCode::invalid_argument,
                 "expected widgets|movies BOOTSTRAP STATE_DIRECTORY [KEY=VALUE...]");
  ApplicationOptions::Values settings{{"application.id", arguments[0]}, {"auto.offset.reset", "earliest"}};
  for (const std::string& setting : std::span(arguments).subspan(3))
    settings[setting.substr(0, setting.find('='))] = setting.substr(setting.find('=') + 1);

  TopologyBuilder builder(settings["application.id"]);
  (arguments[0] == "widgets" ? red_widgets : rated_movies)(builder);
  TRY_ASSIGN(const TopologyPtr topology, builder.build());

  client::ClientProperties properties;
  properties.bootstrap = arguments[1];
  TRY_ASSIGN(const auto session, blocking::Session::open(properties));
  TRY_ASSIGN(const auto directory, StateDirectory::open(arguments[2], settings["application.id"]));
  TRY_ASSIGN(const ApplicationOptions options, ApplicationOptions::read(settings));
  TRY_ASSIGN(const auto application, Application::start(*session, *directory, topology, options));
  for (std::string line; std::getline(std::cin, line);)
    std::cout << std::ranges::count(application->status().tasks, TaskRole::active, &TaskStatus::role)
              << std::endl;
  return {};
}

}  // namespace
}  // namespace millrace::streams

int main(int argc, char** argv) {
  const millrace::Status outcome = millrace::streams::run_example({argv + 1, argv + argc});
  if (!outcome.ok()) std::cerr << outcome.error().message << '\n';
  return outcome.ok() ? 0 : 1;
}
