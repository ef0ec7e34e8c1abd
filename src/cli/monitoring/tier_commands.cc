// `millrace tier status` and `millrace tier verify`.
#include "base/contains.h"
#include "base/strings/text.h"
#include "cli/monitoring/monitoring_commands.h"
#include "cli/output/json.h"
#include "cli/output/table.h"
#include "cli/units.h"
#include "client/admin/cluster_state.h"
#include "client/admin/records.h"
#include "client/admin/reports.h"
#include "platform/serde/json/document.h"
#include "record/batch_iterator.h"

namespace millrace::cli {
namespace {

struct TierSums {
  std::map<std::string, int64_t> numbers;
  std::string problem;
};

// Asks the leaders. With `names`, only about these topics.
Result<std::map<std::string, TierSums>> read_tiered_topics(Session& session,
                                                           const std::vector<std::string>& names) {
  TRY(session.metadata(std::vector<std::string>{}));
  TRY_ASSIGN(const auto brokers, read_brokers(session));
  std::map<std::string, TierSums> topics;
  for (const auto& [id, broker] : brokers) {
    if (!broker.alive) continue;
    TRY_ASSIGN(const std::string report, client::read_report(session, id, kTierReport));
    for (std::string_view rest = report; !rest.empty();) {
      const serde::Json line = serde::parse_json_or_null(take_until(rest, '\n'));
      const std::string name = serde::text_member(line, "topic");
      if (name.empty() || (!names.empty() && !contains(names, name))) continue;
      TierSums& sums = topics[name];
      for (const auto& [key, value] : line.items()) {
        if (!value.is_number_integer()) continue;
        int64_t& sum = sums.numbers[key];
        sum = key == "lag_ms" ? std::max(sum, value.get<int64_t>()) : sum + value.get<int64_t>();
      }
      if (sums.problem.empty()) sums.problem = serde::text_member(line, "problem");
    }
  }
  for (const std::string& name : names) {
    TRY(session.topic(name));
    if (!topics.contains(name))
      return Error(ErrorCode::invalid_config, name + " does not have remote.storage.enable=true");
  }
  return topics;
}

struct VerifiedRange {
  int64_t begin = 0;
  int64_t next = 0;
  int64_t bytes = 0;
};

Status verify_tiered(Session& session, const client::TopicPartition& where, VerifiedRange& range) {
  constexpr int32_t kFetchBytes = 4 << 20;
  TRY_ASSIGN(range.begin, client::log_offset(session, where, client::kEarliest));
  TRY_ASSIGN(const int64_t end, client::log_offset(session, where, client::kEarliestLocal));
  for (range.next = range.begin; range.next < end;) {
    const int64_t from = range.next;
    const Result<Bytes> read = client::batch_at(session, where, from, kFetchBytes);
    if (read.code() == ErrorCode::offset_out_of_range) {  // retention was faster
      TRY_ASSIGN(range.next, client::log_offset(session, where, client::kEarliest));
      if (range.next > from) continue;
    }
    TRY(read);
    record::BatchIterator batches(*read);
    for (auto batch = batches.next(); batch && *batch && (*batch)->crc_matches(); batch = batches.next())
      range.next = (*batch)->next_offset().v;
    if (range.next <= from) return ErrorCode::corrupt_message;
    range.bytes += std::ssize(*read);
  }
  return {};
}

}  // namespace

Status execute(const TierStatus& options, const CommandContext& context) {
  TRY_ASSIGN(const std::unique_ptr<Session> session, Session::open(context.connection));
  TRY_ASSIGN(auto topics, read_tiered_topics(*session, options.topics));
  Table table({{"topic", "TOPIC"},
               {"local_bytes", "LOCAL", Column::Unit::bytes},
               {"remote_bytes", "REMOTE", Column::Unit::bytes},
               {"waiting_bytes", "NOT UPLOADED", Column::Unit::bytes},
               {"lag_ms", "UPLOAD LAG", Column::Unit::ms},
               {"problem", "PROBLEM"}});
  size_t failing = 0;
  for (auto& [name, sums] : topics) {
    auto& [numbers, problem] = sums;
    TRY_ASSIGN(const client::TopicInfo info, session->topic(name));
    if (const int64_t missing = std::ssize(info.partitions) - numbers["partitions"];
        missing > 0 && problem.empty())
      problem = "no leader has reported on " + counted(missing, "partition");
    failing += problem.empty() ? 0u : 1u;
    table.add({name, numbers["local_bytes"], numbers["remote_bytes"], numbers["waiting_bytes"],
               numbers["lag_ms"], problem.empty() ? Cell() : Cell(problem)});
  }
  TRY(print_table(table, context.output, "no topic has remote.storage.enable=true"));
  return failing == 0
             ? Status()
             : Error(ErrorCode::io_error, "tiered storage has a problem with " + counted(failing, "topic"));
}

Status execute(const TierVerify& options, const CommandContext& context) {
  TRY_ASSIGN(const std::unique_ptr<Session> session, Session::open(context.connection));
  TRY_ASSIGN(const auto topics, read_tiered_topics(*session, options.topics));
  Table table({{"topic", "TOPIC"},
               {"partition", "PARTITION"},
               {"start", "START"},
               {"end", "VERIFIED UP TO"},
               {"bytes", "READ", Column::Unit::bytes},
               {"result", "RESULT"}});
  size_t failed = 0;
  for (const auto& [name, sums] : topics) {
    TRY_ASSIGN(const client::TopicInfo info, session->topic(name));
    for (const client::PartitionInfo& partition : info.partitions) {
      VerifiedRange range;
      const Status verified = verify_tiered(*session, {name, partition.id}, range);
      failed += verified ? 0u : 1u;
      table.add({name, int64_t{partition.id}, range.begin, range.next, range.bytes,
                 std::string(verified ? "ok" : error_name(verified.code()))});
    }
  }
  TRY(print_table(table, context.output, "no topic has remote.storage.enable=true"));
  if (failed == 0) return {};
  return Error(
      ErrorCode::io_error,
      counted(failed, "partition") + " could not be read; the leader's log and its /health name the object");
}

}  // namespace millrace::cli
