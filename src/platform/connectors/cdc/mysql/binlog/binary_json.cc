#include "platform/connectors/cdc/mysql/binlog/binary_json.h"

#include <bit>
#include <cmath>
#include <nlohmann/json.hpp>

#include "base/strings/json_string.h"
#include "base/strings/text.h"
#include "platform/connectors/cdc/mysql/binlog/packed_decimal.h"
#include "platform/serde/decimal.h"
#include "platform/serde/json/document.h"
#include "security/crypto.h"

namespace millrace::connectors::cdc::mysql {
namespace {

/// The server's limit is 100.
constexpr int kJsonDepthMax = 128;

enum class JsonType : uint8_t {
  small_object,
  large_object,
  small_array,
  large_array,
  literal,
  int16,
  uint16,
  int32,
  uint32,
  int64,
  uint64,
  real,
  string,
  opaque = 15,
};

/// A value as it is stored, or a container that a change has opened.
struct JsonNode {
  bool is_object() const { return type <= JsonType::large_object; }
  bool is_container() const { return type <= JsonType::large_array; }

  JsonType type = JsonType::literal;
  ByteView data{};  // from the value to the end of its container
  std::string_view key{};
  bool is_open = false;
  std::vector<JsonNode> members{};
};

JsonNode json_root(ByteView document) {
  // A NOT NULL column that was given no value is empty.
  static constexpr uint8_t kNull[] = {0};
  if (document.empty()) return {.data = kNull};
  return {.type = static_cast<JsonType>(document[0]), .data = document.subspan(1)};
}

/// The members of a stored container.
class JsonMembers {
 public:
  explicit JsonMembers(const JsonNode& container)
      : data_(container.data),
        width_(container.type == JsonType::large_object || container.type == JsonType::large_array ? 4 : 2) {
    ByteReader in(data_);
    count_ = in.little_endian(width_);
    in.bytes(width_);
    if (container.is_object()) keys_ = in.bytes(count_ * (width_ + 2));
    entries_ = in.bytes(count_ * (width_ + 1));
    is_valid_ = in.ok();
  }

  bool is_valid() const { return is_valid_; }
  size_t size() const { return count_; }
  Result<JsonNode> at(size_t index) const {
    using enum JsonType;
    const ByteView entry = entries_.subspan(index * (width_ + 1), width_ + 1);
    JsonNode member{.type = static_cast<JsonType>(entry[0]), .data = entry.subspan(1)};
    if (member.type < literal || member.type > (width_ == 4 ? uint32 : uint16)) {
      const uint64_t offset = little_endian(member.data);
      if (offset == 0 || offset > data_.size()) return malformed("a JSON value");
      member.data = data_.subspan(offset);
    }
    if (keys_.empty()) return member;
    ByteReader key_entry(keys_.subspan(index * (width_ + 2))), key(data_);
    key.bytes(key_entry.little_endian(width_));
    member.key = key.text(key_entry.little_endian(2));
    if (!key.ok()) return malformed("a JSON value");
    return member;
  }

 private:
  ByteView data_, keys_, entries_;
  size_t width_;
  size_t count_ = 0;
  bool is_valid_ = false;
};

/// Unlike append_json_string(), the server writes hexadecimal digits in lower case.
void append_server_string(std::string_view text, std::string& out) {
  const size_t start = out.size();
  append_json_string(text, out);
  for (size_t at = start; (at = out.find('\\', at)) != std::string::npos; at += 2) {
    if (out[at + 1] == 'u') out[at + 5] |= 0x20;
  }
}

/// The shortest digits. The server writes an exponent only for numbers beyond 1e15 and below 1e-15.
void append_json_real(double number, std::string& out) {
  char text[48];
  std::string_view scientific(text,
                              std::to_chars(text, std::end(text), number, std::chars_format::scientific).ptr);
  const std::string_view mantissa = take_until(scientific, 'e');
  take_prefix(scientific, "+");
  const int exponent = parse_integer<int>(scientific).value_or(0);
  const int digits_after_first = std::max(0, static_cast<int>(mantissa.size()) - (number < 0 ? 3 : 2));
  if (exponent < -15 || (exponent >= 15 && digits_after_first <= exponent)) {
    fmt::format_to(std::back_inserter(out), "{}e{}", mantissa, exponent);
    return;
  }
  const std::string_view fixed(text,
                               std::to_chars(text, std::end(text), number, std::chars_format::fixed).ptr);
  out.append(fixed).append(!fixed.contains('.') ? ".0" : "");
}

class JsonPrinter {
 public:
  /// Offsets can point to the same value again and again, so the size of the input must bound the text.
  JsonPrinter(size_t input_bytes, serde::Arena& arena, std::string& out)
      : size_max_(out.size() + 16 * input_bytes + 256), arena_(arena), out_(out) {}

  Status print(const JsonNode& node, int depth) {
    if (depth > kJsonDepthMax || out_.size() > size_max_) return malformed("a JSON value");
    if (!node.is_container()) return print_scalar(node);
    const JsonMembers stored(node);
    if (!stored.is_valid()) return malformed("a JSON value");
    out_ += node.is_object() ? '{' : '[';
    for (size_t i = 0; i < (node.is_open ? node.members.size() : stored.size()); ++i) {
      JsonNode read;
      if (!node.is_open) {
        TRY_ASSIGN(read, stored.at(i));
      }
      const JsonNode& member = node.is_open ? node.members[i] : read;
      if (i > 0) out_ += ',';
      if (node.is_object()) {
        append_server_string(member.key, out_);
        out_ += ':';
      }
      TRY(print(member, depth + 1));
    }
    out_ += node.is_object() ? '}' : ']';
    return {};
  }

 private:
  /// After a length with 7 bits in each byte.
  static ByteView sized(ByteReader& in) {
    uint64_t size = 0;
    for (int shift = 0; shift < 35; shift += 7) {
      const uint8_t byte = in.byte();
      size |= uint64_t{byte & 0x7FU} << shift;
      if (byte < 0x80) break;
    }
    return in.bytes(size);
  }

  Status print_scalar(const JsonNode& node) {
    using enum JsonType;
    ByteReader in(node.data);
    if (node.type == literal) {
      const uint8_t which = in.byte();
      out_ += which == 0 ? "null" : which == 1 ? "true" : "false";
    } else if (node.type <= uint64) {
      const int form = static_cast<int>(node.type) - static_cast<int>(int16);
      const size_t size = size_t{2} << form / 2;
      const uint64_t bits = in.little_endian(size);
      const fmt::format_int text =
          form % 2 == 0 ? fmt::format_int(sign_extended(bits, size)) : fmt::format_int(bits);
      out_.append(text.data(), text.size());
    } else if (node.type == real) {
      const auto number = std::bit_cast<double>(in.little_endian(8));
      if (!std::isfinite(number)) return malformed("a JSON number");
      append_json_real(number, out_);
    } else if (node.type == string) {
      append_server_string(as_text(sized(in)), out_);
    } else if (node.type == opaque) {
      const uint8_t column_type = in.byte();
      TRY(print_opaque(column_type, sized(in)));
    } else {
      return malformed("a JSON value");
    }
    return in.ok() ? Status() : malformed("a JSON value");
  }

  Status print_opaque(uint8_t column_type, ByteView data) {
    constexpr uint8_t kTimestamp = 7, kDate = 10, kTime = 11, kDatetime = 12, kDecimal = 246;
    constexpr size_t kBase64Line = 76;
    const auto to = std::back_inserter(out_);
    ByteReader in(data);
    if (column_type == kDecimal) {
      const size_t precision = in.byte(), scale = in.byte();
      TRY_ASSIGN(const serde::Value number, unpack_decimal(in.rest(), precision, scale, arena_));
      out_ += serde::decimal_to_text(number);
    } else if (column_type == kTimestamp || (column_type >= kDate && column_type <= kDatetime)) {
      // From the lowest bit: 24 microseconds, 6 seconds, 6 minutes, 5 hours (10 in a time), 5 days, 13 * year + month.
      const uint64_t stored = in.little_endian(8);
      const bool is_negative = stored >> 63 != 0;
      const uint64_t bits = is_negative ? 0 - stored : stored;
      out_ += is_negative ? "\"-" : "\"";
      if (column_type != kTime)
        fmt::format_to(to, "{:04}-{:02}-{:02}", (bits >> 46) / 13, (bits >> 46) % 13, bits >> 41 & 31);
      if (column_type != kDate)
        fmt::format_to(to, "{}{:02}:{:02}:{:02}.{:06}", column_type == kTime ? "" : " ",
                       bits >> 36 & (column_type == kTime ? 1023 : 31), bits >> 30 & 63, bits >> 24 & 63,
                       bits & 0xFFFFFF);
      out_ += '"';
    } else {
      const std::string text = security::to_base64(data);
      fmt::format_to(to, "\"base64:type{}:", column_type);
      for (size_t at = 0; at < text.size(); at += kBase64Line)
        out_.append(at > 0 ? "\\n" : "").append(text, at, kBase64Line);
      out_ += '"';
    }
    return in.ok() ? Status() : malformed("a JSON value");
  }

  size_t size_max_;
  serde::Arena& arena_;
  std::string& out_;
};

/// `.key`, `."a key"`, `[3]`, `[last]` or `[last-2]`.
struct JsonStep {
  std::optional<std::string_view> key{};
  size_t index = 0;
  bool is_from_end = false;
};

Result<JsonStep> take_json_step(std::string_view& path, serde::Arena& arena) {
  const Error wrong = malformed("the path of a partial update");
  if (take_prefix(path, "[")) {
    std::string_view index = take_until(path, ']');
    const bool is_from_end = take_prefix(index, "last");
    const auto number = is_from_end && !take_prefix(index, "-") ? 0 : parse_integer<size_t>(index);
    if (!number) return wrong;
    return JsonStep{.index = *number, .is_from_end = is_from_end};
  }
  if (!take_prefix(path, ".")) return wrong;
  size_t size = std::min(path.find_first_of(".["), path.size());
  std::string_view key = path.substr(0, size);
  if (path.starts_with('"')) {
    for (size = 1; size < path.size() && path[size] != '"';) size += path[size] == '\\' ? 2U : 1U;
    const Result<serde::Json> quoted = serde::parse_json(path.substr(0, ++size));
    if (!quoted.ok() || !quoted->is_string()) return wrong;
    key = arena.string(quoted->get_ref<const std::string&>()).as_string();
  }
  path.remove_prefix(size);
  return JsonStep{.key = key};
}

/// `budget` counts down the members that may still be opened.
Status open_json_node(JsonNode& node, size_t& budget) {
  if (std::exchange(node.is_open, true)) return {};
  const JsonMembers stored(node);
  if (!stored.is_valid() || stored.size() > budget) return malformed("a JSON value");
  budget -= stored.size();
  for (size_t i = 0; i < stored.size(); ++i) {
    TRY_ASSIGN(node.members.emplace_back(), stored.at(i));
  }
  return {};
}

Status apply_json_change(JsonNode& root, ByteReader& changes, size_t& budget, serde::Arena& arena) {
  enum Operation : uint8_t { replace, insert, remove };
  const Error misfit(ErrorCode::invalid_record, "a partial update does not fit its JSON value");
  const uint8_t operation = changes.byte();
  std::string_view path = changes.text(take_packed(changes));
  JsonNode value = json_root(operation == remove ? ByteView() : changes.bytes(take_packed(changes)));
  if (!changes.ok() || operation > remove || !take_prefix(path, "$")) return malformed("a partial update");

  JsonNode* node = &root;
  for (int depth = 0; !path.empty(); ++depth) {
    TRY_ASSIGN(const JsonStep step, take_json_step(path, arena));
    const bool is_array = node->is_container() && !node->is_object();
    if (!step.key && !is_array && step.index == 0) continue;  // any value is its own first element
    if (depth > kJsonDepthMax || (step.key ? !node->is_object() : !is_array)) return misfit;
    TRY(open_json_node(*node, budget));
    std::vector<JsonNode>& members = node->members;
    // Keys are sorted by their length first.
    const size_t before = std::min(step.index, members.size());
    auto at =
        step.key ? std::ranges::lower_bound(members, std::pair(step.key->size(), *step.key), {},
                                            [](const JsonNode& m) { return std::pair(m.key.size(), m.key); })
        : step.is_from_end ? members.end() - static_cast<ptrdiff_t>(std::min(before + 1, members.size()))
                           : members.begin() + static_cast<ptrdiff_t>(before);
    const bool exists = at != members.end() && (!step.key || at->key == *step.key);
    if (path.empty() && operation == insert && !(step.key && exists)) {
      at = members.insert(at, {.key = step.key.value_or("")});
    } else if (!exists) {
      return misfit;
    } else if (path.empty() && operation == remove) {
      members.erase(at);
      return {};
    }
    node = &*at;
  }
  if (operation == remove) return misfit;
  value.key = node->key;
  *node = std::move(value);
  return {};
}

}  // namespace

Status append_binary_json(ByteView document, ByteView changes, serde::Arena& arena, std::string& out) {
  JsonNode root = json_root(document);
  const size_t input_bytes = document.size() + changes.size();
  size_t budget = input_bytes;
  for (ByteReader in(changes); !in.at_end();) TRY(apply_json_change(root, in, budget, arena));
  return JsonPrinter(input_bytes, arena, out).print(root, 0);
}

}  // namespace millrace::connectors::cdc::mysql
