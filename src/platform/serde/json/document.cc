#include "platform/serde/json/document.h"

#include <fmt/format.h>

#include <map>
#include <nlohmann/json.hpp>

#include "base/bytes.h"
#include "base/strings/json_string.h"
#include "base/strings/text.h"

namespace millrace::serde {

namespace {

/// A SAX handler that builds a Json within limits. The library's own builder needs quadratic time for an
/// ordered object, and copies the members whenever the object grows.
class BoundedJsonBuilder {
 public:
  BoundedJsonBuilder(const JsonLimits& limits, bool exact) : limits_(limits), exact_(exact), open_(1) {}

  Result<Json> result() {
    TRY(status_);
    return std::move(open_.front().values.front());
  }

  bool null() { return add(nullptr); }
  bool boolean(bool value) { return add(value); }
  bool number_integer(int64_t value) { return add(value); }
  bool number_unsigned(uint64_t value) { return add(value); }
  bool number_float(double value, const std::string& text) {
    return add(exact_ ? Json::binary({text.begin(), text.end()}) : Json(value));
  }
  bool string(std::string& value) { return add(value); }
  bool binary(Json::binary_t&) { return null(); }  // does not occur in text

  bool start_array(size_t) {
    if (open_.size() > limits_.depth_max) return exceeded(limits_.depth_max, "levels of nesting");
    open_.emplace_back();
    return true;
  }
  bool end_array() { return close(Json(std::move(open_.back().values))); }

  bool start_object(size_t size) { return start_array(size); }
  bool key(std::string& name) {
    Container& object = open_.back();
    object.next = object.indexes.try_emplace(name, object.values.size()).first->second;
    return object.next < limits_.members_max || exceeded(limits_.members_max, "members in one object");
  }
  bool end_object() {
    Container& object = open_.back();
    std::vector<const std::string*> names(object.values.size());
    for (const auto& [name, index] : object.indexes) names[index] = &name;
    Json json = Json::object();
    auto& members = json.get_ref<Json::object_t&>();
    members.reserve(names.size());
    for (size_t i = 0; i < names.size(); ++i) members.emplace_back(*names[i], std::move(object.values[i]));
    return close(std::move(json));
  }

  bool parse_error(size_t, const std::string&, const Json::exception& error) {
    std::string_view message = error.what();
    take_until(message, ' ');  // the id of the exception
    status_ = Error(ErrorCode::parse_error,
                    "invalid JSON: " + bounded_text(message.substr(0, message.find("; last read"))));
    return false;
  }

 private:
  struct Container {
    Json::array_t values;
    std::map<std::string, size_t> indexes;  // of an object's members in `values`
    size_t next = 0;                        // the index for the next value
  };

  bool add(Json value) {
    Container& parent = open_.back();
    if (parent.next == parent.values.size()) parent.values.emplace_back();
    parent.values[parent.next++] = std::move(value);
    return ++count_ <= limits_.values_max || exceeded(limits_.values_max, "values");
  }
  bool close(Json value) {
    open_.pop_back();
    return add(std::move(value));
  }
  bool exceeded(size_t limit, std::string_view unit) {
    status_ = Error(ErrorCode::limit_exceeded, fmt::format("the JSON text has more than {} {}", limit, unit));
    return false;
  }

  const JsonLimits& limits_;
  const bool exact_;
  std::vector<Container> open_;  // the first holds the result
  size_t count_ = 0;
  Status status_;
};

Result<Json> build_json(std::string_view text, const JsonLimits& limits, bool exact) {
  if (text.size() > limits.bytes_max) {
    return Error(ErrorCode::limit_exceeded,
                 fmt::format("the JSON text has more than {} bytes", limits.bytes_max));
  }
  // The library would take it for the end of the text.
  if (text.contains('\0')) return Error(ErrorCode::parse_error, "invalid JSON: a zero byte");
  BoundedJsonBuilder builder(limits, exact);
  Json::sax_parse(text, &builder, Json::input_format_t::json, true, limits.allow_comments);
  return builder.result();
}

void append_exact(const Json& json, bool sorted, NumberNotation notation, std::string& out) {
  if (json.is_string()) return append_json_string(json.get_ref<const std::string&>(), out);
  if (!json.is_structured()) {
    const std::string text = json.is_binary() ? std::string(as_text(json.get_binary())) : dump_json(json);
    out += json.is_binary() && notation != nullptr ? notation(text) : text;
    return;
  }
  std::vector<std::pair<std::string_view, const Json*>> items;
  for (auto item = json.begin(); item != json.end(); ++item)
    items.emplace_back(json.is_object() ? std::string_view(item.key()) : "", &*item);
  if (sorted && json.is_object()) std::sort(items.begin(), items.end());
  out += json.is_object() ? '{' : '[';
  for (const auto& [name, value] : items) {
    if (value != items.front().second) out += ',';
    if (json.is_object()) append_json_string(name, out);
    if (json.is_object()) out += ':';
    append_exact(*value, sorted, notation, out);
  }
  out += json.is_object() ? '}' : ']';
}

}  // namespace

Result<Json> parse_json(std::string_view text, const JsonLimits& limits) {
  return build_json(text, limits, false);
}

Json parse_json_or_null(std::string_view text) {
  Result<Json> json = parse_json(text);
  return json.ok() ? std::move(*json) : Json();
}

Result<Json> parse_exact(std::string_view text, const JsonLimits& limits) {
  return build_json(text, limits, true);
}

std::string dump_exact(const Json& json, bool sorted, NumberNotation notation) {
  std::string text;
  append_exact(json, sorted, notation, text);
  return text;
}

std::string dump_json(const Json& json) {
  return json.dump(-1, ' ', false, Json::error_handler_t::replace);
}

const Json* find_member(const Json& object, std::string_view key) {
  if (!object.is_object()) return nullptr;
  for (const auto& [name, value] : object.get_ref<const Json::object_t&>()) {
    if (name == key) return &value;
  }
  return nullptr;
}

const Json& member(const Json& object, std::string_view key) {
  static const Json kNull;
  const Json* found = find_member(object, key);
  return found != nullptr ? *found : kNull;
}

std::optional<std::string> string_member(const Json& object, std::string_view key) {
  const Json* member = find_member(object, key);
  if (member == nullptr || !member->is_string()) return std::nullopt;
  return member->get<std::string>();
}

std::string text_member(const Json& object, std::string_view key) {
  return string_member(object, key).value_or("");
}

std::optional<int64_t> integer_member(const Json& object, std::string_view key) {
  const Json* member = find_member(object, key);
  if (member == nullptr || !member->is_number_integer()) return std::nullopt;
  if (member->is_number_unsigned() && !std::in_range<int64_t>(member->get<uint64_t>())) return std::nullopt;
  return member->get<int64_t>();
}

std::optional<bool> boolean_member(const Json& object, std::string_view key) {
  const Json* member = find_member(object, key);
  if (member == nullptr || !member->is_boolean()) return std::nullopt;
  return member->get<bool>();
}

}  // namespace millrace::serde
