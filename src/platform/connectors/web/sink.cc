// The HTTP sink. A record counts as stored when the server has answered with 2xx.
#include <re2/re2.h>

#include "base/strings/json_string.h"
#include "platform/connectors/batch_sink.h"
#include "platform/connectors/formats/record_json.h"
#include "platform/connectors/web/call_settings.h"
#include "platform/connectors/web/options.h"
#include "platform/connectors/web/reporter.h"
#include "platform/connectors/web/template.h"
#include "platform/connectors/web/web.h"

namespace millrace::connectors::web {
namespace {

constexpr size_t kUrlBytesMax = 8000;  // what RFC 9110, section 4.1, asks servers to support

struct Replacement {
  std::unique_ptr<RE2> pattern;
  std::string text;  // in the syntax of RE2, with variables
};

Result<std::vector<Replacement>> replacements_of(const service::Options& options) {
  const auto patterns = split_at(options.text("regex.patterns"), options.text("regex.separator"));
  auto texts = split_at(options.text("regex.replacements"), options.text("regex.separator"));
  if (texts.size() > patterns.size())
    return connect::wrong_setting("regex.replacements", "there are more replacements than patterns");
  texts.resize(patterns.size());
  std::vector<Replacement> all;
  for (const std::string& java : texts) {
    Replacement& one =
        all.emplace_back(Replacement{std::make_unique<RE2>(patterns[all.size()], RE2::Quiet), ""});
    if (!one.pattern->ok()) return connect::wrong_setting("regex.patterns", one.pattern->error());
    for (size_t i = 0; i < java.size(); ++i) {
      const bool is_group = java[i] == '$' && java[i + 1] >= '0' && java[i + 1] <= '9';
      if (java[i] == '\\' && i + 1 < java.size()) ++i;
      one.text.append(java[i] == '\\' ? 2 : 1, is_group ? '\\' : java[i]);
    }
    if (std::string why; !one.pattern->CheckRewriteString(one.text, &why))
      return connect::wrong_setting("regex.replacements", why);
  }
  return all;
}

struct SinkSettings {
  HttpCaller::Config call;
  std::string url, delete_url, method, batch_key, tombstones;
  std::string prefix, separator, suffix;
  std::optional<std::string> slack_text;
  bool json = false;
  std::vector<Replacement> replacements;
  Statuses rejected;
  Reporter results, errors;
  bool reports_error_body = false;

  static Result<SinkSettings> of(const service::Options& options, connect::Context& context) {
    SinkSettings s;
    TRY_ASSIGN(s.results, Reporter::of(options, "result", context));
    TRY_ASSIGN(s.errors, Reporter::of(options, "error", context));
    s.reports_error_body = options.text("report.errors.as") == "http_response";
    TRY_ASSIGN(s.call, call_config(options, context));
    for (const char* key : {"headers", "sensitive.headers"})
      TRY(add_headers(options, key, options.text("header.separator"), s.call.headers));
    TRY_ASSIGN(s.rejected, Statuses::of(options, "reject.on.status.codes"));
    TRY_ASSIGN(s.replacements, replacements_of(options));
    TRY(s.read_format(options));
    TRY_ASSIGN(s.url, url_setting(options, s.slack_text ? "slack.webhook.url" : "http.api.url"));
    s.delete_url = s.url;
    if (!s.url.contains("${key}") && !s.url.contains("${key.")) {
      const size_t path_end = std::min(s.url.find('?'), s.url.size());
      s.delete_url.insert(path_end, s.url[path_end - 1] == '/' ? "${key}" : "/${key}");
    }
    s.method = options.text("request.method");
    s.batch_key = options.text("batch.key.pattern");
    s.tombstones = options.text("behavior.on.null.values");
    return s;
  }

  Status read_format(const service::Options& options) {
    if (options.is_set("slack.webhook.url") || options.is_set("slack.text"))
      slack_text = options.text("slack.text");
    if (slack_text && options.is_set("http.api.url"))
      return connect::wrong_setting("http.api.url", "for Slack, set only slack.webhook.url");
    json = slack_text || options.text("request.body.format") == "json";
    prefix = options.text("batch.prefix");
    separator = options.text("batch.separator");
    suffix = options.text("batch.suffix");
    if (!json) return {};
    TRY(set_only_if(false, "request.body.format=string", options, {"batch.prefix", "batch.suffix"}));
    if (separator != ",")
      return connect::wrong_setting("batch.separator",
                                    "it has an effect only with request.body.format=string");
    if (!slack_text && options.flag("batch.json.as.array")) {
      prefix += '[';
      suffix += ']';
    } else if (options.number("batch.max.size") > 1) {
      return connect::wrong_setting("batch.max.size",
                                    "must be 1 for Slack, and with batch.json.as.array=false");
    }
    return {};
  }
};

class HttpSink final : public BatchSink {
 public:
  HttpSink(SinkSettings settings, int64_t batch_records, bool skips, connect::SinkContext& context)
      : BatchSink(context, batch_records, skips),
        settings_(std::move(settings)),
        caller_(settings_.call, context) {}

 private:
  /// The target is "URL METHOD BATCH_KEY".
  Result<bool> encode(Item& item) override {
    const connect::Record& record = *item.record;
    const bool deletes = record.value.value.is_null();
    if (deletes && settings_.tombstones == "fail")
      return Error(ErrorCode::invalid_record,
                   "the value is null; set behavior.on.null.values to delete or ignore");
    if (deletes && settings_.tombstones == "log")
      context_.trace().info("left out the tombstone at offset {} of {}", record.origin.fetched->offset,
                            to_string(*record.origin.where));
    if (deletes && settings_.tombstones != "delete") return false;
    TRY_ASSIGN(item.target, expand(deletes ? settings_.delete_url : settings_.url, Place::url, record));
    if (item.target.size() > kUrlBytesMax) return Error(ErrorCode::invalid_record, "the URL is too long");
    item.target.append(" ").append(deletes ? "DELETE" : settings_.method);
    if (deletes) return true;
    TRY_ASSIGN(const std::string batch_key, expand(settings_.batch_key, Place::text, record));
    item.target.append(" ").append(batch_key);
    TRY_ASSIGN(item.text, body_of(record));
    const Place place = settings_.json ? Place::json_replacement : Place::regex_replacement;
    for (const Replacement& replacement : settings_.replacements) {
      TRY_ASSIGN(const std::string text, expand(replacement.text, place, record));
      RE2::GlobalReplace(&item.text, *replacement.pattern, text);
    }
    return true;
  }

  Result<std::string> body_of(const connect::Record& record) const {
    if (!settings_.json) return text_of(record.value);
    std::string text;
    if (settings_.slack_text) {
      TRY_ASSIGN(text, expand(*settings_.slack_text, Place::slack_text, record));
      return fmt::format(R"({{"text":{}}})", json_quoted(text));
    }
    TRY(append_plain_json(record.value, text));
    return text;
  }

  Status send(std::span<const Item> batch) override {
    const bool deletes = batch[0].record->value.value.is_null();
    http::ClientRequest request{
        .method = deletes ? "DELETE" : settings_.method,
        .url = batch[0].target.substr(0, batch[0].target.find(' ')),
        .body = deletes ? "" : settings_.prefix + joined(batch, settings_.separator) + settings_.suffix,
        .content_type = settings_.json ? "application/json" : "text/plain; charset=UTF-8"};
    TRY_ASSIGN(const http::Response response, caller_.send(std::move(request)));
    // A DELETE that is repeated finds nothing.
    if (response.status / 100 == 2 || (deletes && (response.status == 404 || response.status == 410))) {
      for (const Item& item : batch)
        TRY(settings_.results.report(context_, *item.record, response.status, response.body));
      return {};
    }
    std::string message = origin_of(settings_.url) + ": " + status_text(response);
    if (!settings_.rejected.has(response.status)) return status_error(response.status, std::move(message));
    // A larger batch is sent again in halves.
    if (batch.size() == 1)
      TRY(settings_.errors.report(context_, *batch[0].record, response.status,
                                  settings_.reports_error_body ? response.body : message));
    return Error(ErrorCode::invalid_record, std::move(message));
  }

  const SinkSettings settings_;
  HttpCaller caller_;
};

Result<std::unique_ptr<connect::SinkTask>> make_sink(const service::Options& options,
                                                     connect::SinkContext& context) {
  TRY_ASSIGN(SinkSettings settings, SinkSettings::of(options, context));
  const bool skips = options.text("behavior.on.error") != "fail";
  return {std::make_unique<HttpSink>(std::move(settings), options.number("batch.max.size"), skips, context)};
}

Status check_sink(const service::Options& options, connect::Context& context) {
  TRY(SinkSettings::of(options, context));
  return {};
}

/// Some webhooks act on any method, so the URL itself is not called. Any status shows that the server can be reached.
Status test_sink(const service::Options& options, connect::Context& context) {
  TRY_ASSIGN(SinkSettings settings, SinkSettings::of(options, context));
  settings.call.use_short_timeout();
  TRY(HttpCaller(settings.call, context).send({.method = "OPTIONS", .url = origin_of(settings.url)}));
  return {};
}

}  // namespace
}  // namespace millrace::connectors::web

millrace::connect::ConnectorPlugin millrace::connectors::http_sink() {
  return {
      .info =
          {.class_name = "io.confluent.connect.http.HttpSinkConnector",
           .summary = "Sends records to an HTTP server, or as messages to a webhook of Slack.",
           .options = web::kSinkTable,
           .ignored = web::kIgnored,
           .guarantee = "at least once",
           .tried =
               "tried against Neo4j 5.26 as an HTTP server, and a scripted one; Slack itself was not tried",
           .example = "topics=orders\n"
                      "http.api.url=http://localhost:8080/orders\n"
                      "request.body.format=json\n"
                      "batch.max.size=100\n"
                      "key.converter=StringConverter\n"
                      "value.converter=JsonConverter\n"
                      "value.converter.schemas.enable=false\n"},
      .make_sink = web::make_sink,
      .check = web::check_sink,
      .test_connection = web::test_sink,
      .keeps_rows_by_key = [](const service::Options& options) {
        return options.text("behavior.on.null.values") == "delete";
      }};
}
