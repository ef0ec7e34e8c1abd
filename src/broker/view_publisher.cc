#include "broker/view_publisher.h"

#include <utility>

#include "broker/append_queue.h"
#include "broker/handler_context.h"
#include "broker/shard.h"

namespace millrace::broker {

ViewPublisher::ViewPublisher(std::function<void()> on_published) : on_published_(std::move(on_published)) {
  auto first = std::make_shared<View>();
  first->image = std::make_shared<meta::Image>();
  view_ = first;
}

ViewPublisher::~ViewPublisher() = default;

Shard& ViewPublisher::add_loop(io::Loop& loop, HandlerContext& context) {
  shards_.push_back(std::unique_ptr<Shard>(
      new Shard{context, shards_.size(), &loop, view_, {}, {}, context.environment().trace.named("broker")}));
  shards_.back()->appends = std::make_shared<AppendQueue>(loop);
  return *shards_.back();
}

void ViewPublisher::publish(std::shared_ptr<const View> view) {
  view_ = view;
  for (const std::unique_ptr<Shard>& shard : shards_) {
    shard->loop->post([s = shard.get(), view] { s->show(view); });
  }
  on_published_();
}

}  // namespace millrace::broker
