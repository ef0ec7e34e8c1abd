#include "cli/cluster/move_report.h"

#include <algorithm>

#include <fmt/format.h>

#include "cli/output/progress_line.h"
#include "cli/output/terminal.h"
#include "cli/units.h"
#include "client/admin/cluster/log_dirs.h"

namespace millrace::cli {

namespace {

constexpr int64_t kMeasureEveryMs = 1'000;

/// Compares the sizes of the new replicas with those of their partitions.
class CopiedBytes {
 public:
  CopiedBytes(Session& session, const std::vector<client::PartitionMove>& moves)
      : session_(session), moves_(moves), began_ms_(session.mono_ms()), next_ms_(began_ms_) {
    for (const client::PartitionMove& m : moves) partitions_[m.topic].insert(m.partition);
  }

  /// "; 1.2 GiB of 4.0 GiB copied, 30 %, 56s left", or nothing if no size is known.
  const std::string& text() {
    const int64_t now_ms = session_.mono_ms();
    if (now_ms < next_ms_) return text_;
    const Result<client::ReplicaSizes> sizes =
        client::replica_sizes(session_, session_.client().view(), partitions_);
    // A slow broker must not delay the start of further moves by much.
    next_ms_ = now_ms + std::max(kMeasureEveryMs, 10 * (session_.mono_ms() - now_ms));
    if (!sizes.ok()) return text_;
    int64_t copied = 0, total = 0;
    for (const client::PartitionMove& m : moves_) {
      const std::optional<int64_t> size = client::partition_size(*sizes, {m.topic, m.partition});
      for (const int32_t broker : m.to) {
        if (!size || std::ranges::contains(m.from, broker)) continue;
        const auto& replicas = sizes->at({m.topic, m.partition});
        total += *size;
        if (replicas.contains(broker)) copied += replicas.at(broker);
      }
    }
    if (total > 0) {
      text_ = fmt::format("; {} of {} copied{}", size_text(copied), size_text(total),
                          share_and_time_left(copied, total, now_ms - began_ms_));
    }
    return text_;
  }

 private:
  Session& session_;
  const std::vector<client::PartitionMove>& moves_;
  client::PartitionsByTopic partitions_;
  const int64_t began_ms_;
  int64_t next_ms_;
  std::string text_;
};

// Names the moves that cannot finish as the cluster is now.
void name_obstacles(Session& session, const std::vector<client::PartitionMove>& moves) {
  constexpr size_t kObstaclesMax = 10;
  const auto state = read_cluster(session);
  size_t named = 0;
  for (size_t i = 0; state.ok() && i < moves.size() && named < kObstaclesMax; ++i) {
    const client::PartitionMove& m = moves[i];
    const client::TopicInfo* topic = state->view.topic(m.topic);
    const client::PartitionInfo* p = topic == nullptr ? nullptr : topic->partition(m.partition);
    const auto is_awaited = [&](int32_t b) {
      const bool down = state->brokers.contains(b) && !state->brokers.at(b).alive;
      return down && (m.to.size() < m.from.size() || !std::ranges::contains(m.from, b));
    };
    if (p != nullptr && p->leader < 0) {
      ++named;
      complain(
          fmt::format("{0}-{1} has no leader, so its move waits; \"millrace partition elect --unclean "
                      "--dry-run {0}:{1}\" shows why",
                      m.topic, m.partition));
    } else if (const auto down = std::ranges::find_if(m.to, is_awaited); down != m.to.end()) {
      ++named;
      complain(
          fmt::format("the move of {}-{} waits for broker {}, which is down", m.topic, m.partition, *down));
    }
  }
}

}  // namespace

Result<client::MoveReport> carry_out_with_progress(Session& session,
                                                   const std::vector<client::PartitionMove>& moves,
                                                   const client::MoveLimits& limits) {
  name_obstacles(session, moves);
  CopiedBytes copied(session, moves);
  return carry_out(session, moves, limits, [&copied](const std::string& line) {
    if (progress_wanted()) progress(line.empty() ? line : line + copied.text());
  });
}

ExitCode complain_about(const client::MoveReport& report, int64_t timeout_ms) {
  constexpr size_t kComplaintsMax = 20;
  ExitCode code = ExitCode::ok;
  size_t told = 0;
  for (const auto& [partition, error] : report.failed) {
    if (code == ExitCode::ok) code = exit_code_of(error);
    if (told++ < kComplaintsMax) (void)fail(about(client::to_string(partition), error));
  }
  if (told > kComplaintsMax) complain(fmt::format("and {} more failed", told - kComplaintsMax));
  if (report.unfinished > 0) {
    complain(
        fmt::format("{} not been moved within {} s; moves that have started continue: repeat "
                    "the command to wait for them, or see \"millrace partition list --reassigning\"",
                    counted(report.unfinished, "partition has", "partitions have"), timeout_ms / 1000));
    if (code == ExitCode::ok) code = ExitCode::unfinished;
  }
  return code;
}

}  // namespace millrace::cli
