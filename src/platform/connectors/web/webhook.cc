// The webhook source: an HTTP server whose requests become records. The server's thread checks the sender and queues the
// request. The task's thread makes a batch of all that wait, and answers when the log has it. There are no offsets: a
// sender repeats a request that has not succeeded.
#include <condition_variable>
#include <deque>
#include <mutex>

#include "base/strings/hex.h"
#include "base/strings/text.h"
#include "base/strings/utf8.h"
#include "platform/connectors/web/call_settings.h"
#include "platform/connectors/web/json_value.h"
#include "platform/connectors/web/web.h"
#include "platform/connectors/web/webhook_options.h"
#include "platform/http/server.h"
#include "platform/http/server_metrics.h"
#include "platform/http/syntax.h"
#include "security/crypto.h"

namespace millrace::connectors::web {
namespace {

Result<http::ServerConfig> listener_config(const service::Options& options, connect::Context& context) {
  const std::string login = options.text("auth.type");
  TRY(set_only_if(login != "NONE", "an auth.type", options, {"auth.secret"}));
  TRY(set_only_if(login == "BASIC", "auth.type=BASIC", options, {"auth.user"}));
  const std::string path = options.text("http.path");
  if (!path.starts_with('/') ||
      !std::ranges::all_of(path, [](char c) { return http::is_alphanumeric_or(c, "/-._~"); }))
    return connect::wrong_setting("http.path", "expected / and then letters, digits and /-._~");
  const auto value_of = [&](std::string_view key) {
    return !key.starts_with("ssl.") && find_option(kWebhookOptions, key) ? std::optional(options.text(key))
                                                                         : std::nullopt;
  };
  TRY_ASSIGN(http::ServerConfig config, http::server_config_of(value_of, "", true));
  TRY_ASSIGN(config.tls, tls_of(options, "", context));
  if (options.settings().find("ssl.client.authentication"))
    return connect::wrong_setting("ssl.client.authentication", "use ssl.client.auth");
  config.basic_login = login == "BASIC";
  config.bearer_login = login == "BEARER";
  config.limits.memory_bytes_max = 64 << 20;  // also of the requests that wait for the log
  if (login == "HMAC") config.allowed_hosts.emplace_back("*");
  if (login == "NONE" && !config.exposed().empty() && !options.flag("allow.unauthenticated"))
    return connect::wrong_setting(
        "listeners",
        "anybody could write to the topic. Set auth.type or ssl.client.auth=required, or listen on "
        "localhost. To accept the risk, set allow.unauthenticated=true");
  return config;
}

void refuse(http::Exchange& exchange, int status, std::string_view why) {
  exchange.respond(http::error_response(status, status, why));
}

class Webhook final : public connect::SourceTask {
 public:
  Webhook(const service::Options& options, connect::SourceContext& context)
      : context_(context),
        string_(context.schemas().primitive(serde::Type::string)),
        bytes_(context.schemas().primitive(serde::Type::bytes)),
        topic_(options.text("topic")),
        format_(options.text("value.format")),
        user_(options.text("auth.user")),
        secret_(options.text("auth.secret")),
        signature_header_(lower_case(options.text("auth.hmac.header"))),
        key_header_(lower_case(options.text("key.header"))),
        headers_(options.list("headers.include")),
        needs_signature_(options.text("auth.type") == "HMAC"),
        needs_login_(!secret_.empty() && !needs_signature_) {}

  ~Webhook() override {
    std::unique_lock lock(mutex_);
    ended_ = true;
    writing_.insert(writing_.end(), waiting_.begin(), waiting_.end());
    lock.unlock();
    for (const http::ExchangePtr& exchange : writing_) {
      if (exchange) refuse(*exchange, 503, kAgain);
    }
  }

  Status listen(http::ServerConfig config, const std::string& path) {
    http::Api api{.name = "webhook", .any_body_type_from_programs = true};
    for (const char* method : {"POST", "PUT"})
      api.routes.push_back({.method = method,
                            .path = path,
                            .summary = "Writes the body as a record.",
                            .deferred = [this](const http::ExchangePtr& exchange) { admit(exchange); }});
    const auto log_in = [this](const http::Credentials& given) -> Result<http::Identity> {
      if (security::equal_secrets(as_bytes(given.secret), as_bytes(secret_)) && given.user == user_)
        return http::Identity();
      return ErrorCode::permission_denied;
    };
    // With metrics from outside, the server does not show them to senders.
    auto server = http::Server::start(std::move(config), std::move(api),
                                      {context_.trace(), log_in, std::make_shared<http::ServerMetrics>()});
    // The task that this one replaces may still have the port.
    if (server.code() == ErrorCode::address_in_use) return connect::unavailable(server.error().message);
    TRY_ASSIGN(server_, std::move(server));
    context_.set_activity("listening on " + server_->bound()[0].to_string());
    return {};
  }

  Status poll(connect::SourceBatch& batch) override {
    for (http::ExchangePtr& exchange : take_waiting()) {
      if (exchange->is_closed()) continue;  // the sender has given up, and sends it again
      const Result<connect::Record> record = record_of(exchange->request(), batch.arena);
      if (!record) {
        refuse(*exchange, 400, record.error().message);
        continue;
      }
      batch.records.push_back(*record);
      writing_.push_back(std::move(exchange));
    }
    batch.wants_confirmation = !batch.records.empty();
    return {};
  }

  bool hand_back(size_t index, std::string_view why) override {
    refuse(*std::exchange(writing_[index], nullptr), 422, why);
    return true;
  }

  Status confirmed() override {
    for (const http::ExchangePtr& exchange : std::exchange(writing_, {})) {
      if (exchange) exchange->respond({200, "{}"});
    }
    return {};
  }

 private:
  static constexpr size_t kWaitingMax = 10'000;
  static constexpr size_t kBatchBytes = 4 << 20;
  static constexpr std::string_view kAgain = "The record may not be stored; send it again";

  /// On the server's thread.
  void admit(const http::ExchangePtr& exchange) {
    // The server takes a client certificate in place of a login.
    if (needs_login_ && exchange->request().credentials.kind == http::Credentials::Kind::certificate)
      return refuse(*exchange, 401, "The header Authorization is missing");
    if (needs_signature_ && !is_signed(exchange->request()))
      return refuse(*exchange, 401, "The signature is missing or wrong");
    const std::lock_guard lock(mutex_);
    if (ended_ || waiting_.size() == kWaitingMax) return refuse(*exchange, 503, kAgain);
    waiting_.push_back(exchange);
    arrived_.notify_one();
  }

  bool is_signed(const http::Request& request) const {
    std::string_view given = request.header(signature_header_);
    take_prefix(given, "sha256=");
    const Bytes expected = security::hmac(security::Hash::sha256, as_bytes(secret_), as_bytes(request.body));
    return security::equal_secrets(as_bytes(lower_case(given)), as_bytes(hex_of(expected))) ||
           security::equal_secrets(as_bytes(given), as_bytes(security::to_base64(expected)));
  }

  std::vector<http::ExchangePtr> take_waiting() {
    std::unique_lock lock(mutex_);
    arrived_.wait_for(lock, std::chrono::milliseconds(200), [this] { return !waiting_.empty(); });
    std::vector<http::ExchangePtr> taken;
    for (size_t bytes = 0; !waiting_.empty() && bytes < kBatchBytes; waiting_.pop_front())
      bytes += taken.emplace_back(std::move(waiting_.front()))->request().body.size();
    return taken;
  }

  /// The record refers only to `arena` and to this task.
  Result<connect::Record> record_of(const http::Request& request, serde::Arena& arena) const {
    connect::Record record{.topic = topic_};
    if (format_ == "JSON") {
      TRY_ASSIGN(record.value.value, parse_value(request.body, arena));
      if (record.value.value.is_null())
        return Error(ErrorCode::invalid_record, "The body is null, which would be a tombstone");
    } else if (format_ == "STRING") {
      if (!is_utf8(as_bytes(request.body))) return Error(ErrorCode::invalid_record, "The body is not UTF-8");
      record.value = {string_, arena.string(request.body)};
    } else {
      record.value = {bytes_, arena.bytes(as_bytes(request.body))};
    }
    if (const auto key = http::find_field(request.headers, key_header_))
      record.key = {string_, arena.string(*key)};
    const std::span<connect::Header> headers = connect::new_headers(arena, headers_.size());
    size_t count = 0;
    for (const std::string& name : headers_) {
      if (const auto value = http::find_field(request.headers, lower_case(name)))
        headers[count++] = {name, {string_, arena.string(*value)}};
    }
    record.headers = headers.first(count);
    return record;
  }

  connect::SourceContext& context_;
  const serde::Schema* const string_;
  const serde::Schema* const bytes_;
  const std::string topic_, format_, user_, secret_, signature_header_, key_header_;
  const std::vector<std::string> headers_;
  const bool needs_signature_, needs_login_;
  std::vector<http::ExchangePtr> writing_;  // of each record of the latest batch; null after hand_back()
  std::mutex mutex_;                        // for the next three
  std::condition_variable arrived_;
  std::deque<http::ExchangePtr> waiting_;
  bool ended_ = false;
  std::unique_ptr<http::Server> server_;  // the last member: its threads use the others
};

Result<std::unique_ptr<connect::SourceTask>> make_webhook(const service::Options& options,
                                                          connect::SourceContext& context) {
  TRY_ASSIGN(http::ServerConfig config, listener_config(options, context));
  auto webhook = std::make_unique<Webhook>(options, context);
  TRY(webhook->listen(std::move(config), options.text("http.path")));
  return {std::move(webhook)};
}

Status check_webhook(const service::Options& options, connect::Context& context) {
  TRY(listener_config(options, context));
  return {};
}

/// Tries the addresses and the files of TLS. It takes other ports, because the running task may have the given ones.
Status test_listeners(const service::Options& options, connect::Context& context) {
  TRY_ASSIGN(http::ServerConfig config, listener_config(options, context));
  for (http::ListenerUrl& listener : config.listeners) listener.endpoint.port = 0;
  const auto refuse_all = [](const http::Credentials&) -> Result<http::Identity> {
    return ErrorCode::permission_denied;
  };
  TRY(http::Server::start(std::move(config), {.name = "webhook"},
                          {context.trace(), refuse_all, std::make_shared<http::ServerMetrics>()}));
  return {};
}

}  // namespace
}  // namespace millrace::connectors::web

millrace::connect::ConnectorPlugin millrace::connectors::webhook_source() {
  return {.info = {.class_name = "millrace.connect.WebhookSourceConnector",
                   .summary = "Listens for HTTP requests, and writes the body of each as a record.",
                   .options = web::kWebhookOptions,
                   .guarantee = "the log has each request that got 200",
                   .tried = "tried against curl 7.88 and Python's HTTP client",
                   .example = "listeners=http://localhost:8200\n"
                              "topic=events\n"
                              "auth.type=BEARER\n"
                              "auth.secret=my-secret\n"
                              "value.converter=JsonConverter\n"
                              "value.converter.schemas.enable=false\n"},
          .make_source = web::make_webhook,
          .check = web::check_webhook,
          .test_connection = web::test_listeners,
          .tasks_max = [](const service::Options&) { return 1; },
          .exclusive_use = [](const service::Options& options) -> std::pair<std::string, std::string> {
            const std::string listeners = options.text("listeners");
            return {"listeners", listeners.ends_with(":0") ? "" : listeners};
          }};
}
