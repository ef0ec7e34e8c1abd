#include "cli/sql/rows.h"

#include "base/strings/text.h"
#include "platform/serde/json/exact_text.h"
#include "platform/serde/json/tokens.h"

namespace millrace::cli {
namespace {

constexpr int kCellDepthMax = 64;
constexpr size_t kTextWidthWithoutTerminal = 20;

using serde::json_member_text;

/// The JSON texts of an array's items, or of an object's keys and values in turn.
std::vector<std::string_view> raw_items(std::string_view json) {
  std::vector<std::string_view> items;
  serde::JsonChildren children(json);
  for (std::string_view name, text; children.next(name, text);) {
    if (!name.empty()) items.push_back(name);
    items.push_back(text);
  }
  return items;
}

/// Without quotes: [a, b] and {K=v}.
std::string plain_text(std::string_view json, int depth = 0) {
  if (std::string text; json.size() > 1 && json.starts_with('"') && serde::append_unquoted_json(json, text))
    return text;
  const bool object = json.starts_with('{');
  if ((!object && !json.starts_with('[')) || depth == kCellDepthMax) return std::string(json);
  const std::vector<std::string_view> items = raw_items(json);
  std::string out(1, json.front());
  for (size_t i = 0; i < items.size(); ++i) {
    if (i > 0) out += object && i % 2 == 1 ? "=" : ", ";
    out += plain_text(items[i], depth + 1);
  }
  return out + json.back();
}

size_t usual_width(std::string_view type, size_t otherwise) {
  if (type == "BOOLEAN" || type == "INTEGER" || type == "DATE") return 11;
  if (type == "TIME") return 12;
  if (type == "BIGINT") return 20;
  return type == "DOUBLE" || type == "TIMESTAMP" ? 23 : otherwise;
}

}  // namespace

Result<std::string> RowPrinter::render(std::string_view message) {
  if (const std::string_view json = json_member_text(message, "row"); !json.empty() && grid_)
    return row(json);
  if (const std::string_view json = json_member_text(message, "header"); !json.empty()) return header(json);
  if (const std::string_view json = json_member_text(message, "errorMessage"); !json.empty())
    return Error(ErrorCode::invalid_request, plain_text(json_member_text(json, "message")));
  const std::string_view last = json_member_text(message, "finalMessage");
  if (last.empty()) return Error(ErrorCode::parse_error, "the server's response is not a query result");
  skipped_ = parse_integer<int64_t>(json_member_text(message, "skippedRecords")).value_or(0);
  if (const std::string text = plain_text(last); text != "Query Completed") final_message_ = text + '\n';
  return std::string();
}

std::string RowPrinter::finish() const {
  if (!grid_ || output_ == Output::json) return "";
  return (rows_ > 0 ? grid_->rule() : "").append(final_message_).append("Query terminated\n");
}

std::string RowPrinter::header(std::string_view json) {
  is_push_ = plain_text(json_member_text(json, "queryId")).starts_with("transient_");
  is_from_end_ = json_member_text(json, "fromEnd") == "true";
  GridRow titles;
  for (const std::string_view name : raw_items(json_member_text(json, "columnNames"))) {
    json_names_.emplace_back(name);
    titles.push_back(plain_text(name));
  }
  std::vector<size_t> wanted;
  for (const std::string_view type : raw_items(json_member_text(json, "columnTypes")))
    wanted.push_back(usual_width(plain_text(type), std::max(style_.line_width, kTextWidthWithoutTerminal)));
  grid_.emplace(titles, wanted, style_);
  return output_ == Output::json ? "" : grid_->head();
}

std::string RowPrinter::row(std::string_view json) {
  ++rows_;
  std::vector<std::string_view> values = raw_items(json_member_text(json, "columns"));
  values.resize(json_names_.size(), "null");
  const bool tombstone = json_member_text(json, "tombstone") == "true";
  if (output_ == Output::text) {
    GridRow cells;
    for (const std::string_view value : values)
      cells.push_back(tombstone && value == "null" ? "<TOMBSTONE>" : plain_text(value));
    return grid_->row(std::move(cells));
  }
  std::string out = "{";
  for (size_t i = 0; i < values.size(); ++i)
    out.append(i > 0 ? "," : "").append(json_names_[i]).append(":").append(values[i]);
  return out.append(tombstone ? ",\"@tombstone\":true}\n" : "}\n");
}

}  // namespace millrace::cli
