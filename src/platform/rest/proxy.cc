#include "platform/rest/proxy.h"

#include "base/strings/text.h"
#include "base/strings/topic_name.h"

namespace millrace::rest {
namespace {

constexpr size_t kWorkerThreads = 8;
constexpr int64_t kExpiryCheckMs = 1'000;

}  // namespace

Proxy::Proxy(ProxyConfig config, blocking::SessionSetup setup)
    : config_(std::move(config)),
      unsent_(static_cast<size_t>(config_.buffer_bytes)),
      streamed_(static_cast<size_t>(config_.buffer_bytes)),
      workers_(kWorkerThreads, "rest"),
      root_(std::move(setup)),
      loop_(root_.client().loop()),
      callers_(root_,
               {.separate_logins = config_.forwards_logins,
                .logins_max = static_cast<size_t>(config_.callers_max),
                .refuses_when_full = true},
               config_),
      instances_(config_, root_) {
  expire_later();
}

Proxy::~Proxy() {
  workers_.stop();
}

void Proxy::cancel() {
  callers_.cancel();
  instances_.cancel();
}

void Proxy::expire_later() {
  std::function<void()> work = [this] {
    instances_.expire();
    callers_.expire();
    expire_later();
  };
  root_.on_loop([&] { loop_.call_after(kExpiryCheckMs, [this, work]() mutable { workers_.offer(work); }); });
}

std::string Proxy::base_url(const http::Request& request) const {
  return config_.advertised_url.empty() ? request.base_url() : config_.advertised_url;
}

Result<std::shared_ptr<Caller>> Proxy::admit(const http::Request& request) {
  if (request.param("topic_name").size() > kTopicNameMax)
    return Error(ErrorCode::invalid_topic_exception, "the topic name is too long");
  Result<std::shared_ptr<Caller>> found = callers_.of(request.credentials);
  // With a password or a token, this code means that the proxy has refused a broker's certificate.
  if (found.code() == ErrorCode::permission_denied && !request.credentials.has_secret())
    return problem(Problem::authentication, found.error().message);
  if (found.code() == ErrorCode::limit_exceeded)
    return problem(Problem::overloaded, "too many users at once (client.logins.max)");
  TRY_ASSIGN(std::shared_ptr<Caller> caller, std::move(found));
  const std::string id = request.param("cluster_id");
  if (id.empty()) return caller;
  std::unique_lock lock(mutex_);
  if (id == cluster_id_) return caller;
  lock.unlock();
  TRY_ASSIGN(const client::ClusterView view, caller->session().metadata(std::vector<std::string>()));
  if (id != view.cluster_id())
    return problem(Problem::not_found, "Cluster " + bounded_text(id) + " cannot be found.");
  lock.lock();
  cluster_id_ = id;
  return caller;
}

}  // namespace millrace::rest
