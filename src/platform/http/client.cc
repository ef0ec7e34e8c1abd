#include "platform/http/client.h"

#include <curl/curl.h>

#include <mutex>

#include "base/strings/text.h"
#include "io/shared_library.h"
#include "net/tls_context.h"
#include "platform/http/syntax.h"
#include "security/crypto.h"

namespace millrace::http {
namespace {

constexpr size_t kIdleHandlesMax = 16;
constexpr size_t kResponseHeaderBytesMax = 256 << 10;

struct Curl {
  io::SharedLibrary library{"libcurl.so.4", "libcurl4"};
  MILLRACE_IMPORT(curl_, easy_init);
  MILLRACE_IMPORT(curl_, easy_reset);
  MILLRACE_IMPORT(curl_, easy_cleanup);
  MILLRACE_IMPORT(curl_, easy_setopt);
  MILLRACE_IMPORT(curl_, easy_perform);
  MILLRACE_IMPORT(curl_, easy_strerror);
};

const Curl& libcurl() {
  static const Curl loaded;
  return loaded;
}

/// One request with the callbacks of libcurl.
class Transfer {
 public:
  Transfer(CURL* handle, const ClientConfig& config, const ClientRequest& request)
      : handle_(handle), config_(config), request_(request) {}

  Result<Response> run(net::TlsPem pem) {
    set_connection_options();
    set_tls_options(pem);
    set_body_options();
    TRY_ASSIGN(std::vector<std::string> lines, header_lines());
    // The list points into `lines`, so nothing has to be allocated or freed by libcurl.
    std::vector<curl_slist> list(lines.size());
    for (size_t i = 0; i < list.size(); ++i)
      list[i] = {lines[i].data(), i + 1 < list.size() ? &list[i + 1] : nullptr};
    set(CURLOPT_HTTPHEADER, list.data());
    set_callback(CURLOPT_PREREQFUNCTION, CURLOPT_PREREQDATA, &on_connected);
    set_callback(CURLOPT_HEADERFUNCTION, CURLOPT_HEADERDATA, &on_header);
    set_callback(CURLOPT_WRITEFUNCTION, CURLOPT_WRITEDATA, &on_body);
    set_callback(CURLOPT_XFERINFOFUNCTION, CURLOPT_XFERINFODATA, &on_progress);
    set(CURLOPT_NOPROGRESS, 0L);
    set(CURLOPT_LOW_SPEED_LIMIT, 1L);
    set(CURLOPT_LOW_SPEED_TIME, static_cast<long>(config_.stall_seconds_max));
    const CURLcode outcome = libcurl().easy_perform(handle_);
    if (!config_.proxy.url.empty() && response_.status == 407)
      return Error(ErrorCode::permission_denied, "the proxy requires a login, or has refused it (HTTP 407)");
    if (outcome == CURLE_OK) return std::move(response_);
    if (!config_.proxy.url.empty() && !connected_ && response_.status >= 300)
      return Error(ErrorCode::closed,
                   "the proxy has refused the tunnel with HTTP " + std::to_string(response_.status));
    if (too_large_) return Error(ErrorCode::limit_exceeded, "the response is too large");
    return Error(code_of(outcome), libcurl().easy_strerror(outcome));
  }

 private:
  template <class T>
  void set(CURLoption option, T value) {
    libcurl().easy_setopt(handle_, option, value);
  }
  template <class F>
  void set_callback(CURLoption function, CURLoption data, F* callback) {
    set(function, callback);
    set(data, this);
  }

  void set_connection_options() {
    set(CURLOPT_URL, request_.url.c_str());
    // Otherwise libcurl would resolve the segments "." and "..", which can be names here.
    set(CURLOPT_PATH_AS_IS, 1L);
    set(CURLOPT_PROTOCOLS_STR, "http,https");
    // The empty strings also override the proxy variables of the environment.
    if (!config_.use_proxy || !config_.proxy.url.empty()) {
      set(CURLOPT_PROXY, config_.proxy.url.c_str());
      set(CURLOPT_NOPROXY, "");
    }
    if (!config_.proxy.user.empty()) {
      set(CURLOPT_PROXYUSERNAME, config_.proxy.user.c_str());
      set(CURLOPT_PROXYPASSWORD, config_.proxy.password.c_str());
    }
    set(CURLOPT_HTTP_VERSION,
        long{config_.http2 ? CURL_HTTP_VERSION_2_PRIOR_KNOWLEDGE : CURL_HTTP_VERSION_1_1});
    // libcurl 7.88 fails the second request on a connection with prior knowledge.
    if (config_.http2) set(CURLOPT_FORBID_REUSE, 1L);
    set(CURLOPT_USERAGENT, "millrace");
    set(CURLOPT_ACCEPT_ENCODING, "gzip");
    // Required in a program with threads: libcurl would use SIGALRM for the timeout of a name lookup.
    set(CURLOPT_NOSIGNAL, 1L);
    set(CURLOPT_CONNECTTIMEOUT_MS, long{config_.connect_timeout_ms});
    set(CURLOPT_TIMEOUT_MS, long{config_.timeout_ms});
  }

  void set_tls_options(net::TlsPem& pem) {
    const auto set_pem = [this](CURLoption option, std::string& text) {
      curl_blob blob{text.data(), text.size(), CURL_BLOB_COPY};
      if (!text.empty()) set(option, &blob);
    };
    set_pem(CURLOPT_SSLKEY_BLOB, pem.key);
    set_pem(CURLOPT_SSLCERT_BLOB, pem.chain);
    set_pem(CURLOPT_CAINFO_BLOB, pem.trusted);
    // With certificates of its own, the client does not trust those of the system as well.
    if (!pem.trusted.empty()) {
      set(CURLOPT_CAINFO, nullptr);
      set(CURLOPT_CAPATH, nullptr);
    }
    set(CURLOPT_SSLVERSION, long{config_.tls.tls_1_2 ? CURL_SSLVERSION_TLSv1_2 : CURL_SSLVERSION_TLSv1_3});
    set(CURLOPT_SSL_VERIFYHOST, config_.tls.verify_host ? 2L : 0L);
  }

  void set_body_options() {
    if (request_.next_piece) {
      set(CURLOPT_UPLOAD, 1L);
      set_callback(CURLOPT_READFUNCTION, CURLOPT_READDATA, &on_read);
    } else if (!request_.body.empty() || request_.method == "POST" || request_.method == "PUT") {
      set(CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(request_.body.size()));
      set(CURLOPT_POSTFIELDS, request_.body.data());
    }
    if (request_.method == "HEAD") set(CURLOPT_NOBODY, 1L);
    set(CURLOPT_CUSTOMREQUEST, request_.method.c_str());
  }

  Result<std::vector<std::string>> header_lines() const {
    Fields headers = request_.headers;
    for (auto& header : headers) header.first = lower_case(header.first);
    const auto add_default = [&](const char* name, const std::string& value) {
      if (!find_field(headers, name)) headers.emplace_back(name, value);
    };
    // An empty value removes libcurl's own header.
    add_default("expect", "");
    add_default("content-type", request_.next_piece || !request_.body.empty() ? request_.content_type : "");
    if (!find_field(headers, "authorization"))
      std::ranges::move(login_headers(config_.credentials), std::back_inserter(headers));
    std::vector<std::string> lines;
    for (const auto& [name, value] : headers) {
      if (!is_token(name) || !is_field_value(value))
        return Error(ErrorCode::invalid_argument, "a header is malformed");
      lines.push_back(name + ": " + value);
    }
    return lines;
  }

  // After the connection was made the server may have executed the request. The codes keep that apart from
  // the failures before it.
  ErrorCode code_of(CURLcode outcome) const {
    if (outcome == CURLE_ABORTED_BY_CALLBACK || outcome == CURLE_WRITE_ERROR) return ErrorCode::cancelled;
    if (connected_) return outcome == CURLE_OPERATION_TIMEDOUT ? ErrorCode::timed_out : ErrorCode::io_error;
    if (outcome == CURLE_URL_MALFORMAT || outcome == CURLE_UNSUPPORTED_PROTOCOL)
      return ErrorCode::invalid_argument;
    if (outcome == CURLE_PEER_FAILED_VERIFICATION || outcome == CURLE_SSL_CONNECT_ERROR)
      return ErrorCode::permission_denied;
    return ErrorCode::closed;
  }

  static int on_connected(void* self, char*, char*, int, int) {
    static_cast<Transfer*>(self)->connected_ = true;
    return CURL_PREREQFUNC_OK;
  }

  static int on_progress(void* self, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
    const std::atomic<bool>* cancelled = static_cast<Transfer*>(self)->request_.cancelled;
    return cancelled != nullptr && *cancelled ? 1 : 0;
  }

  static size_t on_read(char* out, size_t, size_t size, void* self) {
    auto& t = *static_cast<Transfer*>(self);
    if (t.unsent_.empty()) t.unsent_ = t.piece_ = t.request_.next_piece();
    const size_t count = t.unsent_.copy(out, size);
    t.unsent_.remove_prefix(count);
    return count;
  }

  static size_t on_header(char* data, size_t, size_t size, void* self) {
    auto& t = *static_cast<Transfer*>(self);
    t.too_large_ = (t.header_bytes_ += size) > kResponseHeaderBytesMax;
    if (t.too_large_) return 0;
    std::string_view line = trim({data, size});
    // Each status line begins a new response, which drops the headers of an interim one (1xx).
    if (line.starts_with("HTTP/")) {
      take_until(line, ' ');
      t.response_ = {static_cast<int>(parse_integer<uint64_t>(line.substr(0, 3)).value_or(0))};
    } else if (!line.empty()) {
      const std::string name = lower_case(take_until(line, ':'));
      if (name == "content-type") t.response_.content_type = trim(line);
      if (name != "content-encoding") t.response_.headers.emplace_back(name, trim(line));  // libcurl decodes
    }
    return size;
  }

  static size_t on_body(char* data, size_t, size_t size, void* self) {
    auto& t = *static_cast<Transfer*>(self);
    // The body of an error is collected, even if the caller wants a stream.
    if (t.request_.on_piece && t.response_.status / 100 == 2)
      return t.request_.on_piece({data, size}) ? size : 0;
    t.too_large_ = t.response_.body.size() + size > t.config_.body_bytes_max;
    if (t.too_large_) return 0;
    if (t.response_.body.empty()) {
      const auto length =
          parse_integer<size_t>(find_field(t.response_.headers, "content-length").value_or(""));
      t.response_.body.reserve(std::min(length.value_or(0), t.config_.body_bytes_max));
    }
    t.response_.body.append(data, size);
    return size;
  }

  CURL* const handle_;
  const ClientConfig& config_;
  const ClientRequest& request_;
  std::string piece_;
  std::string_view unsent_;  // of `piece_`
  Response response_;
  size_t header_bytes_ = 0;
  bool connected_ = false;  // the server may have got the request
  bool too_large_ = false;
};

}  // namespace

/// Each of libcurl's handles keeps its own connections.
struct Client::Handles {
  std::mutex mutex;
  std::vector<CURL*> idle;
  std::shared_ptr<net::TlsContext> tls;
  net::TlsPem pem;

  CURL* take() {
    const std::lock_guard lock(mutex);
    if (idle.empty()) return libcurl().easy_init();
    CURL* handle = idle.back();
    idle.pop_back();
    return handle;
  }

  void put_back(CURL* handle) {
    // This keeps the handle's connections, and drops the options that point into the finished Transfer.
    libcurl().easy_reset(handle);
    const std::lock_guard lock(mutex);
    if (idle.size() == kIdleHandlesMax) return libcurl().easy_cleanup(handle);
    idle.push_back(handle);
  }

  /// Follows changes of the files. While they are unusable, the previous certificates stay in use.
  Result<net::TlsPem> certificates(const security::TlsConfig& config) {
    std::unique_lock lock(mutex);
    std::shared_ptr<net::TlsContext> context = tls;
    lock.unlock();
    const Result<bool> changed = context ? context->reload(config) : Result<bool>(true);
    if (!context) {
      TRY_ASSIGN(context, net::TlsContext::load(config, net::TlsRole::client));
    }
    lock.lock();
    tls = context;
    if (changed.ok() && *changed) pem = context->pem();
    return pem;
  }
};

Client::Client(ClientConfig config) : config_(std::move(config)), handles_(std::make_unique<Handles>()) {}

Client::~Client() {
  for (CURL* handle : handles_->idle) libcurl().easy_cleanup(handle);
}

Result<Response> Client::send(const ClientRequest& request) const {
  TRY(libcurl().library.status());
  if (!is_token(request.method) || !is_field_value(request.url))
    return Error(ErrorCode::invalid_argument, "the method or the URL is malformed");
  net::TlsPem pem;
  if (lower_case(request.url).starts_with("https:")) {
    TRY_ASSIGN(pem, handles_->certificates(config_.tls));
  }
  CURL* handle = handles_->take();
  if (handle == nullptr) return Error(ErrorCode::closed, "libcurl cannot be initialized");
  Result<Response> response = Transfer(handle, config_, request).run(std::move(pem));
  handles_->put_back(handle);
  return response;
}

}  // namespace millrace::http
