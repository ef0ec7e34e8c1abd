#include "platform/connectors/web/recent_records.h"

#include <fmt/ranges.h>

#include "base/strings/text.h"
#include "platform/serde/json/codec.h"
#include "security/crypto.h"

namespace millrace::connectors::web {

RecentRecords::RecentRecords(std::string_view text) {
  for (const std::string_view mark : split_list(text)) add(std::string(mark));
}

std::string RecentRecords::text() const {
  return fmt::format("{}", fmt::join(marks_, ","));
}

std::string RecentRecords::mark_of(serde::Value record, const std::string& key_pointer) {
  constexpr size_t kMarkBytes = 8;
  const serde::Value key = value_at(record, key_pointer.empty() ? "/id" : key_pointer);
  std::string text;
  (void)serde::append_json(key.is_null() ? record : key, text);  // it was parsed from JSON
  return security::to_base64(security::digest(security::Hash::sha256, as_bytes(text))).substr(0, kMarkBytes);
}

void RecentRecords::add(std::string mark) {
  if (marks_.size() == kCountMax) marks_.erase(marks_.begin());
  marks_.push_back(std::move(mark));
}

}  // namespace millrace::connectors::web
