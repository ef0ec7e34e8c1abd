#include "cli/mirror/mirror_commands.h"

#include <fmt/format.h>

#include "cli/arguments.h"
#include "cli/output/table.h"
#include "cli/units.h"
#include "meta/mirror_state.h"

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
      table.add({mirror.name, topic.name, std::string(name_of(phase_in(topic))), std::ssize(topic.partitions),
                 copies && lag.unknown == 0 ? Cell(lag.records) : Cell(), copies ? Cell(lag.ms) : Cell(),
                 counted_problem(copies ? lag.problem : topic.problem)});
    }
    for (const std::string& note : mirror.notes) complain(note);
  }
  TRY(print_table(table, output, "there is no mirror"));
  return problems == 0 ? Status()
                       : Error(ErrorCode::io_error, "the table shows " + counted(problems, "problem"));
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
    if (promotes && !is_promoting(phase))
      return Error(ErrorCode::io_error, fmt::format("{} is {}, and cannot be promoted. {}", topic.name,
                                                    name_of(phase), topic.problem));
    awaited = fmt::format("waiting for {}. {}", topic.name, topic.problem);
  }
  if (awaited.empty() || !promotes) return awaited;
  return !mirror.problem.empty() ? mirror.problem : !mirror.notes.empty() ? mirror.notes.back() : awaited;
}

Result<wire::MirrorResponse> await_writable(Session& session, const MirrorVerb& options, int64_t wait_ms) {
  constexpr int64_t kMirrorLookMs = 200;
  for (const int64_t deadline_ms = session.mono_ms() + wait_ms;;) {
    TRY(session.pause(kMirrorLookMs));
    TRY_ASSIGN(wire::MirrorResponse response,
               client::ask_mirror(session, MirrorAction::status, options.request));
    if (response.mirrors.empty()) return ErrorCode::corrupt;
    TRY_ASSIGN(const std::string awaited, awaited_by(options, response.mirrors[0]));
    progress(awaited);
    if (awaited.empty()) return response;
    if (session.mono_ms() > deadline_ms)
      return Error(ErrorCode::io_error,
                   "the topics are not writable yet, and the brokers keep trying; " + awaited);
  }
}

}  // namespace

Status execute(const MirrorVerb& options, const CommandContext& context) {
  if (options.action == MirrorAction::failover)
    TRY(confirm(options.yes, "a failover gives up the records that are not yet copied"));
  if (options.action == MirrorAction::resync)
    TRY(confirm(options.yes, "this deletes the copies, with any records that the source has lost"));
  if (options.action == MirrorAction::reverse)
    TRY(confirm(options.yes,
                "this makes the topics of this cluster read-only, and overwrites the offsets of its groups"));
  TRY_ASSIGN(const std::unique_ptr<Session> session, Session::open(context.connection));
  TRY_ASSIGN(const wire::MirrorResponse response,
             client::ask_mirror(*session, options.action, options.request));
  if (options.action == MirrorAction::status) return print_mirrors(response, context.output);
  if (options.no_wait ||
      (options.action != MirrorAction::promote && options.action != MirrorAction::failover)) {
    complain(options.action == MirrorAction::remove ? "done"
                                                    : "done; `millrace mirror status` shows the state");
    return {};
  }
  TRY_ASSIGN(const wire::MirrorResponse ended, await_writable(*session, options, context.wait_ms));
  return options.action == MirrorAction::promote ? print_mirrors(ended, context.output)
                                                 : print_failover(ended, context.output);
}

}  // namespace millrace::cli
