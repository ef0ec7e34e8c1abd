#include "cli/session.h"

#include <cstdlib>

#include "client/addresses.h"
#include "client/client_properties.h"
#include "io/local_file.h"
#include "io/posix_random.h"
#include "millrace/version.h"
#include "net/tls_context.h"

namespace millrace::cli {
namespace {

Error command_config_error(const ConnectionOptions& options, const Error& error) {
  return Error(ErrorCode::invalid_argument, options.command_config + ": " + error.message);
}

std::optional<std::string> environment_variable(const std::string& name) {
  const char* value = std::getenv(name.c_str());
  return value == nullptr ? std::nullopt : std::optional<std::string>(value);
}

}  // namespace

Result<client::ClientProperties> read_client_properties(const ConnectionOptions& options) {
  std::string text;
  if (!options.command_config.empty()) {
    TRY_ASSIGN(text, io::read_local_file(options.command_config));
  }
  auto properties = client::parse_client_properties(text, {io::read_local_file, environment_variable});
  if (!properties.ok()) return command_config_error(options, properties.error());
  if (!options.bootstrap.empty()) properties->bootstrap = options.bootstrap;
  if (properties->bootstrap.empty()) properties->bootstrap = "localhost:9092";
  if (properties->client_id.empty()) properties->client_id = "millrace-cli";
  return properties;
}

Result<std::unique_ptr<Session>> Session::open(const ConnectionOptions& options) {
  TRY_ASSIGN(const client::ClientProperties properties, read_client_properties(options));
  std::shared_ptr<net::TlsContext> context;
  if (properties.tls) {
    const auto loaded = net::TlsContext::load(*properties.tls, net::TlsRole::client);
    if (!loaded.ok()) return command_config_error(options, loaded.error());
    context = *loaded;
  }
  client::ClientOptions c;
  if (properties.login) {
    c.login = std::make_shared<security::ClientLogin>(
        *properties.login, [](MutableByteView out) { io::PosixRandom().fill(out); });
  }
  TRY_ASSIGN(c.bootstrap, client::parse_bootstrap(properties.bootstrap));
  c.client_id = properties.client_id;
  c.software_version = kVersion;
  c.call_timeout_ms = options.timeout_ms;
  c.request_timeout_ms = options.timeout_ms;
  c.connect_timeout_ms = std::min(options.timeout_ms, c.connect_timeout_ms);
  return std::unique_ptr<Session>(new Session(std::move(c), std::move(context), options.timeout_ms));
}

Session::Session(client::ClientOptions options, std::shared_ptr<net::TlsContext> context, int64_t timeout_ms)
    : loop_({.name = "client"}),
      tls_(std::move(context)),
      network_(loop_, {.socket = {}, .tls_client = tls_}),
      timeout_ms_(timeout_ms) {
  client_ = std::make_unique<client::Client>(loop_, network_, clock_, std::move(options));
  loop_.start();
}

Session::~Session() {
  on_loop([this] { client_.reset(); });
  loop_.stop();
}

std::unique_ptr<client::Client> Session::new_client() {
  return std::make_unique<client::Client>(loop_, network_, clock_, client_->options());
}

void Session::on_loop(std::function<void()> f) {
  (void)wait<bool>(
      [f = std::move(f)](const client::Done<bool>& done) {
        f();
        done(true);
      },
      false);
}

Status Session::pause(int64_t ms) {
  const Result<bool> over = wait<bool>(
      [this, ms](const client::Done<bool>& done) { loop_.call_after(ms, [done] { done(true); }); });
  return over.ok() ? Status() : Status(over.error());
}

Result<client::ClusterView> Session::metadata(std::optional<std::vector<std::string>> topics) {
  return wait<client::ClusterView>(
      [this, topics = std::move(topics)](client::Done<client::ClusterView> done) {
        client_->refresh(topics, false, timeout_ms_, [this, done](Status s) {
          if (!s.ok()) return done(std::move(s).error());
          done(client_->view());
        });
      });
}

Result<client::TopicInfo> Session::topic(const std::string& name) {
  return wait<client::TopicInfo>([this, name](client::Done<client::TopicInfo> done) {
    client_->with_topic(name, false, timeout_ms_, std::move(done));
  });
}

// Metadata still lists a stopped broker for a while, and a request to it would run into the timeout.
Result<std::set<int32_t>> Session::coordinators(const std::string& internal_topic) {
  TRY_ASSIGN(const client::ClusterView view, metadata(std::vector<std::string>{internal_topic}));
  std::set<int32_t> out;
  if (view.topic(internal_topic) == nullptr) {
    for (const auto& [id, broker] : view.brokers()) out.insert(id);
    return out;
  }
  for (const client::PartitionInfo& p : view.topic(internal_topic)->partitions) {
    if (p.leader < 0)
      return Error(ErrorCode::coordinator_not_available,
                   internal_topic + "-" + std::to_string(p.id) + " has no leader");
    out.insert(p.leader);
  }
  return out;
}

}  // namespace millrace::cli
