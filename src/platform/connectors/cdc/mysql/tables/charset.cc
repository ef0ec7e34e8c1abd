#include "platform/connectors/cdc/mysql/tables/charset.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/binary/short_bytes.h"
#include "base/strings/text.h"
#include "base/strings/utf8.h"
#include "platform/connectors/cdc/mysql/tables/definition.h"

namespace millrace::connectors::cdc::mysql {
namespace {

struct CharsetFacts {
  std::string_view name;
  int32_t bytes_max;
  std::string_view collations;           // numbers and ranges, from information_schema of both products
  std::string_view sequences = "00-ff";  // the well-formed characters: ranges for each of their bytes
};

constexpr std::string_view kShiftJis = "00-7f,a1-df;81-9f,e0-fc 40-7e,80-fc";
constexpr std::string_view kEucJp = "00-7f;8e-8e a1-df;a1-fe a1-fe;8f-8f a1-fe a1-fe";

// clang-format off
constexpr CharsetFacts kCharsetFacts[] = {
  {"utf8mb4", 4, "45-46,224-247,255-323,608-610,2304-2559"},
  {"utf8mb3", 3, "33,76,83,192-215,223,576-578,2048-2303"},
  {"binary", 1, "63"}, {"ascii", 1, "11,65"}, {"latin1", 1, "5,8,15,31,47-49,94"},
  {"ucs2", 2, "35,90,128-151,159,640-642,2560-2815"},
  {"utf16", 4, "54-55,101-124,672-674,2816-3071"}, {"utf16le", 4, "56,62"},
  {"utf32", 4, "60-61,160-183,736-738,3072-3327"},
  {"big5", 2, "1,84", "00-7f;a1-f9 40-7e,a1-fe"}, {"gb2312", 2, "24,86", "00-7f;a1-f7 a1-fe"},
  {"gbk", 2, "28,87", "00-7f;81-fe 40-7e,80-fe"}, {"euckr", 2, "19,85", "00-7f;81-fe 41-5a,61-7a,81-fe"},
  {"gb18030", 4, "248-250", "00-7f;81-fe 40-7e,80-fe;81-84 30-39 81-fe 30-39"},
  {"sjis", 2, "13,88", kShiftJis}, {"cp932", 2, "95-96", kShiftJis}, {"ujis", 3, "12,91", kEucJp}, {"eucjpms", 3, "97-98", kEucJp},
  {"armscii8", 1, "32,64"}, {"cp1250", 1, "26,34,44,66,99"}, {"cp1251", 1, "14,23,50-52"}, {"cp1256", 1, "57,67"},
  {"cp1257", 1, "29,58-59"}, {"cp850", 1, "4,80"}, {"cp852", 1, "40,81"}, {"cp866", 1, "36,68"}, {"dec8", 1, "3,69"},
  {"geostd8", 1, "92-93"}, {"greek", 1, "25,70"}, {"hebrew", 1, "16,71"}, {"hp8", 1, "6,72"}, {"keybcs2", 1, "37,73"},
  {"koi8r", 1, "7,74"}, {"koi8u", 1, "22,75"}, {"latin2", 1, "2,9,21,27,77"}, {"latin5", 1, "30,78"},
  {"latin7", 1, "20,41-42,79"}, {"macce", 1, "38,43"}, {"macroman", 1, "39,53"}, {"swe7", 1, "10,82"},
  {"tis620", 1, "18,89"},
};
// clang-format on

const CharsetFacts* facts_of_charset(std::string_view name) {
  const auto found = std::ranges::find(kCharsetFacts, name, &CharsetFacts::name);
  return found == std::end(kCharsetFacts) ? nullptr : found;
}

char* text_space(size_t size, serde::Arena& arena) {
  return reinterpret_cast<char*>(arena.allocate(size).data());
}

/// All characters of a form such as "a1-f9 40-7e,a1-fe", in order.
std::vector<uint32_t> sequences_of(std::string_view form) {
  std::vector<uint32_t> all{0};
  while (!form.empty()) {
    const std::vector<std::string_view> ranges = split_list(take_until(form, ' '));
    for (const uint32_t start : std::exchange(all, {})) {
      for (const std::string_view range : ranges) {
        const auto bound = [&](size_t at) {
          return parse_integer<uint32_t>(range.substr(at, 2), 0, 255, 16).value_or(0);
        };
        for (uint32_t byte = bound(0), last = bound(3); byte <= last; ++byte)
          all.push_back(start << 8 | byte);
      }
    }
  }
  return all;
}

char* put_utf8(char32_t c, char* out) {
  const bool is_character = c <= 0x10ffff && !is_surrogate(c);
  return put_code_point(is_character ? c : U'?', out);
}

}  // namespace

std::string_view charset_named(std::string_view name) {
  const std::string lower = lower_case(take_until(name, '_'));
  const CharsetFacts* facts = facts_of_charset(lower == "utf8" ? "utf8mb3" : lower);
  return facts != nullptr ? facts->name : "";
}

std::string_view charset_of_collation(uint64_t collation) {
  if (collation >= 1024 && collation < 2048) collation -= 1024;  // MariaDB's NO PAD forms
  for (const CharsetFacts& facts : kCharsetFacts) {
    for (std::string_view last : split_list(facts.collations)) {
      const std::optional<uint64_t> first = parse_integer<uint64_t>(take_until(last, '-'));
      if (collation >= first && collation <= (last.empty() ? first : parse_integer<uint64_t>(last)))
        return facts.name;
    }
  }
  return "";
}

int32_t character_bytes_max(std::string_view charset) {
  const CharsetFacts* facts = facts_of_charset(charset);
  return facts != nullptr ? facts->bytes_max : 1;
}

char32_t Charset::take_mapped(std::string_view& bytes) const {
  const auto byte = [&](size_t at) { return uint32_t{static_cast<uint8_t>(bytes[at])}; };
  const auto taken = [&](size_t size, char32_t c) {
    bytes.remove_prefix(size);
    return c;
  };
  uint32_t code = byte(0);
  if (single_[code]) return taken(1, *single_[code]);
  for (size_t size = 2; size <= std::min<size_t>(4, bytes.size()); ++size) {
    code = code << 8 | byte(size - 1);
    const auto found = std::lower_bound(multiple_.begin(), multiple_.end(), std::pair(code, char32_t{0}));
    if (found != multiple_.end() && found->first == code) return taken(size, found->second);
  }
  if (bytes.size() < 4 || byte(1) < '0' || byte(1) > '9') return taken(1, '?');
  // GB 18030 counts the characters beyond U+FFFF from 90 30 81 30.
  if (byte(0) < 0x90) return taken(4, '?');
  return taken(
      4, 0x10000 + (((byte(0) - 0x90) * 10 + byte(1) - '0') * 126 + byte(2) - 0x81) * 10 + byte(3) - '0');
}

char32_t Charset::take_wide(std::string_view& bytes) const {
  const auto take_unit = [&] {
    const size_t size = std::min(unit_bytes_, bytes.size());
    char32_t unit = 0;
    for (size_t i = 0; i < size; ++i)
      unit = unit << 8 | static_cast<uint8_t>(bytes[is_little_endian_ ? size - 1 - i : i]);
    bytes.remove_prefix(size);
    return unit;
  };
  const char32_t first = take_unit();
  const bool is_pair = unit_bytes_ == 2 && first >> 10 == 0x36 && bytes.size() >= 2 &&
                       (bytes[is_little_endian_ ? 1 : 0] & 0xfc) == 0xdc;
  return is_pair ? 0x10000 + ((first & 0x3ff) << 10 | (take_unit() & 0x3ff)) : first;
}

std::string_view Charset::to_utf8(std::string_view bytes, serde::Arena& arena) const {
  if (keeps_ascii_ && is_ascii(bytes)) return bytes;
  char* const start = text_space(4 * bytes.size(), arena);
  char* out = start;
  while (!bytes.empty()) out = put_utf8(unit_bytes_ == 1 ? take_mapped(bytes) : take_wide(bytes), out);
  return {start, out};
}

Result<std::shared_ptr<const Charset>> Charsets::find(std::string_view name) {
  if (name.starts_with("utf8") || name == "ascii" || name == "binary")
    return std::shared_ptr<const Charset>();
  if (const auto found = known_.find(name); found != known_.end()) return found->second;
  const CharsetFacts* facts = facts_of_charset(name);
  if (facts == nullptr)
    return Error(ErrorCode::invalid_config, fmt::format("the character set '{}' is not known", name));
  const auto charset = std::make_shared<Charset>();
  charset->unit_bytes_ = name == "utf32" ? 4 : name == "ucs2" || name.starts_with("utf16") ? 2 : 1;
  charset->is_little_endian_ = name == "utf16le";
  charset->keeps_ascii_ = charset->unit_bytes_ == 1 && name != "swe7";
  for (std::string_view forms = charset->unit_bytes_ == 1 ? facts->sequences : ""; !forms.empty();) {
    const std::vector<uint32_t> codes = sequences_of(take_until(forms, ';'));
    TRY_ASSIGN(const std::string converted,
               evaluate_(fmt::format("CONVERT(_{} x'{:02x}' USING utf8mb4)", name, fmt::join(codes, ""))));
    std::string_view characters = converted;
    for (const uint32_t code : codes) {
      const char32_t character = characters.empty() ? U'?' : take_code_point(characters);
      if (code < 256) charset->single_[code] = character;
      if (code >= 256) charset->multiple_.emplace_back(code, character);
    }
  }
  return known_[std::string(name)] = charset;
}

Result<std::string> Charsets::to_utf8(std::string_view name, std::string_view bytes) {
  TRY_ASSIGN(const std::shared_ptr<const Charset> charset, find(name));
  serde::Arena arena;
  return std::string(charset ? charset->to_utf8(bytes, arena) : bytes);
}

}  // namespace millrace::connectors::cdc::mysql
