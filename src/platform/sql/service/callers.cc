#include "platform/sql/service/callers.h"

#include <fmt/core.h>
#include "platform/service/caller_logins.h"

namespace millrace::sql {
namespace {

constexpr int64_t kGrantMs = 10'000;
constexpr int64_t kCallerIdleMs = 300'000;
constexpr size_t kCallersMax = 200;

}  // namespace

Caller::Caller(const ServiceConfig& config, std::unique_ptr<blocking::Session> connection,
               const std::optional<http::Credentials>& credentials)
    : restricted_(credentials.has_value()), session_(std::move(connection)) {
  if (config.schemas.urls.empty()) return;
  registry::ClientConfig own = config.schemas;
  if (credentials) own.http.credentials = *credentials;
  registry_ = std::make_shared<registry::Client>(std::move(own));
  schemas_ = registry_schemas(registry_);
}

blocking::Deliveries Caller::send(const std::vector<client::ProducerRecord>& records, int64_t sequence) {
  std::unique_lock lock(mutex_);
  if (!producer_ || sequence > producer_sequence_) {
    producer_sequence_ = std::max(producer_sequence_, sequence);
    producer_ = std::make_shared<blocking::Producer>(
        *session_, client::ProducerOptions{.idempotent = true,
                                           .delivery_timeout_ms = 30'000,
                                           .request_timeout_ms = session_->timeout_ms(),
                                           .create_topics = false,
                                           .metadata_max_age_ms = 10'000});
  }
  const std::shared_ptr<blocking::Producer> producer = producer_;
  lock.unlock();
  blocking::Deliveries outcomes = producer->send(records);
  lock.lock();
  // Some errors are final for an idempotent producer.
  if (!std::ranges::all_of(outcomes, &Result<client::Delivery>::ok)) producer_.reset();
  return outcomes;
}

Status Caller::check(security::Operation operation, const std::string& topic) {
  if (!restricted_) return {};
  {
    const std::lock_guard lock(mutex_);
    if (session_->mono_ms() >= granted_until_ms_ || granted_.size() > Catalog::kEntriesMax) {
      granted_.clear();
      granted_until_ms_ = session_->mono_ms() + kGrantMs;
    }
    if (granted_.contains(topic) && (granted_[topic] & security::bit_of(operation)) != 0) return {};
  }
  wire::MetadataRequest request;
  request.allow_auto_topic_creation = false;
  request.include_topic_authorized_operations = true;
  request.topics.emplace().emplace_back().name = topic;
  TRY_ASSIGN(const auto response, session_->call(client::Target::any(), std::move(request)));
  const int32_t operations = response.topics.size() == 1 ? response.topics[0].topic_authorized_operations : 0;
  if ((operations & security::bit_of(operation)) == 0)
    return Error(ErrorCode::topic_authorization_failed,
                 fmt::format("Authorization denied: this needs {} on the topic '{}'.",
                             security::name_of(operation), topic));
  const std::lock_guard lock(mutex_);
  granted_[topic] = operations;
  return {};
}

Status Caller::check_any() {
  if (!restricted_) return {};
  wire::MetadataRequest request;
  request.topics.reset();
  request.include_topic_authorized_operations = true;
  TRY_ASSIGN(const auto response, session_->call(client::Target::any(), std::move(request)));
  const int32_t wanted =
      security::bit_of(security::Operation::read) | security::bit_of(security::Operation::write);
  for (const auto& topic : response.topics) {
    if ((topic.topic_authorized_operations & wanted) != 0) return {};
  }
  return Error(ErrorCode::topic_authorization_failed,
               "Authorization denied: this needs Read or Write on at least one topic.");
}

Result<Catalog> Caller::visible(Catalog catalog) {
  if (!restricted_) return catalog;
  std::set<std::string> topics;
  for (const auto& [name, source] : catalog.sources) topics.insert(source->topic);
  TRY_ASSIGN(const client::ClusterView view, session_->metadata(std::vector(topics.begin(), topics.end())));
  std::erase_if(catalog.sources, [&](const auto& s) {
    return view.topic_error(s.second->topic) == ErrorCode::topic_authorization_failed;
  });
  std::erase_if(catalog.queries, [&](const auto& q) { return !catalog.sources.contains(q.second->sink); });
  return catalog;
}

Callers::Callers(const ServiceConfig& config, const blocking::Session& root)
    : config_(config), server_(std::make_shared<Caller>(config, root.sibling(), std::nullopt)) {}

Result<std::unique_ptr<blocking::Session>> Callers::log_in(const http::Credentials& credentials) {
  using Kind = http::Credentials::Kind;
  if (credentials.kind != Kind::basic && credentials.kind != Kind::bearer)
    return Error(ErrorCode::permission_denied, "Statements need a password or a token.");
  for (const auto& login : service::logins_of_caller(credentials, config_.brokers.login->mechanism,
                                                     config_.brokers.tls.has_value())) {
    std::unique_ptr<blocking::Session> session = server_->session().with_login(login);
    const auto answer = session->metadata(std::vector<std::string>());
    if (answer.ok()) return session;
    if (answer.code() != ErrorCode::sasl_authentication_failed &&
        answer.code() != ErrorCode::unsupported_sasl_mechanism)
      return answer.error();
  }
  return Error(ErrorCode::sasl_authentication_failed, "The brokers refuse this login.");
}

Result<std::shared_ptr<Caller>> Callers::of(const http::Credentials& credentials) {
  if (!config_.separate_logins) return server_;
  const std::pair key{credentials.user, credentials.secret};
  const int64_t now_ms = server_->session().mono_ms();
  std::unique_lock lock(mutex_);
  if (!slots_.contains(key)) {
    lock.unlock();
    TRY_ASSIGN(auto session, log_in(credentials));
    lock.lock();
    if (server_->session().cancelled()) return Error(ErrorCode::cancelled, "The server is stopping.");
    // The limit of requests bounds the callers that are in use.
    std::erase_if(slots_, [&](const auto& slot) {
      return slot.second.caller.use_count() == 1 &&
             (slots_.size() >= kCallersMax || now_ms - slot.second.used_ms > kCallerIdleMs);
    });
    slots_.emplace(key, Slot{std::make_shared<Caller>(config_, std::move(session), credentials)});
  }
  Slot& found = slots_.at(key);
  found.used_ms = now_ms;
  return found.caller;
}

void Callers::cancel() {
  const std::lock_guard lock(mutex_);
  server_->session().cancel();
  for (auto& [key, slot] : slots_) slot.caller->session().cancel();
}

}  // namespace millrace::sql
