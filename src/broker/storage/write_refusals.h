// The topics that refuse writes on this broker, and why: fewer replicas are in sync than acks=all needs, or a
// data directory is nearly full. Clients repeat such writes until they time out, and report only the timeout.
// So the broker logs a line when a topic begins to refuse writes and when it accepts them again, and /health
// names the topics. Runs on the control loop.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/monitoring/trace.h"
#include "broker/request/view.h"

namespace millrace::broker {

class WriteRefusals {
 public:
  WriteRefusals(BrokerId self, Trace trace) : self_(self), trace_(std::move(trace)) {}

  /// Sets the data directories that are nearly full (log.dirs.free.bytes.min). Returns true if the set has
  /// changed; the caller must then call look_at_all().
  bool note_full(std::set<std::string> directories);
  /// Checks these topics in `view`; deleted topics are dropped.
  void look(const View& view, const std::vector<Uuid>& topics);
  void look_at_all(const View& view);

  /// One sentence for each topic, at most kNamedMax of them; empty if all writes are accepted.
  std::string text() const;

  static constexpr size_t kNamedMax = 20;

 private:
  struct Refusal {
    std::string topic;
    size_t too_few = 0;  // partitions led here that refuse acks=all
    size_t in_sync = 0;  // the smallest ISR size among those partitions
    size_t needed = 0;
    size_t without_room = 0;  // partitions led here in a full directory
    std::string text() const;
  };
  Refusal refusal_of(const View& view, const meta::Topic& topic) const;

  const BrokerId self_;
  const Trace trace_;
  std::set<std::string> full_;
  std::map<Uuid, Refusal> refusing_;
};

}  // namespace millrace::broker
