// Reads a mirror's source for `millrace mirror verify` and `promote`, which so need no login of their own there.
#pragma once

#include "broker/mirror/mirror_part.h"

namespace millrace::broker {

class SourceRead : public MirrorPart {
 public:
  explicit SourceRead(LoopState& state) : MirrorPart(state), source_(state) {}

  using Answer = std::function<void(Result<wire::MirrorResponse>)>;

  /// Answers MirrorAction::read_source and compare_users. After a success, the object can be used for the next request about
  /// the same mirror.
  void run(const wire::MirrorRequest& request, const Answer& done);

 private:
  void compare_users(const Answer& done);
  /// Empty if there is none that matters.
  std::string difference_of_users(const std::set<std::string>& of_source) const;

  MirrorSource source_;
  bool is_open_ = false;
};

}  // namespace millrace::broker
