// Searching, following and exporting records.
#include <fmt/format.h>

#include "base/strings/text.h"
#include "base/strings/utf8.h"
#include "platform/console/api/record_search.h"
#include "platform/registry/client/editable_json.h"
#include "platform/registry/client/json_lines.h"
#include "platform/serde/time/iso_time.h"
#include "security/crypto.h"

namespace millrace::console {
namespace {

using search::FoundRecord;
using search::kHeadersMax;
using search::PartText;
using search::RecordText;
using search::Scan;
using search::ScanProgress;
using serde::RecordPart;

constexpr int64_t kShownRecordsMax = 1'000;
constexpr size_t kShownBytesMax = 4 << 10;  // of a key, value or header in a list
constexpr int64_t kLiveRecordsPerReport = 50;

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
  if (part.kind == PartText::Kind::redacted) out["redacted"] = true;
  if (part.schema != nullptr) out["schema_id"] = part.schema->id;
  if (!part.problem.empty()) out["problem"] = part.problem;
  return out;
}

/// Adds what is needed to write a part with a schema again, after it was edited or not. Without "editable", only its bytes
/// can be edited. "inexact" means that an edit may lose unknown fields of Protobuf.
void add_editable(const PartText& part, ByteView data, record::OptionalBytes header, Json& json) {
  json["base64"] = security::to_base64(data);
  registry::RecordWriter writer{.schema = part.schema->parsed};
  const serde::Format format = writer.schema->format();
  const Result<serde::Frame> frame = serde::Frame::read(data, header);
  const Result<ByteView> datum = frame.ok() ? frame->payload(*writer.schema, writer.message) : frame.error();
  if (!datum.ok()) return;
  const Result<registry::EditableJson> editable = registry::editable_json(writer, *datum);
  if (!editable.ok()) return;
  json["editable"] = editable->text;
  json["editable_encoding"] = editable->encoding;
  if (!editable->is_exact) json["inexact"] = true;
  if (format == serde::Format::protobuf) json["message"] = writer.schema->name(writer.message);
}

/// With `whole`, nothing is cut, and the record can be edited.
Json record_json(RecordSearch& chosen, const FoundRecord& found, bool whole) {
  RecordText& text = chosen.text;
  const client::FetchedRecord& record = found.record;
  constexpr size_t kShownHeadersMax = 32;
  Json out{{"partition", found.partition},
           {"offset", record.offset},
           {"time", record.timestamp_ms},
           {"headers", Json::array()}};
  for (const RecordPart which : {RecordPart::key, RecordPart::value}) {
    const ByteView data = (which == RecordPart::key ? record.key : record.value).value_or(ByteView());
    const PartText part = text.of(record, which);
    Json& json = out[serde::part_name(which)] = part_json(text, part, data.size(), whole);
    if (whole && !text.masked() && part.kind == PartText::Kind::decoded)
      add_editable(part, data, serde::schema_header(record.headers, which), json);
  }
  for (const record::Header& header : record.headers) {
    if (!whole && out["headers"].size() == kShownHeadersMax) break;
    const ByteView data = header.value.value_or(ByteView());
    const PartText part = !header.value   ? PartText()
                          : text.masked() ? PartText{PartText::Kind::hidden}
                                          : PartText{PartText::Kind::plain, as_text(data)};
    out["headers"].push_back({{"key", cut_text(as_text(header.key), whole ? SIZE_MAX : kShownBytesMax)},
                              {"value", part_json(text, part, data.size(), whole)}});
    if (whole && !is_utf8(header.key)) out["headers"].back()["key_base64"] = security::to_base64(header.key);
  }
  return out;
}

Error too_many_headers(const FoundRecord& found) {
  return {
      ErrorCode::limit_exceeded,
      fmt::format("The record at offset {} of partition {} has more than {} headers. Use millrace consume.",
                  found.record.offset, found.partition, kHeadersMax)};
}

/// Lines of {"record": ...} and {"progress": ...}, then {"end": WHY}.
Status search_records(const Call& call, Stream& stream) {
  constexpr const char* kEnds[] = {"finished", "enough", "bytes", "time", "stopped"};  // of Scan::End
  TRY_ASSIGN(const auto limit, call.query_number("limit", kShownRecordsMax));
  RecordSearch chosen(call);
  TRY(chosen.prepare());
  Scan& scan = chosen.scan;
  const bool live = scan.order == Scan::Order::as_they_arrive, whole = call.request.flag("whole");
  int64_t since_report = 0, skipped = 0;
  Status shown;
  scan.records_max = static_cast<size_t>(limit.value_or(100));
  scan.found = [&](const FoundRecord& found) {
    if (call.has_logged_out()) return;
    if (live && ++since_report > kLiveRecordsPerReport) {
      ++skipped;
    } else if (whole && found.record.headers.size() > kHeadersMax) {
      shown = too_many_headers(found);
    } else {
      stream.write_line({{"record", record_json(chosen, found, whole)}});
    }
  };
  scan.progress = [&](const ScanProgress& progress) {
    since_report = 0;
    double left = 0;  // any range can be asked for, so an integer could overflow
    for (const auto& [partition, range] : progress.left)
      left += live ? 0 : static_cast<double>(range.end - range.begin);
    Json json = chosen.remarks();
    json.update({{"records", progress.records},
                 {"bytes", progress.bytes},
                 {"left", left},
                 {"skipped", skipped},
                 {"cursor", search::format_ranges(progress.left)}});
    return stream.write_line({{"progress", std::move(json)}}) && !call.has_logged_out();
  };
  TRY_ASSIGN(const Scan::End end, run_scan(call.session(), scan));
  TRY(shown);
  if (call.has_logged_out()) return Error(ErrorCode::sasl_authentication_failed, "The session has ended.");
  stream.write_line({{"end", kEnds[static_cast<size_t>(end)]}});
  return {};
}

/// The stored bytes, so that the line can be imported again. A line with hidden parts says so, and cannot.
std::string exported_line(RecordText& text, const std::string& topic, const FoundRecord& found) {
  const client::FetchedBatch batch{
      {topic, found.partition}, found.timestamp_type, {&found.record, 1}, nullptr};
  client::ConsumedRecord record = std::move(client::copy_records({batch}).front());
  bool has_hidden_parts = text.masked();
  for (const RecordPart which : {RecordPart::key, RecordPart::value}) {
    const PartText part = text.of(found.record, which);
    if (part.kind == PartText::Kind::null || (!text.masked() && part.kind != PartText::Kind::redacted))
      continue;
    (which == RecordPart::key ? record.key : record.value) =
        to_bytes(part.kind == PartText::Kind::hidden ? "***" : part.text);
    has_hidden_parts = true;
  }
  for (auto& header : record.headers) {
    if (text.masked()) header.second = to_bytes("***");
  }
  Json line = registry::json_of_record(record);
  if (has_hidden_parts) line["masked"] = true;
  return serde::dump_json(line) + '\n';
}

/// RFC 4180. A spreadsheet would run a cell that begins like a formula, so that gets an apostrophe.
std::string csv_cell(const PartText& part) {
  if (part.kind == PartText::Kind::null) return "";
  std::string text(part.kind == PartText::Kind::hidden ? "***" : part.text);
  if (!is_readable(text)) text = "base64:" + security::to_base64(as_bytes(text));
  const std::string_view visible = trim(text);
  const bool formula = !text.empty() && (visible.empty() || visible.data() != text.data() ||
                                         std::string_view("=+-@").contains(visible[0]));
  std::string out = formula ? "\"'" : "\"";
  for (const char c : text) out.append(c == '"' ? 2 : 1, c);
  return out + '"';
}

std::string csv_line(RecordText& text, const FoundRecord& found) {
  const client::FetchedRecord& record = found.record;
  const std::string time = record.timestamp_ms < 0 ? "" : serde::iso_time(record.timestamp_ms);
  return fmt::format("{},{},{},{},{}\r\n", found.partition, record.offset, time,
                     csv_cell(text.of(record, RecordPart::key)),
                     csv_cell(text.of(record, RecordPart::value)));
}

/// All matches, as an attachment. A file that is not complete says so in its last line.
Status export_records(const Call& call, Stream& stream) {
  RecordSearch chosen(call);
  TRY(chosen.prepare());
  Scan& scan = chosen.scan;
  TRY(chosen.check_complete());
  const bool csv = call.query("format") == "csv";
  // Whatever the order of the view is: an import must leave the newest value of each key last.
  if (!csv) scan.order = Scan::Order::oldest_first;
  stream.head = {.content_type = csv ? "text/csv; charset=utf-8" : "application/x-ndjson",
                 .headers = {{"content-disposition", fmt::format("attachment; filename=\"{}.{}\"", scan.topic,
                                                                 csv ? "csv" : "jsonl")}}};
  std::string pending = csv ? "partition,offset,time,key,value\r\n" : "";
  Status written;
  scan.records_max = INT32_MAX;
  scan.found = [&](const FoundRecord& found) {
    const client::FetchedRecord& record = found.record;
    if (!csv && record.headers.size() > kHeadersMax) written = too_many_headers(found);
    if (!written.ok()) return;
    pending += csv ? csv_line(chosen.text, found) : exported_line(chosen.text, scan.topic, found);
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

}  // namespace

void add_record_routes(Routes& routes) {
  routes.add_stream("GET", "/topics/{name}/records", "Search or follow the records", search_records);
  routes.add_stream("GET", "/topics/{name}/export", "Download the matching records", export_records);
}

}  // namespace millrace::console
