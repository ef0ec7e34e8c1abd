// `millrace apply` and `millrace export`: the topics, ACLs, quotas, schemas and connectors of a cluster as one file, the
// manifest (docs/guides/apply.md).
#pragma once

#include "cli/context.h"

namespace millrace::cli {

struct ApplyManifest {
  std::string file;
  bool dry_run = false;
  std::vector<std::string> prune;  // names of sections, or topic-configs
  bool deletes_records = false;
};
struct ExportManifest {
  std::vector<std::string> only;  // names of sections; empty: all that the cluster is known to have
  bool with_secrets = false;
};

Status execute(const ApplyManifest& options, const CommandContext& context);
Status execute(const ExportManifest& options, const CommandContext& context);

}  // namespace millrace::cli
