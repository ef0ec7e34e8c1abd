// The endpoints that delete. A soft deletion hides a version but keeps its id readable. Only a soft-deleted
// version can be deleted permanently. The settings of a subject stay until its last version is deleted permanently.
#include <fmt/format.h>

#include "platform/registry/endpoints.h"

namespace millrace::registry {
namespace {

/// A soft-deleted schema still needs its references to decode records, so it prevents a permanent deletion.
Checked<> check_unreferenced(const Store& store, const Store::Uses& places, bool permanent) {
  for (const SubjectVersion& place : places) {
    for (const SubjectVersion& referrer : store.referrers(place)) {
      if (places.contains(referrer) || (!permanent && store.at(referrer).deleted)) continue;
      return Refusal{Code::reference_exists,
                     fmt::format("Version {} of '{}' has a reference to version {} of '{}'.",
                                 referrer.version, referrer.subject, place.version, place.subject)};
    }
  }
  return {};
}

void remove_settings(const Store& store, const std::string& scope, std::vector<Record>& records) {
  for (const Setting setting : {Setting::mode, Setting::config}) {
    if (store.setting(setting, scope) != nullptr) records.emplace_back(SettingRecord{setting, scope, ""});
  }
}

}  // namespace

Checked<std::vector<Record>> purge_versions(const Store& store, const Store::Uses& places) {
  TRY(check_unreferenced(store, places, true));
  std::vector<Record> records;
  if (!places.empty()) records.emplace_back(store.id_marks());
  for (const SubjectVersion& place : places)
    records.emplace_back(SchemaRecord{place.subject, {.number = place.version}});
  return records;
}

Outcome delete_version(const RegistryCall& call) {
  const std::string subject = call.subject();
  TRY_ASSIGN(const Version* found, call.version(true));
  TRY(call.check_writable(subject));
  const Store::Uses places{SubjectVersion{subject, found->number}};
  Answer answer{std::to_string(found->number)};
  if (call.request.flag("permanent")) {
    if (!found->deleted)
      return Refusal{Code::version_not_soft_deleted,
                     fmt::format("Version {} of '{}' must be soft deleted first.", found->number, subject)};
    TRY_ASSIGN(answer.records, purge_versions(call.store, places));
    if (call.store.versions(subject).size() == 1) remove_settings(call.store, subject, answer.records);
    return answer;
  }
  if (found->deleted)
    return Refusal{Code::version_soft_deleted,
                   fmt::format("Version {} of '{}' was soft deleted; permanent=true removes it.",
                               found->number, subject)};
  TRY(check_unreferenced(call.store, places, false));
  Version hidden = *found;
  hidden.deleted = true;
  answer.records.emplace_back(SchemaRecord{subject, hidden});
  return answer;
}

Outcome delete_subject(const RegistryCall& call) {
  const std::string subject = call.subject();
  const bool permanent = call.request.flag("permanent");
  if (!call.has_subject(subject, true)) return subject_not_found(subject);
  TRY(call.check_writable(subject));
  const bool live = call.has_subject(subject, false);
  if (permanent && live)
    return Refusal{Code::subject_not_soft_deleted,
                   fmt::format("Subject '{}' must be soft deleted first.", subject)};
  if (!permanent && !live)
    return Refusal{Code::subject_soft_deleted,
                   fmt::format("Subject '{}' was soft deleted; permanent=true removes it.", subject)};

  Store::Uses places;
  std::vector<int32_t> numbers;
  for (const Version& v : call.store.versions(subject)) {
    if (v.deleted != permanent) continue;
    places.insert({subject, v.number});
    numbers.push_back(v.number);
  }
  Answer answer{fmt::format("[{}]", fmt::join(numbers, ","))};
  if (permanent) {
    TRY_ASSIGN(answer.records, purge_versions(call.store, places));
    remove_settings(call.store, subject, answer.records);
  } else {
    TRY(check_unreferenced(call.store, places, false));
    // Compaction keeps only the subject's last such record, which must therefore cover all versions.
    answer.records.emplace_back(DeleteSubjectRecord{subject, call.store.versions(subject).back().number});
  }
  return answer;
}

Outcome delete_context(const RegistryCall& call) {
  const std::string scope = call.scope();
  const std::string context(split_subject(scope).context);
  if (context == kDefaultContext)
    return Refusal{Code::not_permitted, "The default context cannot be deleted."};
  if (!call.store.subjects(scope).empty())
    return Refusal{Code::context_not_empty, fmt::format("The context '{}' still has subjects.", context)};
  Answer answer;
  if (call.store.contexts().contains(context)) answer.records.emplace_back(ContextRecord{context, false});
  return answer;
}

}  // namespace millrace::registry
