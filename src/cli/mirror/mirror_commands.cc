#include "cli/mirror/mirror_commands.h"

#include <fmt/format.h>

#include "cli/arguments.h"
#include "cli/output/table.h"
#include "cli/units.h"
#include "meta/records.h"

namespace millrace::cli {
namespace {

using client::MirrorLag;
using MirroredTopic = wire::MirrorResponse::TopicStatus;

meta::MirrorPhase phase_in(const auto& status) {
  return static_cast<meta::MirrorPhase>(status.phase);
}

Status print_mirrors(const wire::MirrorResponse& response, Output output) {
  Table table({{"mirror", "MIRROR"},
               {"topic", "TOPIC"},
               {"state", "STATE"},
               {"partitions", "PARTITIONS"},
               {"lag_records", "LAG"},
               {"lag_ms", "BEHIND", Column::Unit::ms},
               {"problem", "PROBLEM"}});
  size_t problems = 0;
  bool has_stopped = false;
  const auto counted_problem = [&](const std::string& text) {
    problems += text.empty() ? 0u : 1u;
    return text.empty() ? Cell() : Cell(text);
  };
  for (const auto& mirror : response.mirrors) {
    if (mirror.topics.empty() || !mirror.problem.empty())
      table.add({mirror.name,
                 {},
                 std::string(name_of(phase_in(mirror))),
                 {},
                 {},
                 {},
                 counted_problem(mirror.problem)});
    for (const MirroredTopic& topic : mirror.topics) {
      const MirrorLag lag(topic);
      const bool copies = copies_records(phase_in(topic));
      has_stopped = has_stopped || phase_in(topic) == meta::MirrorPhase::stopped;
      table.add({mirror.name, topic.name, std::string(name_of(phase_in(topic))), std::ssize(topic.partitions),
                 copies && lag.unknown == 0 ? Cell(lag.records) : Cell(), copies ? Cell(lag.ms) : Cell(),
                 counted_problem(copies ? lag.problem : topic.problem)});
    }
    for (const std::string& note : mirror.notes) complain(note);
  }
  TRY(print_table(table, output, "there is no mirror"));
  if (has_stopped)
    complain(
        "a stopped topic keeps its records. `millrace mirror failover` makes it writable as it is. "
        "`millrace mirror resync` copies it again, so first save any records that only this cluster has. "
        "Both take the mirror's name and --topics");
  return problems == 0 ? Status()
                       : Error(ErrorCode::io_error, "the table shows " + counted(problems, "problem"));
}

Status print_settings(const wire::MirrorResponse& response, Output output) {
  Table table({{"mirror", "MIRROR"},
               {"state", "STATE"},
               {"source", "SOURCE"},
               {"secrets", "SECRETS"},
               {"topics", "TOPICS"},
               {"groups", "GROUPS"},
               {"acls", "ACLS"},
               {"settings", "SETTINGS"},
               {"transactional_ids", "TRANSACTIONAL IDS"},
               {"keep_deleted", "KEEP DELETED"},
               {"throttle", "THROTTLE", Column::Unit::bytes}});
  TRY_ASSIGN(const std::vector<meta::Record> records, meta::decode_entry(response.state));
  for (const meta::Record& record : records) {
    const auto* found = std::get_if<meta::MirrorRecord>(&record);
    if (found == nullptr || !found->state) continue;
    const meta::Mirror& mirror = *found->state;
    table.add({found->name, std::string(name_of(mirror.phase)), mirror.bootstrap,
               mirror.secrets.empty() ? Cell() : Cell(mirror.secrets), mirror.topics, mirror.groups,
               mirror.copies_acls, mirror.copies_settings,
               mirror.transactional_ids.empty() ? Cell() : Cell(mirror.transactional_ids),
               !mirror.follows_start, mirror.bytes_per_second > 0 ? Cell(mirror.bytes_per_second) : Cell()});
  }
  return print_table(table, output, "there is no mirror");
}

Status print_failover(const wire::MirrorResponse& response, Output output) {
  Table table({{"topic", "TOPIC"},
               {"missing_records", "MISSING AT LEAST"},
               {"complete_until", "LAST CAUGHT UP"},
               {"aborted_transactions", "ABORTED TRANSACTIONS"}});
  for (const MirroredTopic& topic : response.mirrors[0].topics) {
    if (topic.phase < 0) complain(fmt::format("{} was not mirrored: {}", topic.name, topic.problem));
    if (phase_in(topic) != meta::MirrorPhase::failed_over || topic.partitions.empty()) continue;
    const MirrorLag lag(topic);
    const int64_t followed_ms =
        std::ranges::min(topic.partitions, {}, &wire::MirrorResponse::PartitionStatus::followed_ms)
            .followed_ms;
    table.add({topic.name, lag.unknown == 0 ? Cell(lag.records) : Cell(),
               followed_ms > 0 ? Cell(utc_time(followed_ms)) : Cell(), lag.aborted});
  }
  complain(
      "the topics are writable. Records that the source got after the last catch-up may be missing, and so "
      "may parts of their transactions");
  return print_table(table, output, "no topic has failed over");
}

/// What a promotion or a failover still waits for; empty at its end.
Result<std::string> awaited_by(const MirrorVerb& options, const wire::MirrorResponse::MirrorStatus& mirror) {
  const bool promotes = options.action == MirrorAction::promote;
  std::string awaited =
      options.request.topics.empty() && !has_ended(phase_in(mirror)) ? "waiting for the mirror" : "";
  for (const MirroredTopic& topic : mirror.topics) {
    const meta::MirrorPhase phase = phase_in(topic);
    if (has_ended(phase) || (!promotes && topic.phase < 0)) continue;
    if (promotes && !is_promoting(phase) && phase != meta::MirrorPhase::sealing)
      return client::not_promotable(topic);
    awaited = fmt::format("waiting for {}. {}", topic.name, topic.problem);
  }
  if (awaited.empty() || !promotes) return awaited;
  return !mirror.problem.empty() ? mirror.problem : !mirror.notes.empty() ? mirror.notes.back() : awaited;
}

Result<ExitCode> await_writable(Session& session, const MirrorVerb& options, const CommandContext& context) {
  constexpr int64_t kMirrorLookMs = 200;
  const bool promotes = options.action == MirrorAction::promote;
  for (const int64_t deadline_ms = session.mono_ms() + context.wait_ms;;) {
    TRY(session.pause(kMirrorLookMs));
    TRY_ASSIGN(const wire::MirrorResponse response,
               client::ask_mirror(session, MirrorAction::status, options.request));
    if (response.mirrors.empty()) return ErrorCode::corrupt;
    TRY_ASSIGN(const std::string awaited, awaited_by(options, response.mirrors[0]));
    progress(awaited);
    if (awaited.empty())
      return finish(promotes ? print_mirrors(response, context.output)
                             : print_failover(response, context.output));
    if (session.mono_ms() <= deadline_ms) continue;
    complain("the topics are not writable yet, and the brokers keep trying; " + awaited);
    if (promotes)
      complain(
          "`millrace mirror resume` cancels the promotion. If the source is lost, use `millrace mirror "
          "failover`");
    return ExitCode::unfinished;
  }
}

bool names_a_change(const wire::MirrorRequest& request) {
  return !(request.source + request.secrets + request.topics + request.groups + request.transactional_ids)
              .empty() ||
         request.bytes_per_second >= 0 || request.copies_acls || request.leaves_out_acls ||
         request.copies_settings || request.leaves_out_settings;
}

}  // namespace

Result<ExitCode> execute(const MirrorVerb& options, const CommandContext& context) {
  if (options.action == MirrorAction::alter && !names_a_change(options.request))
    return Error(ErrorCode::invalid_argument, "specify what to change; --help lists the options");
  if (options.action == MirrorAction::failover)
    TRY(confirm_on_terminal(options.yes, "a failover gives up the records that are not yet copied"));
  if (options.action == MirrorAction::resync)
    TRY(confirm(options.yes,
                "this deletes the copies, with any records that the source has deleted or lost"));
  if (options.action == MirrorAction::reverse)
    TRY(confirm_on_terminal(
        options.yes,
        "this makes the topics of this cluster read-only, and overwrites the offsets of its groups"));
  TRY_ASSIGN(const std::unique_ptr<Session> session, Session::open(context.connection));
  if (options.action == MirrorAction::promote) {
    const Status checked = client::check_promotion(
        *session, options.request, {!options.no_verify, !options.ignores_users}, show_comparison);
    progress("");
    TRY(checked);
  }
  TRY_ASSIGN(const wire::MirrorResponse response,
             client::ask_mirror(*session, options.action, options.request));
  if (options.action == MirrorAction::status) return finish(print_mirrors(response, context.output));
  if (options.action == MirrorAction::describe) return finish(print_settings(response, context.output));
  if (options.no_wait ||
      (options.action != MirrorAction::promote && options.action != MirrorAction::failover)) {
    complain(options.action == MirrorAction::remove  ? "done"
             : options.action == MirrorAction::alter ? "done; `millrace mirror list` shows the settings"
                                                     : "done; `millrace mirror status` shows the state");
    return ExitCode::ok;
  }
  return await_writable(*session, options, context);
}

}  // namespace millrace::cli
