// Carries out one request of an operator that changes a mirror. It only begins a promotion or a failover; the agent ends them.
#pragma once

#include "broker/mirror/mirror_part.h"
#include "wire/mirror_action.h"

namespace millrace::broker {

class MirrorCommand : public MirrorPart {
 public:
  MirrorCommand(LoopState& state, wire::MirrorRequest request)
      : MirrorPart(state), request_(std::move(request)), source_(state) {}

  /// `done` must not destroy this object.
  void run(const Done& done);

 private:
  MirrorAction action() const { return static_cast<MirrorAction>(request_.action); }
  bool creates() const {
    return action() == MirrorAction::create || action() == MirrorAction::try_create ||
           action() == MirrorAction::reverse;
  }
  bool asks_to_copy() const { return request_.copies_acls || request_.copies_settings; }
  bool is_format_new() const { return image().format_level() >= meta::kFormatTimelines; }
  Result<control::ChangeMirror> plan() const;
  Result<meta::Mirror> with_settings(meta::Mirror mirror) const;
  Result<control::ChangeMirror> plan_phases(meta::Mirror mirror) const;
  void try_source(const control::ChangeMirror& planned, const Done& done);
  void ask_for_mirrors(const control::ChangeMirror& planned, const Done& done);
  Status avoid_circles(meta::Mirror& mirror, const SourceMirrors& of_source) const;
  Result<control::ChangeMirror> plan_reversal(control::ChangeMirror planned,
                                              const SourceMirrors& of_source) const;
  void submit(control::ChangeMirror planned, const Done& done);

  const wire::MirrorRequest request_;
  MirrorSource source_;
  int attempts_ = 0;
  bool has_succeeded_ = false;
};

}  // namespace millrace::broker
