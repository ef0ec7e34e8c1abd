// `millrace backup`, `millrace topic restore` and `millrace topic branch`.
#include <fmt/format.h>

#include "base/binary/endian.h"
#include "base/strings/hex.h"
#include "base/strings/text.h"
#include "cli/arguments.h"
#include "cli/output/table.h"
#include "cli/output/terminal.h"
#include "cli/store/store_commands.h"
#include "cli/units.h"
#include "client/admin/groups/group_description.h"
#include "client/admin/store/backup.h"
#include "client/admin/store/tier_status.h"
#include "client/admin/topics/records.h"

namespace millrace::cli {
namespace {

constexpr int32_t kRestoreWaitMs = 600'000;
constexpr int32_t kVerifyWaitMs = 7 * 86'400'000;

// The id as the brokers show it, or its folder; also with the rest of the folder's URL.
Result<Uuid> parse_backup_cluster(std::string_view text) {
  if (text.ends_with('/')) text.remove_suffix(1);
  text.remove_prefix(text.rfind('/') + 1);
  if (Uuid id; decode_hex(text, id.bytes)) return id;
  if (const Result<Uuid> id = Uuid::parse(text)) return *id;
  return Error(
      ErrorCode::invalid_argument,
      "--from must be a cluster id, or the name of its folder in the object store (32 hexadecimal digits)");
}

Result<wire::BackupRequest> request_for(const PointChoice& choice, const Session& session) {
  wire::BackupRequest request;
  if (!choice.cluster.empty()) {
    TRY_ASSIGN(request.cluster, parse_backup_cluster(choice.cluster));
  }
  if (!choice.timeline.empty()) {
    uint8_t id[sizeof(int64_t)];
    if (!decode_hex(choice.timeline, id))
      return Error(ErrorCode::invalid_argument,
                   "--timeline needs the 16 hexadecimal digits that `millrace backup timelines` shows");
    request.timeline = load_be<int64_t>(id);
  }
  if (!choice.at.empty()) {
    TRY_ASSIGN(const int64_t at_ms, parse_time(choice.at, session.wall_ms()));
    request.at_ms = std::max<int64_t>(at_ms, 0);
  }
  return request;
}

Status print_points(const wire::BackupResponse& response, const Session& session, Output output) {
  Table table({{"time", "RESTORE POINT"}, {"age_ms", "AGE", Column::Unit::ms}});
  for (const auto& point : response.points)
    table.add({utc_time(point.time_ms), std::max<int64_t>(session.wall_ms() - point.time_ms, 0)});
  return print_table(table, output, "there is no restore point");
}

Status print_copied_topics(const wire::BackupResponse& response, std::string_view fine, Output output) {
  Table table({{"topic", "TOPIC"},
               {"partitions", "PARTITIONS"},
               {"end_offsets", "END OFFSETS"},
               {"point", "RESTORE POINT"},
               {"result", "RESULT"}});
  for (const auto& topic : response.topics) {
    constexpr size_t kEndsShown = 8;
    const bool has_records = !topic.ends.empty() && topic.ends[0] >= 0;
    const size_t shown = output == Output::json ? topic.ends.size() : std::min(topic.ends.size(), kEndsShown);
    const std::string ends = fmt::format("{}{}", fmt::join(std::span(topic.ends).first(shown), ","),
                                         shown < topic.ends.size() ? ",..." : "");
    table.add({topic.name, std::ssize(topic.ends), has_records ? Cell(ends) : Cell(),
               response.points.empty() ? Cell() : Cell(utc_time(response.points[0].time_ms)),
               !topic.problem.empty() ? topic.problem
                                      : std::string(has_records ? fine : "empty: it was not backed up")});
  }
  return print_table(table, output, "the restore point has no topics");
}

// A leader gives its end offset once its log is restored and committed.
Status await_downloads(Session& session, const wire::BackupResponse& response) {
  constexpr int64_t kLookMs = 50;
  constexpr int64_t kProblemMs = 10'000;
  for (const auto& topic : response.topics) {
    if (!topic.problem.empty()) continue;
    std::vector<client::TopicPartition> partitions;
    for (int32_t i = 0; i < std::ssize(topic.ends); ++i) partitions.push_back({topic.name, i});
    int64_t fine_ms = session.mono_ms();
    for (Result<std::map<client::TopicPartition, int64_t>> ends = ErrorCode::timed_out;
         !(ends = client::log_offsets(session, partitions, client::kLatest, false, 1'000));) {
      if (ends.code() == ErrorCode::cancelled || ends.code() == ErrorCode::topic_authorization_failed)
        return ends.error();
      progress("restoring " + topic.name);
      const auto status = client::read_tier_status(session);
      const client::TierSums sums =
          status && status->contains(topic.name) ? status->at(topic.name) : client::TierSums();
      if (sums.partitions == std::ssize(partitions) && sums.problems.empty()) fine_ms = session.mono_ms();
      if (session.mono_ms() - fine_ms >= (sums.problems.empty() ? session.timeout_ms() : kProblemMs))
        return Error(ErrorCode::io_error, fmt::format("{} was created, but does not serve yet; the brokers "
                                                      "keep trying, and `millrace tier status` shows "
                                                      "their progress. {}",
                                                      topic.name, sums.first_problem()));
      TRY(session.pause(kLookMs));
    }
  }
  progress("");
  return {};
}

Status create_copies(Session& session, BackupAction action, wire::BackupRequest request, int32_t wait_ms,
                     bool no_wait, Output output) {
  const Result<wire::BackupResponse> created = client::ask_backup(session, action, request, wait_ms);
  if (created.code() ==
      ErrorCode::topic_already_exists) {  // the usual advice names an option of `topic create`
    const char* advice = action == BackupAction::restore_cluster
                             ? "Restore into an empty cluster, before its clients and services start: stop "
                               "them, and give the brokers empty disks."
                         : action == BackupAction::restore_topic ? "Choose another name with --as."
                                                                 : "Choose another name.";
    return Error(ErrorCode::invalid_request, created.error().message + " " + advice);
  }
  TRY_ASSIGN(const wire::BackupResponse response, created);
  if (!response.error_message.value_or("").empty()) complain(*response.error_message);
  for (size_t i = 0;
       !response.topics.empty() && i < std::min(request.offsets.size(), response.topics[0].ends.size());
       ++i) {
    if (const int64_t end = response.topics[0].ends[i]; end < request.offsets[i])
      complain(fmt::format(
          "partition {} ends before offset {} instead of {}: a branch takes only the whole batches that "
          "its source has below that offset",
          i, end, request.offsets[i]));
  }
  if (!request.offsets.empty() && !response.topics.empty() && std::ranges::max(response.topics[0].ends) == 0)
    complain("the branch is empty, because its source has no complete batch before that position");
  if (!no_wait) TRY(await_downloads(session, response));
  TRY(print_copied_topics(response, no_wait ? "created" : "ready", output));
  const auto damaged =
      std::ranges::count_if(response.topics, [](const auto& topic) { return !topic.problem.empty(); });
  if (damaged == 0) return {};
  return Error(ErrorCode::io_error, "the topics were created, but the tiered records of " +
                                        counted(damaged, "topic") +
                                        " may be incomplete. `millrace tier verify` reads them; see "
                                        "\"Missing or damaged objects\" in docs/operating/tiered-storage.md");
}

Result<std::vector<int64_t>> branch_offsets(const TopicBranch& options, Session& session) {
  if (options.at.empty() && options.offsets.empty()) return std::vector<int64_t>();
  TRY_ASSIGN(const client::TopicInfo source, session.topic(options.source));
  std::vector<int64_t> offsets(source.partitions.size(), -1);
  for (std::string_view pair : split_list(options.offsets)) {
    const auto partition = parse_integer<int64_t>(take_until(pair, ':'), 0, INT32_MAX);
    const auto offset = parse_integer<int64_t>(pair, 0, INT64_MAX);
    if (!partition || !offset)
      return Error(ErrorCode::invalid_argument,
                   "--offsets needs partitions and offsets, such as 0:100,1:250");
    if (*partition >= std::ssize(offsets))
      return Error(ErrorCode::invalid_argument,
                   fmt::format("{} has no partition {}", source.name, *partition));
    offsets[static_cast<size_t>(*partition)] = *offset;
  }
  if (options.at.empty()) return offsets;
  TRY_ASSIGN(const int64_t at_ms, parse_time(options.at, session.wall_ms()));
  std::map<client::TopicPartition, int64_t> times;
  for (const client::PartitionInfo& partition : source.partitions)
    times[{source.name, partition.id}] = std::max<int64_t>(at_ms, 0);
  TRY_ASSIGN(const client::PartitionOffsets found, client::offsets_at(session, times));
  for (const auto& [where, first] : found) {
    if (first.error != ErrorCode::none)
      return Error(first.error, fmt::format("{}-{} cannot be searched", where.topic, where.partition));
    offsets.at(static_cast<size_t>(where.partition)) = first.offset;
  }
  return offsets;
}

}  // namespace

Status execute(const BackupNow& options, const CommandContext& context) {
  TRY_ASSIGN(const std::unique_ptr<Session> session, Session::open(context.connection));
  TRY_ASSIGN(const auto made, client::ask_backup(*session, BackupAction::make_point, {},
                                                 static_cast<int32_t>(options.wait_s * 1'000)));
  if (!made.error_message.value_or("").empty()) complain(*made.error_message);
  return print_points(made, *session, context.output);
}

Status execute(const BackupList& options, const CommandContext& context) {
  TRY_ASSIGN(const std::unique_ptr<Session> session, Session::open(context.connection));
  TRY_ASSIGN(wire::BackupRequest request, request_for(options.from, *session));
  TRY_ASSIGN(const auto listed, client::ask_backup(*session, BackupAction::list, std::move(request), 0));
  TRY(print_points(listed, *session, context.output));
  return listed.error_message.value_or("").empty() ? Status()
                                                   : Error(ErrorCode::io_error, *listed.error_message);
}

Status execute(const BackupClusters&, const CommandContext& context) {
  TRY_ASSIGN(const std::unique_ptr<Session> session, Session::open(context.connection));
  TRY_ASSIGN(const client::ClusterView view, session->metadata(std::vector<std::string>()));
  TRY_ASSIGN(auto listed, client::ask_backup(*session, BackupAction::list_clusters, {}, 0));
  std::ranges::sort(listed.points, {}, &wire::BackupResponse::RestorePoint::time_ms);
  Table table({{"folder", "FOLDER"},
               {"cluster_id", "CLUSTER ID"},
               {"newest_point", "NEWEST RESTORE POINT"},
               {"note", "NOTE"}});
  for (const auto& point : listed.points) {
    const std::string id = point.cluster.to_string();
    table.add({hex_of(point.cluster.bytes), id, point.time_ms < 0 ? Cell() : Cell(utc_time(point.time_ms)),
               id == view.cluster_id() ? Cell(std::string("this cluster")) : Cell()});
  }
  return print_table(table, context.output, "the object store is empty");
}

Status execute(const BackupTimelines& options, const CommandContext& context) {
  TRY_ASSIGN(const std::unique_ptr<Session> session, Session::open(context.connection));
  TRY_ASSIGN(wire::BackupRequest request, request_for(options.from, *session));
  TRY_ASSIGN(const auto listed,
             client::ask_backup(*session, BackupAction::list_timelines, std::move(request), 0));
  Table table({{"timeline", "TIMELINE"}, {"newest_point", "NEWEST RESTORE POINT"}, {"note", "NOTE"}});
  for (size_t i = 0; i < std::min(listed.topics.size(), listed.points.size()); ++i) {
    const std::string& note = listed.topics[i].problem;
    table.add(
        {listed.topics[i].name, utc_time(listed.points[i].time_ms), note.empty() ? Cell() : Cell(note)});
  }
  return print_table(table, context.output, "there is no restore point");
}

Status execute(const BackupTakeOver& options, const CommandContext& context) {
  TRY(confirm(options.yes,
              "deleting the records and restore points that only other copies of this cluster have"));
  TRY_ASSIGN(const std::unique_ptr<Session> session, Session::open(context.connection));
  TRY_ASSIGN(const auto retired, client::ask_backup(*session, BackupAction::take_over, {}, 0));
  Table table({{"timeline", "RETIRED TIMELINE"}});
  for (const auto& timeline : retired.topics) table.add({timeline.name});
  return print_table(table, context.output, "no other copy of this cluster has a claim on its folder");
}

Status execute(const BackupVerify& options, const CommandContext& context) {
  TRY_ASSIGN(const std::unique_ptr<Session> session, Session::open(context.connection));
  TRY_ASSIGN(wire::BackupRequest request, request_for(options.from, *session));
  TRY_ASSIGN(const auto verified,
             client::ask_backup(*session, BackupAction::verify, std::move(request), kVerifyWaitMs));
  if (!verified.error_message.value_or("").empty()) complain(*verified.error_message);
  TRY(print_copied_topics(verified, "ok", context.output));
  const auto damaged =
      std::ranges::count_if(verified.topics, [](const auto& topic) { return !topic.problem.empty(); });
  return damaged == 0 ? Status()
                      : Error(ErrorCode::io_error, counted(damaged, "topic") + " could not be read");
}

Status execute(const BackupRestore& options, const CommandContext& context) {
  TRY_ASSIGN(const std::unique_ptr<Session> session, Session::open(context.connection));
  TRY_ASSIGN(wire::BackupRequest request, request_for(options.from, *session));
  return create_copies(*session, BackupAction::restore_cluster, std::move(request), kRestoreWaitMs,
                       options.no_wait, context.output);
}

Status execute(const TopicRestore& options, const CommandContext& context) {
  TRY_ASSIGN(const std::unique_ptr<Session> session, Session::open(context.connection));
  TRY_ASSIGN(wire::BackupRequest request, request_for(options.from, *session));
  request.topic = options.name;
  request.new_topic = options.as.empty() ? options.name : options.as;
  return create_copies(*session, BackupAction::restore_topic, std::move(request), kRestoreWaitMs,
                       options.no_wait, context.output);
}

Status execute(const TopicBranch& options, const CommandContext& context) {
  TRY_ASSIGN(const std::unique_ptr<Session> session, Session::open(context.connection));
  wire::BackupRequest request;
  request.topic = options.source;
  request.new_topic = options.name;
  TRY_ASSIGN(request.offsets, branch_offsets(options, *session));
  return create_copies(*session, BackupAction::branch, std::move(request),
                       static_cast<int32_t>(options.wait_s * 1'000), options.no_wait, context.output);
}

}  // namespace millrace::cli
