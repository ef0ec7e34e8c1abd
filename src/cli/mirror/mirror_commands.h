// `millrace mirror`: copies of another cluster's topics that keep their offsets.
#pragma once

#include "cli/context.h"
#include "cli/exit_codes.h"
#include "client/admin/mirrors/mirror_comparison.h"

namespace millrace::cli {

/// All verbs that are requests to the brokers.
struct MirrorVerb {
  MirrorAction action = MirrorAction::status;
  wire::MirrorRequest request{};
  bool yes = false;
  bool no_wait = false;
  bool no_verify = false;
  bool ignores_users = false;
};
struct MirrorCheck {
  ConnectionOptions source;
  wire::MirrorRequest request;  ///< of the `create` that is to follow
  int64_t bytes_per_second = 100'000'000;
};
struct MirrorVerify {
  ConnectionOptions source;  ///< if it is empty, the brokers read the source
  wire::MirrorRequest request;
};

/// Reads the id of the source cluster. Its errors name the options for the source, and not those for this cluster.
Result<std::string> source_cluster_id(client::Session& source);

/// A client::ComparisonProgress for the terminal.
bool show_comparison(const client::TopicPartition& where);

Result<ExitCode> execute(const MirrorVerb& options, const CommandContext& context);
Status execute(const MirrorCheck& options, const CommandContext& context);
Status execute(const MirrorVerify& options, const CommandContext& context);

}  // namespace millrace::cli
