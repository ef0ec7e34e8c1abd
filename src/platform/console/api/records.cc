// Searching, following, exporting and producing records.
#include <fmt/format.h>

#include "base/json_string.h"
#include "base/text.h"
#include "base/utf8.h"
#include "platform/blocking/producer.h"
#include "platform/console/api/call.h"
#include "platform/console/records/record_filter.h"
#include "platform/console/records/scan.h"
#include "platform/registry/client/record_codec.h"
#include "platform/registry/client/record_of_json.h"
#include "platform/serde/iso_time.h"
#include "security/crypto.h"

namespace millrace::console {
namespace {

using serde::RecordPart;

constexpr int64_t kShownRecordsMax = 1'000;
constexpr size_t kShownBytesMax = 4 << 10;  // of a key, value or header in a list
constexpr int64_t kLiveMs = 60'000;         // then the page asks again, which checks the login again
constexpr int64_t kLiveRecordsPerReport = 50;
constexpr size_t kProducedRecordsMax = 5'000;
constexpr std::string_view kStaleCursor = "The position does not fit the topic. Start the search again.";

/// "0:10-500,2:0-7", for ScanProgress::left.
std::string cursor_of(const OffsetRanges& ranges) {
  std::string out;
  for (const auto& [partition, range] : ranges)
    out += fmt::format("{}{}:{}-{}", out.empty() ? "" : ",", partition, range.begin, range.end);
  return out;
}

Result<OffsetRanges> parse_cursor(std::string_view cursor, const client::TopicInfo& topic) {
  OffsetRanges ranges;
  for (std::string_view item : split_list(cursor)) {
    const auto partition = parse_integer<int32_t>(take_until(item, ':'));
    const auto begin = parse_integer<int64_t>(take_until(item, '-'), 0),
               end = parse_integer<int64_t>(item, 0);
    if (!partition || !begin || !end || topic.partition(*partition) == nullptr)
      return bad_request(std::string(kStaleCursor));
    ranges[*partition] = {*begin, *end};
  }
  return ranges;
}

/// A search, by the query: `order` (newest, oldest or live), `partition`, `offset`, `time`, `cursor`, `key`, `where`,
/// `uncommitted`. `offset` and `time` are the place at which it begins, in its direction.
class RecordSearch {
 public:
  explicit RecordSearch(const Call& call)
      : text(call.visitor->schemas(), call.console.config.masks.of(call.name())),
        call_(call),
        key_(call.query("key")) {}

  Status prepare() {
    if (!trim(call_.query("where")).empty()) {
      TRY_ASSIGN(filter_, RecordFilter::parse(call_.query("where")));
    }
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
              return matches(partition, record);
            }};
    TRY(find_ranges(topic));
    if (call_.query("cursor").empty()) return {};
    TRY_ASSIGN(OffsetRanges left, parse_cursor(call_.query("cursor"), topic));
    const bool live = scan.order == Scan::Order::as_they_arrive;
    for (const auto& [partition, range] : left) {
      const int64_t end =
          high_watermarks_.at(static_cast<size_t>(topic.partition(partition) - topic.partitions.data()));
      if (end >= 0 && (live ? range.begin : range.end) > end) return bad_request(std::string(kStaleCursor));
    }
    if (live) left.merge(scan.ranges);  // partitions that are new, or have a leader again
    scan.ranges = std::move(left);
    return {};
  }

  /// What the user must know to trust the result.
  Json remarks() const {
    return {{"unavailable", unavailable_},
            {"undecided", undecided_},
            {"failed", failed_},
            {"failure", first_failure_},
            {"unseen", filter_ ? filter_->unseen_fields() : std::vector<std::string>()}};
  }
  bool is_whole() const { return unavailable_.empty(); }

  RecordText text;
  Scan scan;

 private:
  Status find_ranges(const client::TopicInfo& topic) {
    TRY_ASSIGN(const auto only, call_.query_number("partition", std::ssize(topic.partitions) - 1));
    TRY_ASSIGN(const auto offset, call_.query_number("offset", INT64_MAX - 1));
    TRY_ASSIGN(const auto time_ms, call_.query_number("time", INT64_MAX - 1));
    const int64_t inclusive = scan.order == Scan::Order::newest_first ? 1 : 0;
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
      OffsetRange range{starts[i], std::max(starts[i], ends[i])};
      if (scan.order == Scan::Order::as_they_arrive) {
        range.begin = range.end;
      } else if (offset || time_ms) {
        (inclusive == 1 ? range.end : range.begin) =
            std::clamp(offset ? *offset + inclusive : at_time[i], range.begin, range.end);
      }
      if (range.begin < range.end || scan.order == Scan::Order::as_they_arrive)
        scan.ranges[partition] = range;
    }
    return {};
  }

  bool matches(int32_t partition, const client::FetchedRecord& record) {
    if (!key_.empty()) {
      const PartText key = text.of(record, RecordPart::key);
      if (key.text != key_ && (key.kind != PartText::Kind::decoded || key.text != json_quoted(key_)))
        return false;
    }
    if (!filter_) return true;
    const Result<bool> result = filter_->matches(partition, record, text);
    if (result.ok()) return *result;
    if (failed_++ == 0) first_failure_ = result.error().message;
    return false;
  }

  const Call& call_;
  const std::string key_;
  std::unique_ptr<RecordFilter> filter_;
  std::vector<int64_t> high_watermarks_;
  std::vector<int32_t> unavailable_;
  int64_t undecided_ = 0;  // offsets behind an open transaction
  int64_t failed_ = 0;     // records for which the filter could not be evaluated
  std::string first_failure_;
};

/// At most `size` bytes, without half a character.
std::string_view cut_text(std::string_view text, size_t size) {
  while (size > 0 && size < text.size() && (static_cast<uint8_t>(text[size]) & 0xc0) == 0x80) --size;
  return text.substr(0, size);
}

Json part_json(RecordText& text, const PartText& part, size_t size, bool whole) {
  const std::string_view format = text.format_of(part);
  const size_t shown = whole ? SIZE_MAX : kShownBytesMax;
  Json out{{"format", format}, {"size", size}};
  if (format == "binary") {
    out["base64"] = security::to_base64(as_bytes(part.text.substr(0, shown)));
  } else {
    out["text"] = cut_text(part.text, shown);
  }
  if (part.text.size() > shown) out["cut"] = true;
  if (part.schema != nullptr) out["schema_id"] = part.schema->id;
  if (!part.problem.empty()) out["problem"] = part.problem;
  return out;
}

/// With `whole`, nothing is cut, and a decoded part also has its bytes and the JSON from which it can be written again.
Json record_json(const Call& call, RecordText& text, int32_t partition, const client::FetchedRecord& record,
                 bool whole) {
  constexpr size_t kShownHeadersMax = 32;
  Json out{{"partition", partition},
           {"offset", record.offset},
           {"time", record.timestamp_ms},
           {"headers", Json::array()}};
  for (const RecordPart which : {RecordPart::key, RecordPart::value}) {
    const ByteView data = (which == RecordPart::key ? record.key : record.value).value_or(ByteView());
    const PartText part = text.of(record, which);
    Json& json = out[serde::part_name(which)] = part_json(text, part, data.size(), whole);
    if (!whole || text.masked() || part.kind != PartText::Kind::decoded) continue;
    json["base64"] = security::to_base64(data);
    if (std::string own;
        registry::record_to_json(*call.visitor->schemas(), data, schema_header(record.headers, which), own)
            .ok())
      json["editable"] = own;
  }
  for (const record::Header& header : record.headers) {
    if (!whole && out["headers"].size() == kShownHeadersMax) break;
    const ByteView data = header.value.value_or(ByteView());
    const PartText part = !header.value   ? PartText()
                          : text.masked() ? PartText{PartText::Kind::hidden}
                                          : PartText{PartText::Kind::plain, as_text(data)};
    out["headers"].push_back({{"key", cut_text(as_text(header.key), whole ? SIZE_MAX : kShownBytesMax)},
                              {"value", part_json(text, part, data.size(), whole)}});
  }
  return out;
}

Error too_many_headers(int32_t partition, const client::FetchedRecord& record) {
  return {
      ErrorCode::limit_exceeded,
      fmt::format("The record at offset {} of partition {} has more than {} headers. Use millrace consume.",
                  record.offset, partition, kHeadersMax)};
}

/// Lines of {"record": ...} and {"progress": ...}, then {"end": WHY}.
Status search_records(const Call& call, Stream& stream) {
  constexpr const char* kEnds[] = {"finished", "enough", "bytes", "time", "stopped"};  // of Scan::End
  TRY_ASSIGN(const auto limit, call.query_number("limit", kShownRecordsMax));
  RecordSearch search(call);
  TRY(search.prepare());
  Scan& scan = search.scan;
  const bool live = scan.order == Scan::Order::as_they_arrive, whole = call.request.flag("whole");
  int64_t since_report = 0, skipped = 0;
  Status shown;
  scan.records_max = static_cast<size_t>(limit.value_or(100));
  scan.found = [&](int32_t partition, const client::FetchedRecord& record) {
    if (live && ++since_report > kLiveRecordsPerReport) {
      ++skipped;
    } else if (whole && record.headers.size() > kHeadersMax) {
      shown = too_many_headers(partition, record);
    } else {
      stream.write_line({{"record", record_json(call, search.text, partition, record, whole)}});
    }
  };
  scan.progress = [&](const ScanProgress& progress) {
    since_report = 0;
    double left = 0;  // any range can be asked for, so an integer could overflow
    for (const auto& [partition, range] : progress.left)
      left += live ? 0 : static_cast<double>(range.end - range.begin);
    Json json = search.remarks();
    json.update({{"records", progress.records},
                 {"bytes", progress.bytes},
                 {"left", left},
                 {"skipped", skipped},
                 {"cursor", cursor_of(progress.left)}});
    return stream.write_line({{"progress", std::move(json)}});
  };
  TRY_ASSIGN(const Scan::End end, run_scan(call.session(), scan));
  TRY(shown);
  stream.write_line({{"end", kEnds[static_cast<size_t>(end)]}});
  return {};
}

void put_exported(Json& object, const std::string& field, const PartText& part) {
  const bool readable = is_utf8(as_bytes(part.text));
  object[field] = part.kind == PartText::Kind::null     ? Json()
                  : part.kind == PartText::Kind::hidden ? Json("***")
                  : readable                            ? Json(part.text)
                                                        : Json(security::to_base64(as_bytes(part.text)));
  if (!readable) object[field + "_encoding"] = "base64";
}

/// The format of `millrace consume --json`. Without a mask it has the stored bytes, so that it can be imported again.
std::string exported_line(RecordText& text, const std::string& topic, int32_t partition,
                          const client::FetchedRecord& record) {
  const auto stored = [](const record::OptionalBytes& data) {
    return data ? PartText{PartText::Kind::plain, as_text(*data)} : PartText();
  };
  Json out{{"topic", topic},
           {"partition", partition},
           {"offset", record.offset},
           {"timestamp_ms", record.timestamp_ms}};
  put_exported(out, "key", text.masked() ? text.of(record, RecordPart::key) : stored(record.key));
  put_exported(out, "value", text.masked() ? text.of(record, RecordPart::value) : stored(record.value));
  out["headers"] = Json::array();
  for (const record::Header& header : record.headers) {
    Json& entry = out["headers"].emplace_back(Json::object());
    put_exported(entry, "key", stored(header.key));
    put_exported(entry, "value", text.masked() ? PartText{PartText::Kind::hidden} : stored(header.value));
  }
  return serde::dump_json(out) + '\n';
}

/// RFC 4180. A spreadsheet would run a cell that begins like a formula, so that gets an apostrophe.
std::string csv_cell(const PartText& part) {
  if (part.kind == PartText::Kind::null) return "";
  const std::string text = part.kind == PartText::Kind::hidden ? "***"
                           : is_readable(part.text)            ? std::string(part.text)
                                                    : "base64:" + security::to_base64(as_bytes(part.text));
  const std::string_view visible = trim(text);
  const bool formula = !text.empty() && (visible.empty() || visible.data() != text.data() ||
                                         std::string_view("=+-@").find(visible[0]) != text.npos);
  std::string out = formula ? "\"'" : "\"";
  for (const char c : text) out.append(c == '"' ? 2 : 1, c);
  return out + '"';
}

/// All matches, as an attachment. A file that is not complete says so in its last line.
Status export_records(const Call& call, Stream& stream) {
  RecordSearch search(call);
  TRY(search.prepare());
  Scan& scan = search.scan;
  if (scan.order == Scan::Order::as_they_arrive) return bad_request("A live view cannot be exported.");
  if (!search.is_whole())
    return Error(ErrorCode::leader_not_available,
                 "A partition is not available, so the export would be incomplete.");
  const bool csv = call.query("format") == "csv";
  stream.head = {.content_type = csv ? "text/csv; charset=utf-8" : "application/x-ndjson",
                 .headers = {{"content-disposition", fmt::format("attachment; filename=\"{}.{}\"", scan.topic,
                                                                 csv ? "csv" : "jsonl")}}};
  std::string pending = csv ? "partition,offset,time,key,value\r\n" : "";
  Status written;
  scan.records_max = INT32_MAX;
  scan.found = [&](int32_t partition, const client::FetchedRecord& record) {
    if (!csv && record.headers.size() > kHeadersMax) written = too_many_headers(partition, record);
    if (!written.ok()) return;
    pending += !csv ? exported_line(search.text, scan.topic, partition, record)
                    : fmt::format("{},{},{},{},{}\r\n", partition, record.offset,
                                  record.timestamp_ms < 0 ? "" : serde::iso_time(record.timestamp_ms),
                                  csv_cell(search.text.of(record, RecordPart::key)),
                                  csv_cell(search.text.of(record, RecordPart::value)));
    if (pending.size() > 64 << 10) stream.write(std::exchange(pending, {}));
  };
  scan.progress = [&](const ScanProgress&) {
    return stream.write(std::exchange(pending, {})) && written.ok();
  };
  TRY_ASSIGN(const Scan::End end, run_scan(call.session(), scan));
  if (end == Scan::End::finished || !written.ok()) return written;
  return Error(
      ErrorCode::limit_exceeded,
      "The export is incomplete: it has reached scan.max.bytes or scan.max.ms. Use millrace consume.");
}

/// Reads exported lines. The encoding "schema" is JSON for the latest schema of the topic's subject.
class RecordParser {
 public:
  explicit RecordParser(const Call& call) : call_(call) {}

  Result<client::ProducerRecord> parse(const Json& json, const client::TopicInfo& topic) {
    // `millrace consume` writes such lines with a schema option. To store their text would lose the schema.
    for (const std::string field : {"key", "value"}) {
      const Json& part = member(json, field);
      if (member(json, field + "_encoding") == "json" || !(part.is_null() || part.is_string()))
        return bad_request("this line has decoded JSON; export the records without decoding them");
    }
    TRY_ASSIGN(client::ProducerRecord out,
               registry::record_of_json(json, std::bind_front(&RecordParser::encode, this)));
    if (out.partition >= std::ssize(topic.partitions)) return bad_request("the topic has no such partition");
    out.topic = topic.name;
    return out;
  }

 private:
  Result<Bytes> encode(RecordPart part, std::string_view json) {
    if (call_.visitor->schemas() == nullptr) return bad_request("the console has no schema registry");
    registry::RecordWriter& writer = writers_[static_cast<size_t>(part)];
    if (!writer.schema) {
      TRY_ASSIGN(writer, registry::make_record_writer(*call_.visitor->schemas(),
                                                      {.topic = call_.name(), .part = part}));
    }
    Bytes encoded;
    if (const Status fits = writer.write(json, encoded); !fits.ok())
      return bad_request(fmt::format("the {} does not fit schema {}: {}", serde::part_name(part), writer.id,
                                     fits.error().message));
    return encoded;
  }

  const Call& call_;
  registry::RecordWriter writers_[2];
};

/// Sends nothing unless all records can be read.
Answer produce_records(const Call& call) {
  TRY_ASSIGN(const client::TopicInfo topic, call.topic());
  TRY(call.visitor->check(security::Operation::write, topic.name));
  if (member(call.body, "records").size() > kProducedRecordsMax)
    return bad_request("A request can have 5,000 records.");
  std::vector<client::ProducerRecord> records;
  for (RecordParser parser(call); const Json& json : member(call.body, "records")) {
    Result<client::ProducerRecord> record = parser.parse(json, topic);
    if (!record.ok())
      return Error(record.code(), fmt::format("Record {}: {}{}", records.size() + 1, record.error().message,
                                              record.error().message.ends_with('?') ? "" : "."));
    records.push_back(std::move(*record));
  }
  if (records.empty()) return bad_request("There is no record to send.");
  const int64_t timeout_ms = call.console.config.timeout_ms;
  blocking::Producer producer(call.session(), {.idempotent = true,
                                               .delivery_timeout_ms = 3 * timeout_ms,
                                               .request_timeout_ms = timeout_ms,
                                               .create_topics = false,
                                               .seed = static_cast<uint64_t>(call.session().wall_ms())});
  const blocking::Deliveries deliveries = producer.send(records);
  const auto failed = std::ranges::find_if(deliveries, [](const auto& d) { return !d.ok(); });
  if (failed == deliveries.end())
    return json_answer({{"partition", deliveries.back()->partition}, {"offset", deliveries.back()->offset}});
  const auto stored = std::ranges::count_if(deliveries, [](const auto& d) { return d.ok(); });
  const bool unknown = client::is_temporary(failed->code()) || failed->code() == ErrorCode::timed_out;
  return Error(failed->code(), fmt::format("{} of {} were stored. Record {} {}: {} ({}).", stored,
                                           records.size(), failed - deliveries.begin() + 1,
                                           unknown ? "may or may not be stored" : "was refused",
                                           failed->error().message, error_name(failed->code())));
}

}  // namespace

void add_record_routes(Routes& routes) {
  routes.add_stream("GET", "/topics/{name}/records", "Search or follow the records", search_records);
  routes.add_stream("GET", "/topics/{name}/export", "Download the matching records", export_records);
  routes.add("POST", "/topics/{name}/records", "Produce records", produce_records);
}

}  // namespace millrace::console
