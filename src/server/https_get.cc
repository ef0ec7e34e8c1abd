#include "server/https_get.h"

#include <curl/curl.h>
#include <dlfcn.h>

#include <memory>

namespace millrace::server {
namespace {

constexpr size_t kDocumentBytesMax = 1 << 20;
constexpr long kHttpsTimeoutMs = 10'000;

size_t append_to_document(char* data, size_t, size_t size, void* document) {
  auto& text = *static_cast<std::string*>(document);
  if (text.size() + size > kDocumentBytesMax) return 0;
  text.append(data, size);
  return size;
}

int is_transfer_cancelled(void* flag, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
  return *static_cast<const std::atomic<bool>*>(flag) ? 1 : 0;
}

}  // namespace

Result<std::string> https_get(const std::string& url, const std::string& ca_path,
                              const std::atomic<bool>& cancelled) {
  void* library = ::dlopen("libcurl.so.4", RTLD_NOW | RTLD_LOCAL);  // stays loaded
  if (library == nullptr)
    return Error(ErrorCode::not_found, "libcurl.so.4 cannot be loaded: install libcurl4");
#define MILLRACE_CURL(name) reinterpret_cast<decltype(&name)>(::dlsym(library, #name))
  const std::unique_ptr<CURL, void (*)(CURL*)> curl(MILLRACE_CURL(curl_easy_init)(),
                                                    MILLRACE_CURL(curl_easy_cleanup));
  const auto set = MILLRACE_CURL(curl_easy_setopt);
  const auto perform = MILLRACE_CURL(curl_easy_perform);
  const auto get = MILLRACE_CURL(curl_easy_getinfo);
  const auto describe = MILLRACE_CURL(curl_easy_strerror);
#undef MILLRACE_CURL
  if (!curl) return Error(ErrorCode::io_error, "libcurl cannot be initialized");

  std::string document;
  set(curl.get(), CURLOPT_URL, url.c_str());
  set(curl.get(), CURLOPT_PROTOCOLS_STR, "https");
  set(curl.get(), CURLOPT_SSLVERSION, long{CURL_SSLVERSION_TLSv1_2});
  if (!ca_path.empty()) {
    set(curl.get(), CURLOPT_CAINFO, ca_path.c_str());
    set(curl.get(), CURLOPT_CAPATH, nullptr);
  }
  set(curl.get(), CURLOPT_USERAGENT, "millrace");
  set(curl.get(), CURLOPT_NOSIGNAL, 1L);
  set(curl.get(), CURLOPT_TIMEOUT_MS, kHttpsTimeoutMs);
  set(curl.get(), CURLOPT_WRITEFUNCTION, &append_to_document);
  set(curl.get(), CURLOPT_WRITEDATA, &document);
  set(curl.get(), CURLOPT_NOPROGRESS, 0L);
  set(curl.get(), CURLOPT_XFERINFOFUNCTION, &is_transfer_cancelled);
  set(curl.get(), CURLOPT_XFERINFODATA, &cancelled);
  const CURLcode outcome = perform(curl.get());
  if (outcome == CURLE_WRITE_ERROR) return Error(ErrorCode::io_error, "the document is too large");
  if (outcome != CURLE_OK) return Error(ErrorCode::io_error, describe(outcome));
  long status = 0;
  get(curl.get(), CURLINFO_RESPONSE_CODE, &status);
  if (status != 200) return Error(ErrorCode::io_error, "HTTP status " + std::to_string(status));
  return document;
}

}  // namespace millrace::server
