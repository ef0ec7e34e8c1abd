// A file is written as TOPICS_DIR/+tmp/NAME/RANDOM, and renamed when it is complete. NAME has the partition and the first
// offset, so the task that repeats the file also deletes what a killed one has left. Source: Hadoop's "WebHDFS REST API".
#include "platform/connectors/hdfs/hdfs.h"

#include <algorithm>

#include <re2/re2.h>

#include <nlohmann/json.hpp>

#include "base/strings/text.h"
#include "io/posix_random.h"
#include "platform/connectors/s3/options.h"
#include "platform/connectors/s3/sink_config.h"
#include "platform/connectors/transport/http_target.h"
#include "platform/serde/json/document.h"

namespace millrace::connectors::hdfs {
namespace {

constexpr service::Option kOwnOptions[] = {
    {.name = "store.url",
     .older_name = "hdfs.url",
     .required = true,
     .address = true,
     .doc = "The name node's HTTP address, such as `http://namenode:9870`; with high availability all of "
            "them, separated by "
            "commas. `webhdfs://` and `swebhdfs://` work, too. `hdfs://HOST:PORT` means `http://HOST:9870`."},
    {.name = "hdfs.user",
     .default_value = "millrace",
     .doc = "The owner of the files, in Hadoop's simple authentication."},
    {.name = "hdfs.authentication.kerberos",
     .type = service::OptionType::choice,
     .default_value = "false",
     .allowed = "false",
     .doc = "Kerberos is not supported."},
    {.name = "hive.integration",
     .type = service::OptionType::choice,
     .default_value = "false",
     .allowed = "false",
     .doc = "The sink creates no tables in Hive. Define an external table on the topic's folder."},
    {.name = "format.class",
     .default_value = "AvroFormat",
     .doc = "`io.confluent.connect.hdfs.avro.AvroFormat`, `…json.JsonFormat`, `…parquet.ParquetFormat`, "
            "`…string.StringFormat` or `ByteArrayFormat`. "
            "The last part is enough."},
    s3::renamed("hdfs.compression.type"),
    s3::renamed("hdfs.compression.level"),
    s3::renamed("hdfs.part.size"),
    s3::renamed("hdfs.ssl.keystore.password"),
    s3::renamed("hdfs.ssl.keystore.key"),
    s3::renamed("hdfs.ssl.key.password"),
    s3::renamed("hdfs.ssl.truststore.password"),
    {.name = "hdfs.ssl.*",
     .doc = "TLS, with the keys of a Kafka client, such as `hdfs.ssl.truststore.location`."},
};
constexpr auto kOptions = joined_options(kOwnOptions, s3::kObjectOptions);

constexpr int64_t kRequestTimeoutMs = 300'000;
constexpr int64_t kShortTimeoutMs = 5'000;

/// Java's exceptions that a repetition would meet again. Nearly all others have the status 403, too: safe mode, a standby, no
/// data node, a full quota.
constexpr std::string_view kLastingExceptions =
    "AccessControlException,AuthorizationException,SecurityException,IllegalArgumentException,"
    "InvalidPathException,"
    "ParentNotDirectoryException,FileAlreadyExistsException,PathComponentTooLongException,"
    "UnsupportedOperationException";

/// The member of the response's object; null if there is none.
serde::Json answer_of(const http::Response& response, std::string_view name) {
  return serde::member(serde::parse_json_or_null(response.body), name);
}

Status status_of(const http::Response& response) {
  if (response.status / 100 == 2 || response.status == 307) return {};
  if (response.status == 401)
    return Error(ErrorCode::permission_denied, "HDFS requires a login; Kerberos is not supported");
  const serde::Json failure = answer_of(response, "RemoteException");
  const std::string name = serde::text_member(failure, "exception");
  const std::string text =
      serde::string_member(failure, "message").value_or("this is not the HTTP port of a name node");
  std::string message = fmt::format("HTTP {} {}: {:.400}", response.status, bounded_text(name),
                                    text.substr(0, text.find('\n')));
  const bool lasts = name.empty() ? !is_transient_status(response.status)
                                  : std::ranges::contains(split_list(kLastingExceptions), name);
  return lasts ? Error(ErrorCode::invalid_request, std::move(message))
               : connect::unavailable(std::move(message));
}

/// The absolute path, encoded for a URL's path or query; in the query a raw '+' would be a space. HDFS allows no ':', for
/// which the name gets Hive's escape.
std::string encoded_path(std::string_view path) {
  std::string out;
  while (!path.empty()) {
    if (const std::string_view part = take_until(path, '/'); !part.empty())
      out += "/" + http::percent_encode(part);
  }
  for (size_t at = 0; (at = out.find("%3A", at)) != out.npos;) out.insert(at + 1, "25");
  return out.empty() ? "/" : out;
}

std::string_view folder_of(std::string_view path) {
  return path.substr(0, path.rfind('/') + 1);
}

Result<std::vector<std::string>> name_nodes_of(const service::Options& options) {
  const Error wrong =
      connect::wrong_setting("store.url", "expected http://HOST:PORT; folders belong in topics.dir");
  std::vector<std::string> nodes;
  for (const std::string& url : options.list("store.url")) {
    std::string scheme, host, port;
    if (!RE2::FullMatch(url, R"((https?|s?webhdfs|hdfs)://([\w.-]+|\[[\w:]+\])(:\d+)?/?)", &scheme, &host,
                        &port))
      return wrong;
    const bool secure = scheme == "https" || scheme == "swebhdfs";
    if (scheme == "hdfs" || (port.empty() && scheme.ends_with("hdfs"))) port = secure ? ":9871" : ":9870";
    nodes.push_back(fmt::format("http{}://{}{}", secure ? "s" : "", host, port));
  }
  if (nodes.empty()) return wrong;
  return nodes;
}

class WebHdfs final : public s3::Store {
 public:
  WebHdfs(std::vector<std::string> name_nodes, const security::TlsConfig& tls,
          const service::Options& options, connect::Context& context)
      : name_nodes_(std::move(name_nodes)),
        user_(http::percent_encode(options.text("hdfs.user"))),
        root_(trim(options.text("topics.dir"))),
        context_(context),
        client_({.tls = tls, .timeout_ms = kRequestTimeoutMs}),
        short_timeout_client_({.tls = tls, .timeout_ms = kShortTimeoutMs}) {}

  /// Checks the right to write to the first folder on the way to the root that exists.
  Status probe() override {
    for (std::string folder = root_;; folder = folder_of(folder.substr(0, folder.size() - 1))) {
      const Result<http::Response> answer =
          ask(short_timeout_client_, "GET", folder, "CHECKACCESS&fsaction=-wx");
      if (answer) return {};
      const std::string& message = answer.error().message;
      if (message.starts_with("HTTP 403 AccessControl")) return connect::wrong_setting("hdfs.user", message);
      if (folder.empty() || !message.starts_with("HTTP 404 FileNotFound")) return answer.error();
    }
  }

  Result<bool> exists(const std::string& object) override {
    const Result<http::Response> answer = ask(client_, "GET", object, "GETFILESTATUS");
    if (!answer && answer.error().message.starts_with("HTTP 404 FileNotFound")) return false;
    TRY(answer);
    return true;
  }

  void begin(s3::Upload& upload) override {
    upload.id = fmt::format("{}/+tmp/{}/{}", root_, upload.object.substr(folder_of(upload.object).size()),
                            io::PosixRandom().uuid().to_string());
  }

  Status add_part(s3::Upload& upload, std::string bytes) override {
    const bool creates = upload.bytes == 0;
    const char* method = creates ? "PUT" : "POST";
    TRY_ASSIGN(const http::Response redirect,
               ask(client_, method, upload.id, creates ? "CREATE&overwrite=true" : "APPEND"));
    const std::string url(http::find_field(redirect.headers, "location").value_or(""));
    if (!url.starts_with(name_nodes_.front().starts_with("https") ? "https://" : "http"))
      return Error(ErrorCode::invalid_request, "the name node has named no data node, or one without TLS");
    upload.bytes += bytes.size();
    const Result<http::Response> stored = client_.send({.method = method,
                                                        .url = url,
                                                        .body = std::move(bytes),
                                                        .content_type = "application/octet-stream",
                                                        .cancelled = &context_.stopping()});
    if (!stored)
      return transport_error(stored.error(), "the data node " + url.substr(0, url.find("/webhdfs/")));
    return status_of(*stored);
  }

  Status complete(s3::Upload& upload, std::string rest) override {
    if (!rest.empty() || upload.bytes == 0) TRY(add_part(upload, std::move(rest)));
    // The HTTP client repeats a request on a connection that closes, so a part may have been appended twice.
    TRY_ASSIGN(const http::Response status, ask(client_, "GET", upload.id, "GETFILESTATUS"));
    if (serde::integer_member(answer_of(status, "FileStatus"), "length") !=
        static_cast<int64_t>(upload.bytes))
      return connect::unavailable(
          fmt::format("{} does not have the {} bytes that were sent", upload.id, upload.bytes));
    TRY(ask(client_, "PUT", folder_of(upload.object), "MKDIRS"));
    TRY_ASSIGN(const http::Response renamed,
               ask(client_, "PUT", upload.id,
                   "RENAME&renameoptions=OVERWRITE&destination=" + encoded_path(upload.object)));
    // A server that does not know the option reports each failure so, with the status 200.
    if (answer_of(renamed, "boolean") == false)
      return Error(ErrorCode::invalid_request,
                   fmt::format("{} cannot be replaced; use a name node, and no gateway", upload.object));
    TRY(ask(client_, "DELETE", folder_of(upload.id), "DELETE&recursive=true"));
    upload.bytes = 0;
    return {};
  }

  void abort(const s3::Upload& upload) override {
    if (upload.bytes > 0 && aborts_work_)
      aborts_work_ = ask(short_timeout_client_, "DELETE", upload.id, "DELETE").ok();
  }

 private:
  /// Tries each name node once, beginning with the one that has answered last.
  Result<http::Response> ask(const http::Client& client, const char* method, std::string_view path,
                             std::string_view operation) {
    for (size_t tried = 1;; ++tried) {
      const std::string& node = name_nodes_.front();
      Result<http::Response> response =
          client.send({.method = method,
                       .url = fmt::format("{}/webhdfs/v1{}?user.name={}&op={}", node, encoded_path(path),
                                          user_, operation),
                       .cancelled = &client == &client_ ? &context_.stopping() : nullptr});
      const Status status = response ? status_of(*response) : Status(transport_error(response.error(), node));
      if (status) return response;
      const bool is_active = response && serde::string_member(answer_of(*response, "RemoteException"),
                                                              "exception") != "StandbyException";
      if (is_active || tried == name_nodes_.size()) return status.error();
      std::ranges::rotate(name_nodes_, name_nodes_.begin() + 1);
    }
  }

  std::vector<std::string> name_nodes_;
  const std::string user_;
  const std::string root_;
  connect::Context& context_;
  const http::Client client_;
  const http::Client short_timeout_client_;
  bool aborts_work_ = true;
};

Result<s3::SinkConfig> read_config(const service::Options& options, connect::Context& context) {
  TRY_ASSIGN(std::vector<std::string> name_nodes, name_nodes_of(options));
  TRY_ASSIGN(const security::TlsConfig tls, tls_of(options, "hdfs.", context));
  TRY_ASSIGN(s3::SinkConfig config, s3::SinkConfig::of(options, "hdfs."));
  config.store = std::make_unique<WebHdfs>(std::move(name_nodes), tls, options, context);
  config.names_have_end = true;
  return config;
}

}  // namespace
}  // namespace millrace::connectors::hdfs

millrace::connect::ConnectorPlugin millrace::connectors::hdfs_sink() {
  return s3::sink_plugin(
      {.class_name = "io.confluent.connect.hdfs.HdfsSinkConnector",
       .other_names = {"io.confluent.connect.hdfs3.Hdfs3SinkConnector"},
       .summary = "Writes records exactly once into files of HDFS, as Avro, Parquet, JSON or bytes.",
       .options = hdfs::kOptions,
       .ignored =
           "storage.class,schema.generator.class,schemas.cache.config,schema.cache.size,retry.backoff.ms,"
           "shutdown.timeout.ms,logs.dir,hadoop.home,hadoop.conf.dir,hive.*,connect.hdfs.*,hdfs.namenode."
           "principal,"
           "kerberos.ticket.renew.period.ms",
       .guarantee = "exactly once",
       .tried = "tried against Hadoop 3.5.0; without TLS and high availability",
       .example = "topics=orders\nstore.url=http://localhost:9870\nhdfs.user=hadoop\nformat.class=json\n"
                  "flush.size=10000\nrotate.interval.ms=10000\n"},
      hdfs::read_config);
}
