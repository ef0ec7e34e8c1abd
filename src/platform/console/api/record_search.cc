#include "platform/console/api/record_search.h"

#include "platform/console/api/connect_secrets.h"

namespace millrace::console {
namespace {

using search::Scan;

constexpr int64_t kLiveMs = 60'000;  // then the page asks again, which checks the login again

}  // namespace

RecordSearch::RecordSearch(const Call& call)
    : schemas(call.schemas()),
      text(schemas.get(), call.console.config.masks.of(call.name()), connect_redactor(call),
           ConnectTopics(call).contains(call.name())),
      call_(call) {}

Status RecordSearch::prepare() {
  TRY_ASSIGN(query_,
             search::RecordQuery::of({call_.query("text"), call_.query("key"), call_.query("where")}));
  TRY_ASSIGN(const client::TopicInfo topic, call_.topic());
  TRY(call_.visitor->check(security::Operation::read, topic.name));
  const std::string order = call_.query("order");
  scan = {.topic = topic.name,
          .order = order == "live"     ? Scan::Order::as_they_arrive
                   : order == "oldest" ? Scan::Order::oldest_first
                                       : Scan::Order::newest_first,
          .read_committed = !call_.request.flag("uncommitted"),
          .bytes_max = call_.console.config.scan_bytes_max,
          .ms_max = order == "live" ? kLiveMs : call_.console.config.scan_ms_max,
          .matches = [this](int32_t partition, const client::FetchedRecord& record) {
            return query_.matches(partition, record, text);
          }};
  scan.topic_id = topic.id;
  scan.rules_out = [this](ByteView records) { return query_.rules_out(records, text); };
  TRY(find_ranges(topic));
  if (call_.query("cursor").empty()) return {};
  TRY_ASSIGN(search::OffsetRanges left, search::parse_ranges(call_.query("cursor"), topic));
  const bool live = scan.order == Scan::Order::as_they_arrive;
  for (const auto& [partition, range] : left) {
    const int64_t end =
        high_watermarks_.at(static_cast<size_t>(topic.partition(partition) - topic.partitions.data()));
    if (end >= 0 && (live ? range.begin : range.end) > end)
      return bad_request("The position does not fit the topic. Start the search again.");
  }
  if (live) left.merge(scan.ranges);  // partitions that are new, or have a leader again
  scan.ranges = std::move(left);
  return {};
}

Json RecordSearch::remarks() const {
  return {{"topic_id", scan.topic_id.to_string()},
          {"unavailable", unavailable_},
          {"undecided", undecided_},
          {"failed", query_.failures()},
          {"failure", query_.first_failure()},
          {"unseen", query_.unseen_fields()}};
}

Status RecordSearch::check_complete() const {
  if (scan.order == Scan::Order::as_they_arrive)
    return bad_request("A live view has no end. Choose another order.");
  if (unavailable_.empty()) return {};
  return Error(ErrorCode::leader_not_available,
               "A partition is not available, so some records would be missing.");
}

Status RecordSearch::find_ranges(const client::TopicInfo& topic) {
  TRY_ASSIGN(const auto only, call_.query_number("partition", std::ssize(topic.partitions) - 1));
  TRY_ASSIGN(const auto offset, call_.query_number("offset", INT64_MAX - 1));
  TRY_ASSIGN(const auto time_ms, call_.query_number("time", INT64_MAX - 1));
  const bool newest_first = scan.order == Scan::Order::newest_first;
  const int64_t inclusive = newest_first ? 1 : 0;
  const auto ask = [&](int64_t timestamp, bool committed) {
    return offsets_of(call_.session(), {&topic}, timestamp, committed)[topic.name];
  };
  const auto starts = ask(client::kEarliest, false), highs = ask(client::kLatest, false);
  const auto ends = scan.read_committed ? ask(client::kLatest, true) : highs;
  high_watermarks_ = highs;
  const auto at_time = time_ms ? ask(*time_ms + inclusive, false) : starts;
  for (size_t i = 0; i < ends.size(); ++i) {
    const int32_t partition = topic.partitions[i].id;
    if (only && *only != partition) continue;
    if (starts[i] < 0 || ends[i] < 0 || at_time[i] < 0) {
      unavailable_.push_back(partition);
      continue;
    }
    undecided_ += std::max<int64_t>(highs[i] - ends[i], 0);
    search::OffsetRange range{starts[i], std::max(starts[i], ends[i])};
    if (scan.order == Scan::Order::as_they_arrive) {
      range.begin = range.end;
    } else {
      int64_t& start = newest_first ? range.end : range.begin;
      if (offset) start = int64_t{std::clamp(*offset + inclusive, range.begin, range.end)};
      if (time_ms) start = int64_t{std::clamp(at_time[i], range.begin, range.end)};
    }
    if (range.begin < range.end || scan.order == Scan::Order::as_they_arrive) scan.ranges[partition] = range;
  }
  return {};
}

}  // namespace millrace::console
