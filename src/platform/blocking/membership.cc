#include "platform/blocking/membership.h"

namespace millrace::blocking {

BlockingMembership::BlockingMembership(Session& session, client::MembershipOptions options,
                                       client::GroupProtocol protocol)
    : session_(session),
      client_(session.new_client()),
      membership_(std::make_unique<client::Membership>(*client_, std::move(options), std::move(protocol))) {
  session_.on_loop([this] { membership_->start(); });
}

BlockingMembership::~BlockingMembership() {
  const auto leave = [this](client::Done<void> done) { membership_->leave([done] { done({}); }); };
  (void)session_.wait<void>(leave, false);  // cannot fail
  session_.on_loop([this] {
    membership_.reset();
    client_.reset();
  });
}

void BlockingMembership::rejoin() {
  session_.on_loop([this] { membership_->rejoin(); });
}

}  // namespace millrace::blocking
