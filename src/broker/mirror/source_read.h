// Reads a mirror's source for `millrace mirror verify` and `promote`, which so need no login of their own there.
#pragma once

#include "broker/mirror/mirror_part.h"

namespace millrace::broker {

class SourceRead : public MirrorPart {
 public:
  explicit SourceRead(LoopState& state) : MirrorPart(state), source_(state) {}

  /// Answers MirrorAction::read_source. After a success, the object can be used for the next request about the same mirror.
  void run(const wire::MirrorRequest& request, const std::function<void(Result<wire::MirrorResponse>)>& done);

 private:
  MirrorSource source_;
  bool is_open_ = false;
};

}  // namespace millrace::broker
