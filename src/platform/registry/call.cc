#include "platform/registry/call.h"

#include <fmt/core.h>

#include <nlohmann/json.hpp>

#include "base/strings/json_string.h"
#include "base/strings/text.h"
#include "base/user_budget.h"
#include "platform/registry/client/contract.h"
#include "platform/serde/framing.h"

namespace millrace::registry {
namespace {

constexpr std::string_view kModeNames[] = {"READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT", "FORWARD"};

/// From the widest to the narrowest.
std::array<std::string, 3> scopes_of(const std::string& subject) {
  return {":.__GLOBAL:", resolve_subject("", subject), subject};
}

std::optional<Mode> stored_mode(const Store& store, const std::string& scope) {
  const std::string* stored = store.setting(Setting::mode, scope);
  if (stored == nullptr) return std::nullopt;
  // A mode of a newer registry is read as the safest one.
  return mode_from_name(serde::text_member(object_of(*stored), "mode")).value_or(Mode::read_only);
}

}  // namespace

std::string_view mode_name(Mode mode) {
  return kModeNames[static_cast<size_t>(mode)];
}

std::optional<Mode> mode_from_name(std::string_view name) {
  const auto* found = std::ranges::find(kModeNames, upper_case(name));
  if (found == std::end(kModeNames)) return std::nullopt;
  return static_cast<Mode>(found - kModeNames);
}

Refusal subject_not_found(const std::string& subject) {
  return {Code::subject_not_found, fmt::format("Subject '{}' not found.", subject)};
}

std::string RegistryCall::qualified(std::string_view name) const {
  std::string_view context = http::find_field(request.path_params, "context").value_or("");
  take_prefix(context, ":");
  take_prefix(context, ".");
  return resolve_subject(name, std::string(":.").append(context));
}

std::string RegistryCall::follow_alias(const std::string& name) const {
  const std::string* config =
      split_subject(name).name.empty() ? nullptr : store.setting(Setting::config, name);
  if (config == nullptr || !config->contains(R"("alias")")) return name;
  const std::string alias = serde::text_member(object_of(*config), "alias");
  return alias.empty() ? name : resolve_subject(alias, name);
}

Checked<int32_t> RegistryCall::version_number() const {
  const std::string text = request.param("version");
  const int32_t number =
      lower_case(text) == "latest" ? kLatestVersion : parse_integer<int32_t>(text).value_or(0);
  if (number > 0 || number == kLatestVersion) return number;
  return Refusal{Code::invalid_version,
                 fmt::format("The version '{}' is not valid: use 1 to 2147483647, or \"latest\".", text)};
}

Checked<const Version*> RegistryCall::version(bool deleted) const {
  TRY_ASSIGN(const int32_t number, version_number());
  const std::string name = subject();
  if (!has_subject(name, deleted)) return subject_not_found(name);
  const Version* found = store.version(name, number);
  if (found == nullptr && number == kLatestVersion) found = &store.versions(name).back();
  if (found != nullptr && (deleted || !found->deleted)) return found;
  return Refusal{Code::version_not_found, fmt::format("Version {} not found.", number)};
}

Checked<SubjectVersion> RegistryCall::readable_version(bool deleted) const {
  Checked<const Version*> own = version(deleted);
  if (own.ok()) return SubjectVersion{subject(), std::move(own).value()->number};
  TRY_ASSIGN(const int32_t number, version_number());
  for (const std::string& name : namesakes(subject())) {
    const Version* found = store.version(name, number);
    if (found != nullptr && (deleted || !found->deleted)) return SubjectVersion{name, found->number};
  }
  return own.error();
}

std::vector<std::string> RegistryCall::namesakes(const std::string& name) const {
  std::vector<std::string> names{name};
  if (split_subject(name).context != kDefaultContext) return names;
  for (const std::string& context : store.contexts()) {
    std::string other = qualified_subject(context, name);
    if (other != name && !store.versions(other).empty()) names.push_back(std::move(other));
  }
  return names;
}

bool RegistryCall::has_subject(const std::string& name, bool deleted) const {
  return deleted ? !store.versions(name).empty() : store.version(name, kLatestVersion) != nullptr;
}

Checked<serde::Json> RegistryCall::body() const {
  Result<serde::Json> parsed = serde::parse_json(request.body, {.depth_max = 32, .values_max = 50'000});
  if (!parsed.ok())
    return Refusal{Code::bad_request, "The body is not valid JSON: " + parsed.error().message};
  if (!parsed->is_object()) return Refusal{Code::bad_request, "The body must be a JSON object."};
  return std::move(*parsed);
}

// Each member is inherited by itself, so that setting one of them switches off no level and no rule of a wider scope.
serde::Json RegistryCall::config_of(const std::string& name) const {
  serde::Json merged = serde::Json::object();
  for (const std::string& owner : scopes_of(name)) {
    if (const std::string* stored = store.setting(Setting::config, owner)) merged.update(object_of(*stored));
  }
  merged.emplace("compatibilityLevel", policy.compatibility);
  return merged;
}

serde::Json RegistryCall::own_config_of(const std::string& name) const {
  const std::string* stored = store.setting(Setting::config, name);
  serde::Json own = object_of(stored != nullptr ? *stored : "");
  if (!own.contains("compatibilityLevel")) own["compatibilityLevel"] = config_of(name)["compatibilityLevel"];
  return own;
}

Mode RegistryCall::mode_of(const std::string& name) const {
  Mode mode =
      stored_mode(store, "") == Mode::read_only_override ? Mode::read_only_override : Mode::read_write;
  for (const std::string& owner : scopes_of(name)) {
    if (mode != Mode::read_only_override) mode = stored_mode(store, owner).value_or(mode);
  }
  return mode;
}

Checked<> RegistryCall::check_writable(const std::string& name) const {
  const Mode mode = mode_of(name);
  if (mode != Mode::read_only && mode != Mode::read_only_override) return {};
  return Refusal{Code::not_permitted,
                 fmt::format("{} is in read-only mode", name.empty() ? "The registry" : "Subject " + name)};
}

Checked<> RegistryCall::check_storable(const std::string& name) const {
  if (!is_valid_subject(name))
    return Refusal{Code::invalid_subject, fmt::format("The subject '{}' is not valid.", bounded_text(name))};
  if (name.empty() || store.bytes() < policy.store_bytes_max / 2) return {};
  // Schemas have no owner, but rights belong to subjects. So it is a subject that has a share.
  const bool is_full = store.bytes() >= policy.store_bytes_max;
  if (!is_full && within_share(store.bytes_of_subject(name), store.bytes(), policy.store_bytes_max))
    return {};
  return Refusal{
      Code::not_permitted,
      fmt::format("{}: delete schemas permanently, or raise store.max.bytes.",
                  is_full ? "The registry is full" : "This subject has used its share of the registry")};
}

Checked<serde::ParsedSchemaPtr> RegistryCall::parse(const std::string& name, const Version& found) const {
  Result<serde::ParsedSchemaPtr> parsed = store.parse(*found.content, name);
  if (!parsed.ok())
    return Refusal{Code::invalid_schema, "The stored schema is not valid: " + parsed.error().message};
  return std::move(*parsed);
}

Checked<ContentPtr> RegistryCall::formatted(const std::string& name, const Version& found) const {
  const std::string format = lower_case(trim(request.query("format").value_or("")));
  const bool qualifies = request.query("referenceFormat") == "qualified";
  if (format.empty() && !qualifies) return found.content;
  auto content = std::make_shared<SchemaContent>(*found.content);
  for (SchemaReference& r : content->references) {
    if (qualifies) r.subject = resolve_subject(r.subject, name);
  }
  if (format.empty()) return ContentPtr(std::move(content));
  TRY_ASSIGN(const serde::ParsedSchemaPtr parsed, parse(name, found));
  const Result<std::string> text = parsed->formatted_text(format);
  if (!text.ok())
    return Refusal{Code::invalid_schema,
                   "The schema cannot be written in this format: " + text.error().message};
  content->text = *text;
  return ContentPtr(std::move(content));
}

Outcome RegistryCall::describe(const std::string& name, const Version& found, std::string_view more) const {
  TRY_ASSIGN(const ContentPtr content, formatted(name, found));
  return Answer{fmt::format(
      R"({{"subject":{},"version":{},"id":{},"guid":"{}",{}{}{}{},"deleted":{}}})", json_quoted(name),
      found.number, found.id, serde::tag_text(found.guid), more,
      content->format == serde::Format::avro ? R"("schemaType":"AVRO",)" : "", content_members(*content),
      found.timestamp_ms < 0 ? "" : fmt::format(R"(,"ts":{})", found.timestamp_ms), found.deleted)};
}

}  // namespace millrace::registry
