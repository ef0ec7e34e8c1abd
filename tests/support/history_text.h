// Writes a history as the file that `millrace verify history` reads.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "check/history_file.h"

namespace millrace::check {

/// Encodes the operation as one line, including the newline. `history` supplies the names and the items.
inline std::string encode_operation(const History& history, const Operation& o) {
  const auto quoted = [](const std::string& text) {
    return nlohmann::json(text).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
  };
  std::string out = "{\"op\":\"";
  out.append(word(o.kind)).append("\",\"result\":\"").append(word(o.outcome));
  out.append("\",\"client\":").append(quoted(history.clients.name(o.client)));
  const auto number = [&out](const char* name, int64_t v) {
    out.append(",\"").append(name).append("\":").append(std::to_string(v));
  };
  number("from", o.invoked);
  if (o.returned != INT64_MAX) number("to", o.returned);
  if (o.txn != kUnknown) number("txn", o.txn);
  if (o.generation != kUnknown) number("generation", o.generation);
  if (o.expires != INT64_MAX) number("expires", o.expires);
  if (o.group >= 0) {
    out.append(",\"group\":").append(quoted(history.groups.name(static_cast<uint32_t>(o.group))));
  }
  if (o.idempotent) out.append(",\"idempotent\":true");
  if (o.member_epoch) out.append(",\"member_epoch\":true");
  if (o.position_reset) out.append(",\"reset\":true");
  if (o.isolation == Isolation::read_committed) out.append(",\"committed\":true");
  if (o.items > 0) {
    out.append(",\"items\":[");
    for (const Item* i = history.begin_of(o); i != history.end_of(o); ++i) {
      if (i != history.begin_of(o)) out.push_back(',');
      const auto maybe = [&out](int64_t v) { out.append(v == kUnknown ? "null" : std::to_string(v)); };
      out.append("[").append(quoted(history.partitions.name(i->partition))).push_back(',');
      maybe(i->offset);
      out.push_back(',');
      maybe(i->value);
      const bool beyond_key = i->tombstone || i->deliveries > 0;
      if (i->epoch != -1 || i->key >= 0 || beyond_key) {
        out.push_back(',');
        maybe(i->epoch);
      }
      if (i->key >= 0 || beyond_key) {
        out.push_back(',');
        out.append(i->key < 0 ? "null" : quoted(history.keys.name(static_cast<uint32_t>(i->key))));
      }
      if (beyond_key) out.append(i->tombstone ? ",true" : ",false");
      if (i->deliveries > 0) out.append(",").append(std::to_string(i->deliveries));
      out.push_back(']');
    }
    out.push_back(']');
  }
  out.append("}\n");
  return out;
}

/// The whole history as one string; meant for small histories.
inline std::string encode_history(const History& history) {
  std::string out = "{\"history\":1}\n";
  for (uint32_t p = 0; p < history.facts.size(); ++p) {
    if (!history.facts[p].compacted) continue;
    out.append("{\"compacted\":[" + nlohmann::json(history.partitions.name(p)).dump() + "]");
    if (const int64_t kept = history.facts[p].tombstones_kept; kept != kUnknown)
      out.append(",\"tombstones_kept\":" + std::to_string(kept));
    out.append("}\n");
  }
  for (const Operation& o : history.operations) out.append(encode_operation(history, o));
  if (history.final_reads_complete) out.append("{\"final_reads\":true}\n");
  return out;
}

}  // namespace millrace::check
