#include "platform/registry/access.h"

#include <fmt/core.h>

#include "base/text.h"
#include "platform/blocking/session.h"
#include "platform/service/caller_logins.h"
#include "security/acls/acl.h"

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

/// Whether the session's user may do at least one of these operations on topics.
Result<bool> may_do_any(client::Session& session, const std::map<std::string, Operation>& wanted) {
  wire::MetadataRequest request;
  request.allow_auto_topic_creation = false;
  request.include_topic_authorized_operations = true;
  request.topics.emplace();
  for (const auto& entry : wanted) request.topics->emplace_back().name = entry.first;
  TRY_ASSIGN(const wire::MetadataResponse response, session.call(client::Target::any(), std::move(request)));
  return std::ranges::any_of(response.topics, [&](const auto& topic) {
    const auto found = wanted.find(topic.name.value_or(""));
    return found != wanted.end() &&
           (topic.topic_authorized_operations & security::bit_of(found->second)) != 0;
  });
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

Status check_access(const blocking::Session& session, const std::string& schemas_topic,
                    std::span<const Grant> grants, const http::Request& request, Action action,
                    const std::string& subject) {
  using Kind = http::Credentials::Kind;
  const Kind kind = request.credentials.kind;
  if (kind == Kind::none && grants.empty()) return {};  // the listener has no login
  if (std::ranges::any_of(grants,
                          [&](const Grant& g) { return g.allows(request.principal, action, subject); }))
    return {};
  const auto& own_login = session.client().options().login;
  // The registry is anonymous at the brokers, so anyone can write to its topic.
  if (!own_login && !session.tls() && grants.empty()) return {};

  const std::string topic = action == Action::administer ? "" : topic_of_subject(subject);
  std::string remedy = "an entry in subject.writers";
  if (own_login && (kind == Kind::basic || kind == Kind::bearer)) {
    std::map<std::string, Operation> wanted{{schemas_topic, Operation::write}};
    if (!topic.empty()) wanted.emplace(topic, operation_of(action));
    for (const security::LoginConfig& login : service::logins_of_caller(
             request.credentials, own_login->config().mechanism, session.tls() != nullptr)) {
      const Result<bool> allowed = may_do_any(*session.with_login(login), wanted);
      if (allowed.code() == ErrorCode::sasl_authentication_failed ||
          allowed.code() == ErrorCode::unsupported_sasl_mechanism)
        continue;
      TRY(allowed);
      if (*allowed) return {};
      break;
    }
    for (const auto& [name, operation] : wanted)
      remedy += fmt::format(", or {} on topic {}", security::name_of(operation), name);
  }
  return Error(ErrorCode::permission_denied,
               fmt::format("{} may not make this change. It needs {}.", request.principal.text, remedy));
}

}  // namespace millrace::registry
