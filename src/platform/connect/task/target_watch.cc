#include "platform/connect/task/target_watch.h"

#include <ranges>

#include "base/strings/text.h"

namespace millrace::connect {
namespace {

constexpr size_t kWatchedPartsMax = 10'000;
constexpr int64_t kIdleLookFactor = 6;             // a part without new records is looked at less often
constexpr int64_t kShortestExpiryMs = 86'000'000;  // of a part that is chosen by time

bool routes_by_time(const ConnectorConfig& config) {
  return std::ranges::any_of(config.transforms, [](const TransformStep& step) {
    return step.transform.plugin->info.class_name.ends_with("TimestampRouter");
  });
}

}  // namespace

Error lost_target(const Context& context, std::string_view loss) {
  return Error(
      ErrorCode::offset_out_of_range,
      fmt::format("{}, so the target may lack records that the sink has written. Set the offsets back to "
                  "before the first missing record, or to their present values if nothing is missing. If "
                  "data is removed there on purpose, set behavior.on.target.loss=ignore instead. {}",
                  loss, how_to_set_offsets(context.connector())));
}

TargetWatch::TargetWatch(TaskContext& context, SinkCheckpoints& checkpoints)
    : context_(context),
      checkpoints_(checkpoints),
      is_on_(context.checks_target()),
      routes_by_time_(routes_by_time(context.config())),
      interval_ms_(std::clamp<int64_t>(context.worker().config.flush_interval_ms, 1'000, 10'000)) {}

Status TargetWatch::load(const std::set<client::TopicPartition>& partitions) {
  if (!is_on_) return {};
  std::set<std::string> topics;
  for (const client::TopicPartition& where : partitions) topics.insert(where.topic);
  std::erase_if(parts_, [&](const auto& entry) { return !topics.contains(entry.first.topic); });
  TRY_ASSIGN(const auto findings, checkpoints_.findings());
  for (const auto& [part, finding] : findings) {
    if (!topics.contains(part.topic) || part.routed.empty() != routes_by_time_) continue;
    if (!finding.loss.empty()) return lost_target(context_, finding.loss);
    if (parts_.size() < kWatchedPartsMax) parts_.try_emplace(part, false);
  }
  all_due_ms_ = 0;
  return {};
}

void TargetWatch::note(std::span<const Record> records) {
  if (!is_on_) return;
  const auto is_same_part = [](const Record& a, const Record& b) {
    return a.origin.where == b.origin.where && a.topic == b.topic;
  };
  for (const auto& run : records | std::views::chunk_by(is_same_part)) {
    TargetPart part{run.front().origin.where->topic, std::string(run.front().topic)};
    if (routes_by_time_) {
      // An old record must not move the watch to a part that is about to expire.
      const bool is_recent = run.back().timestamp_ms.value_or(0) >= context_.wall_ms() - kShortestExpiryMs;
      if (is_recent && written_.size() < kWatchedPartsMax) written_[part] += run.size();
      part.routed.clear();
    }
    const bool is_new = !parts_.contains(part);
    if (is_new && parts_.size() >= kWatchedPartsMax) continue;
    if (is_new) written_due_ms_ = 0;
    parts_[std::move(part)] = true;
  }
}

Status TargetWatch::look(SinkTask& task, bool has_pending, bool is_last) {
  const bool takes_all = !is_last && context_.mono_ms() >= all_due_ms_;
  if (!is_last && !takes_all && context_.mono_ms() < written_due_ms_) return {};
  // The first write after a quiet time gets a look at once. A stop may cancel the last look.
  const bool has_written = std::ranges::any_of(parts_, [](const auto& entry) { return entry.second; });
  for (auto& [part, was_written] : parts_) {
    if (!was_written && !takes_all) continue;
    const Status looked = look_at(task, part, was_written);
    if (looked.code() == ErrorCode::offset_out_of_range) return looked;
    if (looked.ok()) {
      was_written = was_written && has_pending;
      continue;
    }
    // Writing hides no loss, so it need not wait for a look that succeeds.
    if (uint64_t others = 0; !context_.stopping() && logged_.admit(context_.mono_ms(), others))
      context_.trace().warn("cannot check whether the target of {} was restored: {}", part.topic,
                            looked.error().message);
    if (is_transient(looked.error())) break;
  }
  if (has_written) written_due_ms_ = context_.mono_ms() + interval_ms_;
  if (takes_all) all_due_ms_ = context_.mono_ms() + kIdleLookFactor * interval_ms_;
  return {};
}

Status TargetWatch::look_at(SinkTask& task, const TargetPart& part, bool was_written) {
  const TargetFinding earlier = checkpoints_.finding(part);
  if (!earlier.loss.empty()) return lost_target(context_, earlier.loss);
  TRY_ASSIGN(const TargetFinding now, routes_by_time_ ? inspect_latest(task, part.topic, earlier.evidence)
                                                      : task.inspect(part, earlier.evidence, was_written));
  // A loss is stored, because a counter in the target can grow past the evidence again.
  if (!now.loss.empty() || (!now.evidence.empty() && now.evidence != earlier.evidence))
    TRY(checkpoints_.store_finding(part, now));
  return now.loss.empty() ? Status() : lost_target(context_, now.loss);
}

Result<TargetFinding> TargetWatch::inspect_latest(SinkTask& task, const std::string& topic,
                                                  std::string_view earlier) {
  int64_t written_ms = parse_integer(take_until(earlier, ' ')).value_or(0);
  TargetPart part{topic, std::string(take_until(earlier, '\n'))};
  std::pair<size_t, TargetPart> busiest{};
  for (const auto& [written, count] : written_) {
    if (written.topic == topic) busiest = std::max(busiest, std::pair(count, written));
  }
  const bool is_watched = written_ms + kShortestExpiryMs >= context_.wall_ms();
  TargetFinding found;
  if (is_watched) {
    TRY_ASSIGN(found, task.inspect(part, std::string(earlier), part == busiest.second));
    if (!found.loss.empty()) return found;
    if (found.evidence.empty()) found.evidence = earlier;
  }
  if (busiest.first > 0 && (!is_watched || part != busiest.second)) {
    TRY_ASSIGN(TargetFinding next, task.inspect(busiest.second, "", true));
    if (!next.evidence.empty()) {
      found = std::move(next);
      part = busiest.second;
    }
  }
  if (found.evidence.empty()) return found;  // a task that holds its records back has evidence later
  if (busiest.first > 0) written_ms = context_.wall_ms();
  std::erase_if(written_, [&](const auto& entry) { return entry.first.topic == topic; });
  return TargetFinding{fmt::format("{} {}\n{}", written_ms, part.routed, found.evidence)};
}

}  // namespace millrace::connect
