#include "sim/cluster/node_lines.h"

#include <fmt/format.h>

#include <charconv>

namespace millrace::sim {

namespace {

struct Mark {
  std::string_view part;
  size_t state;
};

constexpr Mark kMarks[] = {
    {"sent no heartbeat in time and was fenced", rare("fenced-for-silence")},
    {"refuses connections and was fenced", rare("fenced-as-refusing")},
    {"the controller has not answered within the session timeout", rare("session-over")},
    {"the controller did not confirm the controlled shutdown", rare("left-unheard")},
    {"bytes of an incomplete entry truncated", rare("quorum-torn-entry")},
    {", to match the leader of epoch ", rare("follower-cut")},
    {"; it is rebuilt from the leader", rare("replica-rebuilt")},
    {": FENCED_LEADER_EPOCH", rare("fetch-fenced-epoch")},
    {": UNKNOWN_LEADER_EPOCH", rare("fetch-unknown-epoch")},
    {": NOT_LEADER_OR_FOLLOWER", rare("fetch-other-leader")},
    {" bytes truncated at offset ", rare("torn-tail-cut")},
    {"restored from the journal", rare("journal-put-back")},
    {"sync failed, nothing more is written", rare("sync-failed")},
    {"the follower replica is damaged", rare("damaged-follower")},
    {"the leader replica is damaged", rare("damaged-leader")},
    {"the metadata log is missing; it is fetched from the other nodes", rare("metadata-lost")},
    {"does not match the batches and was rebuilt", rare("epochs-rebuilt")},
    {"the quorum knows node", rare("empty-disk")},
    {" was removed after its session timeout", rare("member-silent")},
    {" did not rejoin in time and was removed", rare("member-not-rejoined")},
    {"; the coordinator is loaded again", rare("coordinator-reloaded")},
};

// These report states that may be over before the next periodic check.
constexpr std::string_view kShortLived[] = {": truncated to ", "), log starts at ", ": proposes an ISR "};

/// The number after `word`; -1: there is none.
int64_t number_after(std::string_view message, std::string_view word) {
  const size_t at = message.find(word);
  int64_t number = -1;
  if (at != std::string_view::npos)
    std::from_chars(message.data() + at + word.size(), message.data() + message.size(), number);
  return number;
}

/// How many epochs the end of the follower's log was behind its leader when it was truncated.
int64_t epochs_behind(std::string_view message) {
  return number_after(message, ", to match the leader of epoch ") - number_after(message, ", in epoch ");
}

}  // namespace

void NodeLines::write(TraceLevel, std::string_view component, std::string_view message) {
  if (told_) world_.say(fmt::format("  {} {}: {}", node_, component, message));
  for (const std::string_view part : kShortLived)
    if (message.contains(part)) world_.look_now = true;
  if (message.starts_with("group group was empty and unused") ||
      message.starts_with("group epochs was empty and unused"))
    world_.group_expired = true;
  for (const Mark& mark : kMarks) {
    if (!message.contains(mark.part)) continue;
    world_.meet(mark.state);
    if (mark.state == rare("follower-cut") && epochs_behind(message) > 1)
      world_.meet(rare("follower-cut-epochs"));
  }
}

}  // namespace millrace::sim
