// Salesforce as a preset of the HTTP source: a feed for each object, read with SOQL over the REST interface.
//
// Each page is a new query for the rows after the last (SystemModstamp, Id). Salesforce's own cursors expire, so they
// cannot be offsets. A row gets its stamp before its transaction commits, so only rows of a certain age are read.
// For those that commit even later, a second cursor sweeps the last hour before the position from time to time.
#include <nlohmann/json.hpp>
#include <set>

#include "platform/connectors/formats/record_json.h"
#include "platform/connectors/web/call_settings.h"
#include "platform/connectors/web/poller.h"
#include "platform/connectors/web/salesforce_options.h"
#include "platform/connectors/web/template.h"
#include "platform/connectors/web/web.h"
#include "platform/http/syntax.h"
#include "platform/serde/json/codec.h"
#include "platform/serde/json/document.h"
#include "platform/serde/time/iso_time.h"

namespace millrace::connectors::web {
namespace {

/// Whether `text` can stand in a query without escapes.
bool is_soql_word(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return http::is_alphanumeric_or(c, "_"); });
}

std::string soql_time(int64_t unix_ms) {
  return iso_text(serde::Logical::timestamp_millis, unix_ms);
}

/// From "2024-05-17" or "2024-05-17T13:45:00.000+0000".
std::optional<int64_t> parse_salesforce_time(serde::Logical logical, std::string_view text) {
  if (text.ends_with("+0000")) text.remove_suffix(5);
  const std::optional<int64_t> unix_ms = serde::parse_iso_time(text);
  return unix_ms && logical == serde::Logical::date ? *unix_ms / 86'400'000 : unix_ms;
}

/// Null for the content of a file, and for a compound field, whose parts are fields, too.
const serde::Schema* schema_of_field(std::string_view type, connect::Schemas& schemas) {
  if (type == "address" || type == "location" || type == "base64") return nullptr;
  if (type == "date") return schemas.date();
  if (type == "datetime") return schemas.timestamp();
  if (type == "boolean") return schemas.primitive(serde::Type::boolean);
  if (type == "int" || type == "long") return schemas.primitive(serde::Type::int64);
  const bool is_real = type == "double" || type == "currency" || type == "percent";
  return schemas.primitive(is_real ? serde::Type::float64 : serde::Type::string);
}

struct RowPosition {
  int64_t stamp_ms = 0;
  std::string id{};  // empty before the first row with this stamp
  auto operator<=>(const RowPosition&) const = default;

  static Result<RowPosition> parse(std::string_view text) {
    TRY_ASSIGN(const serde::Json json, serde::parse_json(text));
    const auto stamp_ms = serde::parse_iso_time(serde::text_member(json, "time"));
    const std::string id = serde::text_member(json, "id");
    if (stamp_ms && is_soql_word(id)) return RowPosition{*stamp_ms, id};
    return Error(ErrorCode::invalid_argument,
                 R"(expected an offset like {"time":"2024-05-17T13:45:00Z","id":""})");
  }
};

class ObjectRows final : public Feed {
 public:
  ObjectRows(const service::Options& options, std::string object, std::string topic, int64_t since_ms,
             connect::Context& context)
      : context_(context),
        object_(std::move(object)),
        topic_(std::move(topic)),
        root_("/services/data/v" + http::percent_encode(options.text("salesforce.version"))),
        needs_tls_(origin_of(options.text("salesforce.instance")).starts_with("https")),
        delay_ms_(options.number("salesforce.delay.ms")),
        page_rows_(options.number("batch.max.rows")),
        position_{since_ms},
        settled_ms_(since_ms) {}

  Status seek(std::string_view offset) override {
    TRY_ASSIGN(position_, RowPosition::parse(offset));
    settled_ms_ = serde::parse_iso_time(serde::text_member(serde::parse_json_or_null(offset), "settled"))
                      .value_or(position_.stamp_ms + 1);
    return {};
  }

  std::string offset() const override {
    return fmt::format(R"({{"time":"{}","id":"{}","settled":"{}"}})", soql_time(position_.stamp_ms),
                       position_.id, soql_time(std::min(settled_ms_, position_.stamp_ms + 1)));
  }

  Result<bool> read(HttpCaller& caller, connect::SourceBatch& batch) override {
    // Stamps are whole seconds. A description that is younger than all rows of the query has all their fields.
    const int64_t before_ms = (context_.wall_ms() - delay_ms_) / 1000 * 1000;
    if (row_ == nullptr || described_ms_ < before_ms) TRY(describe(caller));
    // What is old enough when it is first read needs no sweep.
    if (settled_ms_ > position_.stamp_ms || position_.id.empty())
      settled_ms_ = std::max(settled_ms_, before_ms - kLateCommitMsMax);
    RowPosition& cursor = sweep_ ? *sweep_ : position_;
    const int64_t end_ms = sweep_ ? position_.stamp_ms + 1000 : before_ms;
    TRY_ASSIGN(body_, get(caller, "/queryAll?q=" + http::percent_encode(query(cursor, end_ms))));
    TRY_ASSIGN(const serde::Value page, decoder_->decode(as_bytes(body_), batch.arena));
    for (const serde::Value records = page[1]; const serde::Value value : records.items()) {
      const connect::Datum row{row_, value};
      const connect::Datum id = *member_of(row, "Id");
      const serde::Value stamp = member_of(row, stamp_)->value;
      if (stamp.kind() != serde::Kind::integer || id.value.kind() != serde::Kind::string ||
          !is_soql_word(id.value.as_string()))
        return Error(ErrorCode::parse_error,
                     fmt::format("a row of {} has no valid Id or {}", object_, stamp_));
      cursor = {stamp.as_integer(), std::string(id.value.as_string())};
      if (cursor > position_ || (sweep_ && sent_.contains(cursor))) continue;
      if (cursor.stamp_ms >= settled_ms_ && sent_.size() < kSentMax) sent_.insert(cursor);
      batch.records.push_back({.topic = topic_, .key = id, .value = row});
    }
    const auto count = std::ssize(page[1].items());
    const bool has_more = count > 0 && (!page[0].as_boolean() || count >= limit_);
    context_.set_activity(
        fmt::format("{} is read up to {}", object_, soql_time(has_more ? position_.stamp_ms : before_ms)));
    return has_more || turn_cursors(before_ms);
  }

 private:
  static constexpr int64_t kLateCommitMsMax = 3'600'000;
  static constexpr size_t kSentMax = 200'000;  // a sweep repeats the others

  /// After a cursor has reached its end. True if a sweep begins.
  bool turn_cursors(int64_t before_ms) {
    if (sweep_) {
      sweep_.reset();
      settled_ms_ = std::max(settled_ms_, swept_ms_ - kLateCommitMsMax);
      sent_.erase(sent_.begin(), sent_.lower_bound({settled_ms_}));
      return false;
    }
    if (settled_ms_ > position_.stamp_ms || position_.id.empty() || before_ms - swept_ms_ < delay_ms_)
      return false;
    sweep_ = RowPosition{settled_ms_};
    swept_ms_ = before_ms;
    return true;
  }

  std::string query(const RowPosition& cursor, int64_t before_ms) const {
    const std::string from = soql_time(cursor.stamp_ms);
    const std::string after_id =
        cursor.id.empty() ? "" : fmt::format(" AND ({} > {} OR Id > '{}')", stamp_, from, cursor.id);
    return fmt::format("SELECT {0} FROM {1} WHERE {2} >= {3} AND {2} < {4}{5} ORDER BY {2}, Id LIMIT {6}",
                       columns_, object_, stamp_, from, soql_time(before_ms), after_id, limit_);
  }

  Status describe(HttpCaller& caller) {
    described_ms_ = context_.wall_ms();
    TRY_ASSIGN(const std::string text, get(caller, "/sobjects/" + object_ + "/describe"));
    TRY_ASSIGN(const serde::Json description, serde::parse_json(text));
    const serde::Json* fields = serde::find_member(description, "fields");
    if (fields == nullptr) return connect::wrong_setting("salesforce.instance", "this is not Salesforce");
    connect::Schemas& schemas = context_.schemas();
    serde::Schema row{.type = serde::Type::record, .name = "salesforce." + object_};
    columns_.clear();
    for (const serde::Json& field : *fields) {
      const std::string name = serde::text_member(field, "name");
      const serde::Schema* schema = schema_of_field(serde::text_member(field, "type"), schemas);
      if (schema == nullptr) continue;
      row.fields.push_back({name, schemas.optional(schema)});
      columns_.append(columns_.empty() ? "" : ",").append(name);
    }
    stamp_ = row.find("SystemModstamp")     ? "SystemModstamp"
             : row.find("LastModifiedDate") ? "LastModifiedDate"
                                            : "CreatedDate";
    if (!row.find(stamp_) || !row.find("Id"))
      return connect::wrong_setting("salesforce.object",
                                    object_ + " has no Id, or no time of its last change");
    // A URL may have 16 KiB. FIELDS(ALL) is allowed for up to 200 rows.
    const bool is_wide = http::percent_encode(columns_).size() > 14'000;
    if (is_wide) columns_ = "FIELDS(ALL)";
    limit_ = is_wide ? std::min<int64_t>(page_rows_, 200) : page_rows_;
    row_ = schemas.add(std::move(row));
    serde::Schema page{.type = serde::Type::record};
    page.fields.push_back({"done", schemas.primitive(serde::Type::boolean)});
    page.fields.push_back({"records", schemas.add({.type = serde::Type::array, .element = row_})});
    decoder_ = serde::json_decoder(*schemas.add(std::move(page)), {},
                                   {.coerce = true, .parse_time = parse_salesforce_time});
    return {};
  }

  Result<std::string> get(HttpCaller& caller, const std::string& path) const {
    TRY_ASSIGN(const std::string instance, caller.log_in("instance_url"));
    if (!origin_of(instance).starts_with(needs_tls_ ? "https" : "http"))
      return connect::wrong_setting("salesforce.instance",
                                    "the answer to the login has no usable instance_url");
    TRY_ASSIGN(http::Response response, caller.send({.url = origin_of(instance) + root_ + path}));
    if (response.status == 200) return std::move(response.body);
    const Result<serde::Json> errors = serde::parse_json(response.body);
    const auto code =
        errors && !errors->empty() ? serde::string_member(errors->front(), "errorCode") : std::nullopt;
    std::string message = fmt::format("{}: {} {}", object_, code.value_or(""), status_text(response));
    // After a field was removed, the next task describes the object again.
    if (code == "REQUEST_LIMIT_EXCEEDED" || code == "QUERY_TIMEOUT" || code == "INVALID_FIELD")
      return connect::unavailable(std::move(message));
    return status_error(response.status, std::move(message));
  }

  connect::Context& context_;
  const std::string object_, topic_, root_;
  const bool needs_tls_;
  const int64_t delay_ms_, page_rows_;
  RowPosition position_;
  int64_t settled_ms_;                // no row with an earlier stamp can still appear
  std::optional<RowPosition> sweep_;  // while one is running
  int64_t swept_ms_ = 0;              // the end of the rows that could be read when the latest sweep began
  std::set<RowPosition> sent_;        // by this task, from `settled_ms_` on
  std::string body_;                  // the records of the latest page refer to it
  // From the description.
  int64_t described_ms_ = 0;
  const serde::Schema* row_ = nullptr;
  std::unique_ptr<serde::Decoder> decoder_;
  std::string columns_;
  std::string_view stamp_;
  int64_t limit_ = 0;
};

Result<OAuthGrant> salesforce_grant(const service::Options& options) {
  const std::string type = options.text("salesforce.grant.type");
  TRY(set_only_if(type == "PASSWORD", "salesforce.grant.type=PASSWORD", options, {"salesforce.password"}));
  TRY(set_only_if(type == "JWT_BEARER", "salesforce.grant.type=JWT_BEARER", options, {"salesforce.jwt.key"}));
  TRY_ASSIGN(const std::string url, url_setting(options, "salesforce.instance"));
  const std::string origin = origin_of(url);
  const std::string client = options.text("salesforce.consumer.key");
  const std::string user = options.text("salesforce.username");
  OAuthGrant grant{origin + "/services/oauth2/token"};
  if (type == "JWT_BEARER") {
    const bool is_sandbox =
        origin == "https://test.salesforce.com" || origin.ends_with(".sandbox.my.salesforce.com");
    const std::string audience = is_sandbox ? "https://test.salesforce.com" : "https://login.salesforce.com";
    grant.assertion = {
        options.text("salesforce.jwt.key"), "", {{"iss", client}, {"sub", user}, {"aud", audience}}};
    if (const auto token = grant.assertion->sign(0); !token)
      return connect::wrong_setting("salesforce.jwt.key", token.error().message);
    return grant;
  }
  const std::string secret = options.text("salesforce.consumer.secret");
  if (type == "CLIENT_CREDENTIALS")
    return OAuthGrant::client_credentials(grant.token_url, client, secret, "");
  grant.form = {
      {"grant_type", "password"},
      {"client_id", client},
      {"client_secret", secret},
      {"username", user},
      {"password", options.text("salesforce.password") + options.text("salesforce.password.token")}};
  return grant;
}

Result<Polling> polling_of_objects(const service::Options& options, connect::Context& context) {
  Polling polling{.call = {.client = {.timeout_ms = 150'000}, .retries = 5, .backoff_ms = 1000},
                  .interval_ms = options.number("poll.interval.ms")};
  TRY_ASSIGN(polling.call.client.proxy,
             connect::proxy_of(options, {"http.proxy", "", "http.proxy.user", "http.proxy.password"}));
  TRY_ASSIGN(polling.call.grant, salesforce_grant(options));
  const std::optional<int64_t> since_ms = serde::parse_iso_time(options.text("salesforce.since"));
  if (!since_ms) return connect::wrong_setting("salesforce.since", "expected a date like 2024-05-17");
  for (const std::string& object : options.list("salesforce.object")) {
    if (!is_soql_word(object))
      return connect::wrong_setting("salesforce.object", "expected names like Lead or Invoice__c");
    const auto variables = [&](std::string_view name) -> Result<std::string> {
      if (name == "_ObjectType") return object;
      return connect::wrong_setting("kafka.topic", "the only variable is ${_ObjectType}");
    };
    TRY_ASSIGN(std::string topic, expand(options.text("kafka.topic"), Place::text, variables));
    polling.feeds.emplace_back(
        object, std::make_unique<ObjectRows>(options, object, std::move(topic), *since_ms, context));
  }
  return polling;
}

}  // namespace
}  // namespace millrace::connectors::web

millrace::connect::ConnectorPlugin millrace::connectors::salesforce_source() {
  connect::ConnectorPlugin plugin = web::polling_source(
      {.class_name = "io.confluent.connect.salesforce.SalesforceBulkApiSourceConnector",
       .other_names = {"SalesforceSourceConnector"},
       .summary = "Polls objects of Salesforce for new, changed and deleted rows.",
       .options = web::kSalesforceOptions,
       .ignored = "curl.logging,connection.timeout,"
                  "connection.max.message.size,request.max.retries.time.ms,batch.enable",
       .guarantee = "the latest state of each row, at least once",
       .tried = "not tried against the real service; only against a script of its REST interface",
       .example = "salesforce.instance=https://example.my.salesforce.com\n"
                  "salesforce.grant.type=CLIENT_CREDENTIALS\n"
                  "salesforce.consumer.key=my-key\n"
                  "salesforce.consumer.secret=my-secret\n"
                  "salesforce.object=Lead\n"
                  "kafka.topic=salesforce.${_ObjectType}\n"},
      "salesforce.object", web::polling_of_objects);
  plugin.check_offset = [](const connect::SourceOffset& position) -> Status {
    TRY(web::RowPosition::parse(position.offset));
    return {};
  };
  plugin.needs_fencing = [](const service::Options&) { return true; };
  return plugin;
}
