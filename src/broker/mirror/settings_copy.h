// Gives the local cluster the quotas, the settings of groups, the subscriptions and the defaults of a mirror's source.
#pragma once

#include "broker/mirror/mirror_part.h"

namespace millrace::broker {

class SettingsCopy : public MirrorPart {
 public:
  SettingsCopy(LoopState& state, std::string name, MirrorSource& source)
      : MirrorPart(state), name_(std::move(name)), source_(source) {}

  /// One pass, after the source has been refreshed. It succeeds only if nothing is left to copy.
  void run(const meta::MirrorRef& mirror, const SourceMirrors& of_source, const Done& done);
  /// What the last pass has left out.
  const std::vector<std::string>& notes() const { return notes_; }

 private:
  void apply(meta::Mirror wanted, const meta::Mirror& before, const Done& done);

  const std::string name_;
  MirrorSource& source_;
  std::vector<std::string> notes_;
};

}  // namespace millrace::broker
