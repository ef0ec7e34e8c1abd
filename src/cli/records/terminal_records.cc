#include "cli/records/terminal_records.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "base/strings/utf8.h"
#include "cli/output/terminal.h"
#include "cli/records/schema_records.h"
#include "platform/serde/framing.h"

namespace millrace::cli {
namespace {

constexpr int64_t kGuessTimeoutMs = 3'000;  // the user has not asked for the registry

/// Writes \xNN for control characters other than tab and newline, and for all bytes above 127 unless they are UTF-8.
void escape_for_terminal(std::optional<Bytes>& data) {
  if (!data) return;
  const std::string_view text = as_text(*data);
  const bool utf8 = is_utf8(*data);
  std::string out;
  size_t control_end = 0;
  for (size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    const auto byte = static_cast<unsigned char>(c);
    control_end = std::max(control_end, i + control_character_size(text.substr(i)));
    const bool plain = c == '\t' || c == '\n' || (i >= control_end && (utf8 || byte < 0x80));
    out += plain ? std::string(1, c) : fmt::format("\\x{:02x}", byte);
  }
  data = to_bytes(out);
}

}  // namespace

Result<RecordPreparer> make_terminal_preparer(bool decode, const CommandContext& context) {
  CommandContext short_timeout = context;
  short_timeout.connection.timeout_ms = std::min(context.connection.timeout_ms, kGuessTimeoutMs);
  std::vector<std::pair<serde::RecordPart, RecordDecoder>> decoders;
  if (decode) {
    TRY_ASSIGN(RecordDecoder of_keys, make_record_decoder({.key = "registry"}, short_timeout));
    TRY_ASSIGN(RecordDecoder of_values, make_record_decoder({.value = "registry"}, short_timeout));
    decoders = {{serde::RecordPart::key, of_keys}, {serde::RecordPart::value, of_values}};
  }
  std::set<std::pair<std::string, serde::RecordPart>> failed;
  return RecordPreparer([decoders, failed](client::ConsumedRecord& record) mutable {
    for (const auto& [part, decoder] : decoders) {
      const bool of_keys = part == serde::RecordPart::key;
      if (!names_a_schema(of_keys ? record.key : record.value, record.headers, part) ||
          failed.contains({record.topic, part}))
        continue;
      const auto decoded = decoder(record);
      if (decoded.ok()) continue;
      failed.emplace(record.topic, part);
      complain(fmt::format(
          "the {}s of {} seem to have a schema, but are shown as bytes ({} insists on decoding): {}",
          serde::part_name(part), printable(record.topic),
          of_keys ? "--key-schema registry" : "--avro, --protobuf or --json-schema",
          printable(decoded.error().message)));
    }
    escape_for_terminal(record.key);
    escape_for_terminal(record.value);
    for (auto& header : record.headers) {
      header.first = printable(header.first);
      escape_for_terminal(header.second);
    }
  });
}

}  // namespace millrace::cli
