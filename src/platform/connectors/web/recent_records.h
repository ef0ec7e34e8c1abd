// The last records that a feed with counted offsets has passed. A deletion on the server moves all later records to
// lower offsets, and only these show where the feed has really stopped.
#pragma once

#include <algorithm>

#include "platform/connectors/web/json_value.h"

namespace millrace::connectors::web {

class RecentRecords {
 public:
  /// `text` is from text(), or empty.
  explicit RecentRecords(std::string_view text = "");
  std::string text() const;

  /// Identifies a record by its value at `key_pointer`, else by its `id`, else by all its content.
  static std::string mark_of(serde::Value record, const std::string& key_pointer);

  bool empty() const { return marks_.empty(); }
  bool ends_with(const std::string& mark) const { return !empty() && marks_.back() == mark; }
  bool contains(const std::string& mark) const { return std::ranges::contains(marks_, mark); }
  void add(std::string mark);

  static constexpr size_t kCountMax = 16;

 private:
  std::vector<std::string> marks_;
};

}  // namespace millrace::connectors::web
