// `millrace tier status` and `millrace tier verify`.
#include <algorithm>
#include <ranges>

#include "cli/output/table.h"
#include "cli/store/store_commands.h"
#include "cli/units.h"
#include "client/admin/store/backup.h"
#include "client/admin/store/tier_status.h"
#include "client/admin/topics/configs.h"
#include "client/admin/topics/records.h"
#include "record/batch_iterator.h"

namespace millrace::cli {
namespace {

constexpr std::string_view kNoUploads = "no topic is tiered or backed up";

// With `names`, only these topics.
Result<std::map<std::string, client::TierSums>> read_tiered_topics(Session& session,
                                                                   const std::vector<std::string>& names) {
  TRY_ASSIGN(auto topics, client::read_tier_status(session));
  for (const std::string& name : names) {
    TRY(session.topic(name));
    if (!topics.contains(name))
      return Error(ErrorCode::invalid_config, name + " is neither tiered nor backed up");
  }
  std::erase_if(topics, [&](const auto& topic) {
    return !names.empty() && !std::ranges::contains(names, topic.first);
  });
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

// A fetch has only an error code. The leader reports the object and its offsets for some time afterwards.
std::string reason_of_failure(Session& session, const client::TopicPartition& where, ErrorCode code) {
  const std::string name = fmt::format("{}-{}", where.topic, where.partition);
  std::vector<std::string> reasons;
  if (const auto topics = client::read_tier_status(session); topics && topics->contains(where.topic)) {
    for (const std::string& problem : topics->at(where.topic).problems) {
      if (problem.substr(0, problem.find_first_of(": ")) == name) reasons.push_back(problem);
    }
  }
  return reasons.empty() ? std::string(error_name(code)) : fmt::format("{}", fmt::join(reasons, "; "));
}

}  // namespace

Status execute(const TierStatus& options, const CommandContext& context) {
  TRY_ASSIGN(const std::unique_ptr<Session> session, Session::open(context.connection));
  TRY_ASSIGN(auto topics, read_tiered_topics(*session, options.topics));
  TRY_ASSIGN(auto tiered,
             client::config_of_topics(*session, topics | std::views::keys | std::ranges::to<std::vector>(),
                                      "remote.storage.enable"));
  Table table({{"topic", "TOPIC"},
               {"use", "USE"},
               {"local_bytes", "LOCAL", Column::Unit::bytes},
               {"remote_bytes", "REMOTE", Column::Unit::bytes},
               {"waiting_bytes", "NOT UPLOADED", Column::Unit::bytes},
               {"lag_ms", "UPLOAD LAG", Column::Unit::ms},
               {"restoring_partitions", "RESTORING"},
               {"borrowing_partitions", "BORROWING"},
               {"problem", "PROBLEM"}});
  size_t failing = 0;
  for (auto& [name, sums] : topics) {
    TRY_ASSIGN(const client::TopicInfo info, session->topic(name));
    if (const int64_t missing = std::ssize(info.partitions) - sums.partitions; missing > 0)
      sums.problems.push_back("no leader has reported on " + counted(missing, "partition"));
    failing += sums.problems.empty() ? 0u : 1u;
    const Cell use =
        tiered.contains(name) ? Cell(std::string(tiered[name] == "true" ? "tiered" : "backup")) : Cell();
    table.add({name, use, sums.local_bytes, sums.remote_bytes, sums.waiting_bytes, sums.lag_ms,
               sums.restoring, sums.partitions < std::ssize(info.partitions) ? Cell() : Cell(sums.borrowing),
               sums.problems.empty() ? Cell() : Cell(sums.first_problem())});
  }
  TRY(print_table(table, context.output, kNoUploads));
  return failing == 0
             ? Status()
             : Error(ErrorCode::io_error, "the object store has a problem with " + counted(failing, "topic"));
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
  std::set<int32_t> cleared;
  for (const auto& [name, sums] : topics) {
    TRY_ASSIGN(const client::TopicInfo info, session->topic(name));
    for (const client::PartitionInfo& partition : info.partitions) {
      if (partition.leader >= 0 && cleared.insert(partition.leader).second)
        TRY(client::clear_remote_cache(*session, partition.leader));
      VerifiedRange range;
      const Status verified = verify_tiered(*session, {name, partition.id}, range);
      if (verified && range.next == range.begin && options.topics.empty()) continue;  // everything is local
      failed += verified ? 0u : 1u;
      table.add({name, int64_t{partition.id}, range.begin, range.next, range.bytes,
                 verified ? "ok" : reason_of_failure(*session, {name, partition.id}, verified.code())});
    }
  }
  TRY(print_table(table, context.output, "no records are only in the object store"));
  if (failed == 0) return {};
  return Error(ErrorCode::io_error, counted(failed, "partition") + " could not be read");
}

}  // namespace millrace::cli
