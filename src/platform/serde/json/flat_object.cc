#include "platform/serde/json/flat_object.h"

#include <bit>

#include "base/binary/short_bytes.h"
#include "base/strings/utf8.h"
#include "platform/serde/json/tokens.h"

namespace millrace::serde {
namespace {

constexpr size_t kFlatMembersMax = 256;
constexpr size_t kLeadBytesMax = 256;
constexpr std::string_view kJsonBlanks = " \t\r\n";

using Lanes = signed char __attribute__((vector_size(16)));

// Both take one signed byte or Lanes. Bytes outside ASCII are negative.
constexpr auto kEndsPlainText = [](auto c) { return (c < ' ') | (c == '"') | (c == '\\'); };
constexpr auto kEndsDigits = [](auto c) { return (c < '0') | (c > '9'); };

/// The first byte from `at` on for which `ends` holds, or the end of `text`. It tests 16 bytes at a time, so that
/// the length of a token costs no mispredicted branch, and reads only within `text`.
template <class Test>
[[gnu::always_inline]] inline const char* find_end(std::string_view text, const char* at, Test ends) {
  const char* const end = text.data() + text.size();
#ifdef __SSE2__
  const auto hits_at = [&](const char* from) {
    return static_cast<uint32_t>(__builtin_ia32_pmovmskb128(
        reinterpret_cast<char __attribute__((vector_size(16)))>(ends(load_native<Lanes>(from)))));
  };
  for (; end - at >= 16; at += 16) {
    if (const uint32_t hits = hits_at(at); hits != 0) return at + std::countr_zero(hits);
  }
  if (text.size() >= 16) return at + std::countr_zero((hits_at(end - 16) | 1u << 16) >> (16 - (end - at)));
#endif
  while (at != end && !ends(static_cast<signed char>(*at))) ++at;
  return at;
}

/// The value of the 1 to 8 digits before `end`, which is in `text`.
int64_t value_of_digits(std::string_view text, const char* end, size_t count) {
  static_assert(std::endian::native == std::endian::little);
  uint64_t word = 0;
  if (end - text.data() >= 8) {
    word = load_native<uint64_t>(end - 8);
  } else {
    for (const char digit : std::string_view(end - count, count))
      word = word >> 8 | uint64_t{static_cast<uint8_t>(digit)} << 56;
  }
  word &= 0x0f0f0f0f0f0f0f0fu << (64 - 8 * count);
  // Each product joins neighbours: digits to pairs, pairs to fours, fours to the number.
  word = (word * (10 << 8 | 1)) >> 8 & 0x00ff00ff00ff00ff;
  word = (word * (100 << 16 | 1)) >> 16 & 0x0000ffff0000ffff;
  return static_cast<int64_t>((word * (uint64_t{10'000} << 32 | 1)) >> 32);
}

/// The size of the scalar at the start of `text`; 0 if there is none, or if it has an escape.
size_t flat_token_size(std::string_view text) {
  for (const std::string_view word : {"null", "true", "false"}) {
    if (text.starts_with(word)) return word.size();
  }
  if (!text.starts_with('"')) return json_number_size(text);
  for (size_t i = 1; i < text.size() && static_cast<uint8_t>(text[i]) >= ' ' && text[i] != '\\'; ++i) {
    if (text[i] == '"') return is_utf8(as_bytes(text.substr(0, i))) ? i + 1 : 0;
  }
  return 0;
}

[[gnu::noinline]] bool is_end_of_object(std::string_view rest) {
  const size_t brace = rest.find_first_not_of(kJsonBlanks);
  return brace != rest.npos && rest[brace] == '}' && rest.find_last_not_of(kJsonBlanks) == brace;
}

}  // namespace

void FlatJson::learn(std::string_view text,
                     const std::function<std::optional<Target>(std::string_view)>& target_of) {
  members_.clear();
  // simdjson does not check the members that it skips, so the leads are checked here.
  for (char separator = '{'; members_.size() < kFlatMembersMax; separator = ',') {
    std::string_view rest = text;
    const auto take = [&](char wanted) {
      rest.remove_prefix(std::min(rest.find_first_not_of(kJsonBlanks), rest.size()));
      if (!rest.starts_with(wanted)) return false;
      rest.remove_prefix(std::min(rest.find_first_not_of(kJsonBlanks, 1), rest.size()));
      return true;
    };
    if (!take(separator) || !rest.starts_with('"')) break;
    const size_t name_size = flat_token_size(rest);
    const std::optional<Target> target =
        name_size == 0 ? std::nullopt : target_of(rest.substr(1, name_size - 2));
    rest.remove_prefix(name_size);
    if (!target || !take(':') || text.size() - rest.size() > kLeadBytesMax) break;
    members_.push_back({std::string(text.substr(0, text.size() - rest.size())), *target});
    // Its value may have escapes that those of later records do not have.
    size_t size = flat_token_size(rest);
    for (size_t i = 1; size == 0 && rest.starts_with('"') && i < rest.size();
         i += rest[i] == '\\' ? 2u : 1u) {
      if (rest[i] == '"') size = i + 1;
    }
    if (size == 0) break;
    text = rest.substr(size);
    if (is_end_of_object(text)) return;
  }
  members_.clear();
}

[[gnu::flatten]] bool FlatJson::read(std::string_view text, std::span<Value> fields) const {
  const char* at = text.data();
  const char* const end = at + text.size();
  for (const Member& member : members_) {
    const size_t lead = member.lead.size();
    if (static_cast<size_t>(end - at) <= lead || !equal_short(at, member.lead.data(), lead)) break;
    const char* const start = at + lead;
    const Target& target = member.target;
    if (*start == '"') {
      at = find_end(text, start + 1, kEndsPlainText);
      if (at != end && *at == '"') {
        ++at;
        if (target.type == Type::null) continue;
        if (target.type == Type::string) {
          fields[target.field] = Value::string({start + 1, at - 1});
          continue;
        }
      }
    } else {
      at = find_end(text, start, kEndsDigits);
      const auto count = static_cast<size_t>(at - start);
      if (count > 0 && (*start != '0' || count == 1) && at != end && (*at == ',' || *at == '}')) {
        if (target.type == Type::null) continue;
        if (count <= (target.type == Type::int64 ? 16 : target.type == Type::int32 ? 9 : 0)) {
          fields[target.field] =
              Value::integer(count <= 8 ? value_of_digits(text, at, count)
                                        : value_of_digits(text, at - 8, count - 8) * 100'000'000 +
                                              value_of_digits(text, at, 8));
          continue;
        }
      }
    }
    at = read_token(start, end, target, fields);
    if (at == nullptr) return false;
  }
  return at != text.data() && (end - at == 1 ? *at == '}' : is_end_of_object({at, end}));
}

[[gnu::noinline]] const char* FlatJson::read_token(const char* at, const char* end, const Target& target,
                                                   std::span<Value> fields) const {
  const std::string_view token(at, flat_token_size({at, end}));
  if (token.empty()) return nullptr;
  if (target.type == Type::string && token.front() == '"') {
    fields[target.field] = Value::string(token.substr(1, token.size() - 2));
  } else if (target.type != Type::null && !(target.nullable && token == "null")) {
    if (!convert_(token, target.field, fields[target.field])) return nullptr;
  }
  return at + token.size();
}

}  // namespace millrace::serde
