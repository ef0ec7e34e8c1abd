#include "platform/sql/service/callers.h"

namespace millrace::sql {

Caller::Caller(Login& login, const ServiceConfig& config) : service::Caller(login) {
  if (config.schemas.urls.empty()) return;
  registry::ClientConfig own = config.schemas;
  if (login.credentials) own.http.credentials = *login.credentials;
  registry_ = std::make_shared<registry::Client>(std::move(own));
  schemas_ = registry_schemas(registry_);
}

blocking::Deliveries Caller::send(const std::vector<client::ProducerRecord>& records, int64_t sequence) {
  std::unique_lock lock(mutex_);
  if (!producer_ || sequence > producer_sequence_) {
    producer_sequence_ = std::max(producer_sequence_, sequence);
    producer_ = std::make_shared<blocking::Producer>(
        session(), client::ProducerOptions{.idempotent = true,
                                           .delivery_timeout_ms = 30'000,
                                           .request_timeout_ms = session().timeout_ms(),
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

Result<Catalog> Caller::visible(Catalog catalog) {
  if (!restricted()) return catalog;
  std::set<std::string> topics;
  for (const auto& [name, source] : catalog.sources) topics.insert(source->topic);
  TRY_ASSIGN(const client::ClusterView view, session().metadata(std::vector(topics.begin(), topics.end())));
  std::erase_if(catalog.sources, [&](const auto& s) {
    return view.topic_error(s.second->topic) == ErrorCode::topic_authorization_failed;
  });
  std::erase_if(catalog.queries, [&](const auto& q) { return !catalog.sources.contains(q.second->sink); });
  return catalog;
}

}  // namespace millrace::sql
