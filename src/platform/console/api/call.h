// One request of the page, and the table of routes. The interface under /api belongs to the page and can change with it.
#pragma once

#include <nlohmann/json.hpp>

#include "platform/console/console.h"

namespace millrace::console {

using serde::Json;
using serde::member;
using Answer = Result<http::Response>;

/// The accessors return an empty value for what is missing or has another type. The brokers refuse that.
struct Call {
  Console& console;
  const std::shared_ptr<Visitor> visitor;
  const http::Request& request;
  const Json body;

  blocking::Session& session() const { return visitor->session(); }
  /// For other services. Of the kind `none` without separate logins.
  http::Credentials credentials() const {
    return visitor->restricted() ? request.credentials : http::Credentials();
  }
  /// For a stream, which can outlast the session that has begun it.
  bool has_logged_out() const {
    return !request.credentials.session.empty() && !console.site.sessions->entry(request.credentials.session);
  }
  /// Null without a registry.
  std::shared_ptr<registry::Client> schemas() const { return visitor->schemas(credentials()); }
  /// The path's {name}. A name that a path cannot hold, such as "..", comes in the query.
  std::string name() const { return std::string(request.query("name").value_or(request.param("name"))); }
  std::string query(std::string_view key) const { return std::string(request.query(key).value_or("")); }
  /// nullopt if it is absent or empty. Error: invalid_argument.
  Result<std::optional<int64_t>> query_number(std::string_view key, int64_t max = INT64_MAX) const;
  std::string text(std::string_view key) const { return serde::text_member(body, key); }
  /// `otherwise` if it is absent or null. Error: invalid_argument.
  Result<int64_t> number(std::string_view key, std::optional<int64_t> otherwise, int64_t min = 0,
                         int64_t max = INT32_MAX) const;

  /// The topic of name(), as the brokers describe it now. If the query has the `topic_id` that the page has seen, it must
  /// still be that topic. Errors: unknown_topic_or_partition, invalid_argument, authorization.
  Result<client::TopicInfo> topic() const;
  /// The latest survey. Keeps the surveys going.
  std::shared_ptr<const Survey> survey() const;
};

/// A response that is written in pieces, from the thread of its handler.
class Stream {
 public:
  explicit Stream(const http::ExchangePtr& exchange);

  /// Set before the first write(). The default is JSON lines.
  http::Response head{.content_type = "application/x-ndjson"};

  /// Waits while the browser is behind. False if it has gone.
  bool write(std::string piece);
  bool write_line(const Json& json) { return write(serde::dump_json(json) + '\n'); }
  /// Becomes true when the browser has gone, or the user has pressed Stop.
  const std::shared_ptr<std::atomic<bool>> stopped = std::make_shared<std::atomic<bool>>(false);
  /// A handler that changes something notes its progress here, and continues from what it finds.
  std::shared_ptr<Attempt> attempt;
  bool has_begun() const { return begun_; }

 private:
  const http::ExchangePtr exchange_;
  bool begun_ = false;
};

/// Whether a route that is not a GET changes the cluster. Read-only mode refuses those that do, and each is logged.
enum class Effect : uint8_t { changes, none };

class Routes {
 public:
  explicit Routes(Console& shared) : console(shared) {}

  /// `path` follows /api.
  void add(std::string_view method, std::string_view path, std::string_view summary,
           std::function<Answer(const Call&)> handler, Effect effect = Effect::changes);
  /// After the first piece, an error becomes a last line {"error": MESSAGE}. Streams count towards streams.max.
  void add_stream(std::string_view method, std::string_view path, std::string_view summary,
                  Status (*handler)(const Call&, Stream&), Effect effect = Effect::none);
  /// For a handler that needs no visitor.
  void add(http::Route route, Effect effect = Effect::none);
  std::vector<http::Route> take() { return std::move(routes_); }

  Console& console;

 private:
  std::vector<http::Route> routes_;
};

void add_session_routes(Routes& routes);
void add_topic_routes(Routes& routes);
void add_backup_routes(Routes& routes);
void add_mirror_routes(Routes& routes);
void add_record_routes(Routes& routes);
void add_produce_routes(Routes& routes);
void add_group_routes(Routes& routes);
void add_broker_routes(Routes& routes);
void add_move_routes(Routes& routes);
void add_access_routes(Routes& routes);
void add_client_routes(Routes& routes);
void add_schema_routes(Routes& routes);
void add_connector_routes(Routes& routes);
void add_sql_routes(Routes& routes);

/// A connector has the rights of its worker, and contacts the addresses in its settings.
inline constexpr std::string_view kConnectorRefusal =
    "Changing or validating a connector needs Alter on the cluster.";

http::Response json_answer(const Json& json = Json::object());
/// Says what is wrong in a sentence, also for a broker's error that has only a code.
std::string message_of(const Error& error);
Error bad_request(std::string message);
/// The refusal of a change whose form showed something that is no longer so.
Error changed_since_preview(std::string_view what);
Json json_of(const History::Series& series);
template <class T>
Json or_null(const std::optional<T>& value) {
  return value ? Json(*value) : Json();
}
/// The first items of a list that can be long.
template <class Items>
Json first_of(const Items& items) {
  constexpr size_t kListedMax = 500;
  Json out = Json::array();
  for (const auto& item : items) {
    if (out.size() == kListedMax) break;
    out.push_back(item);
  }
  return out;
}
/// Null for -1.
inline Json if_known(int64_t number) {
  return number < 0 ? Json() : Json(number);
}

/// A list that is searched (`q`), sorted (`sort`, `desc`) and cut (`offset`, `limit`) here, not in the browser.
class Listing {
 public:
  explicit Listing(const Call& call);

  const std::string sort;

  /// Adds the name if it contains each word of the search. Call it in the order of the names, which also breaks ties.
  /// Rows without `rank` come last. `name` must outlive this object.
  void offer(const std::string& name, std::optional<double> rank = 0);
  /// {"total": ..., "offset": ..., "rows": [...]}. `describe` adds the members of a row besides "name".
  Json page(const std::function<void(const std::string& name, Json& row)>& describe);

 private:
  const Call& call_;
  std::vector<std::string> words_;
  std::vector<std::pair<std::optional<double>, const std::string*>> rows_;
};

}  // namespace millrace::console
