#include "broker/request/view_publisher.h"

#include <utility>

#include "broker/produce/append_queue.h"
#include "broker/request/handler_context.h"
#include "broker/request/loop_state.h"

namespace millrace::broker {

ViewPublisher::ViewPublisher(std::function<void()> on_published) : on_published_(std::move(on_published)) {
  auto first = std::make_shared<View>();
  first->image = std::make_shared<meta::Image>();
  view_ = first;
}

ViewPublisher::~ViewPublisher() = default;

LoopState& ViewPublisher::add_loop(io::Loop& loop, HandlerContext& context) {
  loop_states_.push_back(std::unique_ptr<LoopState>(new LoopState{
      context, loop_states_.size(), &loop, view_, {}, {}, context.environment().trace.named("broker")}));
  loop_states_.back()->appends = std::make_shared<AppendQueue>(loop);
  loop_states_.back()->checks_acls = context.config().authorizer.enabled;
  return *loop_states_.back();
}

void ViewPublisher::publish(std::shared_ptr<const View> view) {
  ++version_;
  view_ = view;
  for (const std::unique_ptr<LoopState>& state : loop_states_) {
    state->loop->post([s = state.get(), view] { s->show(view); });
  }
  on_published_();
}

}  // namespace millrace::broker
