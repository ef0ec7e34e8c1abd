// The endpoints that read subjects, versions and ids.
#include <fmt/core.h>

#include <nlohmann/json.hpp>

#include <algorithm>

#include "base/strings/hex.h"
#include "base/strings/json_string.h"
#include "base/strings/text.h"
#include "platform/registry/client/contract.h"
#include "platform/registry/endpoints.h"
#include "platform/serde/framing.h"
#include "platform/serde/tags.h"

namespace millrace::registry {
namespace {

/// A JSON array of the items that the parameters `offset` and `limit` select.
class Page {
 public:
  explicit Page(const RegistryCall& call)
      : skip_(parse_integer<int32_t>(call.request.query("offset").value_or("")).value_or(0)),
        left_(parse_integer<int32_t>(call.request.query("limit").value_or("")).value_or(-1)) {
    if (left_ <= 0) left_ = INT32_MAX;
  }

  /// Counts an item. True if it is selected: append() it then.
  bool selects() { return skip_-- <= 0 && left_-- > 0 && text_.size() <= kBytesMax; }
  void append(std::string_view json) { text_.append(text_.size() > 1 ? "," : "").append(json); }
  void add(std::string_view json) {
    if (selects()) append(json);
  }
  Outcome finish() {
    if (text_.size() > kBytesMax)
      return Refusal{Code::not_permitted, "The list is too long: use offset and limit."};
    return Answer{std::move(text_) + "]"};
  }

 private:
  static constexpr size_t kBytesMax = 32 << 20;
  int64_t skip_;
  int64_t left_;
  std::string text_ = "[";
};

bool is_listed(const RegistryCall& call, bool deleted) {
  return call.request.flag("deletedOnly") ? deleted : !deleted || call.request.flag("deleted");
}

std::vector<std::string> query_values(const RegistryCall& call, std::string_view name) {
  std::vector<std::string> values;
  for (const auto& [key, value] : call.request.query_params) {
    if (key == name) values.push_back(value);
  }
  return values;
}

/// The member schemaTags for RegistryCall::describe(), if the parameter findTags asks for it.
Checked<std::string> found_tags(const RegistryCall& call, const SubjectVersion& place) {
  const std::vector<std::string> wanted = query_values(call, "findTags");
  if (wanted.empty()) return std::string();
  TRY_ASSIGN(const serde::ParsedSchemaPtr parsed, call.parse(place.subject, call.store.at(place)));
  serde::Json found = serde::Json::array();
  for (const serde::TaggedEntity& entity : parsed->tags()) {
    if (!std::ranges::contains(wanted, "*") &&
        std::ranges::find_first_of(entity.tags, wanted) == entity.tags.end())
      continue;
    serde::Json& entry = found.emplace_back();
    entry["schemaEntity"]["entityPath"] = entity.path;
    entry["schemaEntity"]["entityType"] = entity.is_field ? "sr_field" : "sr_record";
    entry["tags"] = entity.tags;
  }
  return found.empty() ? "" : fmt::format(R"("schemaTags":{},)", serde::dump_json(found));
}

bool has_rule_of_type(const SchemaContent& content, std::string_view type) {
  for (const serde::Json& rules : object_of(content.rule_set)) {
    for (const serde::Json& rule : rules) {
      if (serde::string_member(rule, "type") == type) return true;
    }
  }
  return false;
}

const SubjectVersion* use_in_subject(const Store::Uses& uses, const std::string& subject) {
  auto after = uses.upper_bound({subject, INT32_MAX});
  if (after == uses.begin()) return nullptr;
  const auto& last = *std::prev(after);
  return last.subject == subject ? &last : nullptr;
}

const SubjectVersion* use_in_context(const Store::Uses& uses, std::string_view context) {
  // Subjects of the default context sort before and after those that begin with ":.".
  for (const std::string& from : {qualified_subject(context, ""), std::string(":/")}) {
    const auto found = uses.lower_bound({from, 0});
    if (found != uses.end() && split_subject(found->subject).context == context) return &*found;
  }
  return nullptr;
}

/// A version with the path's id. Each context has its own ids, and the parameter `subject` selects the context.
/// A subject without a context also finds subjects of the same name in other contexts.
Checked<const SubjectVersion*> place_of_id(const RegistryCall& call) {
  const std::optional<int32_t> id = parse_integer<int32_t>(call.request.param("id"));
  if (!id) return Refusal{Code::not_found, "The id is not a number."};
  const Store::Uses& uses = call.store.uses(*id);
  const std::string subject = call.follow_alias(call.qualified(call.request.query("subject").value_or("")));
  const SubjectName parts = split_subject(subject);
  if (const SubjectVersion* exact = use_in_subject(uses, subject)) return exact;
  if (parts.context == kDefaultContext && !subject.empty()) {
    for (const std::string& context : call.store.contexts()) {
      if (const SubjectVersion* namesake = use_in_subject(uses, qualified_subject(context, subject)))
        return namesake;
    }
  }
  if (const SubjectVersion* any = use_in_context(uses, parts.context)) return any;
  return Refusal{Code::schema_not_found, fmt::format("Schema {} not found", *id)};
}

Checked<std::vector<SubjectVersion>> places_of_id(const RegistryCall& call) {
  TRY_ASSIGN(const SubjectVersion* first, place_of_id(call));
  std::vector<SubjectVersion> places;
  for (const SubjectVersion& place : call.store.uses(call.store.at(*first).id)) {
    if (split_subject(place.subject).context == split_subject(first->subject).context &&
        is_listed(call, call.store.at(place).deleted))
      places.push_back(place);
  }
  return places;
}

Checked<const Store::Uses*> places_of_guid(const RegistryCall& call) {
  const std::string text = call.request.param("guid");
  const std::optional<Uuid> guid = uuid_of_text(text);
  if (guid && !call.store.uses(*guid).empty()) return &call.store.uses(*guid);
  return Refusal{Code::schema_not_found, fmt::format("Schema {} not found", text)};
}

}  // namespace

Outcome list_subjects(const RegistryCall& call) {
  Page page(call);
  const std::string_view all = call.request.param("context").empty() ? ":*:" : "";
  for (const std::string& subject :
       call.store.subjects(call.qualified(call.request.query("subjectPrefix").value_or(all)))) {
    if (is_listed(call, !call.has_subject(subject, false))) page.add(json_quoted(subject));
  }
  return page.finish();
}

Outcome list_versions(const RegistryCall& call) {
  const std::string subject = call.subject();
  if (!call.has_subject(subject, is_listed(call, true))) return subject_not_found(subject);
  Page page(call);
  const bool signs = call.request.flag("deletedAsNegative");
  for (const Version& v : call.store.versions(subject)) {
    if (is_listed(call, v.deleted) || signs)
      page.add(std::to_string(v.deleted && signs ? -v.number : v.number));
  }
  return page.finish();
}

Outcome get_version(const RegistryCall& call) {
  TRY_ASSIGN(const SubjectVersion place, call.readable_version(call.request.flag("deleted")));
  TRY_ASSIGN(const std::string tags, found_tags(call, place));
  return call.describe(place.subject, call.store.at(place), tags);
}

Outcome get_version_text(const RegistryCall& call) {
  TRY_ASSIGN(const SubjectVersion place, call.readable_version(call.request.flag("deleted")));
  TRY_ASSIGN(const ContentPtr content, call.formatted(place.subject, call.store.at(place)));
  return Answer{content->text};
}

Outcome list_referrers(const RegistryCall& call) {
  TRY_ASSIGN(const SubjectVersion target, call.readable_version(true));
  std::set<int32_t> ids;
  for (const SubjectVersion& place : call.store.referrers(target)) {
    if (is_listed(call, call.store.at(place).deleted)) ids.insert(call.store.at(place).id);
  }
  Page page(call);
  for (const int32_t id : ids) page.add(std::to_string(id));
  return page.finish();
}

Outcome find_by_metadata(const RegistryCall& call) {
  const std::string subject = call.subject();
  if (!call.has_subject(subject, is_listed(call, true))) return subject_not_found(subject);
  std::vector<std::string> keys = query_values(call, "key"), values = query_values(call, "value");
  keys.resize(std::min(keys.size(), values.size()));
  values.resize(keys.size());
  const std::span<const Version> versions = call.store.versions(subject);
  for (auto v = versions.rbegin(); v != versions.rend(); ++v) {
    const serde::Json properties = object_of(v->content->metadata)["properties"];
    const auto holds = [&](const std::string& key, const std::string& value) {
      return serde::string_member(properties, key) == value;
    };
    if (is_listed(call, v->deleted) && !v->content->metadata.empty() &&
        std::ranges::equal(keys, values, holds))
      return call.describe(subject, *v);
  }
  return Refusal{Code::schema_not_found, "Schema not found"};
}

Outcome list_schemas(const RegistryCall& call) {
  const std::string prefix = call.qualified(call.request.query("subjectPrefix").value_or(""));
  std::map<std::string, serde::Json> aliases;  // of each subject to list
  for (std::string& subject : call.store.subjects(prefix))
    aliases.try_emplace(aliases.end(), std::move(subject));
  if (call.request.flag("aliases")) {
    for (const std::string& name : call.store.subjects_with(Setting::config, prefix)) {
      if (const std::string target = call.follow_alias(name); target != name) aliases[target].push_back(name);
    }
  }
  const std::string_view rule_type = call.request.query("ruleType").value_or("");
  Page page(call);
  for (const auto& [subject, names] : aliases) {
    const std::span<const Version> versions = call.store.versions(subject);
    if (versions.empty()) continue;
    const Version* latest =
        is_listed(call, true) ? &versions.back() : call.store.version(subject, kLatestVersion);
    for (const Version& v : versions) {
      if (!is_listed(call, v.deleted) || (call.request.flag("latestOnly") && &v != latest)) continue;
      if ((!rule_type.empty() && !has_rule_of_type(*v.content, rule_type)) || !page.selects()) continue;
      const std::string more = names.empty() ? "" : fmt::format(R"("aliases":{},)", serde::dump_json(names));
      TRY_ASSIGN(const Answer item, call.describe(subject, v, more));
      page.append(item.body);
    }
  }
  return page.finish();
}

Outcome get_by_id(const RegistryCall& call) {
  TRY_ASSIGN(const SubjectVersion* place, place_of_id(call));
  const Version& version = call.store.at(*place);
  TRY_ASSIGN(std::string more, found_tags(call, *place));
  if (call.request.flag("fetchMaxId"))
    more += fmt::format(R"("maxId":{},)", call.store.highest_id(split_subject(place->subject).context));
  return call.describe(place->subject, version, more);
}

Outcome get_text_by_id(const RegistryCall& call) {
  TRY_ASSIGN(const SubjectVersion* place, place_of_id(call));
  TRY_ASSIGN(const ContentPtr content, call.formatted(place->subject, call.store.at(*place)));
  return Answer{content->text};
}

Outcome list_subjects_of_id(const RegistryCall& call) {
  TRY_ASSIGN(const std::vector<SubjectVersion> places, places_of_id(call));
  Page page(call);
  for (size_t i = 0; i < places.size(); ++i) {
    if (i == 0 || places[i].subject != places[i - 1].subject) page.add(json_quoted(places[i].subject));
  }
  return page.finish();
}

Outcome list_versions_of_id(const RegistryCall& call) {
  TRY_ASSIGN(const std::vector<SubjectVersion> places, places_of_id(call));
  Page page(call);
  for (const SubjectVersion& place : places)
    page.add(fmt::format(R"({{"subject":{},"version":{}}})", json_quoted(place.subject), place.version));
  return page.finish();
}

Outcome get_by_guid(const RegistryCall& call) {
  TRY_ASSIGN(const Store::Uses* places, places_of_guid(call));
  const SubjectVersion* near = use_in_context(*places, split_subject(call.scope()).context);
  const SubjectVersion& place = near != nullptr ? *near : *places->begin();
  return call.describe(place.subject, call.store.at(place));
}

Outcome list_ids_of_guid(const RegistryCall& call) {
  Checked<const Store::Uses*> known = places_of_guid(call);
  if (!known.ok()) return Answer{"[]"};
  const Store::Uses* places = std::move(known).value();
  std::set<std::pair<std::string_view, int32_t>> ids;
  for (const SubjectVersion& place : *places)
    ids.emplace(split_subject(place.subject).context, call.store.at(place).id);
  Page page(call);
  for (const auto& [context, id] : ids)
    page.add(fmt::format(R"({{"context":{},"id":{}}})", json_quoted(context), id));
  return page.finish();
}

Outcome list_contexts(const RegistryCall& call) {
  Page page(call);
  for (const std::string& context : call.store.contexts()) {
    if (context.starts_with(call.request.query("contextPrefix").value_or(""))) page.add(json_quoted(context));
  }
  return page.finish();
}

}  // namespace millrace::registry
