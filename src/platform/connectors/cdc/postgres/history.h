// Whether a server still has the history that a stored position belongs to. Pure.
//
// An LSN alone does not say so: a restored or promoted server writes other records at the same LSNs. The system
// identifier shows another cluster, and the timeline shows a promotion or a point-in-time recovery. A plain copy of the
// data directory keeps both. But its slot is as old as the copy, so the server can send the part of the log between the
// slot and the position again, and that part must be what the connector has seen.
#pragma once

#include "platform/connectors/cdc/postgres/position.h"

namespace millrace::connectors::cdc::postgres {

/// The error offset_out_of_range, with the remedy.
Error changes_are_gone(std::string_view why);

/// Returns `stored` as a position on `server`. `timeline_history` is the answer to TIMELINE_HISTORY for the server's
/// timeline; it is read only if the timelines differ. Error: changes_are_gone().
Result<Position> move_to_server(Position stored, const ServerIdentity& server,
                                std::string_view timeline_history);

/// Follows the first messages of a stream that starts before the position, and compares them with the position's mark.
class HistoryCheck {
 public:
  /// `confirmed` is where the slot is. The connector has confirmed that position to this server, so the history
  /// before it is the right one.
  HistoryCheck(const Position& position, Lsn confirmed);

  /// Where the stream must start.
  Lsn start() const { return start_; }
  bool has_passed() const { return state_ == State::passed; }
  /// Call it for each message until has_passed(). True if the message lies before the position and must give no event.
  /// Error: changes_are_gone().
  Result<bool> is_repeat(const Message& message);

 private:
  enum class State : uint8_t { before_mark, in_mark, after_mark, passed };

  Error mismatch(std::string_view what) const;

  Position::Mark mark_;
  Lsn complete_;
  Lsn start_;
  State state_;
};

}  // namespace millrace::connectors::cdc::postgres
