#include "platform/registry/access.h"

#include <fmt/core.h>

#include "base/strings/text.h"

namespace millrace::registry {
namespace {

using security::Operation;

/// The topic whose ACLs apply to the subject, or an empty string.
std::string topic_of_subject(const std::string& subject) {
  const bool named_by_topic = subject.ends_with("-key") || subject.ends_with("-value");
  return named_by_topic && split_subject(subject).context == kDefaultContext
             ? subject.substr(0, subject.rfind('-'))
             : "";
}

Operation operation_of(Action action) {
  if (action == Action::add) return Operation::write;
  return action == Action::remove ? Operation::remove : Operation::alter_configs;
}

}  // namespace

bool Grant::allows(const security::Principal& caller, Action action, const std::string& subject) const {
  if (principal != caller.text && principal != "User:*") return false;
  if (action == Action::administer) return subjects == "*";
  return subjects.ends_with('*') ? subject.starts_with(subjects.substr(0, subjects.size() - 1))
                                 : subject == subjects;
}

Result<std::vector<Grant>> parse_grants(std::string_view text) {
  std::vector<Grant> grants;
  while (!trim(text).empty()) {
    const std::string_view entry = take_until(text, ';');
    const size_t equals = entry.rfind('=');  // a certificate's name contains '=', too
    if (equals == std::string_view::npos || entry.find(':') > equals)
      return Error(ErrorCode::invalid_config,
                   fmt::format("subject.writers: '{}' is not like User:alice=com.acme.*", entry));
    for (const std::string_view subjects : split_list(entry.substr(equals + 1)))
      grants.push_back({std::string(trim(entry.substr(0, equals))), std::string(subjects)});
  }
  return grants;
}

Status check_access(service::Callers<>& callers, const std::string& schemas_topic,
                    std::span<const Grant> grants, const http::Request& request, Action action,
                    const std::string& subject) {
  if (request.credentials.kind == http::Credentials::Kind::none && grants.empty())
    return {};  // the listener has no login
  if (std::ranges::any_of(grants,
                          [&](const Grant& g) { return g.allows(request.principal, action, subject); }))
    return {};
  const blocking::Session& session = callers.own().session();
  const auto& own_login = session.client().options().login;
  // The registry is anonymous at the brokers, so anyone can write to its topic.
  if (!own_login && !session.tls() && grants.empty()) return {};

  const std::string topic = action == Action::administer ? "" : topic_of_subject(subject);
  std::string remedy = "an entry in subject.writers";
  if (own_login && request.credentials.has_secret()) {
    std::map<std::string, Operation> wanted{{schemas_topic, Operation::write}};
    if (!topic.empty()) wanted.emplace(topic, operation_of(action));
    const auto caller = callers.of(request.credentials);
    const Result<bool> allowed = caller.ok() ? (*caller)->may_do_any(wanted) : caller.error();
    // A user whom only the listener knows has no rights at the brokers.
    if (allowed.code() != ErrorCode::sasl_authentication_failed) {
      TRY(allowed);
      if (*allowed) return {};
    }
    for (const auto& [name, operation] : wanted)
      remedy += fmt::format(", or {} on topic {}", security::name_of(operation), name);
  }
  return Error(ErrorCode::permission_denied,
               fmt::format("{} may not make this change. It needs {}.", request.principal.text, remedy));
}

}  // namespace millrace::registry
