#include "server/logins/listener_networks.h"

#include <algorithm>
#include <future>

#include "net/tls_context.h"

namespace millrace::server {
namespace {

constexpr int64_t kCertificateCheckMs = 1'000;
constexpr int64_t kRefreshRetryMs = 10;
constexpr int64_t kExpiryWarningDays = 14;
constexpr int64_t kExpiryWarningMs = kExpiryWarningDays * 86'400'000;

int64_t chain_expiry_ms(const net::TlsContext& context) {
  return std::ranges::min(context.chain(), {}, &net::CertificateFacts::not_after_ms).not_after_ms;
}

/// A store that AlterConfigs has named replaces the one of the configuration, in whatever form that is given.
security::TlsConfig with_altered_stores(security::TlsConfig config, const std::string& listener,
                                        const ListenerNetworks::Altered& altered) {
  if (const auto at = altered.find(listener_key(listener, "ssl.keystore.location")); at != altered.end()) {
    config.keystore_location = at->second;
    config.key_location = config.certificate_location = config.key_pem = config.certificate_pem =
        std::string();
  }
  if (const auto at = altered.find(listener_key(listener, "ssl.truststore.location")); at != altered.end()) {
    if (!at->second.empty()) config.truststore_location = at->second;
  }
  return config;
}

}  // namespace

struct ListenerNetworks::Entry {
  std::string name;
  net::TcpOptions options;
  std::unique_ptr<net::TcpNetwork> network;
  std::unique_ptr<GatedNetwork> gate;
  security::TlsConfig config;
  std::string problem;  // why the last reload failed
};

ListenerNetworks::ListenerNetworks(const ServerConfig& config, net::LoopThread& control,
                                   const net::TcpOptions& options, io::Disk& disk, Trace trace,
                                   std::optional<Reach> gate)
    : disk_(disk), trace_(std::move(trace)) {
  for (const auto* listeners : {&config.listeners, &config.controller_listeners}) {
    for (const Listener& listener : *listeners) {
      Entry& entry = entries_.emplace_back();
      entry.name = listener.name;
      entry.options = options;
      if (listener.tls) {
        entry.config = *listener.tls;
        if (const Status status = load(entry, listeners == &config.controller_listeners); !status.ok())
          loaded_ = Error(status.code(), "listener " + entry.name + ": " + status.error().message);
      } else {
        entry.options.handshake_loop = nullptr;
      }
      entry.network = std::make_unique<net::TcpNetwork>(control, entry.options, &disk, trace_);
      if (gate) entry.gate = std::make_unique<GatedNetwork>(*entry.network, *gate);
    }
  }
}

ListenerNetworks::~ListenerNetworks() = default;

Status ListenerNetworks::load(Entry& entry, bool connects) {
  TRY_ASSIGN(entry.options.tls_server, net::TlsContext::load(entry.config, net::TlsRole::server, trace_));
  if (!connects) return {};
  TRY_ASSIGN(entry.options.tls_client, net::TlsContext::load(entry.config, net::TlsRole::client, trace_));
  return {};
}

io::Network& ListenerNetworks::of(const Listener& listener) {
  const auto entry = std::ranges::find(entries_, listener.name, &Entry::name);
  ASSERT(entry != entries_.end());
  if (entry->gate) return *entry->gate;
  return *entry->network;
}

void ListenerNetworks::for_each_gate(const std::function<void(GatedNetwork&)>& visit) {
  for (Entry& entry : entries_) {
    ASSERT(entry.gate != nullptr);
    visit(*entry.gate);
  }
}

void ListenerNetworks::watch(io::Loop& loop, std::function<Altered()> altered) {
  if (std::ranges::none_of(entries_, [](const Entry& e) { return e.options.tls_server != nullptr; })) return;
  loop_ = &loop;
  altered_ = std::move(altered);
  loop.post([this] { refresh_later(); });
}

Status ListenerNetworks::reload(const ServerConfig& config) {
  for (const auto* listeners : {&config.listeners, &config.controller_listeners}) {
    for (const Listener& listener : *listeners) {
      const auto entry = std::ranges::find(entries_, listener.name, &Entry::name);
      if (entry == entries_.end() || !listener.tls) continue;
      const std::lock_guard lock(mutex_);
      // The listener was allowed on its address because of this value.
      const security::ClientAuth client_auth = entry->config.client_auth;
      if (listener.tls->client_auth != client_auth)
        trace_.warn("listener {}: a change of ssl.client.auth needs a restart", listener.name);
      entry->config = *listener.tls;
      entry->config.client_auth = client_auth;
    }
  }
  return reload();
}

Status ListenerNetworks::reload() {
  if (loop_ == nullptr) return {};
  const auto outcome = std::make_shared<std::promise<Status>>();
  std::future<Status> done = outcome->get_future();
  loop_->post([this, outcome] { refresh([outcome](const Status& status) { outcome->set_value(status); }); });
  return done.get();
}

// Comparing the content also notices a replaced symbolic link or mount, which inotify on the file would miss.
void ListenerNetworks::refresh_later() {
  loop_->call_after(kCertificateCheckMs, [this] { refresh([this](const Status&) { refresh_later(); }); });
}

void ListenerNetworks::refresh(std::function<void(const Status&)> done) {
  if (std::exchange(refreshing_, true)) {
    loop_->call_after(kRefreshRetryMs, [this, done] { refresh(done); });
    return;
  }
  const auto outcome = std::make_shared<Status>();
  const auto work = [this, outcome, altered = altered_()] {
    for (Entry& entry : entries_) {
      if (entry.options.tls_server == nullptr) continue;
      std::unique_lock lock(mutex_);
      const security::TlsConfig config = with_altered_stores(entry.config, entry.name, altered);
      lock.unlock();
      const Status status = refresh_entry(entry, config);
      if (outcome->ok()) *outcome = status;
    }
  };
  disk_.run_in(io::Lane::read, *loop_, work, [this, outcome, done] {
    refreshing_ = false;
    done(*outcome);
  });
}

Status ListenerNetworks::refresh_entry(Entry& entry, const security::TlsConfig& config) {
  Result<bool> changed = entry.options.tls_server->reload(config);
  if (changed.ok() && entry.options.tls_client != nullptr) changed = entry.options.tls_client->reload(config);
  const std::string problem =
      changed.ok()
          ? ""
          : "listener " + entry.name + " keeps its previous certificates: " + changed.error().message;
  std::unique_lock lock(mutex_);
  const bool is_new = std::exchange(entry.problem, problem) != problem;
  lock.unlock();
  if (!changed.ok()) {
    if (is_new) trace_.warn("{}", problem);
    return Error(changed.code(), problem);
  }
  if (*changed) trace_.info("listener {} reloaded its certificates", entry.name);
  return {};
}

std::vector<std::string> ListenerNetworks::warnings(int64_t wall_ms) const {
  std::vector<std::string> all;
  for (const Entry& entry : entries_) {
    if (entry.options.tls_server == nullptr) continue;
    if (const int64_t left_ms = chain_expiry_ms(*entry.options.tls_server) - wall_ms; left_ms < 0) {
      all.push_back(fmt::format("the certificate of listener {} has expired", entry.name));
    } else if (left_ms < kExpiryWarningMs) {
      all.push_back(fmt::format("the certificate of listener {} expires within {} days", entry.name,
                                kExpiryWarningDays));
    }
    const std::lock_guard lock(mutex_);
    if (!entry.problem.empty()) all.push_back(entry.problem);
  }
  return all;
}

void ListenerNetworks::register_metrics(MetricsRegistry& metrics) const {
  using Samples = MetricsRegistry::Samples;
  const auto for_tls = [this](std::function<void(const Entry&, Samples&)> add) {
    return [this, add](Samples& samples) {
      for (const Entry& entry : entries_) {
        if (entry.options.tls_server != nullptr) add(entry, samples);
      }
    };
  };
  metrics.computed_counter(
      "millrace_tls_handshakes_total", "TLS handshakes of accepted connections.",
      for_tls([](const Entry& e, Samples& s) {
        const net::TlsContext& tls = *e.options.tls_server;
        s.push_back({{{"listener", e.name}, {"result", "ok"}}, static_cast<double>(tls.handshakes())});
        s.push_back(
            {{{"listener", e.name}, {"result", "failed"}}, static_cast<double>(tls.failed_handshakes())});
      }));
  metrics.gauge("millrace_tls_certificate_expiry_timestamp_seconds",
                "The earliest expiry in the listener's certificate chain.",
                for_tls([](const Entry& e, Samples& s) {
                  s.push_back({{{"listener", e.name}},
                               static_cast<double>(chain_expiry_ms(*e.options.tls_server)) / 1000});
                }));
  metrics.gauge("millrace_tls_reload_failing", "1 while changed certificates cannot be loaded.",
                for_tls([this](const Entry& e, Samples& s) {
                  const std::lock_guard lock(mutex_);
                  s.push_back({{{"listener", e.name}}, e.problem.empty() ? 0.0 : 1.0});
                }));
}

}  // namespace millrace::server
