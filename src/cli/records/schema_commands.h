// `millrace schema`: the subjects of a schema registry, Millrace's or another. See docs/guides/schema-registry.md.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cli/context.h"
#include "platform/serde/parsed_schema.h"

namespace millrace::cli {

struct SchemaCommand {
  enum class Verb : uint8_t { list, get, add, check, remove, config, mode, restore, accept_loss };

  Verb verb = Verb::list;
  std::string subject;  // config, mode: empty for the whole registry
  int32_t version = 0;  // 0: the latest (get), all (remove), those that the level covers (check)
  int32_t id = 0;       // get: instead of the subject; accept_loss: the highest that may be in use
  bool deleted = false;
  // add, check; restore has only an optional file
  std::string file;
  std::optional<serde::Format> format;
  std::vector<std::string> references;  // NAME=SUBJECT[@VERSION]
  bool normalize = false;
  // remove
  bool permanent = false;
  bool yes = false;
  // config, mode
  std::string set;
  bool unset = false;
  bool force = false;
};

/// `check` fails with policy_violation if the registry would refuse the schema as incompatible.
Status execute(const SchemaCommand& options, const CommandContext& context);

}  // namespace millrace::cli
