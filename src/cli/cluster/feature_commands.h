// `millrace cluster features` and `millrace cluster finalize` (docs/operating/upgrades.md).
#pragma once

#include "cli/context.h"

namespace millrace::cli {

struct ClusterFeatures {};
struct ClusterFinalize {
  bool dry_run = false;
  bool yes = false;
};

/// Shows the level of each feature (KIP-584), the highest supported level, and the brokers that lack it.
Status execute(const ClusterFeatures& options, const CommandContext& context);
/// Raises millrace.version to the highest level of this release.
Status execute(const ClusterFinalize& options, const CommandContext& context);

}  // namespace millrace::cli
