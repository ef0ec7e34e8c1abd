// This broker's part in the consistent cuts that any broker makes (cut_run.h). Each request is answered at once, because it shares
// its connection with the metadata log. Runs on the control loop.
#pragma once

#include <atomic>

#include "broker/tiering/uploads.h"

namespace millrace::broker {

class CutParticipant {
 public:
  /// The longest time for which one cut delays the commits of transactions.
  static constexpr int64_t kHoldMs = 1'000;

  CutParticipant(const BrokerEnvironment& env, const ViewPublisher& views, Uploads& uploads)
      : env_(env), views_(views), uploads_(uploads) {}

  tier::CutMessage on_request(const tier::CutMessage& request);
  /// From any thread.
  bool holds_commits() const;

 private:
  struct Hold {
    int64_t until_ms = 0;
    std::set<Uuid> topics{};
    tier::CutPositions finished{};  // the coordinators that have no markers left to write to these
    std::map<meta::TierKey, std::string> missing{};  // one marker for each of the others
  };

  const Hold& hold(const tier::CutMessage& request);
  tier::Task<> await_markers(uint64_t id, meta::TierKey key);
  void update_holds();

  const BrokerEnvironment& env_;
  const ViewPublisher& views_;
  Uploads& uploads_;
  std::map<uint64_t, Hold> holds_;
  std::atomic<int64_t> held_until_ms_{0};  // 0 without holds
};

}  // namespace millrace::broker
