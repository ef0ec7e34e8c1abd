// A schema that a request proposes for a subject, and the search for it among the subject's versions.
#pragma once

#include <nlohmann/json.hpp>  // layers: allow heavy: only two files include this header

#include "platform/registry/call.h"
#include "platform/serde/cpu_budget.h"
#include "platform/serde/tags.h"

namespace millrace::registry {

/// In one request.
inline constexpr size_t kTagsMax = 1000;

struct Proposal {
  std::string subject;
  serde::Json config;
  bool importing = false;
  bool normalize = false;
  int32_t id = 0;       ///< 0: the registry chooses
  int32_t version = 0;  ///< 0: the registry chooses; kLatestVersion: also if an older version has this schema
  SchemaContent sent;   ///< with canonical text
  SchemaContent content;  ///< `sent` with the inherited metadata and rules
  serde::ParsedSchemaPtr parsed;
  std::optional<serde::CpuBudget> budget;

  Checked<> check_budget() const;
};

Refusal invalid_schema(std::string_view why);

/// The members of a request that has a schema. The text can be empty.
Checked<SchemaContent> requested_content(const serde::Json& body);
/// A canonical rule set that follows the rules for new ones. `rule_set` can be null.
Checked<std::string> requested_rule_set(const serde::Json* rule_set);
/// The changes that the lists with these two names in `body` ask for.
Checked<std::vector<serde::TagChange>> requested_tags(const serde::Json& body, std::string_view to_add,
                                                      std::string_view to_remove);

/// Parses `sent`, after it has changed its tags. An empty text means the latest schema of the subject.
Checked<Proposal> make_proposal(const RegistryCall& call, const std::string& subject, SchemaContent sent,
                                std::span<const serde::TagChange> tags = {});

struct Search {
  std::function<bool(const Version&)> eligible;
  /// Also finds a schema that is stored in another spelling, for which a registration makes a new version.
  bool tolerant = false;
};
/// The newest of the subject's versions that has the proposed schema with the metadata and rules of `wanted`.
/// Null if there is none.
Checked<const Version*> find_proposed(const Store& store, const Proposal& p, const SchemaContent& wanted,
                                      const Search& search);

}  // namespace millrace::registry
