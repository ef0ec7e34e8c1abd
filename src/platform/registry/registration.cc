// The endpoints that take a schema: registration, lookup and the compatibility test.
#include <fmt/format.h>

#include "base/strings/text.h"
#include "platform/registry/client/contract.h"
#include "platform/registry/compatibility.h"
#include "platform/registry/endpoints.h"
#include "platform/registry/proposal.h"
#include "platform/serde/protobuf/protobuf.h"

namespace millrace::registry {
namespace {

constexpr size_t kContextsMax = 1000;
constexpr size_t kSubjectVersionsMax = 10'000;

bool is_set(const Proposal& p, std::string_view member, bool otherwise) {
  return serde::boolean_member(p.config, member).value_or(otherwise);
}

/// The number of members with tags in `json`. Clients ignore a malformed one, and leave its field unprotected.
Checked<size_t> count_tags(const serde::Json& json) {
  size_t count = 0;
  if (const serde::Json* tags = serde::find_member(json, serde::kTagsMember);
      tags != nullptr && !tags->is_object()) {
    if (!tags->is_array() || serde::tags_in(tags).size() != tags->size())
      return invalid_schema(R"(confluent:tags must be an array of strings, such as ["PII"])");
    if (!tags->empty()) ++count;
  }
  if (!json.is_structured()) return count;
  for (const serde::Json& part : json) {
    TRY_ASSIGN(const size_t within, count_tags(part));
    count += within;
  }
  return count;
}

Checked<> check_tags(const Proposal& p) {
  if (p.content.format == serde::Format::protobuf || !p.content.text.contains(serde::kTagsMember)) return {};
  const Result<serde::Json> root = serde::parse_json(p.content.text);
  if (!root.ok()) return invalid_schema(root.error().message);
  TRY_ASSIGN(const size_t written, count_tags(*root));
  if (p.content.format == serde::Format::avro && written > p.parsed->tags().size())
    return invalid_schema(
        "confluent:tags tags nothing inside a field's type: put it beside the field's name");
  return {};
}

/// The rules that stored schemas may break.
Checked<> check_new(const RegistryCall& call, const Proposal& p) {
  if (p.importing) return {};
  const bool strict = is_set(p, "validateNewSchemas", call.policy.validates_new_schemas);
  for (const SchemaReference& r : p.content.references) {
    const Version* target = call.store.version(resolve_subject(r.subject, p.subject), r.version);
    if (target == nullptr || (target->deleted && strict))
      return invalid_schema(
          fmt::format("the referenced subject '{}' has no version {}", r.subject, r.version));
  }
  if (const Status valid = p.parsed->check_new(); strict && !valid.ok())
    return invalid_schema(valid.error().message + " (the config validateNewSchemas=false allows it)");
  if (strict) TRY(check_tags(p));
  if (!is_set(p, "validateFields", call.policy.validates_fields)) return {};
  if (p.content.format == serde::Format::protobuf) {
    if (const std::string path = serde::missing_protobuf_import(*p.parsed); !path.empty())
      return invalid_schema(fmt::format("with validateFields the file must import {}", path));
  }
  if (p.content.format != serde::Format::json_schema) return {};
  for (serde::Json root = object_of(p.content.text); const auto& property : root["properties"].items()) {
    if (property.key().starts_with("$$"))
      return invalid_schema(fmt::format("with validateFields the name '{}' cannot start with $$",
                                        bounded_text(property.key())));
  }
  return {};
}

/// The property confluent:reserved lists names that no field may have. A name stays on the list.
std::vector<std::string> reserved_field_conflicts(const Proposal& p, const Version* previous) {
  const auto reserved = [](const SchemaContent& content) {
    const std::string list = property_of(content.metadata, "confluent:reserved").value_or("");
    const std::vector<std::string_view> names = split_list(list);
    return std::set<std::string>(names.begin(), names.end());
  };
  const std::set<std::string> names = reserved(p.content);
  std::vector<std::string> messages;
  for (const std::string& name : previous != nullptr ? reserved(*previous->content) : names) {
    if (!names.contains(name))
      messages.push_back(
          fmt::format("The reserved field {} of the old schema is not reserved in the new one", name));
  }
  for (const std::string& name : names) {
    if (p.parsed->has_top_level_field(name))
      messages.push_back(fmt::format("The new schema has the field {}, which is reserved", name));
  }
  return messages;
}

/// Checks against the version `only`, or if that is null against the subject.
Verdict judge_proposal(const RegistryCall& call, const Proposal& p, const Version* only) {
  const std::optional<std::string> property = serde::string_member(p.config, "compatibilityGroup");
  const std::optional<std::string> group = property_of(p.content.metadata, property.value_or(""));
  std::vector<const Version*> earlier;
  for (const Version& v : call.store.versions(p.subject)) {
    if (v.deleted || (only != nullptr && only != &v)) continue;
    // Versions without the property are a group, too.
    if (!property || group == property_of(v.content->metadata, *property)) earlier.push_back(&v);
  }
  std::ranges::reverse(earlier);
  const Level* level = find_level(serde::text_member(p.config, "compatibilityLevel"));
  if (level == nullptr) return {{"The stored compatibility level is not known"}};
  const bool lenient = upper_case(serde::text_member(p.config, "compatibilityPolicy")) == "LENIENT";
  Verdict verdict =
      check_compatibility(call.store, p.subject, *p.parsed, earlier, *level, lenient, *p.budget);
  const bool fields = is_set(p, "validateFields", call.policy.validates_fields);
  if (fields) {
    const auto conflicts =
        reserved_field_conflicts(p, only != nullptr ? only : call.store.version(p.subject, kLatestVersion));
    verdict.messages.insert(verdict.messages.begin(), conflicts.begin(), conflicts.end());
  }
  if (!verdict.messages.empty())
    verdict.messages.push_back(
        fmt::format("{{validateFields: '{}', compatibility: '{}'}}", fields, level->name));
  return verdict;
}

Checked<> check_admissible(const RegistryCall& call, const Proposal& p) {
  const SubjectName parts = split_subject(p.subject);
  if (parts.name.empty() || parts.context == ".__GLOBAL")
    return Refusal{Code::invalid_subject, fmt::format("The subject '{}' is not valid.", p.subject)};
  TRY(call.check_storable(p.subject));
  TRY(call.check_writable(p.subject));
  if (p.importing != (p.id > 0))
    return Refusal{Code::not_permitted, fmt::format("Subject {} is not in {} mode", p.subject,
                                                    p.importing ? "read-write" : "import")};
  if (const auto& marks = call.store.id_marks().highest;
      !marks.contains(parts.context) && marks.size() >= kContextsMax)
    return Refusal{Code::not_permitted, "There are too many contexts."};
  TRY(check_new(call, p));
  if (p.importing) return {};
  const Verdict verdict = judge_proposal(call, p, nullptr);
  if (verdict.messages.empty()) return p.check_budget();
  return Refusal{
      Code::incompatible_schema,
      fmt::format(
          "Schema being registered is incompatible with an earlier schema for subject \"{}\", details: [{}]",
          p.subject, fmt::join(verdict.messages, ", "))};
}

Checked<int32_t> choose_number(const Store& store, const Proposal& p) {
  const std::span<const Version> versions = store.versions(p.subject);
  const auto& opaque = store.opaque_versions(p.subject);
  if (opaque.contains(p.version))
    return Refusal{Code::not_permitted,
                   fmt::format("Version {} has a schema that this registry cannot read.", p.version)};
  const int32_t last =
      std::max(versions.empty() ? 0 : versions.back().number, opaque.empty() ? 0 : opaque.rbegin()->first);
  if (last == INT32_MAX || versions.size() >= kSubjectVersionsMax)
    return Refusal{Code::not_permitted, "The subject has too many versions."};
  if (p.version <= 0 || p.version == last + 1) return last + 1;
  if (!p.importing) return invalid_schema(fmt::format("the next version of the subject is {}", last + 1));
  const Version* taken = store.version(p.subject, p.version);
  if (taken == nullptr || taken->id == p.id) return p.version;
  return Refusal{*taken->content == p.content ? Code::id_mismatch : Code::not_permitted,
                 fmt::format("Version {} is registered with the id {}, not {}.", p.version, taken->id, p.id)};
}

/// Different contents can have the same MD5, for example one text in two formats. The later one then gets the
/// next free GUID.
Uuid choose_guid(const Store& store, const SchemaContent& content) {
  for (Uuid guid = guid_of(content);; guid = guid_of({.text = guid.to_string()})) {
    const Store::Uses& uses = store.uses(guid);
    if (uses.empty() || *store.at(*uses.begin()).content == content) return guid;
  }
}

// Equal schemas of one context share an id. An import brings its id, which must not belong to another schema.
Checked<int32_t> choose_id(const Store& store, const Proposal& p, const Uuid& guid) {
  const std::string_view context = split_subject(p.subject).context;
  for (const SubjectVersion& place : p.importing ? store.uses(p.id) : store.uses(guid)) {
    if (split_subject(place.subject).context != context) continue;
    const Version& other = store.at(place);
    if (*other.content == p.content) return other.id;
    if (!p.importing) continue;
    SchemaContent respelled = *other.content;
    if (const auto parsed = store.parse(respelled, p.subject); parsed.ok())
      respelled.text = p.normalize ? (*parsed)->normalized_text() : (*parsed)->canonical_text();
    if (respelled == p.content) return other.id;
    return Refusal{Code::not_permitted, fmt::format("The id {} belongs to another schema.", p.id)};
  }
  if (p.importing && store.is_opaque_id(context, p.id))
    return Refusal{Code::not_permitted,
                   fmt::format("The id {} belongs to a schema that this registry cannot read.", p.id)};
  if (p.importing) return p.id;
  if (store.highest_id(context) == INT32_MAX)
    return Refusal{Code::not_permitted, "The context has no ids left."};
  return store.highest_id(context) + 1;
}

/// The version that a registration need not add. With `renews`, inheriting a version's metadata does not find it.
Checked<const Version*> find_registered(const RegistryCall& call, const Proposal& p, bool renews) {
  // A number without an id asks for a new version.
  const Version* named = p.version > 0 && p.id == 0 ? nullptr : call.store.version(p.subject, p.version);
  const auto eligible = [&](const Version& v) {
    return !v.deleted && (p.id == 0 || p.id == v.id) && (p.version == 0 || &v == named);
  };
  const Search search{eligible, !call.check_writable(p.subject).ok()};
  // As it was sent, unless the config adds to it; then with what it inherits.
  const auto configured = [&](const char* member) { return p.config.contains(member); };
  if (std::ranges::none_of(
          std::array{"defaultMetadata", "overrideMetadata", "defaultRuleSet", "overrideRuleSet"},
          configured)) {
    TRY_ASSIGN(const Version* found, find_proposed(call.store, p, p.sent, search));
    if (found != nullptr || renews || p.sent == p.content) return found;
  }
  return find_proposed(call.store, p, p.content, search);
}

Outcome add_version(const RegistryCall& call, Proposal p) {
  const Store& store = call.store;
  TRY(check_admissible(call, p));
  Version added;
  TRY_ASSIGN(added.number, choose_number(store, p));
  if (!p.importing && (p.version != 0 || property_of(p.content.metadata, kVersionProperty)))
    p.content.metadata = with_version_property(p.content.metadata, added.number);
  // Merging can exceed a limit, and a record that cannot be read back must not be written.
  if (const auto read = content_from_json(object_of(fmt::format("{{{}}}", content_members(p.content))));
      !read.ok())
    return invalid_schema(read.error().message);
  added.guid = choose_guid(store, p.content);
  TRY_ASSIGN(added.id, choose_id(store, p, added.guid));
  added.content = std::make_shared<const SchemaContent>(std::move(p.content));

  TRY_ASSIGN(Answer answer, call.describe(p.subject, added));
  const std::string context(split_subject(p.subject).context);
  if (!store.contexts().contains(context)) answer.records.emplace_back(ContextRecord{context, true});
  answer.records.emplace_back(SchemaRecord{p.subject, added});
  // The new version replaces soft-deleted versions of the same schema.
  for (const Version& v : store.versions(p.subject)) {
    if (v.deleted && v.id == added.id && v.number < added.number &&
        store.referrers({p.subject, v.number}).empty())
      answer.records.emplace_back(SchemaRecord{p.subject, {.number = v.number}});
  }
  return answer;
}

Checked<int32_t> requested_version(const serde::Json& body, std::string_view member) {
  const int64_t version = serde::integer_member(body, member).value_or(0);
  if (version < kLatestVersion || version > INT32_MAX)
    return Refusal{Code::invalid_version, "The version is not valid."};
  return static_cast<int32_t>(version);
}

/// The tags of the latest version, for a new one that is to keep them.
Checked<std::vector<serde::TagChange>> latest_tags(const RegistryCall& call) {
  std::vector<serde::TagChange> changes;
  const Version* latest = call.store.version(call.subject(), kLatestVersion);
  if (latest == nullptr) return changes;
  TRY_ASSIGN(const serde::ParsedSchemaPtr parsed, call.parse(call.subject(), *latest));
  for (serde::TaggedEntity& entity : parsed->tags()) changes.push_back({std::move(entity), true});
  if (changes.size() > kTagsMax) return invalid_schema("the latest version has too many tags");
  return changes;
}

Checked<Verdict> test_proposal(const RegistryCall& call, const serde::Json& body, const Version* only) {
  TRY_ASSIGN(SchemaContent sent, requested_content(body));
  if (trim(sent.text).empty()) return invalid_schema("the schema is empty");
  TRY_ASSIGN(Proposal proposal, make_proposal(call, call.subject(), std::move(sent)));
  proposal.content = proposal.sent;  // as in Confluent's registry, nothing is inherited here
  TRY(check_new(call, proposal));
  Verdict verdict = judge_proposal(call, proposal, only);
  TRY(proposal.check_budget());
  return verdict;
}

/// The rules of a copy with other tags: those of the request, or else the latest version's with its changes.
Checked<std::string> changed_rule_set(const RegistryCall& call, const serde::Json& body,
                                      const std::string& given) {
  TRY_ASSIGN(const std::string merged, requested_rule_set(serde::find_member(body, "rulesToMerge")));
  const serde::Json* removed = serde::find_member(body, "rulesToRemove");
  if (merged.empty() && (removed == nullptr || removed->is_null())) return given;
  if (!given.empty())
    return Refusal{Code::invalid_rule_set,
                   "Invalid rule set: ruleSet cannot be combined with rulesToMerge or rulesToRemove"};
  const Version* latest = call.store.version(call.subject(), kLatestVersion);
  return without_rules(merge_rule_sets(latest->content->rule_set, merged), serde::tags_in(removed));
}

}  // namespace

Outcome register_version(const RegistryCall& call) {
  TRY_ASSIGN(const serde::Json body, call.body());
  TRY_ASSIGN(SchemaContent sent, requested_content(body));
  TRY_ASSIGN(std::vector<serde::TagChange> tags,
             requested_tags(body, "schemaTagsToAdd", "schemaTagsToRemove"));
  const bool retags = !tags.empty();
  if (serde::boolean_member(body, "propagateSchemaTags") == true) {
    TRY_ASSIGN(const std::vector<serde::TagChange> kept, latest_tags(call));
    tags.insert(tags.end(), kept.begin(), kept.end());
  }
  TRY_ASSIGN(Proposal p, make_proposal(call, call.subject(), std::move(sent), tags));
  const int64_t id = serde::integer_member(body, "id").value_or(0);
  if (id > INT32_MAX) return invalid_schema("the id is too large");
  p.id = static_cast<int32_t>(std::max<int64_t>(id, 0));
  TRY_ASSIGN(p.version, requested_version(body, "version"));
  const bool renews = p.version == kLatestVersion;
  if (retags && !serde::integer_member(body, "version")) p.version = kLatestVersion;

  // Before the checks: serializers register their schema at every start, also when the subject is read-only.
  TRY_ASSIGN(const Version* existing, find_registered(call, p, renews));
  return existing != nullptr ? call.describe(p.subject, *existing) : add_version(call, std::move(p));
}

Outcome look_up_version(const RegistryCall& call) {
  const bool deleted = call.request.flag("deleted");
  TRY_ASSIGN(const serde::Json body, call.body());
  TRY_ASSIGN(const SchemaContent sent, requested_content(body));
  const Search search{[&](const Version& v) { return deleted || !v.deleted; }, true};
  const std::string subject = call.subject();
  const serde::CpuBudget budget(std::chrono::milliseconds(call.policy.comparison_ms_max));
  for (const std::string& name : call.namesakes(subject)) {
    if (!call.has_subject(name, deleted) || trim(sent.text).empty()) continue;
    Checked<Proposal> made = make_proposal(call, name, sent);
    // Another context may lack the references.
    if (!made.ok() && name != subject && !budget.exhausted()) continue;
    TRY_ASSIGN(Proposal p, std::move(made));
    p.budget.emplace(budget);
    TRY_ASSIGN(const Version* found, find_proposed(call.store, p, p.sent, search));
    if (found == nullptr && p.sent != p.content) {
      TRY_ASSIGN(found, find_proposed(call.store, p, p.content, search));
    }
    if (found != nullptr) return call.describe(name, *found);
  }
  if (!call.has_subject(subject, deleted)) return subject_not_found(subject);
  return Refusal{Code::schema_not_found, "Schema not found"};
}

Outcome test_compatibility(const RegistryCall& call) {
  const Version* only = nullptr;
  if (!call.request.param("version").empty()) {
    TRY_ASSIGN(const int32_t number, call.version_number());
    only = call.store.version(call.subject(), number);
    if (number != kLatestVersion && (only == nullptr || only->deleted))
      return Refusal{Code::version_not_found, fmt::format("Version {} not found.", number)};
  }
  TRY_ASSIGN(const serde::Json body, call.body());
  const bool verbose = call.request.flag("verbose");
  Checked<Verdict> tested = test_proposal(call, body, only);
  if (verbose && !tested.ok() && tested.error().code == Code::invalid_schema)
    tested = Verdict{{tested.error().message}};
  TRY_ASSIGN(const Verdict verdict, std::move(tested));
  serde::Json answer;
  answer["is_compatible"] = verdict.messages.empty();
  if (verbose) {
    answer["messages"] = verdict.messages;
    if (!verdict.warnings.empty()) answer["warnings"] = verdict.warnings;
  }
  return Answer{serde::dump_json(answer)};
}

Outcome change_tags(const RegistryCall& call) {
  TRY_ASSIGN(const Version* base, call.version(false));
  TRY_ASSIGN(const serde::Json body, call.body());
  TRY_ASSIGN(const SchemaContent given, requested_content(body));
  TRY_ASSIGN(const std::vector<serde::TagChange> tags, requested_tags(body, "tagsToAdd", "tagsToRemove"));
  SchemaContent content = *base->content;
  if (!given.metadata.empty()) content.metadata = given.metadata;
  TRY_ASSIGN(content.rule_set, changed_rule_set(call, body, given.rule_set));
  content.metadata = with_version_property(content.metadata, 0);  // add_version() sets the number
  TRY_ASSIGN(Proposal p, make_proposal(call, call.subject(), std::move(content), tags));
  TRY_ASSIGN(p.version, requested_version(body, "newVersion"));
  return add_version(call, std::move(p));
}

}  // namespace millrace::registry
