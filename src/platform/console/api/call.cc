#include "platform/console/api/call.h"

#include <fmt/core.h>

#include "base/strings/json_string.h"
#include "base/strings/text.h"
#include "platform/search/scan.h"

namespace millrace::console {
namespace {

constexpr size_t kRowsMax = 500;

int status_of(ErrorCode code) {
  switch (code) {
    case ErrorCode::sasl_authentication_failed:
      return 401;
    case ErrorCode::permission_denied:
    case ErrorCode::topic_authorization_failed:
    case ErrorCode::group_authorization_failed:
    case ErrorCode::cluster_authorization_failed:
    case ErrorCode::transactional_id_authorization_failed:
      return 403;
    case ErrorCode::not_found:
    case ErrorCode::unknown_topic_or_partition:
    case ErrorCode::group_id_not_found:
      return 404;
    case ErrorCode::already_exists:
      return 409;
    case ErrorCode::limit_exceeded:
      return 429;
    case ErrorCode::io_error:
    case ErrorCode::cancelled:
      return 503;
    default:
      return client::is_temporary(code) || code == ErrorCode::timed_out ? 503 : 400;
  }
}

http::Response refusal_of(const Error& error) {
  return http::error_response(status_of(error.code), status_of(error.code), message_of(error));
}

Result<Call> make_call(Console& console, const http::Request& request) {
  TRY_ASSIGN(std::shared_ptr<Visitor> visitor, console.visitors.of(request.credentials));
  TRY_ASSIGN(Json body, request.body.empty() ? Json::object() : serde::parse_json(request.body));
  return Call{console, std::move(visitor), request, std::move(body)};
}

void note_change(const Call& call, ErrorCode outcome) {
  const http::Request& request = call.request;
  call.console.trace.info("{} at {}: {} {}: {}", json_quoted(request.principal.text), request.peer,
                          request.method, json_quoted(bounded_text(request.target)),
                          outcome == ErrorCode::none ? "done" : error_name(outcome));
  call.console.surveyor.watch(call.visitor, true);
}

}  // namespace

std::string message_of(const Error& error) {
  const auto with_detail = [&](std::string_view sentence) {
    const bool adds = !error.message.empty() && !error.message.contains(error_name(error.code));
    return adds ? fmt::format("{} ({})", sentence, error.message) : std::string(sentence);
  };
  if (error.message.ends_with('.') && error.code != ErrorCode::cluster_authorization_failed)
    return error.message;
  switch (error.code) {
    case ErrorCode::topic_authorization_failed:
      return "You do not have permission to do this on the topic.";
    case ErrorCode::group_authorization_failed:
      return "You do not have permission to do this on the group.";
    case ErrorCode::cluster_authorization_failed:
      return "You do not have permission to do this on the cluster.";
    case ErrorCode::non_empty_group:
    case ErrorCode::unknown_member_id:
      return "The group has members. Stop its consumers first.";
    case ErrorCode::security_disabled:
      return "The cluster has no authorizer, so everybody may do everything. Set authorizer.class.name to "
             "use ACLs.";
    case ErrorCode::closed:
    case ErrorCode::timed_out:
      return with_detail("A broker does not answer.");
    default:
      return error.message.empty() ? std::string(error_name(error.code)) : error.message;
  }
}

Result<std::optional<int64_t>> Call::query_number(std::string_view key, int64_t max) const {
  const std::optional<int64_t> number = parse_integer<int64_t>(query(key), 0, max);
  if (number || query(key).empty()) return number;
  return bad_request(fmt::format("The {} must be a whole number from 0 to {}.", key, max));
}

Result<int64_t> Call::number(std::string_view key, std::optional<int64_t> otherwise, int64_t min,
                             int64_t max) const {
  const Json& given = member(body, key);
  if (otherwise && (given.is_null() || given == "")) return *otherwise;
  // A browser sends what the user has typed, because its own numbers have only 53 bits.
  const auto found = given.is_string() ? parse_integer(trim(text(key))) : serde::integer_member(body, key);
  if (found && *found >= min && *found <= max) return *found;
  return bad_request(fmt::format("The {} must be a whole number from {} to {}.", key, min, max));
}

Result<client::TopicInfo> Call::topic() const {
  TRY_ASSIGN(const client::ClusterView view, session().metadata(std::vector{name()}));
  if (const client::TopicInfo* found = view.topic(name())) {
    TRY(search::check_topic_id(*found, query("topic_id")));
    return *found;
  }
  if (view.topic_error(name()) == ErrorCode::topic_authorization_failed) return view.topic_error(name());
  return Error(ErrorCode::unknown_topic_or_partition, fmt::format("There is no topic '{}'.", name()));
}

std::shared_ptr<const Survey> Call::survey() const {
  console.surveyor.watch(visitor);
  return visitor->history.latest();
}

Stream::Stream(const http::ExchangePtr& exchange) : exchange_(exchange) {
  exchange->on_close([flag = stopped] { *flag = true; });
}

bool Stream::write(std::string piece) {
  if (!std::exchange(begun_, true)) exchange_->begin(head);
  return exchange_->write(std::move(piece)) || exchange_->wait_writable();
}

void Routes::add(http::Route route, Effect effect) {
  route.path = console.config.prefix + console.config.path + "/api" + route.path;
  route.realm = console.config.path;
  if (console.config.read_only && effect == Effect::changes) {
    route.blocking = nullptr;
    route.deferred = nullptr;
    route.immediate = [](const http::Request&) {
      return http::error_response(403, 403, "The console is read-only.");
    };
  }
  routes_.push_back(std::move(route));
}

void Routes::add(std::string_view method, std::string_view path, std::string_view summary,
                 std::function<Answer(const Call&)> handler, Effect effect) {
  const bool changes = method != "GET" && effect == Effect::changes;
  const auto run = [&shared = console, changes, handler = std::move(handler)](const http::Request& request) {
    const Result<Call> call = make_call(shared, request);
    if (!call.ok()) return refusal_of(call.error());
    const auto respond = [&] {
      Answer answer = handler(*call);
      if (changes) note_change(*call, answer.code());
      return answer.ok() ? std::move(*answer) : refusal_of(answer.error());
    };
    if (!changes) return respond();
    const auto attempt = shared.attempts.begin(request, shared.root.mono_ms(), nullptr);
    if (!attempt.ok()) return refusal_of(attempt.error());
    if (!(*attempt)->response) (*attempt)->response = respond();
    return *(*attempt)->response;
  };
  add({.method = std::string(method),
       .path = std::string(path),
       .summary = std::string(summary),
       .blocking = run},
      changes ? Effect::changes : Effect::none);
}

void Routes::add_stream(std::string_view method, std::string_view path, std::string_view summary,
                        Status (*handler)(const Call&, Stream&), Effect effect) {
  const auto run = [&shared = console, handler, effect](Stream& stream,
                                                        const http::Request& request) -> Status {
    TRY_ASSIGN(const Call call, make_call(shared, request));
    TRY_ASSIGN(stream.attempt, shared.attempts.begin(request, shared.root.mono_ms(), stream.stopped));
    const std::shared_ptr<void> slot = shared.streams.take(call.credentials().user);
    if (!slot)
      return Error(ErrorCode::limit_exceeded,
                   "Too many searches and queries are running. Stop one, or raise streams.max.");
    Status done = handler(call, stream);
    if (effect == Effect::changes) note_change(call, done.code());
    return done;
  };
  const auto start = [run](const http::ExchangePtr& exchange) {
    exchange->respond_blocking([run, exchange](const http::Request& request) {
      Stream stream(exchange);
      const Status done = run(stream, request);
      if (!done.ok() && !stream.has_begun()) return refusal_of(done.error());
      stream.write(done.ok() ? "" : serde::dump_json({{"error", message_of(done.error())}}) + '\n');
      exchange->end();
      return http::Response();  // is dropped, because the response has begun
    });
  };
  add({.method = std::string(method),
       .path = std::string(path),
       .summary = std::string(summary),
       .deferred = start},
      effect);
}

http::Response json_answer(const Json& json) {
  return {200, serde::dump_json(json)};
}

Error bad_request(std::string message) {
  return {ErrorCode::invalid_argument, std::move(message)};
}

Error changed_since_preview(std::string_view what) {
  return bad_request(
      fmt::format("Nothing was done, because {} since the form showed it. Check it again.", what));
}

Json json_of(const History::Series& series) {
  return {{"times", series.wall_ms}, {"values", series.values}};
}

Listing::Listing(const Call& call) : sort(call.query("sort")), call_(call) {
  constexpr size_t kWordsMax = 16;
  const std::string search = lower_case(call.query("q"));
  for (std::string_view rest = search; !rest.empty() && words_.size() < kWordsMax;)
    words_.emplace_back(take_until(rest, ' '));
}

void Listing::offer(const std::string& name, std::optional<double> rank) {
  const std::string lower = words_.empty() ? "" : lower_case(name);
  if (std::ranges::all_of(words_, [&](const std::string& word) { return lower.contains(word); }))
    rows_.emplace_back(rank, &name);
}

Json Listing::page(const std::function<void(const std::string&, Json&)>& describe) {
  const bool descending = call_.request.flag("desc");
  if (descending && (sort.empty() || sort == "name")) std::ranges::reverse(rows_);
  std::ranges::stable_sort(rows_, [descending](const auto& a, const auto& b) {
    return a.first && (!b.first || (descending ? *a.first > *b.first : *a.first < *b.first));
  });
  const size_t first = std::min(parse_integer<size_t>(call_.query("offset")).value_or(0), rows_.size());
  const size_t count = std::min(parse_integer<size_t>(call_.query("limit")).value_or(100), kRowsMax);
  Json rows = Json::array();
  for (size_t i = first; i < std::min(first + count, rows_.size()); ++i)
    describe(*rows_[i].second, rows.emplace_back(Json{{"name", *rows_[i].second}}));
  return {{"total", rows_.size()}, {"offset", first}, {"rows", std::move(rows)}};
}

}  // namespace millrace::console
