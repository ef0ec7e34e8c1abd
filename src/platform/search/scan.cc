#include "platform/search/scan.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <deque>

#include "base/strings/text.h"
#include "platform/search/record_text.h"

namespace millrace::search {
namespace {

constexpr int64_t kReportMs = 200;
constexpr int64_t kLastWindowMs = 5'000;  // beyond the limit, so that even a short scan advances
constexpr int64_t kStallMs = 5'000;
constexpr size_t kLanesAtOnce = 32;
constexpr size_t kFirstWindowOffsets = 100;
constexpr size_t kHeldBytesMax = 32 << 20;
constexpr int64_t kWindowBytes = 16 << 20;  // of all lanes
constexpr size_t kRecordsPerClockReading = 64;

/// A record that has outlived its batch.
struct HeldRecord {
  HeldRecord(const client::FetchedRecord& from, record::TimestampType type)
      : record(from), timestamp_type(type) {
    storage.reserve(payload_bytes(from) + 1);
    const auto keep = [this](ByteView view) {
      storage.insert(storage.end(), view.begin(), view.end());
      return ByteView(storage).last(view.size());
    };
    if (from.key) record.key = keep(*from.key);
    if (from.value) record.value = keep(*from.value);
    record.headers = {keep(from.headers.encoded()), from.headers.size()};
  }
  HeldRecord(const HeldRecord&) = delete;

  client::FetchedRecord record;
  record::TimestampType timestamp_type;
  Bytes storage;
};

/// One partition. A log can be read only forwards, so a scan of the newest records reads windows that move back.
struct Lane {
  int32_t partition = 0;
  OffsetRange unread;
  std::deque<HeldRecord> held;  // matches, by offset
  size_t held_bytes = 0;
  std::optional<int64_t> frontier_ms;  // the time of the read record that is next to `unread`
  int64_t window_offsets = 0;

  // While a window is read:
  OffsetRange window;
  int64_t window_bytes = 0;
  std::optional<int64_t> dropped_until;  // the window's matches below this offset found no room

  bool is_read() const { return unread.begin >= unread.end; }
};

class Scanner {
 public:
  Scanner(blocking::Session& session, const Scan& scan)
      : session_(session),
        scan_(scan),
        backwards_(scan.order == Scan::Order::newest_first),
        deadline_ms_(session.mono_ms() + scan.ms_max),
        consumer_(session, {.fetch_wait_ms = 200,
                            .fetch_bytes_max = 4 << 20,
                            .buffered_bytes_max = 8 << 20,
                            .inflated_bytes_max = 32 << 20,
                            .read_committed = scan.read_committed,
                            .start = scan.fails_at_gaps ? client::StartAt::fail : client::StartAt::beginning,
                            .same_topic_id = scan.topic_id,
                            .views_max = 1}),
        held_max_(
            std::clamp<size_t>(2 * scan.records_max / std::max<size_t>(scan.ranges.size(), 1), 4, 10'000)) {
    for (const auto& [partition, range] : scan.ranges) {
      Lane& lane = lanes_[partition];
      lane.partition = partition;
      lane.unread = range;
      lane.window_offsets =
          static_cast<int64_t>(std::min({held_max_, scan.records_max, kFirstWindowOffsets}));
    }
  }

  Result<Scan::End> run() {
    TRY(scan_.order == Scan::Order::as_they_arrive ? follow() : merge());
    report();
    return end_.value_or(Scan::End::finished);
  }

 private:
  Status merge() {
    while (!end_) {
      // Too many large records wait for other partitions: the order by time gives way to the limit.
      const std::vector<Lane*> awaited = pass_on(held_bytes_ > kHeldBytesMax);
      if (end_ || awaited.empty()) break;
      TRY(read_windows(awaited));
      if (!end_ && progress_.bytes >= scan_.bytes_max) end_ = Scan::End::bytes;
      if (!end_ && session_.mono_ms() >= deadline_ms_) end_ = Scan::End::time;
    }
    if (end_ == Scan::End::bytes || end_ == Scan::End::time) pass_on(true);
    if (end_ != Scan::End::stopped && ranges_left().empty()) end_.reset();
    return {};
  }

  /// Reports the held records that no unread one can precede. Returns the lanes that must be read next.
  std::vector<Lane*> pass_on(bool all) {
    while (found_ < scan_.records_max) {
      Lane* first = nullptr;
      for (auto& [partition, lane] : lanes_) {
        if (!lane.held.empty() &&
            (first == nullptr || precedes(next_of(lane).timestamp_ms, next_of(*first).timestamp_ms)))
          first = &lane;
      }
      std::vector<Lane*> awaited;
      for (auto& [partition, lane] : lanes_) {
        if (!lane.held.empty() || lane.is_read()) continue;
        if (first == nullptr || !lane.frontier_ms ||
            precedes(*lane.frontier_ms, next_of(*first).timestamp_ms))
          awaited.push_back(&lane);
      }
      if (first == nullptr || (!all && !awaited.empty())) return most_urgent(std::move(awaited));
      const HeldRecord& next = backwards_ ? first->held.back() : first->held.front();
      scan_.found({first->partition, next.record, next.timestamp_type});
      release(*first, backwards_);
      if (++found_ % kRecordsPerClockReading == 0 && !report_if_due()) return {};
    }
    end_ = Scan::End::enough;
    return {};
  }

  /// Those that have not been read at all, then those that are furthest behind the others.
  std::vector<Lane*> most_urgent(std::vector<Lane*> lanes) const {
    std::ranges::stable_sort(lanes, [this](const Lane* a, const Lane* b) {
      return b->frontier_ms && (!a->frontier_ms || precedes(*a->frontier_ms, *b->frontier_ms));
    });
    if (lanes.size() > kLanesAtOnce) lanes.resize(kLanesAtOnce);
    return lanes;
  }

  bool precedes(int64_t a_ms, int64_t b_ms) const { return backwards_ ? a_ms > b_ms : a_ms < b_ms; }
  const client::FetchedRecord& next_of(const Lane& lane) const {
    return (backwards_ ? lane.held.back() : lane.held.front()).record;
  }
  void release(Lane& lane, bool newest) {
    const size_t bytes = (newest ? lane.held.back() : lane.held.front()).storage.size();
    lane.held_bytes -= bytes;
    held_bytes_ -= bytes;
    newest ? lane.held.pop_back() : lane.held.pop_front();
  }
  bool is_full(const Lane& lane) const {
    return lane.held.size() >= held_max_ || lane.held_bytes > kHeldBytesMax / kLanesAtOnce;
  }

  Status read_windows(const std::vector<Lane*>& lanes) {
    blocking::Consumer::Offsets starts;
    for (Lane* lane : lanes) {
      const auto [begin, end] = lane->unread;
      const int64_t size = std::min(lane->window_offsets, end - begin);
      lane->window = backwards_ ? OffsetRange{end - size, end} : OffsetRange{begin, begin + size};
      lane->window_bytes = 0;
      lane->dropped_until.reset();
      starts[{scan_.topic, lane->partition}] = lane->window.begin;
      reading_.insert(lane->partition);
    }
    if (backwards_) {
      for (Lane* lane : lanes) lane->frontier_ms.reset();
    }
    consumer_.assign(starts);
    for (int64_t active_ms = session_.mono_ms(); !reading_.empty() && !end_;) {
      TRY_ASSIGN(const auto batches, consumer_.poll(kReportMs));
      if (!batches.empty()) active_ms = session_.mono_ms();
      if (session_.mono_ms() - active_ms > std::max(kStallMs, session_.timeout_ms()))
        return Error(ErrorCode::leader_not_available,
                     fmt::format("The leader of partition {} does not answer.", *reading_.begin()));
      for (const client::FetchedBatch& batch : batches)
        TRY(read_batch(lanes_.at(batch.where.partition), batch));
      client::Partitions complete;
      for (const auto& [where, position] : consumer_.positions()) {
        Lane& lane = lanes_.at(where.partition);
        if (end_ || position < lane.window.end || reading_.erase(where.partition) == 0) continue;
        finish_window(lane, static_cast<int64_t>(lanes.size()));
        complete.push_back(where);
        active_ms = session_.mono_ms();
      }
      if (!complete.empty()) consumer_.pause(complete);
      watch_time();
    }
    // A window that was not read to its end counts as unread.
    for (const int32_t partition : std::exchange(reading_, {})) {
      for (Lane& lane = lanes_.at(partition); !lane.held.empty();) release(lane, true);
    }
    return {};
  }

  /// Calls `visit(record, may_match)` for each record until that returns false. It makes a few views at a time, so
  /// that they stay in the processor's cache.
  Status visit_records(const client::FetchedBatch& batch, const auto& visit) {
    std::span<const client::FetchedRecord> records = batch.records;
    client::UnreadRecords rest = batch.rest;
    for (std::optional<bool> is_ruled_out; true;) {
      for (const client::FetchedRecord& record : records) {
        if (!visit(record, is_ruled_out != true || may_name_schema(record))) return {};
      }
      if (rest.empty()) return {};
      if (!is_ruled_out) is_ruled_out = scan_.rules_out && scan_.rules_out(rest.bytes());
      TRY_ASSIGN(records, rest.read(views_));
    }
  }

  Status read_batch(Lane& lane, const client::FetchedBatch& batch) {
    return visit_records(batch, [&](const client::FetchedRecord& record, bool may_match) {
      if (end_ || record.offset >= lane.window.end) return false;
      if (record.offset < lane.window.begin) return true;
      lane.window_bytes += count(record);
      if (!backwards_ || !lane.frontier_ms) lane.frontier_ms = record.timestamp_ms;
      if (!may_match || !scan_.matches(lane.partition, record)) return true;
      while (backwards_ && is_full(lane)) {
        lane.dropped_until = lane.held.front().record.offset + 1;
        lane.frontier_ms = lane.held.front().record.timestamp_ms;
        release(lane, false);
      }
      const size_t bytes = lane.held.emplace_back(record, batch.timestamp_type).storage.size();
      lane.held_bytes += bytes;
      held_bytes_ += bytes;
      if (!backwards_ && is_full(lane)) lane.window.end = record.offset + 1;
      return true;
    });
  }

  void finish_window(Lane& lane, int64_t lanes) {
    if (backwards_) {
      lane.unread.end = lane.dropped_until.value_or(lane.window.begin);
    } else {
      lane.unread.begin = lane.window.end;
    }
    // The window grows while matches are rare, up to its share of the bytes.
    const int64_t offsets = lane.window.end - lane.dropped_until.value_or(lane.window.begin);
    const int64_t bytes_each = lane.window_bytes / (lane.window.end - lane.window.begin);
    const int64_t fitting = bytes_each == 0 ? INT32_MAX : kWindowBytes / lanes / bytes_each;
    lane.window_offsets =
        std::max<int64_t>(std::min(is_full(lane) || lane.dropped_until ? offsets : 8 * offsets, fitting), 1);
  }

  Status follow() {
    blocking::Consumer::Offsets starts;
    for (auto& [partition, lane] : lanes_) {
      starts[{scan_.topic, partition}] = lane.unread.begin;
      lane.unread.end = INT64_MAX;
    }
    consumer_.assign(starts);
    while (!end_) {
      TRY_ASSIGN(const auto batches, consumer_.poll(kReportMs));
      for (const client::FetchedBatch& batch : batches) {
        TRY(visit_records(batch, [&](const client::FetchedRecord& record, bool may_match) {
          if (end_) return false;
          if (may_match && scan_.matches(batch.where.partition, record))
            scan_.found({batch.where.partition, record, batch.timestamp_type});
          lanes_.at(batch.where.partition).unread.begin = record.offset + 1;
          count(record);
          return true;
        }));
      }
      if (report_if_due() && session_.mono_ms() >= deadline_ms_) end_ = Scan::End::time;
    }
    return {};
  }

  /// Returns the record's bytes. A filter can be slow, so this also watches the time.
  int64_t count(const client::FetchedRecord& record) {
    const auto bytes = static_cast<int64_t>(payload_bytes(record)) + 1;
    progress_.bytes += bytes;
    if (static_cast<size_t>(++progress_.records) % kRecordsPerClockReading == 0) watch_time();
    return bytes;
  }

  void watch_time() {
    if (report_if_due() && session_.mono_ms() >= deadline_ms_ + kLastWindowMs) end_ = Scan::End::time;
  }

  bool report_if_due() {
    if (end_ != Scan::End::stopped && session_.mono_ms() >= next_report_ms_) report();
    return end_ != Scan::End::stopped;
  }

  void report() {
    progress_.left = ranges_left();
    if (!scan_.progress(progress_)) end_ = Scan::End::stopped;
    next_report_ms_ = session_.mono_ms() + kReportMs;
  }

  OffsetRanges ranges_left() const {
    OffsetRanges left;
    for (const auto& [partition, lane] : lanes_) {
      OffsetRange range = lane.unread;
      if (!lane.held.empty() && !reading_.contains(partition))
        (backwards_ ? range.end : range.begin) = next_of(lane).offset + (backwards_ ? 1 : 0);
      if (range.begin < range.end) left[partition] = range;
    }
    return left;
  }

  blocking::Session& session_;
  const Scan& scan_;
  const bool backwards_;
  const int64_t deadline_ms_;
  blocking::Consumer consumer_;
  std::array<client::FetchedRecord, 64> views_;
  const size_t held_max_;  // records in one lane
  std::map<int32_t, Lane> lanes_;
  std::set<int32_t> reading_;  // the lanes whose window is not complete
  size_t held_bytes_ = 0;
  size_t found_ = 0;
  ScanProgress progress_;
  int64_t next_report_ms_ = 0;
  std::optional<Scan::End> end_;
};

}  // namespace

std::string format_ranges(const OffsetRanges& ranges) {
  std::string out;
  for (const auto& [partition, range] : ranges)
    out += fmt::format("{}{}:{}-{}", out.empty() ? "" : ",", partition, range.begin, range.end);
  return out;
}

Result<OffsetRanges> parse_ranges(std::string_view text, const client::TopicInfo& topic) {
  OffsetRanges ranges;
  for (std::string_view item : split_list(text)) {
    const auto partition = parse_integer<int32_t>(take_until(item, ':'));
    const auto begin = parse_integer<int64_t>(take_until(item, '-'), 0),
               end = parse_integer<int64_t>(item, 0);
    if (!partition || !begin || !end || topic.partition(*partition) == nullptr ||
        !ranges.emplace(*partition, OffsetRange{*begin, *end}).second)
      return Error(
          ErrorCode::invalid_argument,
          "Offsets are written like 0:10-500,2:0-7, with at most one range for each partition of the topic.");
  }
  return ranges;
}

Status check_topic_id(const client::TopicInfo& topic, std::string_view expected) {
  if (expected.empty() || expected == topic.id.to_string()) return {};
  return Error(ErrorCode::invalid_argument,
               "The topic has been deleted and created again since it was chosen.");
}

Result<Scan::End> run_scan(blocking::Session& session, const Scan& scan) {
  return Scanner(session, scan).run();
}

}  // namespace millrace::search
