// Changes of ACLs, SCRAM credentials and client quotas. Each request becomes one entry of the log, so that an
// ACL that allows is never in force without the denying ACL of the same request.
#include <fmt/format.h>

#include <algorithm>

#include "control/controller.h"
#include "control/draft.h"
#include "security/acls/new_acl.h"
#include "security/acls/roles.h"

namespace millrace::control {
namespace {

constexpr size_t kSaltBytesMax = 1'024;

Outcome beyond_limit(std::string_view what, size_t most) {
  return {ErrorCode::policy_violation, fmt::format("The limit of {} {} is exceeded.", most, what)};
}

// `change(draft, item)` adds the records of one item, or adds nothing and returns the reason.
template <class Items, class Change>
Decision<Outcomes> change_each(const meta::Image& image, const Limits& limits, const Items& items,
                               const Change& change) {
  if (items.size() > limits.resources_per_request)
    return {Outcomes(items.size(), beyond_limit("changes in one request", limits.resources_per_request)), {}};
  Decision<Outcomes> decision;
  Draft draft(image);
  for (const auto& item : items) decision.reply.push_back(change(draft, item));
  decision.records = draft.take();
  return decision;
}

// The only ACL that `filter` can match, if the filter fixes every field. Tools delete ACLs in this way.
std::optional<security::Acl> only_match(const security::AclFilter& filter) {
  if (!filter.resource_name || !filter.principal || !filter.host) return std::nullopt;
  const security::Acl acl{filter.resource_type, *filter.resource_name, filter.pattern_type, *filter.principal,
                          *filter.host,         filter.operation,      filter.permission};
  return security::check(acl).ok() ? std::optional(acl) : std::nullopt;
}

// Selects the ACLs for the filters of one DeleteAcls request, within the limits of a request.
class AclSelection {
 public:
  AclSelection(const security::AclSet& acls, const Limits& limits) : acls_(acls), limits_(limits) {}

  DeletedAcls select(const security::AclFilter& filter) {
    if (const Status valid = security::check(filter); !valid.ok()) return {Outcome::of(valid.error()), {}};
    std::vector<security::Acl> found;
    if (const std::optional<security::Acl> one = only_match(filter)) {
      if (acls_.contains(*one)) found.push_back(*one);
    } else {
      comparisons_ += acls_.size();
      if (comparisons_ > limits_.acl_comparisons_per_deletion || exceeded()) return too_much();
      found = acls_.matching(filter);
    }
    count_ += found.size();
    for (const security::Acl& acl : found)
      bytes_ += acl.resource_name.size() + acl.principal.size() + acl.host.size();
    return exceeded() ? too_much() : DeletedAcls{{}, std::move(found)};
  }

 private:
  bool exceeded() const {
    return count_ > limits_.resources_per_request || bytes_ > limits_.acl_bytes_per_deletion;
  }
  static DeletedAcls too_much() {
    return {{ErrorCode::policy_violation, "Too many ACLs for one request: use fewer or narrower filters."},
            {}};
  }

  const security::AclSet& acls_;
  const Limits& limits_;
  size_t comparisons_ = 0;
  size_t count_ = 0;
  size_t bytes_ = 0;
};

Outcome check_credential_change(const meta::Image& image, const std::string& user,
                                const CredentialChange& change) {
  if (!std::ranges::contains(std::span(security::kScramMechanisms), change.mechanism))
    return {ErrorCode::unsupported_sasl_mechanism, "The mechanism must be SCRAM-SHA-256 or SCRAM-SHA-512."};
  if (change.remove) {
    if (image.scram_credential(user, change.mechanism) != nullptr) return {};
    return {ErrorCode::resource_not_found,
            fmt::format("The user has no {} credential.", security::name_of(change.mechanism))};
  }
  if (change.iterations < security::kScramIterationsMin ||
      change.iterations > security::kScramIterationsMax) {
    return {ErrorCode::unacceptable_credential,
            fmt::format("The number of iterations must be between {} and {}.", security::kScramIterationsMin,
                        security::kScramIterationsMax)};
  }
  if (change.salt.empty() || change.salt.size() > kSaltBytesMax)
    return {ErrorCode::unacceptable_credential, "The salt is empty or too long."};
  const size_t key_bytes = security::digest_bytes(security::hash_of(change.mechanism));
  const bool has_keys = change.stored_key.size() == key_bytes && change.server_key.size() == key_bytes;
  if (change.salted_password.empty() ? !has_keys : change.salted_password.size() != key_bytes)
    return {ErrorCode::unacceptable_credential, "The salted password has the wrong length."};
  return {};
}

// The credential after a valid change. A rotation that is repeated changes nothing.
Result<std::optional<security::ScramCredential>> changed_credential(const meta::Image& image,
                                                                    const std::string& user,
                                                                    const CredentialChange& change) {
  std::optional<security::ScramCredential> next;
  if (!change.remove)
    next =
        change.salted_password.empty()
            ? security::ScramCredential{change.salt, change.stored_key, change.server_key, change.iterations}
            : security::credential_of_salted_password(change.mechanism, change.salted_password, change.salt,
                                                      change.iterations);
  if (!change.rotates) return next;
  TRY(meta::check_format_level(image.format_level(), meta::kFormatTeams));
  const security::ScramCredential* present = image.scram_credential(user, change.mechanism);
  if (present == nullptr) return Error(ErrorCode::resource_not_found, "The user has no password to keep.");
  if (!next)
    return std::optional(security::ScramCredential{present->salt, present->stored_key, present->server_key,
                                                   present->iterations});
  if (next->salt != present->salt || next->iterations != present->iterations)
    return Error(ErrorCode::unacceptable_credential, "The password was changed meanwhile.");
  if (next->stored_key == present->stored_key) return std::optional(*present);
  if (present->has_old_password())
    return Error(ErrorCode::policy_violation,
                 "The user has two passwords already. Retire the old one first.");
  next->old_stored_key = present->stored_key;
  next->old_server_key = present->server_key;
  return next;
}

// The user knows the secret of each token that it has requested, whoever the owner is.
void remove_tokens_of(Draft& draft, const std::string& principal) {
  const auto tokens = draft.image().tokens();
  tokens.for_each([&](const std::string& id, const meta::TokenRef& token) {
    if (token->owner == principal || token->requester == principal) draft.add(meta::RemoveTokenRecord{id});
  });
}

Outcome change_user(Draft& draft, const Limits& limits, const std::string& user,
                    const std::vector<CredentialChange>& changes) {
  if (user.empty() || user.size() > limits.name_bytes)
    return {ErrorCode::unacceptable_credential, "The name of the user is empty or too long."};
  std::vector<meta::ScramCredentialRecord> records;
  for (const CredentialChange& change : changes) {
    if (std::ranges::contains(records, change.mechanism, &meta::ScramCredentialRecord::mechanism))
      return {ErrorCode::duplicate_resource, "The request changes the same credential twice."};
    if (Outcome valid = check_credential_change(draft.image(), user, change); !valid.ok()) return valid;
    const auto credential = changed_credential(draft.image(), user, change);
    if (!credential.ok()) return Outcome::of(credential.error());
    records.push_back({user, change.mechanism, *credential});
  }
  if (!draft.image().users().contains(user) && draft.image().users().size() >= limits.users_total)
    return beyond_limit("users", limits.users_total);
  for (meta::ScramCredentialRecord& record : records) draft.add(std::move(record));
  if (!draft.image().users().contains(user)) remove_tokens_of(draft, "User:" + user);
  return {};
}

Result<security::QuotaEntity> quota_entity_of(const QuotaChange& change, const Limits& limits) {
  security::QuotaEntity entity;
  for (const NamedValue& part : change.entity) {
    if (part.value && part.value->size() > limits.name_bytes)
      return Error(ErrorCode::invalid_request, "The name of the entity is too long.");
    if (!entity.emplace(part.name, part.value).second)
      return Error(ErrorCode::invalid_request, "An entity type is given twice.");
  }
  return security::check_quota_entity(std::move(entity));
}

Outcome change_quotas(Draft& draft, const Limits& limits, const security::QuotaEntity& entity,
                      const QuotaChange& change) {
  const std::shared_ptr<const security::QuotaTable> table = draft.image().quotas();
  const security::QuotaValues* stored = table ? table->find(entity) : nullptr;
  const security::QuotaValues before = stored != nullptr ? *stored : security::QuotaValues();
  security::QuotaValues after = before;
  std::set<security::QuotaKind> seen;
  for (const auto& [key, limit] : change.limits) {
    const Result<security::QuotaKind> kind = security::check_quota(entity, key, limit);
    if (!kind.ok()) return Outcome::of(kind.error());
    if (!seen.insert(*kind).second) return {ErrorCode::invalid_request, key + " is given twice."};
    after.erase(*kind);
    if (limit) after.emplace(*kind, *limit);
  }
  if (after == before) return {};
  if (stored == nullptr && table && table->size() >= limits.quota_entities_total)
    return beyond_limit("entities with quotas", limits.quota_entities_total);
  draft.add(meta::QuotaRecord{entity, std::move(after)});
  return {};
}

}  // namespace

Decision<Outcomes> Controller::handle(const CreateAcls& request, Now) {
  return change_each(image_, limits_, request.acls, [&](Draft& draft, const security::Acl& acl) -> Outcome {
    if (draft.image().acls().contains(acl)) return {};
    if (const Status valid = security::check_new(acl); !valid.ok()) return Outcome::of(valid.error());
    // A node of an earlier release would store the entry and ignore it, even if it denies.
    if (!security::role_of(acl).empty()) {
      if (const Status known = meta::check_format_level(image_.format_level(), meta::kFormatTeams);
          !known.ok())
        return Outcome::of(known.error());
    }
    if (draft.image().acls().size() >= limits_.acls_total) return beyond_limit("ACLs", limits_.acls_total);
    draft.add(meta::AclRecord{acl});
    return {};
  });
}

// As in Kafka, an ACL that several filters match is reported for each of them.
Decision<std::vector<DeletedAcls>> Controller::handle(const DeleteAcls& request, Now) {
  Decision<std::vector<DeletedAcls>> decision;
  Draft draft(image_);
  AclSelection selection(image_.acls(), limits_);
  for (const security::AclFilter& filter : request.filters) {
    decision.reply.push_back(selection.select(filter));
    for (const security::Acl& acl : decision.reply.back().acls) {
      if (draft.image().acls().contains(acl)) draft.add(meta::AclRecord{.acl = acl, .removed = true});
    }
  }
  decision.records = draft.take();
  return decision;
}

Decision<Outcomes> Controller::handle(const AlterCredentials& request, Now) {
  return change_each(image_, limits_, request.users, [&](Draft& draft, const auto& user) {
    return change_user(draft, limits_, user.first, user.second);
  });
}

Decision<Outcomes> Controller::handle(const AlterQuotas& request, Now) {
  std::set<security::QuotaEntity> seen;
  const auto change_one = [&](Draft& draft, const QuotaChange& change) -> Outcome {
    const Result<security::QuotaEntity> entity = quota_entity_of(change, limits_);
    if (!entity.ok()) return Outcome::of(entity.error());
    if (!seen.insert(*entity).second) return {ErrorCode::invalid_request, "The entity is given twice."};
    return change_quotas(draft, limits_, *entity, change);
  };
  Decision<Outcomes> decision = change_each(image_, limits_, request.entities, change_one);
  if (request.validate_only) decision.records.clear();
  return decision;
}

}  // namespace millrace::control
