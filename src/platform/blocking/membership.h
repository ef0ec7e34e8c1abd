// A client::Membership with its own connections, owned by a thread other than the loop's.
#pragma once

#include "client/membership.h"
#include "platform/blocking/session.h"

namespace millrace::blocking {

class BlockingMembership {
 public:
  /// Starts to join. The functions of `protocol` run on the session's loop, so they must make no blocking call.
  BlockingMembership(Session& session, client::MembershipOptions options, client::GroupProtocol protocol);
  /// Leaves the group, which takes at most 3 s. No function of the protocol runs afterwards.
  ~BlockingMembership();

  /// See client::Membership::rejoin().
  void rejoin();

 private:
  Session& session_;
  std::unique_ptr<client::Client> client_;
  std::unique_ptr<client::Membership> membership_;
};

}  // namespace millrace::blocking
