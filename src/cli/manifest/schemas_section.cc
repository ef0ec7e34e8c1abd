// The section `schemas` of a manifest. It lists the versions of each subject, because references name a version.
#include <fmt/format.h>

#include <deque>
#include <set>

#include "base/strings/text.h"
#include "cli/manifest/sections.h"
#include "cli/records/registry_access.h"

namespace millrace::cli {
namespace {

using SharedRegistry = std::shared_ptr<registry::Client>;

struct ListedVersion {
  int32_t number = -1;  // -1: any
  registry::SchemaContent content;
};
/// The versions that have to be registered, by subject.
using MissingVersions = std::map<std::string, std::deque<ListedVersion>>;

std::string subject_url(std::string_view prefix, const std::string& subject) {
  return fmt::format("{}/{}", prefix, http::percent_encode(subject));
}

/// Null if the registry does not have the resource.
Result<Json> read_if_present(registry::Client& remote, const std::string& path) {
  Result<Json> answer = remote.call("GET", path);
  if (answer.code() == ErrorCode::not_found) return Json();
  return answer;
}

Result<std::vector<std::string>> subject_names(registry::Client& remote) {
  TRY_ASSIGN(const Json answer, remote.call("GET", "/subjects"));
  return subjects_in(answer);
}

/// Fails for a second name of a subject, through which a deletion or a change would reach a subject that the file does
/// not mean. Null if the subject has no settings of its own.
Result<Json> config_unless_alias(registry::Client& remote, const std::string& subject) {
  TRY_ASSIGN(const Json config, read_if_present(remote, subject_url("/config", subject)));
  if (subject.empty() || subject.starts_with(":.:") || !serde::text_member(config, "alias").empty())
    return Error(
        ErrorCode::policy_violation,
        fmt::format("\"{}\" is an alias, and a file can have only the subjects themselves", subject));
  return config;
}

/// Ascending. With `deleted`, also those that were soft-deleted.
Result<std::vector<int32_t>> version_numbers(registry::Client& remote, const std::string& subject,
                                             bool deleted) {
  TRY_ASSIGN(const Json answer,
             read_if_present(
                 remote, fmt::format("{}/versions?deleted={}", subject_url("/subjects", subject), deleted)));
  return versions_in(answer.is_null() ? Json::array() : answer);
}

// A manifest has only texts, so it holds the metadata and the rules as JSON text.
Json version_entry(int32_t number, const registry::SchemaContent& content) {
  Json entry = serde::parse_json_or_null(
      fmt::format(R"({{"version":{},{}}})", number, registry::content_members(content)));
  if (!content.metadata.empty()) entry["metadata"] = content.metadata;
  if (!content.rule_set.empty()) entry["ruleSet"] = content.rule_set;
  return entry;
}

Result<ListedVersion> read_version_entry(Json entry) {
  TRY(check_fields(entry, {"version", "schemaType", "schema", "metadata", "ruleSet"}, {"references"}));
  if (!entry.contains("schema")) return Error(ErrorCode::invalid_argument, "a version has no schema");
  for (const char* field : {"metadata", "ruleSet"}) {
    if (const auto text = serde::string_member(entry, field)) {
      TRY_ASSIGN(entry[field], serde::parse_json(*text));
    }
  }
  for (Json& reference : *entry.emplace("references", Json::array()).first) {
    TRY(check_fields(reference, {"name", "subject", "version"}));
    TRY_ASSIGN(const int32_t referred, positive_field(reference, "version"));
    if (referred < 0) return Error(ErrorCode::invalid_argument, "a reference has no version");
    reference["version"] = referred;
  }
  ListedVersion version;
  TRY_ASSIGN(version.number, positive_field(entry, "version"));
  TRY_ASSIGN(version.content, registry::content_from_json(entry));
  if (version.content.references.empty())
    TRY(serde::parse_schema(version.content.format, version.content.text));
  return version;
}

/// The number of the version that has this content; 0 if none has it.
Result<int32_t> registered_number(registry::Client& remote, const std::string& subject,
                                  const registry::SchemaContent& content) {
  for (const registry::SchemaReference& reference : content.references) {
    if (remote.by_version(reference.subject, reference.version).code() == ErrorCode::not_found) return 0;
  }
  const Result<registry::RegisteredSchema> found = remote.look_up(subject, content);
  if (found.code() == ErrorCode::not_found) return 0;
  TRY(found);
  return found->version;
}

Result<std::deque<ListedVersion>> find_missing_versions(registry::Client& remote, const std::string& subject,
                                                        const Json& listed) {
  TRY_ASSIGN(const auto used, version_numbers(remote, subject, true));
  int64_t highest = used.empty() ? 0 : *used.rbegin();
  int64_t previous = 0;
  std::deque<ListedVersion> missing;
  for (const Json& entry : listed) {
    TRY_ASSIGN(const ListedVersion version, read_version_entry(entry));
    TRY_ASSIGN(const int32_t registered, registered_number(remote, subject, version.content));
    const int64_t number = registered > 0 ? registered : ++highest;
    // Under another number, a reference to this version would mean another schema.
    if (version.number > 0 && version.number != number)
      return Error(
          ErrorCode::policy_violation,
          fmt::format("version {} of the file would be version {} in this registry", version.number, number));
    if (std::exchange(previous, number) > number)
      return Error(ErrorCode::policy_violation,
                   "the registry would have the versions in another order than the file");
    if (registered == 0) missing.push_back({static_cast<int32_t>(number), version.content});
  }
  TRY_ASSIGN(const auto live, version_numbers(remote, subject, false));
  if (previous > 0 && !live.empty() && *live.rbegin() > previous)
    complain(fmt::format("subject {} keeps its latest version, {}, which the file does not have", subject,
                         *live.rbegin()));
  return missing;
}

std::function<Status()> registry_call(const SharedRegistry& remote, const char* method,
                                      const std::string& path, const std::string& body = "") {
  return [=]() -> Status {
    TRY(remote->call(method, path, body));
    return {};
  };
}

Status plan_subject(const SharedRegistry& remote, const std::string& subject, const Json& entry,
                    MissingVersions& missing, ManifestPlan& plan) {
  TRY(check_fields(entry, {"compatibility"}, {"versions"}));
  const std::string wanted = upper_case(serde::text_member(entry, "compatibility"));
  TRY_ASSIGN(const Json config, config_unless_alias(*remote, subject));
  const std::string current = serde::text_member(config, "compatibilityLevel");
  if (!wanted.empty() && wanted != current) {
    plan.changes.push_back(
        {"update", "subject", subject,
         fmt::format("compatibility: {} -> {}", current.empty() ? "default" : current, wanted),
         registry_call(remote, "PUT", subject_url("/config", subject),
                       serde::dump_json({{"compatibility", wanted}}))});
  }
  TRY_ASSIGN(auto versions, find_missing_versions(*remote, subject, serde::member(entry, "versions")));
  if (!versions.empty()) missing[subject] = std::move(versions);
  return {};
}

Status register_as_planned(registry::Client& remote, const std::string& subject,
                           const ListedVersion& version) {
  TRY(remote.register_schema(subject, version.content));
  TRY_ASSIGN(const int32_t number, registered_number(remote, subject, version.content));
  if (number == version.number) return {};
  return Error(ErrorCode::policy_violation,
               fmt::format("it was registered as version {} instead of {}", number, version.number));
}

/// Each version comes after those that it refers to.
Status plan_registrations(const SharedRegistry& remote, MissingVersions missing, ManifestPlan& plan) {
  const auto is_missing = [&](const registry::SchemaReference& reference) {
    return missing.contains(reference.subject) &&
           missing.at(reference.subject).front().number <= reference.version;
  };
  while (!missing.empty()) {
    const auto next = std::ranges::find_if(missing, [&](const auto& subject) {
      return std::ranges::none_of(subject.second.front().content.references, is_missing);
    });
    if (next == missing.end())
      return Error(ErrorCode::invalid_argument,
                   "the references of " + missing.begin()->first + " lead to a cycle");
    const ListedVersion version = next->second.front();
    plan.changes.push_back({"create", "schema", next->first, fmt::format("version {}", version.number),
                            [remote, subject = next->first, version] {
                              return register_as_planned(*remote, subject, version);
                            }});
    next->second.pop_front();
    if (next->second.empty()) missing.erase(next);
  }
  return {};
}

// Deletions run in the reverse order, so a subject is planned after those that it refers to.
Status plan_subject_deletions(const SharedRegistry& remote, const Json& section, ManifestPlan& plan) {
  TRY_ASSIGN(const auto subjects, subject_names(*remote));
  std::map<std::string, std::set<std::string>> referred_by;
  for (const std::string& subject : subjects) {
    if (section.contains(subject)) continue;
    TRY(config_unless_alias(*remote, subject));
    TRY_ASSIGN(const auto numbers, version_numbers(*remote, subject, false));
    for (const int32_t number : numbers) {
      TRY_ASSIGN(const auto version, remote->by_version(subject, number));
      for (const auto& reference : version.content->references)
        referred_by[subject].insert(reference.subject);
    }
    referred_by[subject].erase(subject);
  }
  while (!referred_by.empty()) {
    const auto is_open = [&](const std::string& subject) { return referred_by.contains(subject); };
    const auto next = std::ranges::find_if(
        referred_by, [&](const auto& entry) { return std::ranges::none_of(entry.second, is_open); });
    if (next == referred_by.end())
      return Error(ErrorCode::policy_violation,
                   "the subjects to delete refer to each other; delete their versions one by one");
    plan.changes.push_back({"delete", "subject", next->first, "its schemas stay readable by their ids",
                            registry_call(remote, "DELETE", subject_url("/subjects", next->first))});
    referred_by.erase(next);
  }
  return {};
}

}  // namespace

Result<Json> export_schemas(Session&, const CommandContext& context) {
  TRY_ASSIGN(const auto remote, open_registry(context));
  const auto subjects = subject_names(*remote);
  if (!subjects.ok()) return registry_error(subjects.error(), context);
  Json section = Json::object();
  for (const std::string& subject : *subjects) {
    TRY_ASSIGN(const Json config, config_unless_alias(*remote, subject));
    const std::string level = serde::text_member(config, "compatibilityLevel");
    if (!level.empty()) section[subject]["compatibility"] = level;
    TRY_ASSIGN(const auto numbers, version_numbers(*remote, subject, false));
    for (const int32_t number : numbers) {
      TRY_ASSIGN(const auto version, remote->by_version(subject, number));
      section[subject]["versions"].push_back(version_entry(number, *version.content));
    }
  }
  return section;
}

Status plan_schemas(const Json& section, ManifestPlan& plan) {
  TRY_ASSIGN(const SharedRegistry remote, open_registry(plan.context));
  MissingVersions missing;
  for (const auto& entry : section.items()) {
    if (const Status planned = plan_subject(remote, entry.key(), entry.value(), missing, plan); !planned.ok())
      return about(entry.key(), registry_error(planned.error(), plan.context));
  }
  TRY(plan_registrations(remote, std::move(missing), plan));
  return plan.prunes("schemas") ? plan_subject_deletions(remote, section, plan) : Status();
}

}  // namespace millrace::cli
