// Takes requests from one data loop to the share coordinators. A coordinator of this broker gets them
// directly. Requests of one tick for the same broker, group and operation travel in one Kafka request.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <tuple>
#include <vector>

#include "broker/shares/share_coordinators.h"

namespace millrace::broker {

class ShareStateChannel final : public std::enable_shared_from_this<ShareStateChannel> {
 public:
  /// How long the answer of another broker is awaited.
  static constexpr int64_t kTimeoutMs = 5'000;

  struct Asked {
    share::StateRequest request;
    ShareStateDone done;
  };

  /// The loop's channel, which is created at the first call.
  static ShareStateChannel& of(LoopState& state);
  explicit ShareStateChannel(LoopState& state) : state_(state) {}

  /// Sends `request` once. `done` is called later, on this loop. After an error that is not one of the
  /// coordinator's own (see StateReply), the request may or may not have taken effect.
  void ask(share::StateRequest request, ShareStateDone done);
  /// Like ask() for each request. `done` gets the replies in the same order.
  void ask_all(std::vector<share::StateRequest> requests,
               std::function<void(std::vector<share::StateReply>)> done);

 private:
  void flush();

  LoopState& state_;
  std::map<std::tuple<BrokerId, share::StateOperation, std::string>, std::vector<Asked>> queued_;
};

}  // namespace millrace::broker
