#include "platform/console/visitor.h"

#include <fmt/format.h>

#include "wire/messages/describe_cluster.h"

namespace millrace::console {

Visitor::Visitor(Login& login, const ConsoleConfig& config)
    : service::Caller(login),
      credentials_(login.credentials.value_or(http::Credentials())),
      registry_(config.registry) {}

std::shared_ptr<registry::Client> Visitor::schemas(const http::Credentials& login) {
  const std::lock_guard lock(mutex_);
  if (registry_.urls.empty() || (schemas_ && schemas_secret_ == login.secret)) return schemas_;
  registry::ClientConfig access{.urls = fmt::format("{}", fmt::join(registry_.urls, ",")),
                                .http = registry_.http,
                                .retries = 0,
                                .cache_bytes_max = 2 << 20,
                                .latest_cache_ms = 0};
  if (restricted()) access.http.credentials = login;
  schemas_secret_ = login.secret;
  return schemas_ = std::make_shared<registry::Client>(std::move(access));
}

std::set<std::string> Visitor::connect_topics(const std::function<Result<std::set<std::string>>()>& ask) {
  constexpr int64_t kAskEveryMs = 60'000;
  std::unique_lock lock(mutex_);
  if (session().mono_ms() < connect_topics_due_ms_) return connect_topics_;
  lock.unlock();
  // Other calls also ask meanwhile. With the old names, or none, they would show secrets.
  const Result<std::set<std::string>> found = ask();
  lock.lock();
  connect_topics_due_ms_ = session().mono_ms() + kAskEveryMs;
  if (found.ok()) connect_topics_ = *found;
  return connect_topics_;
}

Status Visitor::check_administrator(std::string_view refusal) {
  if (!restricted()) return {};
  wire::DescribeClusterRequest request;
  request.include_cluster_authorized_operations = true;
  TRY_ASSIGN(const auto response, session().call(client::Target::any(), std::move(request)));
  TRY(client::status_of_result(response));
  if ((response.cluster_authorized_operations & security::bit_of(security::Operation::alter)) != 0) return {};
  return Error(ErrorCode::permission_denied, std::string(refusal));
}

std::optional<client::GroupReading> Visitor::earlier_than(const std::string& group,
                                                          const client::GroupReading& now) {
  constexpr int64_t kApartMsMin = 6'000;  // clients commit every five seconds
  constexpr int64_t kApartMsMax = 60'000;
  constexpr size_t kReadingsMax = 24;
  const std::lock_guard lock(mutex_);
  std::optional<client::GroupReading> found;
  bool due = true;
  for (const auto& [name, reading] : readings_) {
    const int64_t age_ms = now.mono_ms - reading.mono_ms;
    if (name == group && age_ms >= kApartMsMin && age_ms <= kApartMsMax) found = reading;
    if (name == group && age_ms < kApartMsMin / 3) due = false;
  }
  if (due) readings_.emplace_back(group, now);
  if (readings_.size() > kReadingsMax) readings_.pop_front();
  return found;
}

}  // namespace millrace::console
