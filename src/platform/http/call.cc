#include "platform/http/call.h"

#include "base/strings/json_string.h"
#include "base/strings/text.h"
#include "base/strings/text_decoder.h"
#include "base/user_budget.h"
#include "platform/http/browser_rules.h"
#include "platform/http/sessions.h"
#include "platform/http/syntax.h"

namespace millrace::http {
namespace {

constexpr size_t kBacklogBytesMax = 64 << 20;
constexpr size_t kMemoryShareFactor = 3;  // one user leaves a quarter
constexpr size_t kCompressBytesMin = 4 << 10;
constexpr size_t kCompressBytesMax = 64 << 20;
constexpr int kClientLeft = 499;  // as in nginx; never sent
constexpr std::string_view kWrongBodyType =
    "The body must have a JSON type, such as Content-Type: application/json";
constexpr std::string_view kBodyTooLarge = "The body is larger than http.body.max.bytes";
// A handler that forwards another server's response must not repeat these.
constexpr std::string_view kServersOwnHeaders[] = {
    "connection", "content-length",    "content-type",          "date",
    "keep-alive", "transfer-encoding", "x-content-type-options"};

size_t memory_of(const Fields& fields) {
  size_t bytes = 0;
  for (const auto& field : fields) bytes += sizeof(field) + field.first.size() + field.second.size();
  return bytes;
}

}  // namespace

ServerCall::ServerCall(Connection& connection, StreamId id, Request request)
    : connection_(connection),
      front_(connection.front()),
      mailbox_(front_.mailbox()),
      id_(id),
      begun_ns_(front_.runtime().clock.mono_ns()),
      compression_(front_.config().compression),
      request_(std::move(request)),
      waiting_since_ms_(begun_ns_ / 1'000'000) {}

ServerCall::~ServerCall() {
  give_back(held_bytes_);
}

// From the headers to the handler.

void ServerCall::start(bool has_body) {
  input_.ended = !has_body;
  const ServerConfig& config = front_.config();
  if (std::ranges::count(request_.headers, "host", &Fields::value_type::first) > 1)
    return refuse(400, "There is more than one Host");
  if (!is_host_allowed(config, request_)) return refuse(403, "This host name is not in http.allowed.hosts");
  if (!is_origin_allowed(config, request_))
    return refuse(403, "This origin is not in access.control.allow.origin");
  // Before the login: a browser sends no credentials with a CORS preflight.
  if (is_preflight(request_)) return send_whole({204});
  Router::Match match = front_.router().match(request_);
  route_ = match.route;
  if (!hold(sizeof(ServerCall) + request_.target.size() + memory_of(request_.headers) +
            memory_of(request_.path_params) + memory_of(request_.query_params)))
    return;
  // A client certificate is a login. An Authorization header takes precedence over it.
  const bool certified =
      request_.credentials.kind == Credentials::Kind::certificate && request_.header("authorization").empty();
  if (!config.needs_login() || certified || (route_ != nullptr && route_->open)) return admit(match);
  log_in(std::move(match));
}

void ServerCall::log_in(Router::Match match) {
  Sessions* const sessions = front_.api().sessions;
  const bool by_cookie = sessions != nullptr && request_.header("authorization").empty();
  const std::string realm = route_ != nullptr ? route_->realm : "";
  request_.credentials = by_cookie ? sessions->find(request_, realm).value_or(Credentials())
                                   : parse_credentials(front_.config(), request_.header("authorization"));
  if (request_.credentials.kind == Credentials::Kind::none) return challenge();
  request_.credentials.realm = realm;
  request_.credentials.forwarded_for = forwarded_addresses(front_.config(), request_);
  // Somebody who guesses a user's password does not disturb that user's sessions.
  if (sessions != nullptr && !by_cookie && !front_.logins().admits_attempt(request_))
    return refuse(429, "Too many failed logins; wait for a minute", {{"retry-after", "60"}});
  const Front::Runtime& runtime = front_.runtime();
  const Offload& threads =
      runtime.realm_logins.contains(realm) ? runtime.realm_logins.at(realm) : runtime.logins;
  front_.logins().check(request_, threads,
                        [=, this, self = shared_from_this()](const Result<Identity>& identity) {
                          if (identity.code() == ErrorCode::permission_denied && by_cookie)
                            sessions->close(request_.credentials.session);
                          if (closed_) return;
                          if (identity.code() == ErrorCode::permission_denied) return challenge();
                          if (identity.code() == ErrorCode::cluster_authorization_failed)
                            return refuse(403, "Reading metrics needs DescribeConfigs on the cluster");
                          if (!identity.ok()) return refuse(503, "The login cannot be checked now");
                          request_.principal = identity->principal;
                          request_.credentials.user = identity->principal.name();
                          admit(match);
                        });
}

void ServerCall::challenge() {
  if (front_.api().sessions != nullptr) return refuse(401, "Unauthorized");
  Fields headers;
  const std::string realm = " realm=" + json_quoted(front_.api().name);
  if (front_.config().basic_login) headers.emplace_back("www-authenticate", "Basic" + realm);
  if (front_.config().bearer_login) headers.emplace_back("www-authenticate", "Bearer" + realm);
  refuse(401, "Unauthorized", headers);
}

// Runs after the login, so that a client without one cannot tell which paths exist.
void ServerCall::admit(const Router::Match& match) {
  if (route_ == nullptr) {
    if (match.status == 405) return refuse(405, "HTTP 405 Method Not Allowed", {{"allow", match.allowed}});
    return refuse(match.status, match.status == 404 ? "HTTP 404 Not Found" : "The URL is malformed");
  }
  if (const Api& api = front_.api(); route_->method != "GET") {
    if (!api.change_header.empty() && request_.header(api.change_header).empty())
      return refuse(403, "The request needs the header " + api.change_header);
  }
  if (!request_.principal.anonymous()) {
    user_bytes_ = front_.request_bytes_of(request_);
    *user_bytes_ += held_bytes_;
    if (!hold(0)) return;
  }
  if (input_.ended && input_.bytes.empty()) return dispatch();

  const uint64_t length = parse_integer<uint64_t>(request_.header("content-length")).value_or(0);
  if ((length > 0 || route_->streams_body) && !is_body_type_allowed(front_.api(), request_))
    return refuse(415, kWrongBodyType);
  if (length > front_.limits().body_bytes_max && !route_->streams_body) return refuse(413, kBodyTooLarge);
  const std::string coding = lower_case(request_.header("content-encoding"));
  if (coding == "gzip") {
    if (!hold(Gunzip::kStateBytes)) return;
    input_.gunzip = std::make_unique<Gunzip>();
  } else if (!coding.empty() && coding != "identity") {
    return refuse(415, "The only supported Content-Encoding is gzip");
  }
  // Only after the checks, so that the client does not send a body that is refused (RFC 9110, 10.1.1).
  if (lower_case(request_.header("expect")) == "100-continue") connection_.framing().send_continue(id_);
  // Sending can close the connection, and this call with it. The same holds for each use of the framing
  // below.
  if (closed_) return;
  if (route_->streams_body) return dispatch();
  stage_ = Stage::body;
  collect_body();
}

// Counts the bytes even if they exceed the limit: the destructor gives back all of `held_bytes_`.
bool ServerCall::hold(size_t bytes) {
  held_bytes_ += bytes;
  const size_t total = mailbox_->request_bytes += bytes;
  const size_t own = user_bytes_ ? *user_bytes_ += bytes : 0, limit = front_.limits().memory_bytes_max;
  if (within_share(own, total, limit, kMemoryShareFactor)) return true;
  refuse(503, total > limit ? "The requests in progress exceed http.memory.max.bytes"
                            : "Your requests in progress exceed your share of http.memory.max.bytes");
  return false;
}

void ServerCall::give_back(size_t bytes) {
  held_bytes_ -= bytes;
  mailbox_->request_bytes -= bytes;
  if (user_bytes_) *user_bytes_ -= bytes;
}

void ServerCall::on_body(std::string_view piece, bool last) {
  if (!hold(piece.size())) return;
  input_.bytes += piece;
  input_.ended = last;
  if (stage_ == Stage::body) return collect_body();
  feed_reader();
}

// Returns the next decoded piece, empty if more input is needed; nullopt if the call has been closed. The
// framing reads more of the body only as its bytes are released here, which slows a fast client down.
std::optional<std::string> ServerCall::take_input() {
  const size_t before = input_.bytes.size();
  std::string piece;
  if (input_.gunzip) {
    std::string_view rest = input_.bytes;
    if (!input_.gunzip->step(rest, piece) || (piece.empty() && input_.ended && !input_.gunzip->complete())) {
      refuse(400, "The body is not valid gzip");
      return std::nullopt;
    }
    input_.bytes = std::string(rest);
  } else {
    piece.swap(input_.bytes);
  }
  const size_t taken = before - input_.bytes.size();
  give_back(taken);
  if (taken > 0) connection_.framing().release(id_, taken);
  if (closed_) return std::nullopt;
  return piece;
}

void ServerCall::collect_body() {
  while (auto piece = take_input()) {
    if (piece->empty()) return input_.ended ? dispatch() : void();
    if (request_.body.size() + piece->size() > front_.limits().body_bytes_max)
      return refuse(413, kBodyTooLarge);
    // admit() could not check this for a body without Content-Length.
    if (request_.body.empty() && !is_body_type_allowed(front_.api(), request_))
      return refuse(415, kWrongBodyType);
    if (!hold(piece->size())) return;
    request_.body += *piece;
  }
}

void ServerCall::feed_reader() {
  if (!input_.reader) return;
  auto piece = take_input();
  if (!piece) return;
  const bool last = input_.ended && input_.bytes.empty() && (!input_.gunzip || input_.gunzip->complete());
  if (piece->empty() && !last) return;
  waiting_since_ms_ = front_.now_ms();
  // The reader is removed before it is called, because it may call read() for the next piece.
  guarded([&] { std::exchange(input_.reader, nullptr)(std::move(*piece), last); });
}

void ServerCall::read(std::function<void(std::string, bool)> got) {
  post([this, reader = std::move(got)]() mutable {
    input_.reader = std::move(reader);
    waiting_since_ms_ = front_.now_ms();
    feed_reader();
  });
}

void ServerCall::dispatch() {
  if (const std::string type = lower_case(request_.header("content-type"));
      !request_.body.empty() && type.contains("json")) {
    const size_t named = type.find("charset=");
    std::string charset =
        named == type.npos ? "UTF-8" : type.substr(named + 8, type.find(';', named) - named - 8);
    std::erase_if(charset, [](char c) { return c == '"' || c == ' '; });
    Result<std::string> text = decode_text(request_.body, "The body", charset);
    if (!text.ok()) return refuse(400, text.error().message);
    request_.body = std::move(*text);
  }
  stage_ = Stage::handler;
  waiting_since_ms_ = front_.now_ms();
  if (route_->blocking) return offload(route_->blocking);
  guarded([this] {
    if (route_->deferred) return route_->deferred(shared_from_this());
    send_whole(compressed(route_->immediate(request_)));
  });
}

void ServerCall::offload(Handler handler) {
  const bool queued = front_.runtime().handlers([this, self = shared_from_this(), run = std::move(handler)] {
    if (!closed_) guarded([&] { respond(run(request_)); });
  });
  if (!queued) refuse(503, "More than request.queue.capacity requests are waiting, or no thread can start");
}

void ServerCall::post(std::function<void()> f) {
  mailbox_->post([self = shared_from_this(), run = std::move(f)] {
    if (!self->closed_) run();
  });
}

// Runs a service's code. It may be on a worker thread, so the refusal is posted to the loop.
void ServerCall::guarded(const std::function<void()>& f) {
  try {
    f();
  } catch (const std::exception& failure) {
    post([this, what = bounded_text(failure.what())] {
      front_.trace().error("{} {} failed: {}", route_->method, route_->path, json_quoted(what));
      refuse(500, "Internal Server Error");
    });
  }
}

// The response.

void ServerCall::respond(Response response) {
  post([this, whole = compressed(std::move(response))]() mutable {
    // The status is set if another response was faster.
    if (output_.status == 0) send_whole(std::move(whole));
  });
}

DeliveryReport ServerCall::watch_delivery() {
  auto report =
      std::make_shared<std::atomic<Delivery>>(Delivery::missing);  // stays so if the call has closed
  post([this, report] { connection_.watch_delivery(report); });
  return report;
}

void ServerCall::respond_blocking(Handler handler) {
  post([this, run = std::move(handler)]() mutable { offload(std::move(run)); });
}

Response ServerCall::compressed(Response response) const {
  if (!compression_ || response.body.size() < kCompressBytesMin || response.body.size() > kCompressBytesMax)
    return response;
  if (find_field(response.headers, "vary") == "accept-encoding") return response;  // the handler has chosen
  // Also if this client gets no gzip, so that a cache keeps the two forms apart (RFC 9110, 12.5.5).
  response.headers.emplace_back("vary", "accept-encoding");
  if (preference_for(request_.header("accept-encoding"), "gzip").weight > 0) {
    response.body = gzip(response.body);
    response.headers.emplace_back("content-encoding", "gzip");
  }
  return response;
}

void ServerCall::send_whole(Response response) {
  send_head(response, Framing::Body::sized);
  if (closed_) return;
  output_.body_bytes = response.body.size();
  close();
  connection_.framing().send_body(id_, std::move(response.body), true);
}

void ServerCall::send_head(Response& head, Framing::Body body) {
  Fields& headers = head.headers;
  for (auto& header : headers) header.first = lower_case(header.first);
  // A line break in a value would let a handler's data forge headers or a second response.
  std::erase_if(headers, [](const auto& h) {
    return !is_token(h.first) || !is_field_value(h.second) ||
           std::ranges::count(kServersOwnHeaders, h.first) > 0;
  });
  for (const auto& header : front_.api().headers) {
    if (!find_field(headers, header.first)) headers.push_back(header);
  }
  headers.reserve(headers.size() + 4);
  headers.emplace_back("date", front_.date());
  const bool has_content = head.status != 204 && head.status != 304;
  if (has_content && head.status >= 200) {
    const bool typed = !head.content_type.empty() && is_field_value(head.content_type);
    headers.emplace_back("content-type", typed ? head.content_type : front_.api().content_type);
    headers.emplace_back("x-content-type-options", "nosniff");
    if (body == Framing::Body::sized)
      headers.emplace_back("content-length", std::to_string(head.body.size()));
  }
  add_cors_headers(front_.config(), request_, headers);
  output_.status = head.status;
  // These responses have no body (RFC 9110, 6.4.1). That to HEAD keeps the Content-Length of the full one.
  if (!has_content || request_.method == "HEAD") {
    body = Framing::Body::none;
    close();
  }
  connection_.framing().send_head(id_, head.status, headers, body);
}

void ServerCall::begin(Response head) {
  std::string first = std::exchange(head.body, {});
  post([this, head]() mutable {
    if (output_.status == 0) send_head(head, Framing::Body::streamed);
  });
  write(std::move(first));
}

// From any thread. The bytes count from now until the framing has sent them. A handler that ignores the
// result is cut off at kBacklogBytesMax.
bool ServerCall::write(std::string piece) {
  const size_t size = piece.size();
  const size_t ahead = output_.backlog_bytes.fetch_add(size);
  if (size > 0) {
    post([this, ahead, bytes = std::move(piece)]() mutable {
      if (output_.status == 0 || ahead > kBacklogBytesMax) return refuse(500, "Internal Server Error");
      output_.body_bytes += bytes.size();
      output_.framed_bytes += bytes.size();
      connection_.framing().send_body(id_, std::move(bytes), false);
    });
  }
  return !closed_ && ahead + size <= kWindowBytes;
}

void ServerCall::on_sent() {
  const size_t backlog = output_.backlog_bytes -= std::exchange(output_.framed_bytes, 0);
  if (backlog > kWindowBytes) return;
  wake_writers();
  for (const auto& ready : std::exchange(output_.waiting, {})) guarded(ready);
}

void ServerCall::when_writable(std::function<void()> ready) {
  post([this, callback = std::move(ready)] {
    if (output_.backlog_bytes <= kWindowBytes) return guarded(callback);
    output_.waiting.push_back(callback);
  });
}

bool ServerCall::wait_writable() {
  std::unique_lock lock(writable_mutex_);
  writable_.wait(lock, [this] { return closed_ || output_.backlog_bytes <= kWindowBytes; });
  return !closed_;
}

void ServerCall::wake_writers() {
  // With the lock, the notification cannot fall between a writer's check and its wait.
  const std::lock_guard lock(writable_mutex_);
  writable_.notify_all();
}

void ServerCall::end() {
  post([this] {
    if (output_.status == 0) return send_whole({});
    close();
    connection_.framing().send_body(id_, "", true);
  });
}

// The end.

// A collected body must arrive in full within `request_ms`; a streamed one may pause for `idle_ms` between
// pieces. A response that has begun has no deadline here: Connection watches whether the client reads it.
void ServerCall::check_deadline(int64_t now_ms) {
  const int64_t waited_ms = now_ms - waiting_since_ms_;
  const Limits& limits = front_.limits();
  if (stage_ == Stage::body || input_.reader) {
    if (waited_ms >= (input_.reader ? limits.idle_ms : limits.request_ms))
      refuse(408, "The body did not arrive in time");
  } else if (output_.status == 0 && waited_ms >= limits.handler_ms) {
    refuse(503, "The request timed out; it may still take effect");
  }
}

void ServerCall::refuse(int status, std::string_view why, const Fields& headers) {
  if (closed_) return;
  // The head has been sent. Only an abort can show the client that the response is incomplete.
  if (output_.status != 0) {
    output_.status = status;
    close();
    return connection_.framing().abort(id_);
  }
  Response response = front_.api().refusal(status, why);
  response.headers.insert(response.headers.end(), headers.begin(), headers.end());
  send_whole(std::move(response));
}

void ServerCall::on_close(std::function<void()> closed) {
  mailbox_->post([this, self = shared_from_this(), callback = std::move(closed)] {
    if (closed_) return guarded(callback);
    on_close_.push_back(callback);
  });
}

void ServerCall::close() {
  if (closed_.exchange(true)) return;
  front_.record(request_, route_, output_.status != 0 ? output_.status : kClientLeft, output_.body_bytes,
                begun_ns_);
  connection_.remove_call(id_);
  input_.reader = nullptr;
  output_.waiting.clear();
  wake_writers();
  for (const auto& callback : std::exchange(on_close_, {})) guarded(callback);
}

}  // namespace millrace::http
