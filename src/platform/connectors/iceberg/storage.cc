#include "platform/connectors/iceberg/storage.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "base/strings/text.h"
#include "io/descriptor.h"
#include "io/local_file.h"
#include "io/posix_error.h"
#include "platform/connectors/azure/blobs.h"
#include "platform/connectors/gcs/objects.h"

namespace millrace::connectors::iceberg {
namespace {

constexpr uint64_t kReadBytesMax = 128 << 20;
constexpr size_t kBucketsMax = 16;

/// A full disk may get room again, so the task retries.
Error retriable_if_full(const Error& error) {
  return error.code == ErrorCode::no_space ? connect::unavailable(error.message) : error;
}

Error file_error(std::string_view what, const std::string& path) {
  return retriable_if_full(io::posix_error(errno, what, path));
}

Error unknown_location(std::string_view location) {
  return Error(ErrorCode::invalid_config,
               fmt::format("'{}' is in none of S3, Google Cloud Storage, Azure and a local folder",
                           bounded_text(location)));
}

std::string folder_of(const std::string& path) {
  return path.substr(0, std::max<size_t>(path.rfind('/'), 1));
}

Status sync_folder(const std::string& path) {
  const Status synced = io::sync_local_path(path);
  return synced.ok() ? synced : retriable_if_full(synced.error());
}

Status make_folder(const std::string& path) {
  if (::access(path.c_str(), F_OK) == 0) return {};
  if (errno != ENOENT) return file_error("open", path);
  TRY(make_folder(folder_of(path)));
  if (::mkdir(path.c_str(), 0777) != 0 && errno != EEXIST) return file_error("create", path);
  return sync_folder(folder_of(path));
}

/// Opens the file for each part, so that a table with many partitions needs no descriptor for each.
Status append_locally(const std::string& path, std::string_view bytes, bool first, bool last) {
  if (first) TRY(make_folder(folder_of(path)));
  const io::Descriptor file(
      ::open(path.c_str(), O_WRONLY | O_CLOEXEC | (first ? O_CREAT | O_EXCL : O_APPEND), 0666));
  if (file.get() < 0) return file_error("open", path);
  while (!bytes.empty()) {
    const ssize_t written = ::write(file.get(), bytes.data(), bytes.size());
    if (written < 0 && errno != EINTR) return file_error("write", path);
    if (written > 0) bytes.remove_prefix(static_cast<size_t>(written));
  }
  if (::fdatasync(file.get()) != 0) return file_error("sync", path);
  return last ? sync_folder(folder_of(path)) : Status();
}

Result<std::string> read_locally(const std::string& path, uint64_t position, uint64_t size) {
  const io::Descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
  struct stat facts{};
  if (file.get() < 0 || ::fstat(file.get(), &facts) != 0) return file_error("open", path);
  if (size == 0) size = static_cast<uint64_t>(facts.st_size);
  if (size > kReadBytesMax) return Error(ErrorCode::limit_exceeded, path + " is too large");
  std::string bytes(size, '\0');
  const auto count =
      io::pread_all(file.get(), position, {reinterpret_cast<uint8_t*>(bytes.data()), bytes.size()});
  if (!count) return io::posix_error(count.error(), "read", path);
  bytes.resize(*count);
  return bytes;
}

}  // namespace

std::string canonical_location(std::string_view location) {
  if (take_prefix(location, "s3a://") || take_prefix(location, "s3n://"))
    return "s3://" + std::string(location);
  if (!take_prefix(location, "file://")) take_prefix(location, "file:");
  return std::string(location);
}

void set_role(const Properties& properties, s3::CredentialsConfig& config) {
  config.role = {text_of(properties, "client.assume-role.arn"),
                 text_of(properties, "client.assume-role.session-name"),
                 text_of(properties, "client.assume-role.external-id")};
  config.region = text_of(properties, "client.assume-role.region", config.region);
}

void Storage::configure(Properties properties) {
  if (properties != properties_) buckets_.clear();
  properties_ = std::move(properties);
}

s3::Setting Storage::setting(std::string_view key, std::string_view otherwise) const {
  return {key, text_of(properties_, key.substr(std::strlen("iceberg.catalog.")), otherwise)};
}

Result<s3::Link> Storage::link() const {
  const s3::Setting proxy = setting("iceberg.catalog.http-client.proxy-endpoint");
  if (!proxy.value.empty() && !proxy.value.starts_with("http://") && !proxy.value.starts_with("https://"))
    return connect::wrong_setting(proxy.key, "expected http://HOST:PORT");
  s3::Link made{.retries = 3, .backoff_ms = 200};
  made.http.tls = tls_;
  made.http.proxy = {proxy.value};
  made.http.body_bytes_max = kReadBytesMax;
  return made;
}

Storage::OpenedStore Storage::open_google(const std::string& bucket) const {
  gcs::Address address{.bucket = {"iceberg.catalog.warehouse", bucket},
                       .url = setting("iceberg.catalog.gcs.service.host"),
                       .credentials = setting("iceberg.catalog.gcs.credentials-json")};
  if (address.credentials.value.empty()) address.token = text_of(properties_, "gcs.oauth2.token");
  TRY_ASSIGN(address.link, link());
  return gcs::open_bucket(address, context_);
}

Storage::OpenedStore Storage::open_azure(const azure::Location& location) const {
  // Catalogs end these keys with the account's host, or with its name.
  const auto of_account = [&](const std::string& key) {
    return text_of(properties_, key + location.host, text_of(properties_, key + location.account));
  };
  azure::Address address{.container = {"iceberg.catalog.warehouse", location.container},
                         .account = {"iceberg.catalog.warehouse", location.account},
                         .url = {"iceberg.catalog.adls.connection-string", location.url()},
                         .key = setting("iceberg.catalog.adls.auth.shared-key.account.key")};
  // Despite its name, this is only an address in Iceberg's Java library.
  const std::string connection = of_account("adls.connection-string.");
  (connection.starts_with("http") ? address.url : address.connection_string) = {address.url.key, connection};
  if (text_of(properties_, "adls.auth.shared-key.account.name", location.account) != location.account)
    address.key.value.clear();
  if (address.key.value.empty() && address.connection_string.value.empty()) {
    address.signature = {"iceberg.catalog.adls.sas-token", of_account("adls.sas-token.")};
    if (address.signature.value.empty()) address.token = text_of(properties_, "adls.token");
  }
  TRY_ASSIGN(address.link, link());
  return azure::open_container(address, context_);
}

Storage::OpenedStore Storage::open_s3(const std::string& bucket) const {
  TRY_ASSIGN(const s3::Link own_link, link());
  const bool is_aws = !properties_.contains("s3.endpoint");
  TRY_ASSIGN(
      s3::BucketConfig config,
      s3::BucketConfig::at(
          {setting("iceberg.catalog.s3.endpoint"),
           setting("iceberg.catalog.client.region",
                   text_of(properties_, "s3.region",
                           text_of(properties_, "client.assume-role.region", "us-east-1"))),
           {"iceberg.catalog.warehouse", bucket},
           setting("iceberg.catalog.s3.access-key-id"),
           setting("iceberg.catalog.s3.secret-access-key"),
           text_of(properties_, "s3.session-token"),
           lower_case(text_of(properties_, "s3.path-style-access", is_aws ? "false" : "true")) == "true",
           own_link.http.proxy,
           tls_}));
  set_role(properties_, config.credentials);
  config.link = own_link;
  const std::string encryption = lower_case(text_of(properties_, "s3.sse.type", "none")),
                    key = text_of(properties_, "s3.sse.key");
  if (encryption != "none" && encryption != "s3" && encryption != "kms")
    return connect::wrong_setting("iceberg.catalog.s3.sse.type", "expected none, s3 or kms");
  if (encryption != "none")
    config.object_headers = {{"x-amz-server-side-encryption", encryption == "s3" ? "AES256" : "aws:kms"}};
  if (encryption == "kms" && !key.empty())
    config.object_headers.emplace_back("x-amz-server-side-encryption-aws-kms-key-id", key);
  return {std::make_unique<s3::Bucket>(std::move(config), context_)};
}

Result<Storage::Place> Storage::place_of(std::string_view location) {
  const std::string canonical = canonical_location(location);
  std::string_view rest = canonical;
  if (const size_t scheme_end = rest.find("://");
      scheme_end != std::string_view::npos && !rest.starts_with('/')) {
    rest.remove_prefix(scheme_end + 3);
    const std::string bucket(take_until(rest, '/'));
    const std::string root = canonical.substr(0, scheme_end + 3) + bucket;
    if (!buckets_.contains(root)) {
      const std::optional<azure::Location> in_azure = azure::Location::parse(root);
      if (!in_azure && !root.starts_with("s3://") && !root.starts_with("gs://"))
        return unknown_location(location);
      TRY_ASSIGN(auto store, in_azure                    ? open_azure(*in_azure)
                             : root.starts_with("gs://") ? open_google(bucket)
                                                         : open_s3(bucket));
      if (buckets_.size() == kBucketsMax) buckets_.clear();
      buckets_[root] = std::move(store);
    }
    return Place{buckets_.at(root).get(), std::string(rest)};
  }
  if (!rest.starts_with('/')) return unknown_location(location);
  TRY_ASSIGN(std::string path, context_.allowed_path(rest));
  return Place{nullptr, std::move(path)};
}

Status Storage::probe(const std::string& location) {
  TRY_ASSIGN(const Place place, place_of(location));
  return place.bucket != nullptr ? place.bucket->probe() : Status();
}

Status Storage::append(Output& output, std::string bytes, bool last) {
  TRY_ASSIGN(const Place place, place_of(output.location));
  const bool first = output.bytes == 0;
  output.bytes += std::ssize(bytes);
  if (place.bucket == nullptr) return append_locally(place.name, bytes, first, last);
  output.upload.object = place.name;
  return last ? place.bucket->complete(output.upload, std::move(bytes))
              : place.bucket->add_part(output.upload, std::move(bytes));
}

void Storage::abort(const Output& output) {
  if (output.bytes == 0) return;
  const Result<Place> place = place_of(output.location);
  if (place && place->bucket != nullptr) place->bucket->abort(output.upload);
  if (place && place->bucket == nullptr) ::unlink(place->name.c_str());
}

Status Storage::write(const std::string& location, std::string bytes) {
  Output output{location};
  return append(output, std::move(bytes), true);
}

Result<std::string> Storage::read(const std::string& location, uint64_t position, uint64_t size) {
  if (context_.stopping()) return connect::unavailable("the task is stopping");
  TRY_ASSIGN(const Place place, place_of(location));
  return place.bucket != nullptr ? place.bucket->read(place.name, position, size)
                                 : read_locally(place.name, position, size);
}

Status Storage::remove(const std::string& location) {
  TRY_ASSIGN(const Place place, place_of(location));
  if (place.bucket != nullptr) return place.bucket->remove(place.name);
  return ::unlink(place.name.c_str()) != 0 && errno != ENOENT ? file_error("delete", place.name) : Status();
}

}  // namespace millrace::connectors::iceberg
