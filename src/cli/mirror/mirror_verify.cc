// `millrace mirror verify` compares the batches that both clusters have, byte by byte.
#include <fmt/format.h>

#include "cli/mirror/mirror_commands.h"
#include "cli/output/table.h"
#include "cli/units.h"
#include "wire/mirror_phase.h"

namespace millrace::cli {
namespace {

/// Null if the brokers are to read the source.
Result<std::unique_ptr<blocking::Session>> open_source(ConnectionOptions source, const std::string& bootstrap,
                                                       client::Session& copy) {
  if (source.bootstrap.empty() && source.command_config.empty()) return std::unique_ptr<blocking::Session>();
  if (source.bootstrap.empty()) source.bootstrap = bootstrap;
  TRY_ASSIGN(const client::ClientProperties properties, read_client_properties(source));
  TRY_ASSIGN(auto session, blocking::Session::open(properties, copy.timeout_ms()));
  TRY_ASSIGN(const std::string source_id, source_cluster_id(*session));
  TRY_ASSIGN(const std::string own_id, copy.cluster_id());
  if (source_id == own_id)
    return Error(ErrorCode::invalid_argument,
                 source.bootstrap + " now leads to this cluster; name the old one with --source");
  return session;
}

}  // namespace

bool show_comparison(const client::TopicPartition& where) {
  progress("comparing " + client::to_string(where));
  return true;
}

Status execute(const MirrorVerify& options, const CommandContext& context) {
  TRY_ASSIGN(const std::unique_ptr<Session> session, Session::open(context.connection));
  TRY_ASSIGN(const auto response, client::ask_mirror(*session, MirrorAction::status, options.request));
  if (response.mirrors.size() != 1) return Error(ErrorCode::invalid_argument, "name one mirror");
  TRY_ASSIGN(const auto source, open_source(options.source, response.mirrors[0].source, *session));
  client::Session& read_session = source ? *source : static_cast<client::Session&>(*session);

  Table table({{"topic", "TOPIC"},
               {"partition", "PARTITION"},
               {"start", "START"},
               {"end", "END"},
               {"uncopied", "NOT YET COPIED"},
               {"equal_batches", "EQUAL BATCHES"},
               {"compacted_batches", "COMPACTED"},
               {"result", "RESULT"}});
  size_t failed = 0;
  for (const auto& topic : response.mirrors[0].topics) {
    if (topic.phase < 0) complain(fmt::format("{} is not mirrored: {}", topic.name, topic.problem));
    const bool is_stopped = static_cast<MirrorPhase>(topic.phase) == MirrorPhase::stopped;
    TRY_ASSIGN(const bool compacts, client::is_compacted_topic(*session, topic.name));
    for (int32_t number = 0; number < std::ssize(topic.partitions); ++number) {
      client::PartitionComparison found;
      const client::ComparedLog theirs{
          read_session, {topic.name, number}, source ? "" : options.request.name};
      Status same = client::compare_partition(theirs, *session, compacts, show_comparison, found);
      if (same.code() == ErrorCode::cancelled || same.code() == ErrorCode::network_exception) return same;
      // The difference may be in records that only one side has.
      if (same && is_stopped)
        same = Error(ErrorCode::corrupt, "these batches are equal, but the topic is stopped");
      failed += same ? 0u : 1u;
      table.add({topic.name, int64_t{number}, found.begin, found.end, found.uncopied, found.equal,
                 found.compacted,
                 same                                ? std::string("ok")
                 : same.code() == ErrorCode::corrupt ? same.error().message
                                                     : std::string(error_name(same.code()))});
    }
  }
  progress("");
  TRY(print_table(table, context.output, "the mirror has no such topics"));
  return failed == 0
             ? Status()
             : Error(ErrorCode::io_error, "the comparison has failed in " + counted(failed, "partition"));
}

}  // namespace millrace::cli
