// `millrace mirror`: copies of another cluster's topics that keep their offsets.
#pragma once

#include "cli/context.h"
#include "cli/exit_codes.h"
#include "client/admin/mirrors.h"

namespace millrace::cli {

/// All verbs that are requests to the brokers.
struct MirrorVerb {
  MirrorAction action = MirrorAction::status;
  wire::MirrorRequest request{};
  bool yes = false;
  bool no_wait = false;
};
/// These two connect to the source themselves.
struct MirrorCheck {
  ConnectionOptions source;
  std::string topics = ".*";
  int64_t bytes_per_second = 100'000'000;
};
struct MirrorVerify {
  ConnectionOptions source;
  wire::MirrorRequest request;
};

/// Reads the id of the source cluster. Its errors name the options for the source, and not those for this cluster.
Result<std::string> source_cluster_id(client::Session& source);

Result<ExitCode> execute(const MirrorVerb& options, const CommandContext& context);
Status execute(const MirrorCheck& options, const CommandContext& context);
Status execute(const MirrorVerify& options, const CommandContext& context);

}  // namespace millrace::cli
