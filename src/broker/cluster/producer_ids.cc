#include "broker/cluster/producer_ids.h"

#include <utility>

#include "broker/cluster/controller_channel.h"

namespace millrace::broker {

void ProducerIds::next(std::function<void(Result<ProducerId>)> done) {
  if (next_id_ < ids_end_) {
    const ProducerId id = next_id_;
    ++next_id_;
    done(id);
    return;
  }
  id_waiters_.push_back(std::move(done));
  if (id_waiters_.size() > 1) return;  // a block of ids is requested already
  const auto on_block = [this](Result<control::AllocateProducerIdsReply> r) {
    std::vector<std::function<void(Result<ProducerId>)>> waiters = std::exchange(id_waiters_, {});
    if (r.ok() && r->outcome.ok()) {
      next_id_ = r->first;
      ids_end_ = r->first + r->count;
    }
    for (auto& w : waiters) {
      if (!r.ok() || !r->outcome.ok()) {
        // Not coordinator_not_available: clients would look for a coordinator, and a producer has none.
        w(Error(ErrorCode::coordinator_load_in_progress, "no producer ids are available now"));
      } else if (next_id_ < ids_end_) {
        w(next_id_);
        ++next_id_;
      } else {
        w(Error(ErrorCode::coordinator_load_in_progress, "ask again"));
      }
    }
  };
  controller_.ask(control::AllocateProducerIds{self_, broker_epoch_}, on_block);
}

}  // namespace millrace::broker
