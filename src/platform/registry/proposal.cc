#include "platform/registry/proposal.h"

#include <fmt/format.h>

#include "base/strings/text.h"
#include "platform/registry/client/contract.h"
#include "platform/serde/avro/avro_schema.h"

namespace millrace::registry {
namespace {

/// A schema without metadata or rules inherits those of the latest version. The config adds its own.
void inherit_contract(Proposal& p, const Version* latest) {
  const auto configured = [&](auto canonical, std::string_view name) {
    const Result<std::string> text = canonical(serde::find_member(p.config, name));
    return text.ok() ? *text : std::string();
  };
  SchemaContent& c = p.content;
  if (latest != nullptr && c.metadata.empty()) c.metadata = latest->content->metadata;
  if (latest != nullptr && c.rule_set.empty()) c.rule_set = latest->content->rule_set;
  c.metadata = merge_metadata(configured(canonical_metadata, "defaultMetadata"), c.metadata);
  c.metadata = merge_metadata(c.metadata, configured(canonical_metadata, "overrideMetadata"));
  c.rule_set = merge_rule_sets(configured(canonical_rule_set, "defaultRuleSet"), c.rule_set);
  c.rule_set = merge_rule_sets(c.rule_set, configured(canonical_rule_set, "overrideRuleSet"));
}

Checked<serde::ParsedSchemaPtr> parse_proposed(const Store& store, const Proposal& p) {
  Result<serde::ParsedSchemaPtr> parsed = store.parse(p.sent, p.subject);
  if (!parsed.ok()) return invalid_schema(parsed.error().message);
  return std::move(*parsed);
}

Refusal too_large() {
  return {Code::schema_too_large, "The schema is too large."};
}

/// The property with the version's number may be missing on either side.
bool same_metadata(const std::string& wanted, const Version& version) {
  const std::string& stored = version.content->metadata;
  if (wanted == stored) return true;
  const std::optional<std::string> number = property_of(stored, kVersionProperty);
  if (property_of(wanted, kVersionProperty))
    return !number && wanted == with_version_property(stored, version.number);
  return number && stored == with_version_property(wanted, parse_integer<int32_t>(*number).value_or(0));
}

/// A schema without references may have the types of the stored one's references written out.
bool same_references(const SchemaContent& wanted, const SchemaContent& stored, bool tolerant) {
  return wanted.references.empty() || wanted.references == stored.references ||
         (tolerant && std::ranges::is_permutation(wanted.references, stored.references));
}

/// Confluent compares the types of Avro schemas, and the texts of the others.
Result<std::string> compared_text(const serde::ParsedSchema& schema) {
  return schema.format() == serde::Format::avro ? serde::comparable_avro_text(schema)
                                                : schema.canonical_text();
}

}  // namespace

Checked<> Proposal::check_budget() const {
  if (!budget->exhausted()) return {};
  return Refusal{Code::not_permitted,
                 "The comparison with the subject's versions takes too long: delete old versions."};
}

Refusal invalid_schema(std::string_view why) {
  return {Code::invalid_schema, fmt::format("Invalid schema: {}", why)};
}

Checked<std::string> requested_rule_set(const serde::Json* rule_set) {
  const Result<std::string> text = canonical_rule_set(rule_set);
  const Status valid = text.ok() ? check_rules(*text) : Status(text.error());
  if (!valid.ok()) return Refusal{Code::invalid_rule_set, "Invalid rule set: " + valid.error().message};
  return *text;
}

Checked<SchemaContent> requested_content(const serde::Json& body) {
  TRY(requested_rule_set(serde::find_member(body, "ruleSet")));
  Result<SchemaContent> content = content_from_json(body);
  if (!content.ok()) return invalid_schema(content.error().message);
  if (content->text.size() > serde::kSchemaBytesMax) return too_large();
  return std::move(*content);
}

Checked<std::vector<serde::TagChange>> requested_tags(const serde::Json& body, std::string_view to_add,
                                                      std::string_view to_remove) {
  std::vector<serde::TagChange> changes;
  size_t count = 0;
  for (const std::string_view name : {to_add, to_remove}) {
    const serde::Json* list = serde::find_member(body, name);
    if (list == nullptr) continue;
    for (const serde::Json& item : *list) {
      const serde::Json* entity = serde::find_member(item, "schemaEntity");
      const auto path = entity != nullptr ? serde::string_member(*entity, "entityPath") : std::nullopt;
      const std::string type = path ? serde::text_member(*entity, "entityType") : "";
      if (type != "sr_field" && type != "sr_record")
        return invalid_schema(
            "a change of tags needs a schemaEntity with an entityPath, and the entityType sr_field or "
            "sr_record");
      changes.push_back(
          {{*path, type == "sr_field", serde::tags_in(serde::find_member(item, "tags"))}, name == to_add});
      count += std::max<size_t>(changes.back().entity.tags.size(), 1);
      if (count > kTagsMax) return invalid_schema("too many tags");
    }
  }
  return changes;
}

Checked<Proposal> make_proposal(const RegistryCall& call, const std::string& subject, SchemaContent sent,
                                std::span<const serde::TagChange> tags) {
  Proposal p;
  p.budget.emplace(std::chrono::milliseconds(call.policy.comparison_ms_max));
  p.subject = subject;
  p.config = call.config_of(subject);
  const Mode mode = call.mode_of(subject);
  p.importing = mode == Mode::importing || mode == Mode::forward;
  p.normalize = call.request.flag("normalize") || serde::boolean_member(p.config, "normalize") == true;
  p.sent = std::move(sent);

  const Version* latest = call.store.version(subject, kLatestVersion);
  if (trim(p.sent.text).empty()) {
    if (latest == nullptr)
      return invalid_schema(
          "the schema is empty: the body needs a field \"schema\" that has the schema as a string");
    p.sent = {latest->content->format, latest->content->text, latest->content->references, p.sent.metadata,
              p.sent.rule_set};
  }
  // A reference to the latest version is stored with its number, so that it keeps its meaning.
  std::vector<SchemaReference>& references = p.sent.references;
  for (SchemaReference& r : references) {
    if (const Version* target = call.store.version(resolve_subject(r.subject, subject), r.version))
      r.version = target->number;
  }
  TRY_ASSIGN(p.parsed, parse_proposed(call.store, p));
  if (!tags.empty()) {
    const Result<std::string> text = p.parsed->retagged_text(tags);
    if (!text.ok()) return invalid_schema(text.error().message);
    p.sent.text = *text;
    TRY_ASSIGN(p.parsed, parse_proposed(call.store, p));
  }
  const std::string given =
      std::exchange(p.sent.text, p.normalize ? p.parsed->normalized_text() : p.parsed->canonical_text());
  if (p.sent.text.size() > serde::kSchemaBytesMax) return too_large();
  if (p.normalize) {
    std::ranges::sort(references);
    references.erase(std::unique(references.begin(), references.end()), references.end());
  }
  // What is stored must be readable. The printed text can be nested more deeply than the given one, and sorted
  // references of Avro may precede those that they need.
  if (p.normalize || p.sent.text != given) {
    TRY_ASSIGN(serde::ParsedSchemaPtr stored, parse_proposed(call.store, p));
    if (p.normalize) p.parsed = std::move(stored);
  }
  p.content = p.sent;
  if (!p.importing) inherit_contract(p, latest);
  return p;
}

Checked<const Version*> find_proposed(const Store& store, const Proposal& p, const SchemaContent& wanted,
                                      const Search& search) {
  const std::span<const Version> versions = store.versions(p.subject);
  std::vector<const Version*> candidates;
  for (auto v = versions.rbegin(); v != versions.rend(); ++v) {
    TRY(p.check_budget());
    const SchemaContent& stored = *v->content;
    if (!search.eligible(*v) || wanted.format != stored.format || wanted.rule_set != stored.rule_set ||
        !same_references(wanted, stored, search.tolerant) || !same_metadata(wanted.metadata, *v))
      continue;
    if (stored == wanted) return &*v;
    candidates.push_back(&*v);
  }
  // Parsing is slow, so it comes only after all texts have been compared.
  const bool is_avro = wanted.format == serde::Format::avro;
  const Result<std::string> wanted_text = is_avro ? compared_text(*p.parsed) : wanted.text;
  const std::hash<std::string> hash;
  const size_t wanted_hash = wanted_text.ok() ? hash(*wanted_text) : 0;
  const Version* similar = nullptr;
  for (const Version* v : candidates) {
    TRY(p.check_budget());
    if (v->content->text == wanted.text && v->content->references == wanted.references) return v;
    const bool may_be_similar = search.tolerant && !is_avro && similar == nullptr;
    if (const size_t known = *v->compared_hash; known != 0 && known != wanted_hash && !may_be_similar)
      continue;
    const Result<serde::ParsedSchemaPtr> old = store.parse(*v->content, p.subject);
    const Result<std::string> text = old.ok() ? compared_text(**old) : old.error();
    if (!text.ok()) continue;
    *v->compared_hash = hash(*text);
    if (wanted_text.ok() && *text == *wanted_text) return v;
    if (may_be_similar && p.parsed->resembles(**old, p.normalize)) similar = v;
  }
  return similar;
}

}  // namespace millrace::registry
