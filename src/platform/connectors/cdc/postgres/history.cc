#include "platform/connectors/cdc/postgres/history.h"

#include <fmt/format.h>

#include "base/strings/text.h"

namespace millrace::connectors::cdc::postgres {
namespace {

/// Where the history leaves `timeline`, or 0 if it has no such ancestor. A line is "TIMELINE\tLSN\tREASON".
Lsn end_of_timeline(std::string_view history, int64_t timeline) {
  while (!history.empty()) {
    std::string_view line = take_until(history, '\n');
    if (parse_integer(trim(take_until(line, '\t'))) == timeline) return parse_lsn(take_until(line, '\t'));
  }
  return 0;
}

}  // namespace

Error changes_are_gone(std::string_view why) {
  return Error(ErrorCode::offset_out_of_range,
               fmt::format("{}, so the changes after the stored offset cannot be read. Stop the connector "
                           "and delete its offsets for a new snapshot, or set snapshot.mode=when_needed",
                           why));
}

Result<Position> move_to_server(Position stored, const ServerIdentity& server,
                                std::string_view timeline_history) {
  const ServerIdentity earlier = std::exchange(stored.server, server);
  if (!earlier.system_id.empty() && earlier.system_id != server.system_id)
    return changes_are_gone(
        fmt::format("the offset belongs to another server: its system identifier is {}, and this one's is {}",
                    earlier.system_id, server.system_id));
  if (earlier.timeline == 0 || earlier.timeline == server.timeline) return stored;
  const Lsn end = end_of_timeline(timeline_history, earlier.timeline);
  if (end == 0)
    return changes_are_gone(fmt::format(
        "the server has a different history: its timeline {} does not descend from the offset's timeline {}",
        server.timeline, earlier.timeline));
  const Lsn needed = stored.mark.xid != 0 ? stored.mark.lsn + 1 : stored.mark.lsn;
  if (needed > end)
    return changes_are_gone(fmt::format(
        "the server has a different history: a failover or a recovery has ended timeline {} at {}, and the "
        "connector has read changes up to {}",
        earlier.timeline, lsn_text(end), lsn_text(stored.mark.lsn)));
  // The part of the old timeline that the server lacks had no change for this connector.
  stored.complete = std::min(stored.complete, end);
  return stored;
}

HistoryCheck::HistoryCheck(const Position& position, Lsn confirmed)
    : mark_(position.mark),
      complete_(position.complete),
      start_(std::min(std::max(mark_.lsn, confirmed), complete_)),
      state_(mark_.xid != 0 && mark_.lsn >= confirmed ? State::before_mark
             : start_ < complete_                     ? State::after_mark
                                                      : State::passed) {}

Error HistoryCheck::mismatch(std::string_view what) const {
  return changes_are_gone(
      fmt::format("the server has a different history, as after a restore or a failover: its WAL {}", what));
}

Result<bool> HistoryCheck::is_repeat(const Message& message) {
  using enum Message::Kind;
  if (state_ == State::in_mark) {
    if (message.kind == commit) state_ = message.lsn < complete_ ? State::after_mark : State::passed;
    return message.kind != keepalive;
  }
  if (message.kind != begin && message.kind != keepalive)
    return message.kind == logical && message.lsn <= complete_;

  if (state_ == State::after_mark) {
    if (message.lsn >= complete_)
      state_ = State::passed;
    else if (message.kind == begin)
      return mismatch(
          fmt::format("has transaction {} at {}, which the connector has never seen, before the offset {}",
                      message.xid, lsn_text(message.lsn), lsn_text(complete_)));
    return false;
  }
  if (message.kind == keepalive && message.lsn <= mark_.lsn) return false;
  if (message.kind == keepalive || Position::Mark{message.lsn, message.xid, message.unix_micros} != mark_)
    return mismatch(fmt::format("lacks transaction {} at {}, which the connector has read", mark_.xid,
                                lsn_text(mark_.lsn)));
  // A transaction at or after the position was emitted only in part, and the stream continues inside it.
  state_ = mark_.lsn < complete_ ? State::in_mark : State::passed;
  return state_ == State::in_mark;
}

}  // namespace millrace::connectors::cdc::postgres
