#include "server/object_store.h"

#include <filesystem>
#include <thread>

#include "base/strings/hex.h"
#include "base/strings/text.h"
#include "io/disk.h"
#include "io/folder_store.h"
#include "io/posix_clock.h"
#include "io/posix_host.h"
#include "io/posix_random.h"
#include "io/text_file.h"
#include "platform/connectors/azure/blobs.h"
#include "platform/connectors/gcs/objects.h"
#include "platform/connectors/s3/bucket.h"
#include "tier/manifest.h"

namespace millrace::server {
namespace {

namespace azure = connectors::azure;
namespace gcs = connectors::gcs;
namespace s3 = connectors::s3;

constexpr std::string_view kStoreUrl = "remote.log.storage.url";
constexpr int64_t kStoreStallSeconds = 20;

using OpenedCloudStore = Result<std::unique_ptr<s3::CloudStore>>;

/// Where the objects are, as remote.log.storage.url has it.
struct StoreUrl {
  enum class Cloud : uint8_t { amazon, google, microsoft };

  Cloud cloud = Cloud::amazon;
  std::string bucket{};
  std::optional<azure::Location> location{};
  std::string prefix{};  ///< empty, or with a slash at its end
};

template <class T>
Result<T> with_advice(Result<T> result) {
  if (result.code() != ErrorCode::permission_denied) return result;
  return Error(result.code(),
               result.error().message +
                   ". Check the brokers' login, and their rights in docs/operating/object-stores.md");
}

class PrefixedStore final : public io::BlockingStore, public connect::RequestContext {
 public:
  PrefixedStore(std::string prefix, Trace trace) : prefix_(std::move(prefix)), trace_(std::move(trace)) {}

  /// Call it first. `bucket` has this object as its context.
  void attach(std::unique_ptr<s3::CloudStore> bucket) { bucket_ = std::move(bucket); }

  Status put(const std::string& key, const Payload& content) override {
    std::string body;
    body.reserve(content.size());
    for (const Payload::Piece& part : content.pieces()) body += as_text(std::get<Slice>(part).view());
    s3::Upload upload{prefix_ + key};
    return with_advice(bucket_->complete(upload, std::move(body)));
  }
  Result<Slice> get(const std::string& key, uint64_t position, size_t size) override {
    TRY_ASSIGN(std::string body, with_advice(bucket_->read(prefix_ + key, position, size)));
    const auto owner = std::make_shared<const std::string>(std::move(body));
    return Slice(owner, as_bytes(*owner));
  }
  Result<io::ObjectListing> list(const std::string& folder, const std::string& after) override {
    TRY_ASSIGN(
        io::ObjectListing listing,
        with_advice(bucket_->list(prefix_ + folder, after.empty() ? "" : prefix_ + after, folder.empty())));
    for (auto& object : listing.objects) object.key.erase(0, prefix_.size());
    listing.next.erase(0, prefix_.size());
    return listing;
  }
  Status remove(const std::string& key) override { return bucket_->remove(prefix_ + key); }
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
  std::unique_ptr<s3::CloudStore> bucket_;
};

s3::Setting store_setting(const ServerConfig& config, std::string_view key) {
  return {key, config.value(key).text.value_or("")};
}

s3::Link store_link(const ServerConfig& config) {
  s3::Link link{.retries = 2, .backoff_ms = 100};
  link.http.tls.truststore_location =
      store_setting(config, "remote.log.storage.ssl.truststore.location").value;
  link.http.use_proxy = true;
  link.http.body_bytes_max = tier::kRangeBytesMax;
  link.http.stall_seconds_max = kStoreStallSeconds;
  return link;
}

OpenedCloudStore open_google(const ServerConfig& config, const StoreUrl& url,
                             connect::RequestContext& context) {
  gcs::Address address{.bucket = {kStoreUrl, url.bucket},
                       .url = store_setting(config, "remote.log.storage.endpoint"),
                       .credentials = store_setting(config, "remote.log.storage.gcs.credentials.file"),
                       .link = store_link(config),
                       .is_from_operator = true};
  if (!address.credentials.value.empty()) {
    Result<std::string> json = io::read_text_file(address.credentials.value);
    if (!json || json->empty())
      return connect::wrong_setting(address.credentials.key, "the file cannot be read");
    address.credentials.value = std::move(*json);
  }
  return gcs::open_bucket(address, context);
}

OpenedCloudStore open_azure(const ServerConfig& config, const StoreUrl& url,
                            connect::RequestContext& context) {
  azure::Address address{
      .container = {kStoreUrl, url.bucket},
      .account = store_setting(config, "remote.log.storage.azure.account"),
      .url = store_setting(config, "remote.log.storage.endpoint"),
      .key = store_setting(config, "remote.log.storage.azure.account.key"),
      .signature = store_setting(config, "remote.log.storage.azure.sas.token"),
      .connection_string = store_setting(config, "remote.log.storage.azure.connection.string"),
      .link = store_link(config),
      .is_from_operator = true};
  if (url.location) {
    if (!address.account.value.empty() && address.account.value != url.location->account)
      return connect::wrong_setting(address.account.key, "the URL of the store names another account");
    address.container.value = url.location->container;
    address.account.value = url.location->account;
    if (address.url.value.empty()) address.url.value = url.location->url();
  }
  return azure::open_container(address, context);
}

OpenedCloudStore open_s3(const ServerConfig& config, const StoreUrl& url, connect::RequestContext& context) {
  const auto setting = [&](std::string_view key) { return store_setting(config, key); };
  s3::Address address{.url = setting("remote.log.storage.endpoint"),
                      .region = setting("remote.log.storage.region"),
                      .bucket = {kStoreUrl, url.bucket},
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
  TRY_ASSIGN(s3::BucketConfig out, s3::BucketConfig::at(address));
  out.link = store_link(config);
  for (const auto& [header, key] :
       {std::pair("x-amz-server-side-encryption", "remote.log.storage.sse"),
        {"x-amz-server-side-encryption-aws-kms-key-id", "remote.log.storage.sse.kms.key.id"}}) {
    if (const std::string value = setting(key).value; !value.empty())
      out.object_headers.emplace_back(header, value);
  }
  return {std::make_unique<s3::Bucket>(std::move(out), context)};
}

Result<StoreUrl> parse_store_url(const std::string& text) {
  using enum StoreUrl::Cloud;
  std::string_view rest = text;
  const std::string_view scheme = take_until(rest, ':');
  StoreUrl url{.cloud = scheme == "s3"   ? amazon
                        : scheme == "gs" ? google
                                         : microsoft,
               .location = azure::Location::parse(text)};
  if (!take_prefix(rest, "//") || (url.cloud == microsoft && scheme != "az" && !url.location))
    return connect::wrong_setting(
        kStoreUrl,
        "expected s3://BUCKET/PREFIX, gs://BUCKET/PREFIX, az://CONTAINER/PREFIX or file:///DIRECTORY");
  url.bucket = take_until(rest, '/');
  while (!rest.empty()) {
    const std::string_view part = take_until(rest, '/');
    const auto is_plain = [](unsigned char c) {
      return std::isalnum(c) != 0 || c == '-' || c == '_' || c == '.';
    };
    if (part.empty() || part.starts_with('.') || !std::ranges::all_of(part, is_plain))
      return connect::wrong_setting(kStoreUrl,
                                    "each folder of the prefix must consist of letters, digits, '-', '_' and "
                                    "'.', and must not begin with '.'");
    url.prefix += fmt::format("{}/", part);
  }
  return url;
}

/// The login or the encryption that the operator expects would not apply.
Status check_keys_fit(const ServerConfig& config, StoreUrl::Cloud cloud) {
  using enum StoreUrl::Cloud;
  constexpr std::pair<std::string_view, StoreUrl::Cloud> kOwners[] = {
      {"remote.log.storage.access.key.id", amazon},
      {"remote.log.storage.sse", amazon},
      {"remote.log.storage.sse.kms.key.id", amazon},
      {"remote.log.storage.gcs.credentials.file", google},
      {"remote.log.storage.azure.account.key", microsoft},
      {"remote.log.storage.azure.sas.token", microsoft},
      {"remote.log.storage.azure.connection.string", microsoft}};
  for (const auto& [key, owner] : kOwners) {
    if (owner != cloud && !store_setting(config, key).value.empty())
      return connect::wrong_setting(
          key, fmt::format("this key is for another kind of store than {} names", kStoreUrl));
  }
  return {};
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
  TRY_ASSIGN(const StoreUrl place, parse_store_url(url));
  TRY(check_keys_fit(config, place.cloud));
  auto store = std::make_unique<PrefixedStore>(place.prefix, trace);
  TRY_ASSIGN(auto bucket, place.cloud == StoreUrl::Cloud::amazon   ? open_s3(config, place, *store)
                          : place.cloud == StoreUrl::Cloud::google ? open_google(config, place, *store)
                                                                   : open_azure(config, place, *store));
  store->attach(std::move(bucket));
  return Store(std::move(store));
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
