#include "server/object_store.h"

#include <filesystem>
#include <thread>

#include "base/strings/hex.h"
#include "base/strings/text.h"
#include "io/folder_store.h"
#include "io/posix_clock.h"
#include "io/posix_host.h"
#include "io/posix_random.h"
#include "platform/connectors/s3/bucket.h"
#include "tier/manifest.h"

namespace millrace::server {
namespace {

namespace s3 = connectors::s3;

constexpr std::string_view kStoreUrl = "remote.log.storage.url";
constexpr int64_t kStoreStallSeconds = 20;

class S3Store final : public io::BlockingStore, private connect::RequestContext {
 public:
  S3Store(s3::BucketConfig config, std::string prefix, Trace trace)
      : prefix_(std::move(prefix)), trace_(std::move(trace)), bucket_(std::move(config), *this) {}

  Status put(const std::string& key, const Payload& content) override {
    std::string body;
    body.reserve(content.size());
    for (const Payload::Piece& part : content.pieces()) body += as_text(std::get<Slice>(part).view());
    s3::Upload upload{prefix_ + key};
    return bucket_.complete(upload, std::move(body));
  }
  Result<Slice> get(const std::string& key, uint64_t position, size_t size) override {
    TRY_ASSIGN(std::string body, bucket_.read(prefix_ + key, position, size));
    const auto owner = std::make_shared<const std::string>(std::move(body));
    return Slice(owner, as_bytes(*owner));
  }
  Result<io::ObjectListing> list(const std::string& folder, const std::string& after) override {
    TRY_ASSIGN(io::ObjectListing listing,
               bucket_.list(prefix_ + folder, after.empty() ? "" : prefix_ + after, folder.empty()));
    for (auto& object : listing.objects) object.key.erase(0, prefix_.size());
    listing.next.erase(0, prefix_.size());
    return listing;
  }
  Status remove(const std::string& key) override {
    const Status removed = bucket_.remove(prefix_ + key);
    return removed.code() == ErrorCode::not_found ? Status() : removed;
  }
  void cancel() override { stopping_ = true; }

 private:
  const Trace& trace() const override { return trace_; }
  int64_t wall_ms() const override { return io::PosixClock().now().wall_ms; }
  const std::atomic<bool>& stopping() const override { return stopping_; }
  void wait_to_retry(std::string_view, int64_t ms) override {
    std::this_thread::sleep_for(std::chrono::milliseconds(ms));
  }

  const std::string prefix_;
  const Trace trace_;
  std::atomic<bool> stopping_ = false;
  s3::Bucket bucket_;
};

Result<s3::BucketConfig> bucket_config(const ServerConfig& config, std::string_view bucket) {
  const auto setting = [&](std::string_view key) {
    return s3::Address::Setting{key, config.value(key).text.value_or("")};
  };
  s3::Address address{.url = setting("remote.log.storage.endpoint"),
                      .region = setting("remote.log.storage.region"),
                      .bucket = {kStoreUrl, std::string(bucket)},
                      .key_id = setting("remote.log.storage.access.key.id"),
                      .secret = setting("remote.log.storage.secret.access.key"),
                      .session_token = "",
                      .path_style = false,
                      .is_from_operator = true};
  for (const std::string& fallback : {io::environment_text("AWS_REGION"), std::string("us-east-1")}) {
    if (address.region.value.empty()) address.region.value = fallback;
  }
  const std::string style = lower_case(setting("remote.log.storage.path.style").value);
  address.path_style =
      style.empty() ? !address.url.value.empty() || !s3::worker_endpoint_url("S3").empty() : style == "true";
  address.tls.truststore_location = setting("remote.log.storage.ssl.truststore.location").value;
  TRY_ASSIGN(s3::BucketConfig out, s3::BucketConfig::at(address));
  out.http.use_proxy = out.endpoint.scheme == "https";  // without TLS, a proxy could read the records
  out.retries = 2;
  out.backoff_ms = 100;
  out.http.body_bytes_max = tier::kRangeBytesMax;
  out.http.stall_seconds_max = kStoreStallSeconds;
  for (const auto& [header, key] :
       {std::pair("x-amz-server-side-encryption", "remote.log.storage.sse"),
        {"x-amz-server-side-encryption-aws-kms-key-id", "remote.log.storage.sse.kms.key.id"}}) {
    if (const std::string value = setting(key).value; !value.empty())
      out.object_headers.emplace_back(header, value);
  }
  return out;
}

}  // namespace

Result<std::unique_ptr<io::BlockingStore>> open_object_store(const ServerConfig& config, const Trace& trace) {
  using Store = std::unique_ptr<io::BlockingStore>;
  const std::string url = config.value(kStoreUrl).text.value_or("");
  if (url.empty() || !config.is_broker) return Store();
  std::string_view rest = url;
  if (take_prefix(rest, "file://") && rest.starts_with('/')) {
    const auto normal = [](const std::filesystem::path& path) {
      return (std::filesystem::absolute(path) / "").lexically_normal().string();
    };
    for (const std::string& directory : config.log_dirs) {
      if (normal(rest).starts_with(normal(directory)))
        return connect::wrong_setting(kStoreUrl,
                                      "the folder must not be inside the data directory " + directory);
    }
    return io::make_folder_store(normal(rest));
  }
  if (!take_prefix(rest, "s3://"))
    return connect::wrong_setting(kStoreUrl, "expected s3://BUCKET/PREFIX or file:///DIRECTORY");
  TRY_ASSIGN(s3::BucketConfig bucket, bucket_config(config, take_until(rest, '/')));
  std::string prefix;
  while (!rest.empty()) {
    const std::string_view part = take_until(rest, '/');
    const auto is_plain = [](unsigned char c) {
      return std::isalnum(c) != 0 || c == '-' || c == '_' || c == '.';
    };
    if (part.empty() || part.starts_with('.') || !std::ranges::all_of(part, is_plain))
      return connect::wrong_setting(kStoreUrl,
                                    "each folder of the prefix must consist of letters, digits, '-', '_' and "
                                    "'.', and must not begin with '.'");
    prefix += fmt::format("{}/", part);
  }
  return Store(std::make_unique<S3Store>(std::move(bucket), std::move(prefix), trace));
}

std::string marker_record_path(const ServerConfig& config) {
  return io::join_path(config.log_dirs.front(), "object-store-marker");
}

Status probe_object_store(io::BlockingStore& store) {
  const std::string folder = "doctor-" + hex_of(io::PosixRandom().uuid().bytes) + "/";
  const std::string key = folder + "probe";
  TRY(store.put(key, Payload(to_bytes(key))));
  const Result<Slice> read = store.get(key, 1, folder.size());
  const Result<io::ObjectListing> listing = store.list(folder, "");
  TRY(store.remove(key));
  TRY(read);
  TRY(listing);
  if (as_text(read->view()) != key.substr(1, folder.size()))
    return Error(ErrorCode::corrupt, "a range of an object came back with other bytes");
  if (listing->objects.empty())
    return Error(ErrorCode::not_found, "a new object is missing from the listing");
  return {};
}

}  // namespace millrace::server
