// Holds the newest View (an immutable snapshot of the metadata and of this broker's partitions), and posts
// each new one to the data loops. Owns the state of those loops. Runs on the control loop.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "broker/request/view.h"
#include "io/loop.h"

namespace millrace::broker {

class HandlerContext;
struct LoopState;

class ViewPublisher {
 public:
  /// The first view has an empty image. `on_published` is called at the end of each publish().
  explicit ViewPublisher(std::function<void()> on_published);
  ~ViewPublisher();

  /// Creates the state of the next data loop. Call it before the broker starts.
  LoopState& add_loop(io::Loop& loop, HandlerContext& context);
  /// May be called from any thread, but only the loop `loop_index` may use the returned state.
  LoopState& loop_state(size_t loop_index) const { return *loop_states_[loop_index]; }

  /// Both references are valid until the next publish().
  const View& newest() const { return *view_; }
  const meta::Image& image() const { return *view_->image; }
  /// Grows with each new view, also if that has the same metadata.
  uint64_t version() const { return version_; }
  void publish(std::shared_ptr<const View> view);

 private:
  const std::function<void()> on_published_;
  std::vector<std::unique_ptr<LoopState>> loop_states_;
  std::shared_ptr<const View> view_;
  uint64_t version_ = 0;
};

}  // namespace millrace::broker
