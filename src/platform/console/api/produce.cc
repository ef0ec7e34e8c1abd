// Writing records: from a form, from a file, and from a dead letter topic.
#include <fmt/format.h>

#include "client/admin/topics/delay_check.h"
#include "client/admin/topics/expiry_check.h"
#include "platform/blocking/producer.h"
#include "platform/console/api/connect_secrets.h"
#include "platform/console/api/record_search.h"
#include "platform/registry/client/json_lines.h"
#include "platform/search/replay.h"
#include "platform/serde/example.h"

namespace millrace::console {
namespace {

constexpr size_t kProducedRecordsMax = 5'000;

Result<client::ProducerRecord> read_line(registry::JsonLineReader& reader, const Json& json,
                                         const client::TopicInfo& topic) {
  // `millrace consume` writes such lines with a schema option. To store their text would lose the schema.
  for (const std::string field : {"key", "value"}) {
    const Json& part = member(json, field);
    if (member(json, field + "_encoding") == "json" || !(part.is_null() || part.is_string()))
      return bad_request("this line has decoded JSON; export the records without decoding them");
  }
  TRY_ASSIGN(client::ProducerRecord out, reader.read(json));
  if (out.partition >= std::ssize(topic.partitions)) return bad_request("the topic has no such partition");
  out.topic = topic.name;
  return out;
}

/// An import gives the number of each record's line in its file.
std::string name_of_record(const Call& call, size_t index) {
  const Json& lines = member(call.body, "lines");
  return lines.is_array() && index < lines.size() ? "Line " + lines[index].dump()
                                                  : fmt::format("Record {}", index + 1);
}

/// Sends nothing unless all records can be read. If the brokers store only some, an import gets {"problem", "unsent"}
/// with the indexes of the others, so that it repeats none.
Answer produce_records(const Call& call) {
  TRY_ASSIGN(const client::TopicInfo topic, call.topic());
  TRY(call.visitor->check(security::Operation::write, topic.name));
  if (member(call.body, "records").size() > kProducedRecordsMax)
    return bad_request("A request can have at most 5,000 records.");
  // The header alone does not show a delay, because a topic may use it for something else.
  if (member(call.body, "delayed") == true) {
    const Status delays = client::check_delays(call.session(), topic.name);
    if (delays.code() == ErrorCode::invalid_argument)
      return bad_request("Nothing was sent: " + delays.error().message + ".");
    TRY(delays);
  }
  std::vector<client::ProducerRecord> records;
  const std::shared_ptr<registry::Client> schemas = call.schemas();
  client::ExpiryCheck expiry(call.session());
  const auto read_record = [&](registry::JsonLineReader& reader,
                               const Json& json) -> Result<client::ProducerRecord> {
    TRY_ASSIGN(client::ProducerRecord record, read_line(reader, json, topic));
    if (member(call.body, "current_time") == true) record.timestamp_ms = -1;
    const Status kept = expiry.check(topic.name, record.timestamp_ms);
    if (kept.code() == ErrorCode::invalid_argument)
      return bad_request(kept.error().message + ". Raise the retention, or use the current time");
    TRY(kept);
    return record;
  };
  for (registry::JsonLineReader reader(schemas.get(), topic.name);
       const Json& json : member(call.body, "records")) {
    Result<client::ProducerRecord> record = read_record(reader, json);
    if (!record.ok())
      return Error(record.code(),
                   fmt::format("{}: {}{}", name_of_record(call, records.size()), record.error().message,
                               record.error().message.ends_with('?') ? "" : "."));
    records.push_back(std::move(*record));
  }
  if (records.empty()) return bad_request("There is no record to send.");
  const blocking::Deliveries deliveries =
      blocking::Producer(call.session(), search::options_for_copies(call.session())).send(records);
  const std::optional<search::FirstFailure> failure = search::first_failure(deliveries);
  if (!failure)
    return json_answer({{"partition", deliveries.back()->partition}, {"offset", deliveries.back()->offset}});
  std::string problem = name_of_record(call, failure->index) + ' ' + failure->description;
  if (failure->later_stored > 0)
    problem += fmt::format(" {} later records of other partitions were stored.", failure->later_stored);
  if (failure->later_uncertain > 0)
    problem += fmt::format(" {} later records may be stored, and another attempt sends them again.",
                           failure->later_uncertain);
  if (!call.body.contains("lines")) return Error(failure->code, problem);
  std::vector<size_t> unsent;
  for (size_t i = failure->index; i < records.size(); ++i) {
    if (!deliveries[i].ok()) unsent.push_back(i);
  }
  return json_answer({{"problem", problem}, {"unsent", unsent}});
}

/// {"key": ..., "value": ...}: plain JSON for the latest schema of each part that has one.
Answer get_examples(const Call& call) {
  const std::shared_ptr<registry::Client> schemas = call.schemas();
  Json out = Json::object();
  for (const serde::RecordPart part : {serde::RecordPart::key, serde::RecordPart::value}) {
    const auto writer = schemas ? registry::make_record_writer(*schemas, {.topic = call.name(), .part = part})
                                : ErrorCode::not_found;
    if (writer.code() == ErrorCode::not_found) continue;
    TRY(writer);
    const Result<const serde::Schema*> model = writer->schema->model();
    out[serde::part_name(part)] = model.ok() ? serde::example_json(**model, call.session().wall_ms()) : "{}";
  }
  return json_answer(out);
}

/// Lines of {"by_topic", "left"} and the remarks of the search, then {"end"}. The first `left` has all chosen offsets.
template <auto Work>
Status replay_records(const Call& call, Stream& stream) {
  RecordSearch chosen(call);
  TRY(chosen.prepare());
  TRY(chosen.check_complete());
  if (!chosen.scan.read_committed) return bad_request("Uncommitted records cannot be replayed.");
  const search::ReplayOptions options{call.text("to"), member(call.body, "keep_timestamps") == true};
  if (chosen.text.masked() && !options.target.empty())
    return Error(ErrorCode::permission_denied,
                 "The records of a masked topic can only go back to where they came from.");
  if (ConnectTopics(call).contains(call.name()))
    return Error(ErrorCode::permission_denied,
                 "This topic has secrets of connectors, so it cannot be replayed.");
  const Json earlier = stream.attempt->progress;
  if (!earlier.is_null()) {
    TRY_ASSIGN(const client::TopicInfo topic, call.topic());
    const std::string left = serde::text_member(earlier, "left");
    TRY_ASSIGN(chosen.scan.ranges, left.empty() ? search::OffsetRanges() : search::parse_ranges(left, topic));
  }
  search::ReplayReport report{.left = chosen.scan.ranges};
  const auto write_report = [&] {
    std::map<std::string, int64_t> by_topic = report.by_topic;
    for (const auto& sent : member(earlier, "by_topic").items())
      by_topic[sent.key()] += sent.value().get<int64_t>();
    Json& line = stream.attempt->progress = chosen.remarks();
    line.update({{"by_topic", by_topic}, {"left", search::format_ranges(report.left)}});
    return stream.write_line(line) && !*stream.stopped;
  };
  write_report();
  const Status done = Work(call.session(), chosen.scan, options, report, write_report);
  write_report();
  if (done.code() != ErrorCode::cancelled || !*stream.stopped) TRY(done);
  stream.write_line({{"end", done.ok() ? "finished" : "stopped"}});
  return {};
}

}  // namespace

void add_produce_routes(Routes& routes) {
  routes.add("POST", "/topics/{name}/records", "Produce records", produce_records);
  routes.add("GET", "/topics/{name}/examples", "An example of a key and a value, from the schemas",
             get_examples);
  routes.add_stream("POST", "/topics/{name}/replay/preview",
                    "Count the dead letters that a replay would send", replay_records<search::count_replay>);
  routes.add_stream("POST", "/topics/{name}/replay", "Send the matching dead letters back",
                    replay_records<search::replay>, Effect::changes);
}

}  // namespace millrace::console
