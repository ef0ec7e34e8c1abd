// The HTTP source: a feed of JSON pages, described by the settings.
//
// The last page names no successor, so it is read again at each poll while it grows. The position has the number and a
// digest of the records that were taken from it. If the page still begins with those, only the rest is new; otherwise all
// of it is written again.
//
// With counted offsets, each page is followed by a request for the record before it. If that is no longer the last one
// that was passed, the records have moved, and the source looks for its place.
#include <nlohmann/json.hpp>

#include "base/strings/text.h"
#include "platform/connectors/web/call_settings.h"
#include "platform/connectors/web/json_value.h"
#include "platform/connectors/web/options.h"
#include "platform/connectors/web/poller.h"
#include "platform/connectors/web/recent_records.h"
#include "platform/connectors/web/template.h"
#include "platform/connectors/web/web.h"
#include "platform/serde/decimal.h"
#include "platform/serde/json/codec.h"
#include "platform/serde/json/document.h"
#include "security/crypto.h"

namespace millrace::connectors::web {
namespace {

using serde::Value;

struct PagePosition {
  std::string offset{};  // a number, a cursor or a URL
  size_t taken = 0;
  std::string digest{};
  std::string mode{};  // see Pages::offset_mode(); empty in an offset that a user has written

  static Result<PagePosition> parse(std::string_view text) {
    TRY_ASSIGN(const serde::Json json, serde::parse_json(text));
    const auto offset = serde::string_member(json, "offset");
    if (!offset) return Error(ErrorCode::invalid_argument, R"(expected an offset like {"offset":"17"})");
    return PagePosition{*offset, static_cast<size_t>(serde::integer_member(json, "taken").value_or(0)),
                        serde::text_member(json, "digest"), serde::text_member(json, "mode")};
  }
};

Result<std::string> digest_of(std::span<const Value> records) {
  std::string text;
  TRY(serde::append_json(Value::array(records), text));
  return security::to_base64(security::digest(security::Hash::sha256, as_bytes(text)));
}

/// A string, or a number without an exponent; empty for anything else.
std::string scalar_text(Value value) {
  if (value.kind() < serde::Kind::integer || value.kind() > serde::Kind::string) return {};
  Result<std::string> text = text_of({nullptr, value});
  if (!text || value.kind() == serde::Kind::string) return text ? std::move(*text) : "";
  serde::Arena arena;
  const Result<Value> number = serde::decimal_from_text(*text, arena);
  return number ? serde::decimal_to_text(*number) : "";
}

/// The target of the link with the relation `next` (RFC 8288); empty if there is none.
std::string next_link(const http::Fields& headers) {
  for (const auto& [name, value] : headers) {
    std::string_view rest = name == "link" ? value : std::string_view();
    for (take_until(rest, '<'); !rest.empty();) {
      const std::string_view target = take_until(rest, '>');
      std::string parameters = lower_case(take_until(rest, '<'));
      std::ranges::replace_if(parameters, [](char c) { return c == '"' || c == ',' || c == '='; }, ' ');
      for (const std::string& parameter : split_at(parameters, ";")) {
        if (trim(parameter).starts_with("rel ") && (parameter + ' ').contains(" next "))
          return std::string(target);
      }
    }
  }
  return {};
}

class Pages final : public Feed {
 public:
  Pages(const service::Options& options, std::string entity, connect::Context& context)
      : context_(context),
        string_(context.schemas().primitive(serde::Type::string)),
        entity_(std::move(entity)),
        mode_(options.text("http.offset.mode")),
        method_(options.text("http.request.method")),
        url_(options.text("url")),
        body_(options.text("http.request.body")),
        data_pointer_(options.text("http.response.data.json.pointer")),
        key_pointer_(options.text("http.key.json.pointer")),
        next_pointer_(
            options.text(mode_ == "CHAINING" ? "http.offset.json.pointer" : "http.next.page.json.pointer")),
        parameters_(split_at(options.text("http.request.parameters"),
                             options.text("http.request.parameters.separator"))),
        page_records_(options.number("http.page.size")),
        as_text_(options.text("value.format") == "STRING"),
        sends_offset_((url_ + body_ + options.text("http.request.parameters")).contains("${offset}")),
        position_{options.text("http.initial.offset")} {}

  /// Error: wrong_setting().
  Status prepare(const service::Options& options) {
    if (counts() && position_.offset.empty()) position_.offset += mode_ == "PAGE_NUMBER" ? '1' : '0';
    if (counts() && !number())
      return connect::wrong_setting("http.initial.offset", "expected a non-negative number");
    if (sends_offset_ ? mode_ == "LINK_HEADER" : mode_ == "CHAINING" || mode_ == "PAGE_NUMBER")
      return connect::wrong_setting(
          "http.offset.mode",
          fmt::format("with {} the request {} have ${{offset}}", mode_, sends_offset_ ? "cannot" : "must"));
    for (const char* key : {"url", "http.request.parameters", "http.request.body", "topic.name.pattern"}) {
      if (const auto text = filled(options.text(key), Place::text, position_.offset); !text)
        return connect::wrong_setting(key, text.error().message);
    }
    TRY_ASSIGN(topic_, filled(options.text("topic.name.pattern"), Place::text, position_.offset));
    first_number_ = number().value_or(0);
    return {};
  }

  Status seek(std::string_view offset) override {
    TRY_ASSIGN(position_, PagePosition::parse(offset));
    recent_ = RecentRecords(serde::text_member(serde::parse_json_or_null(offset), "recent"));
    if (!position_.mode.empty() && position_.mode != offset_mode())
      return Error(ErrorCode::invalid_argument,
                   fmt::format("the stored offset is for {}, and could skip records with {}; set or reset "
                               "the connector's offsets",
                               bounded_text(position_.mode), offset_mode()));
    if (counts() && !number())
      return Error(ErrorCode::invalid_argument,
                   "the stored offset is not a number; reset it after a change of http.offset.mode");
    return {};
  }

  std::string offset() const override {
    if (counts() && !sends_offset_) return "{}";  // never stored: the count would not be the server's
    if (!held_offset_.empty()) return held_offset_;
    const std::string taken =
        fmt::format(R"(,"taken":{},"digest":{})", position_.taken, json_quoted(position_.digest));
    return fmt::format(R"({{"offset":{},"mode":"{}"{}{}}})", json_quoted(position_.offset), offset_mode(),
                       position_.taken > 0 ? taken : "",
                       recent_.empty() ? "" : R"(,"recent":)" + json_quoted(recent_.text()));
  }

  Result<bool> read(HttpCaller& caller, connect::SourceBatch& batch) override {
    TRY_ASSIGN(const Page page, fetch(caller, position_.offset, batch.arena));
    const Value data = value_at(page.content, data_pointer_);
    // Some servers report a failure with the status 200. Counted as a record, it would skip one.
    has_found_array_ = has_found_array_ || data.kind() == serde::Kind::array;
    if (counts() && sends_offset_ && has_found_array_ && data.kind() != serde::Kind::array) {
      context_.set_activity("the last response had no array; the page is read again at the next poll");
      return false;
    }
    const auto records =
        data.kind() == serde::Kind::array ? data.items() : std::span(&data, data.is_null() ? 0U : 1U);
    // Some servers leave out an empty array, so this is no error.
    context_.set_activity(
        data.is_null()      ? fmt::format("the last response had nothing at '{}'", data_pointer_)
        : page_records_ > 0 ? fmt::format("the last page had {} of {} records", records.size(), page_records_)
                            : fmt::format("the last page had {} records", records.size()));
    TRY_ASSIGN(std::string next, next_offset(page.url, page.response, page.content, records));
    if (counts() && sends_offset_ && has_found_array_ && number() > first_number_) {
      TRY_ASSIGN(const bool is_in_place, check_place(caller));
      if (!is_in_place) return false;
    }
    TRY(add_new(records, batch));
    // With a wrong pointer all pages seem empty. They must be read again when it has been corrected.
    has_found_data_ = has_found_data_ || !data.is_null();
    held_offset_ = has_found_data_ ? "" : offset();

    TRY_ASSIGN(const std::string digest, digest_of(records));
    const bool repeats =
        std::exchange(last_digest_, digest) == digest;  // perhaps the server ignores the offset
    if (next.empty() || next == position_.offset) {
      position_ = {position_.offset, records.size(), digest};
      return false;
    }
    position_ = {std::move(next)};
    for (const Value record : records.last(counts() ? std::min(records.size(), RecentRecords::kCountMax) : 0))
      recent_.add(RecentRecords::mark_of(record, key_pointer_));
    return !repeats && (sends_offset_ || follows_links());
  }

 private:
  struct Page {
    std::string url;
    http::Response response;
    Value content;
  };

  Result<Page> fetch(HttpCaller& caller, const std::string& offset, serde::Arena& arena) const {
    http::ClientRequest request{.method = method_};
    TRY_ASSIGN(request.url, page_url(offset));
    TRY_ASSIGN(request.body, filled(body_, Place::json_string, offset));
    TRY_ASSIGN(http::Response response, caller.send(request));
    if (response.status / 100 != 2)
      return status_error(response.status, origin_of(url_) + ": " + status_text(response));
    const Result<Value> content = response.body.empty() ? Value() : parse_value(response.body, arena);
    if (!content)
      return Error(ErrorCode::parse_error, "the response cannot be read as JSON: " + content.error().message);
    return Page{std::move(request.url), std::move(response), *content};
  }

  /// True if the records before the position are where they were. Otherwise it goes back to the last one that it knows.
  Result<bool> check_place(HttpCaller& caller) {
    constexpr int kProbesMax = 100;
    const bool by_page = page_records_ > 0;
    int64_t at = *number() - 1;
    for (int probe = 0; probe < kProbesMax; ++probe) {
      serde::Arena arena;
      TRY_ASSIGN(const Page page, fetch(caller, std::to_string(at), arena));
      const Value data = value_at(page.content, data_pointer_);
      if (data.kind() != serde::Kind::array && !data.is_null())
        return connect::unavailable("a response had no array");
      const std::span<const Value> records = data.is_null() ? std::span<const Value>() : data.items();
      std::vector<std::string> marks;
      for (const Value record : records) marks.push_back(RecentRecords::mark_of(record, key_pointer_));
      const size_t before = by_page ? static_cast<size_t>(page_records_) : 1;  // so many precede the position
      if (recent_.empty()) {  // a user has set the offset, or the source has just gone back
        if (marks.size() >= before) recent_.add(marks[before - 1]);
        return true;
      }
      if (probe == 0 && marks.size() >= before && recent_.ends_with(marks[before - 1])) return true;
      size_t known = marks.size();
      while (known > 0 && !recent_.contains(marks[known - 1])) --known;
      if (known > 0) {
        TRY(go_to(at, records.first(known)));
        return false;
      }
      if (at == first_number_) break;
      const int64_t step =
          by_page ? 1 : std::max(std::ssize(marks), static_cast<ptrdiff_t>(RecentRecords::kCountMax / 2));
      at = std::max(first_number_, at - step);
    }
    return Error(
        ErrorCode::offset_out_of_range,
        "the server no longer has the last records that were read, so the offset could skip others. If "
        "records change, name their id in http.key.json.pointer. Reset the offsets to read all records "
        "again");
  }

  /// `known` are the first records of the page at the offset `at`, which have all been written.
  Status go_to(int64_t at, std::span<const Value> known) {
    recent_ = RecentRecords();
    if (page_records_ > 0) {
      TRY_ASSIGN(std::string digest, digest_of(known));
      position_ = {std::to_string(at), known.size(), std::move(digest)};
      return {};
    }
    position_ = {std::to_string(at + std::ssize(known))};
    for (const Value record : known) recent_.add(RecentRecords::mark_of(record, key_pointer_));
    return {};
  }

  bool counts() const { return mode_ == "SIMPLE_INCREMENTING" || mode_ == "PAGE_NUMBER"; }
  /// What an offset means.
  std::string offset_mode() const {
    return page_records_ > 0 ? fmt::format("pages of {}", page_records_) : follows_links() ? "links" : mode_;
  }
  bool follows_links() const { return !counts() && !sends_offset_; }
  std::optional<int64_t> number() const { return parse_integer(position_.offset, 0, INT64_MAX - INT32_MAX); }

  Result<std::string> filled(std::string_view text, Place place, const std::string& offset) const {
    return expand(text, place, [&](std::string_view name) -> Result<std::string> {
      if (name == "offset") return offset;
      if (name == "entityName" && !entity_.empty()) return entity_;
      return Error(ErrorCode::invalid_config,
                   "the variables are ${offset} and, with entity.names, ${entityName}");
    });
  }

  Result<std::string> page_url(const std::string& offset) const {
    if (follows_links() && !offset.empty()) return resolved(url_, offset);
    TRY_ASSIGN(std::string url, filled(url_, Place::url, offset));
    for (std::string_view parameter : parameters_) {
      const std::string_view name = take_until(parameter, '=');
      TRY_ASSIGN(const std::string value, filled(parameter, Place::text, offset));
      if (value.empty() && !parameter.empty()) continue;
      url += fmt::format("{}{}={}", !url.contains('?') ? '?' : '&', http::percent_encode(name),
                         http::percent_encode(value));
    }
    return url;
  }

  /// The request carries the credentials, so a link must not lead to another server.
  Result<std::string> resolved(const std::string& base, const std::string& link) const {
    if (link.starts_with('?')) return base.substr(0, base.find('?')) + link;
    if (link.starts_with('/') && !link.starts_with("//")) return origin_of(url_) + link;
    if (link.empty() || origin_of(link) == origin_of(url_)) return link;
    return Error(
        ErrorCode::invalid_request,
        fmt::format("the next page is not a URL of {}. If it is a cursor, put ${{offset}} into the request",
                    origin_of(url_)));
  }

  /// Empty after the last page.
  Result<std::string> next_offset(const std::string& url, const http::Response& response, Value page,
                                  std::span<const Value> records) const {
    constexpr size_t kOffsetBytesMax = 16 << 10;
    if (counts()) {
      if (!number()) return Error(ErrorCode::limit_exceeded, "the offset is too large");
      const int64_t count = std::ssize(records);
      if (mode_ == "PAGE_NUMBER" && count > page_records_)
        return connect::wrong_setting("http.page.size", fmt::format("a page has {} records", count));
      return std::to_string(*number() + (mode_ == "PAGE_NUMBER" ? count / page_records_ : count));
    }
    if (mode_ == "CHAINING" && records.empty()) return std::string();
    const Value named = value_at(mode_ == "CHAINING" ? records.back() : page, next_pointer_);
    const bool has_parts =
        (named.kind() == serde::Kind::array || named.kind() == serde::Kind::map) && !named.items().empty();
    if (mode_ == "CURSOR_PAGINATION" && has_parts)
      return connect::wrong_setting(
          "http.next.page.json.pointer",
          "the response has an object or an array there; point at a string or a number");
    const std::string next = mode_ == "LINK_HEADER" ? next_link(response.headers) : scalar_text(named);
    if (mode_ == "CHAINING" && next.empty())
      return connect::wrong_setting("http.offset.json.pointer", "a record has no string or number there");
    if (next.size() > kOffsetBytesMax) return Error(ErrorCode::limit_exceeded, "the offset is too large");
    return follows_links() ? resolved(url, next) : next;
  }

  Status add_new(std::span<const Value> records, connect::SourceBatch& batch) const {
    if (position_.taken <= records.size()) {
      TRY_ASSIGN(const std::string digest, digest_of(records.first(position_.taken)));
      if (digest == position_.digest) records = records.subspan(position_.taken);
    }
    for (const Value value : records) {
      connect::Record record{.topic = topic_, .value = {nullptr, value}};
      const std::string key = key_pointer_.empty() ? "" : scalar_text(value_at(value, key_pointer_));
      if (!key.empty()) record.key = {string_, batch.arena.string(key)};
      if (std::string text; as_text_) {
        TRY(serde::append_json(value, text));
        record.value = {string_, batch.arena.string(text)};
      }
      batch.records.push_back(record);
    }
    return {};
  }

  connect::Context& context_;
  const serde::Schema* const string_;
  const std::string entity_, mode_, method_, url_, body_, data_pointer_, key_pointer_, next_pointer_;
  const std::vector<std::string> parameters_;
  const int64_t page_records_;
  const bool as_text_, sends_offset_;
  std::string topic_;
  PagePosition position_;
  int64_t first_number_ = 0;  // of counted offsets
  RecentRecords recent_;
  std::string last_digest_;
  bool has_found_array_ = false;
  bool has_found_data_ = false;
  std::string held_offset_;  // reported instead of `position_` until then
};

Result<Polling> polling_of_pages(const service::Options& options, connect::Context& context) {
  TRY(url_setting(options, "url"));
  const std::string mode = options.text("http.offset.mode");
  TRY(set_only_if(mode == "CHAINING", "http.offset.mode=CHAINING", options, {"http.offset.json.pointer"}));
  TRY(set_only_if(mode == "CURSOR_PAGINATION", "http.offset.mode=CURSOR_PAGINATION", options,
                  {"http.next.page.json.pointer"}));
  if ((mode == "PAGE_NUMBER") != (options.number("http.page.size") > 0))
    return connect::wrong_setting("http.page.size", "must be set together with http.offset.mode=PAGE_NUMBER");
  for (const service::Option& option : kSourceOptions) {
    const std::string pointer = option.name.ends_with(".pointer") ? options.text(option.name) : "";
    if (!pointer.empty() && pointer[0] != '/')
      return connect::wrong_setting(option.name, "a JSON pointer begins with /");
  }
  Polling polling{.interval_ms = options.number("request.interval.ms")};
  TRY_ASSIGN(polling.call, call_config(options, context));
  polling.call.client.body_bytes_max = serde::JsonLimits().bytes_max;
  TRY(add_headers(options, "http.request.headers", options.text("http.request.headers.separator"),
                  polling.call.headers));
  if (!http::find_field(polling.call.headers, "accept"))
    polling.call.headers.emplace_back("accept", "application/json, */*;q=0.1");
  std::vector<std::string> entities = options.list("entity.names");
  if (entities.empty()) entities.emplace_back();
  for (const std::string& entity : entities) {
    auto pages = std::make_unique<Pages>(options, entity, context);
    TRY(pages->prepare(options));
    polling.feeds.emplace_back(entity, std::move(pages));
  }
  return polling;
}

}  // namespace
}  // namespace millrace::connectors::web

millrace::connect::ConnectorPlugin millrace::connectors::http_source() {
  connect::ConnectorPlugin plugin =
      web::polling_source({.class_name = "io.confluent.connect.http.HttpSourceConnector",
                           .summary = "Polls an HTTP interface that answers with pages of JSON.",
                           .options = web::kSourceTable,
                           .ignored = web::kIgnored,
                           .guarantee = "at least once",
                           .tried = "tried against Neo4j 5.26 as an HTTP server, and a scripted one",
                           .example = "url=http://localhost:8080/orders\n"
                                      "http.request.parameters=start=${offset}\n"
                                      "http.response.data.json.pointer=/items\n"
                                      "topic.name.pattern=orders\n"
                                      "value.converter=JsonConverter\n"
                                      "value.converter.schemas.enable=false\n"},
                          "entity.names", web::polling_of_pages);
  plugin.check_offset = [](const connect::SourceOffset& position) -> Status {
    TRY(web::PagePosition::parse(position.offset));
    return {};
  };
  return plugin;
}
