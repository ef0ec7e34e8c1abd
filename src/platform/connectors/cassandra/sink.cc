// The task of the Cassandra sink. Each row is a request of its own, so no batch can be too large, and an error names its
// record. Requests overtake each other; their rising write times decide which one stays.
#include <list>
#include <nlohmann/json.hpp>
#include <set>

#include "base/strings/text.h"
#include "platform/connectors/cassandra/cassandra.h"
#include "platform/connectors/cassandra/evidence.h"
#include "platform/connectors/cassandra/table.h"

namespace millrace::connectors::cassandra {
namespace {

struct Target {
  std::unique_ptr<Connection> connection;
  std::list<Table> tables;
  size_t requests_max;
};

Result<Target> open_target(const service::Options& options, const connect::Context& context,
                           int64_t timeout_ms_max) {
  TRY_ASSIGN(Settings settings, Settings::of(options, context));
  settings.timeout_ms = std::min(settings.timeout_ms, timeout_ms_max);
  TRY_ASSIGN(auto connection, Connection::open(settings, context));
  std::list<Table> tables;
  for (const TableSettings& table : settings.tables) TRY(tables.emplace_back(table).prepare(*connection));
  return Target{std::move(connection), std::move(tables), settings.requests_max};
}

class Sink final : public connect::SinkTask {
 public:
  Sink(connect::SinkContext& context, Target target)
      : context_(context), target_(std::move(target)), in_flight_(target_.requests_max) {
    while (free_streams_.size() < in_flight_.size()) free_streams_.push_back(free_streams_.size());
  }

  Status put(std::span<const connect::Record> records) override {
    TRY(inspected_);
    std::vector<Write> writes;
    std::set<const client::TopicPartition*> partitions;
    for (const connect::Record& record : records) {
      // The note has the latest write time of the partition, because an earlier worker's clock may have been ahead.
      if (partitions.insert(record.origin.where).second)
        time_us_ = std::max(time_us_,
                            parse_integer(context_.note(*record.origin.where), 0, INT64_MAX / 2).value_or(0));
      writes.clear();
      if (const Status made = add_writes(record, writes); !made.ok()) {
        TRY(failed(record, made.error()));
        continue;
      }
      if (std::erase_if(writes, [](const Write& write) { return write.statement == nullptr; }) > 0)
        TRY(context_.skip(record,
                          Error(ErrorCode::invalid_record,
                                "the tombstone deletes nothing in a table with deletesEnabled=false")));
      for (const Write& write : writes) TRY(send(record, write));
    }
    while (is_waiting()) TRY(take_answer());
    for (const auto& [record, why] : std::exchange(refused_, {})) TRY(context_.reject(*record, why));
    for (const client::TopicPartition* where : partitions)
      context_.set_note(*where, std::to_string(time_us_));
    return {};
  }

  Result<connect::TargetFinding> inspect(const connect::TargetPart& part, const std::string& earlier,
                                         bool was_written) override {
    TRY(inspected_);
    serde::Json evidence = serde::parse_json_or_null(earlier);
    if (!evidence.is_object()) evidence = serde::Json::object();
    for (const Table& table : target_.tables) {
      if (table.topic() != part.routed) continue;
      const TableSettings& settings = table.settings();
      const Result<std::string> loss =
          inspect_table(*target_.connection, settings, context_, context_.connector() + " " + part.topic,
                        was_written, evidence[settings.keyspace + "." + settings.name]);
      if (!loss.ok() && connect::is_transient(loss.error())) inspected_ = loss.error();
      TRY(loss);
      if (!loss->empty()) return connect::TargetFinding{.loss = *loss};
    }
    return connect::TargetFinding{serde::dump_json(evidence)};
  }

 private:
  static constexpr size_t kQueuedBytesMax = 1 << 20;

  bool is_waiting() const { return free_streams_.size() < in_flight_.size(); }

  Status add_writes(const connect::Record& record, std::vector<Write>& writes) {
    for (Table& table : target_.tables) {
      if (table.topic() != record.topic) continue;
      TRY_ASSIGN(writes.emplace_back(), table.write_of(record));
    }
    if (!writes.empty()) return {};
    return Error(ErrorCode::invalid_config,
                 fmt::format("topic {0} has no table: set topic.{0}.KEYSPACE.TABLE.mapping", record.topic));
  }

  Status send(const connect::Record& record, const Write& write) {
    while (free_streams_.empty() || (is_waiting() && target_.connection->queued_bytes() > kQueuedBytesMax))
      TRY(take_answer());
    const size_t stream = free_streams_.back();
    free_streams_.pop_back();
    ASSERT(in_flight_[stream] == nullptr);
    in_flight_[stream] = &record;
    time_us_ = std::max(time_us_ + 1, 1000 * context_.wall_ms());
    target_.connection->execute(stream, *write.statement, write.values, write.consistency,
                                write.time_us.value_or(time_us_));
    return {};
  }

  Status take_answer() {
    TRY_ASSIGN(const Connection::Answer answer, target_.connection->next_answer());
    if (answer.stream >= in_flight_.size() || in_flight_[answer.stream] == nullptr)
      return connect::unavailable(answer.body.ok() ? "Cassandra has answered a request that was not sent"
                                                   : answer.body.error().message);
    const connect::Record* record = std::exchange(in_flight_[answer.stream], nullptr);
    free_streams_.push_back(answer.stream);
    return answer.body.ok() ? Status() : failed(*record, answer.body.error());
  }

  Status failed(const connect::Record& record, const Error& why) {
    if (why.code != ErrorCode::invalid_record) return why;
    refused_.emplace(&record, why);
    return {};
  }

  connect::SinkContext& context_;
  Target target_;
  std::vector<const connect::Record*> in_flight_;  // by stream
  std::vector<size_t> free_streams_;
  std::map<const connect::Record*, Error> refused_;  // in their order, and once even if several tables refuse
  int64_t time_us_ = 0;
  Status inspected_;  // after a timeout, a late answer could be taken for that of a write
};

}  // namespace

connect::ConnectorPlugin sink_plugin() {
  return {
      .info = {.class_name = "com.datastax.oss.kafka.sink.CassandraSinkConnector",
               .other_names = {"com.datastax.kafkaconnector.DseSinkConnector"},
               .summary = "Writes records as rows of Cassandra tables.",
               .options = Settings::options(),
               .ignored =
                   "maxNumberOfRecordsInBatch,connectionPoolLocalSize,compression,jmx,metricsHighestLatency",
               .guarantee = "at least once; a repeated record writes the same row; a late write of a "
                            "replaced task is overwritten once that task has noticed its replacement",
               .tried = "tried against Cassandra 5.0.9, with one node",
               .example = "topics=users\ncontactPoints=localhost\ntopic.users.shop.users.mapping=id=key, "
                          "name=value.name\nkey.converter=StringConverter\n"},
      .make_sink = [](const service::Options& options,
                      connect::SinkContext& context) -> Result<std::unique_ptr<connect::SinkTask>> {
        TRY_ASSIGN(Target target, open_target(options, context, INT64_MAX));
        return {std::make_unique<Sink>(context, std::move(target))};
      },
      .check = [](const service::Options& options, connect::Context& context) -> Status {
        TRY(Settings::of(options, context));
        return {};
      },
      .test_connection = [](const service::Options& options, connect::Context& context) -> Status {
        TRY(open_target(options, context, 10'000));
        return {};
      },
      .overwrites_without_fence = [](const service::Options&) { return true; },
      .keeps_rows_by_key = [](const service::Options&) { return true; }};
}

}  // namespace millrace::connectors::cassandra
