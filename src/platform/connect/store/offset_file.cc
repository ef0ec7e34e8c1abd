#include "platform/connect/store/offset_file.h"

#include <bit>

#include "base/strings/text.h"

namespace millrace::connect {
namespace {

using namespace std::string_view_literals;

constexpr auto kMapHead =
    "\xac\xed\0\x05sr\0\x11java.util.HashMap\x05\x07\xda\xc1\xc3\x16\x60\xd1\x03\0\x02"
    "F\0\x0aloadFactorI\0\x09thresholdxp"sv;
constexpr auto kFirstArray = "ur\0\x02[B\xac\xf3\x17\xf8\x06\x08\x54\xe0\x02\0\0xp"sv;
constexpr auto kLaterArray = "uq\0\x7e\0\x02"sv;
constexpr uint32_t kLoadFactor = std::bit_cast<uint32_t>(0.75F);

void append_java_int(std::string& out, size_t number) {
  for (int shift = 24; shift >= 0; shift -= 8) out += static_cast<char>(number >> shift);
}

std::optional<size_t> take_java_int(std::string_view& in) {
  if (in.size() < 4) return std::nullopt;
  size_t number = 0;
  for (const char c : in.substr(0, 4)) number = number << 8 | static_cast<uint8_t>(c);
  in.remove_prefix(4);
  return number;
}

bool take_java_array(std::string_view& in, std::optional<std::string>& out) {
  if (take_prefix(in, "p")) return true;
  if (!take_prefix(in, kLaterArray) && !take_prefix(in, kFirstArray)) return false;
  const std::optional<size_t> size = take_java_int(in);
  if (!size || *size > in.size()) return false;
  out = in.substr(0, *size);
  in.remove_prefix(*size);
  return true;
}

}  // namespace

Bytes encode_offset_file(const OffsetFile& entries) {
  const size_t buckets = std::bit_ceil(std::max<size_t>(16, 2 * entries.size()));
  std::string out(kMapHead);
  append_java_int(out, kLoadFactor);
  append_java_int(out, buckets / 4 * 3);
  out += "\x77\x08";
  append_java_int(out, buckets);
  append_java_int(out, entries.size());
  std::string_view array_head = kFirstArray;
  for (const auto& [key, value] : entries) {
    for (const std::string* array : {&key, &value}) {
      out += std::exchange(array_head, kLaterArray);
      append_java_int(out, array->size());
      out += *array;
    }
  }
  return to_bytes(as_bytes(out + "x"));
}

Result<OffsetFile> decode_offset_file(ByteView bytes) {
  const Error damaged(ErrorCode::corrupt, "this is not an offset file of a Connect worker, or it is damaged");
  std::string_view in = as_text(bytes);
  OffsetFile out;
  if (in.empty()) return out;
  if (!take_prefix(in, kMapHead) || !take_java_int(in) || !take_java_int(in) ||
      !take_prefix(in, "\x77\x08") || !take_java_int(in))
    return damaged;
  const std::optional<size_t> count = take_java_int(in);
  for (size_t i = 0; i < count.value_or(0); ++i) {
    std::optional<std::string> key;
    std::optional<std::string> value;
    if (!take_java_array(in, key) || !take_java_array(in, value)) return damaged;
    if (key && value) out[*key] = std::move(*value);
  }
  if (!count || in != "x") return damaged;
  return out;
}

}  // namespace millrace::connect
