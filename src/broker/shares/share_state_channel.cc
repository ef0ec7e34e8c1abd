#include "broker/shares/share_state_channel.h"

#include "broker/groups/coordinators.h"
#include "broker/request/broker_requests.h"
#include "broker/request/handler_context.h"
#include "broker/request/loop_state.h"
#include "share/state_messages.h"

namespace millrace::broker {
namespace {

using AskedStates = std::vector<ShareStateChannel::Asked>;

// The response has the partitions in the order of the request.
template <class Request>
void send_states(LoopState& state, BrokerId to, AskedStates list) {
  Request message;
  message.group_id = list.front().request.key.group;
  for (const ShareStateChannel::Asked& a : list) {
    const share::TopicIdPartition& at = a.request.key.at;
    if (message.topics.empty() || message.topics.back().topic_id != at.topic_id)
      message.topics.emplace_back().topic_id = at.topic_id;
    auto& p = message.topics.back().partitions.emplace_back();
    p.partition = at.partition;
    share::to_wire(a.request, p);
  }
  requests_of(state).send(to, Request::kMaxVersion, message, ShareStateChannel::kTimeoutMs,
                          [asked = std::move(list)](Result<typename Request::Response> response) {
                            std::vector<share::StateReply> replies;
                            if (response) {
                              for (const auto& t : response->results) {
                                for (const auto& p : t.partitions)
                                  share::from_wire(p, replies.emplace_back());
                              }
                            }
                            if (replies.size() != asked.size())
                              replies.assign(asked.size(), {ErrorCode::coordinator_not_available});
                            for (size_t i = 0; i < asked.size(); ++i) asked[i].done(std::move(replies[i]));
                          });
}

}  // namespace

ShareStateChannel& ShareStateChannel::of(LoopState& state) {
  if (!state.share_states) state.share_states = std::make_shared<ShareStateChannel>(state);
  return *state.share_states;
}

void ShareStateChannel::ask(share::StateRequest request, ShareStateDone done) {
  const Result<BrokerId> to = find_coordinator(state_, CoordinatorType::share, request.key.text());
  if (!to) return state_.loop->post([done, code = to.code()] { done({code}); });
  if (*to == state_.broker.config().node_id)
    return ask_local_share_coordinator(state_, std::move(request), std::move(done));
  if (queued_.empty()) {
    state_.loop->post([weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->flush();
    });
  }
  AskedStates& list = queued_[{*to, request.operation, request.key.group}];
  list.push_back({std::move(request), std::move(done)});
}

void ShareStateChannel::ask_all(std::vector<share::StateRequest> requests,
                                std::function<void(std::vector<share::StateReply>)> done) {
  if (requests.empty()) return state_.loop->post([done] { done({}); });
  struct All {
    std::vector<share::StateReply> replies;
    size_t left;
    std::function<void(std::vector<share::StateReply>)> then;
  };
  const auto all = std::make_shared<All>(
      All{std::vector<share::StateReply>(requests.size()), requests.size(), std::move(done)});
  for (size_t i = 0; i < requests.size(); ++i) {
    ask(std::move(requests[i]), [all, i](share::StateReply reply) {
      all->replies[i] = std::move(reply);
      if (--all->left == 0) all->then(std::move(all->replies));
    });
  }
}

void ShareStateChannel::flush() {
  for (auto& [key, list] : std::exchange(queued_, {})) {
    const BrokerId to = std::get<BrokerId>(key);
    switch (std::get<share::StateOperation>(key)) {
      case share::StateOperation::initialize:
        send_states<wire::InitializeShareGroupStateRequest>(state_, to, std::move(list));
        break;
      case share::StateOperation::read:
        send_states<wire::ReadShareGroupStateRequest>(state_, to, std::move(list));
        break;
      case share::StateOperation::write:
        send_states<wire::WriteShareGroupStateRequest>(state_, to, std::move(list));
        break;
      case share::StateOperation::remove:
        send_states<wire::DeleteShareGroupStateRequest>(state_, to, std::move(list));
        break;
      case share::StateOperation::summarize:
        send_states<wire::ReadShareGroupStateSummaryRequest>(state_, to, std::move(list));
        break;
    }
  }
}

}  // namespace millrace::broker
