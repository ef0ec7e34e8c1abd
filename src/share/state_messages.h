// Converts between StateRequest or StateReply and one partition of Kafka's five state requests or their
// responses. Each of these messages has a subset of the same fields.
#pragma once

#include "share/state_request.h"
#include "wire/messages/delete_share_group_state.h"
#include "wire/messages/initialize_share_group_state.h"
#include "wire/messages/read_share_group_state.h"
#include "wire/messages/read_share_group_state_summary.h"
#include "wire/messages/write_share_group_state.h"

namespace millrace::share {

/// `Own` is StateRequest or StateReply.
template <class Own, class Partition>
void to_wire(const Own& own, Partition& p) {
  if constexpr (requires { p.error_code; }) p.error_code = static_cast<int16_t>(wire_code(own.error));
  if constexpr (requires { p.state_epoch; }) p.state_epoch = own.state_epoch;
  if constexpr (requires { p.leader_epoch; }) p.leader_epoch = own.leader_epoch.v;
  if constexpr (requires { p.start_offset; }) p.start_offset = own.state.start.v;
  if constexpr (requires { p.state_batches; }) put_state(own.state, p);
  if constexpr (requires { p.delivery_complete_count = own.complete_count; })
    p.delivery_complete_count = own.complete_count;
  if constexpr (requires { p.waiting_count = own.waiting_count; }) {
    p.waiting_count = own.waiting_count;
    p.passed_count = own.passed_count;
  }
}

template <class Partition, class Own>
void from_wire(const Partition& p, Own& own) {
  if constexpr (requires { p.error_code; }) own.error = static_cast<ErrorCode>(p.error_code);
  if constexpr (requires { p.state_epoch; }) own.state_epoch = p.state_epoch;
  if constexpr (requires { p.leader_epoch; }) own.leader_epoch = LeaderEpoch(p.leader_epoch);
  if constexpr (requires { p.start_offset; }) own.state.start = Offset(p.start_offset);
  if constexpr (requires { p.state_batches; }) own.state = state_of(p);
  if constexpr (requires { own.complete_count = p.delivery_complete_count; })
    own.complete_count = p.delivery_complete_count;
  if constexpr (requires { own.waiting_count = p.waiting_count; }) {
    own.waiting_count = p.waiting_count;
    own.passed_count = p.passed_count;
  }
}

}  // namespace millrace::share
