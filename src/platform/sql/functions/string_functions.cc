// Functions of STRING and BYTES. Positions in a STRING count code points.
#include <fmt/format.h>
#include <algorithm>
#include <cstring>
#include "platform/sql/expression/unicode.h"
#include "platform/sql/expression/values.h"
#include "platform/sql/functions/built_in.h"

namespace millrace::sql {
namespace {

constexpr size_t kNoMatch = std::string_view::npos;

bool is_binary(Value text) {
  return text.kind() == serde::Kind::bytes;
}

size_t length_of(Value text) {
  return is_binary(text) ? text.as_bytes().size() : character_count(text.as_string());
}

/// `begin` is within the length.
std::string_view slice_of(Value text, size_t begin, size_t count) {
  std::string_view rest = text.as_string();
  if (is_binary(text)) return rest.substr(begin, count);
  take_characters(rest, begin);
  return take_characters(rest, count);
}

/// Unlike string_view::find(), memmem() takes linear time.
size_t find_text(std::string_view text, std::string_view part, size_t from = 0) {
  if (from + part.size() > text.size()) return kNoMatch;
  if (part.empty()) return from;
  const void* found = ::memmem(text.data() + from, text.size() - from, part.data(), part.size());
  return found != nullptr ? static_cast<size_t>(static_cast<const char*>(found) - text.data()) : kNoMatch;
}

/// At least one piece. An empty delimiter separates all characters.
std::span<Value> split_text(Value text, std::string_view delimiter, RowContext& context) {
  ValueList pieces(context);
  for (std::string_view rest = text.as_string(); !context.failed();) {
    size_t end = find_text(rest, delimiter);
    if (std::string_view ahead = rest; delimiter.empty() && !rest.empty())
      end = is_binary(text) ? 1 : take_character(ahead).size();
    const std::string_view piece = rest.substr(0, end);
    pieces.add(is_binary(text) ? Value::bytes(as_bytes(piece)) : Value::string(piece));
    if (end >= rest.size()) break;
    rest.remove_prefix(end + delimiter.size());
  }
  return pieces.values();
}

/// Skips NULLs.
Value join_text(FunctionCall& call, std::span<const Value> pieces, std::string_view separator) {
  if (!call.context().charge(pieces.size() * separator.size())) return {};
  std::string& out = call.buffer();
  std::string_view before = "";
  for (const Value piece : pieces) {
    if (!piece.is_null()) out.append(std::exchange(before, separator)).append(piece.as_string());
  }
  return call.copy_result(out);
}

Value concat_with_separator(FunctionCall& call) {
  if (call.size() == 1) return call.fail("there is only a separator");
  return call[0].is_null() ? Value() : join_text(call, call.arguments().subspan(1), call.text(0));
}

Value replace_text(FunctionCall& call) {
  if (call.text(1).empty()) return call[0];
  return join_text(call, split_text(call[0], call.text(1), call.context()), call.text(2));
}

Value split_to_map(FunctionCall& call) {
  if (call.text(1).empty() || call.text(2).empty() || call.text(1) == call.text(2)) return {};
  ValueList entries(call.context());
  for (const Value entry : split_text(call[0], call.text(1), call.context())) {
    const std::string_view text = entry.as_string();
    const size_t at = find_text(text, call.text(2));
    if (at == kNoMatch) continue;
    entries.add(Value::string(text.substr(0, at)));
    entries.add(Value::string(text.substr(at + call.text(2).size())));
  }
  return call.context().failed() ? Value() : make_map(entries.values(), call.arena());
}

Value substring(FunctionCall& call) {
  const int64_t start = call.integer(1), bytes = std::ssize(call.text(0));
  if (call.size() > 2 && call.integer(2) < 0) return call.fail("the length is negative");
  const int64_t begin = start < 0 ? static_cast<int64_t>(length_of(call[0])) + start : start - 1;
  // A text has at most as many characters as bytes, so its size is a bound that needs no counting.
  const auto limited = [&](int64_t place) {
    return static_cast<size_t>(std::clamp<int64_t>(place, 0, bytes));
  };
  const size_t end = limited(call.size() > 2 ? begin + call.integer(2) : bytes);
  return call.text_result(slice_of(call[0], limited(begin), end - limited(begin)));
}

Value pad_text(FunctionCall& call, bool left) {
  const auto wanted = static_cast<size_t>(std::max<int64_t>(call.integer(1), 0));
  const size_t length = length_of(call[0]);
  if (wanted <= length || call.text(2).empty()) return call.text_result(slice_of(call[0], 0, wanted));
  const size_t missing = wanted - length, step = length_of(call[2]);
  if (!call.context().charge(missing / step * call.text(2).size())) return {};
  std::string& out = call.buffer();
  if (!left) out += call.text(0);
  for (size_t i = missing / step; i > 0; --i) out += call.text(2);
  out += slice_of(call[2], 0, missing % step);
  if (left) out += call.text(0);
  return call.copy_result(out);
}

std::string_view reverse_characters(std::string_view text, Arena& arena) {
  const auto reversed = arena.allocate(text.size());
  while (!text.empty()) {
    const std::string_view character = take_character(text);
    std::memcpy(&reversed[text.size()], character.data(), character.size());
  }
  return as_text(reversed);
}

Value position_in_string(FunctionCall& call) {
  const Value none = Value::integer(0);
  const int64_t start = call.size() > 2 ? call.integer(2) : 1;
  int64_t occurrence = call.size() > 3 ? call.integer(3) : 1;
  if (start == 0 || occurrence <= 0) return none;
  // A search from the end is a forward search in the reversed texts.
  const auto directed = [&](size_t i) {
    return start < 0 ? reverse_characters(call.text(i), call.arena()) : call.text(i);
  };
  const std::string_view text = directed(0), part = directed(1);
  std::string_view rest = text;
  take_characters(rest, static_cast<size_t>(std::abs(start) - 1));
  if (rest.empty() && std::abs(start) > 1) return none;
  size_t at = find_text(text, part, text.size() - rest.size());
  while (--occurrence > 0 && !part.empty() && at != kNoMatch && call.context().charge(part.size()))
    at = find_text(text, part, at + 1);
  if (at == kNoMatch) return none;
  return count_value(1 + character_count(start < 0 ? text.substr(at + part.size()) : text.substr(0, at)));
}

void append_capitalized(std::string_view text, std::string& out) {
  const auto take_word_character = [](std::string_view& rest) {
    return class_of(take_code_point(rest)) != CharacterClass::other;
  };
  while (!text.empty()) {
    // A word, or one other character.
    std::string_view rest = text;
    if (take_word_character(rest)) {
      for (std::string_view ahead = rest; !ahead.empty() && take_word_character(ahead);) rest = ahead;
    }
    std::string_view word = text.substr(0, text.size() - rest.size());
    text = rest;
    append_upper_case(take_character(word), out);
    append_lower_case(word, out);
  }
}

template <void (*kAppend)(std::string_view, std::string&)>
Value change_case(FunctionCall& call) {
  std::string& out = call.buffer();
  kAppend(call.text(0), out);
  return call.copy_result(out);
}

/// Masks the characters from `begin` to before `end`. `masks` is by CharacterClass.
Value mask_characters(FunctionCall& call, int64_t begin, int64_t end, std::span<const Value> masks) {
  constexpr std::string_view kDefaultMasks = "Xxn-";
  for (const Value mask : masks) {
    if (!mask.is_null() && length_of(mask) != 1) return call.fail("a mask must be one character or NULL");
  }
  std::string& out = call.buffer();
  int64_t next = 0;
  for (std::string_view text = call.text(0); !text.empty();) {
    char32_t code = take_code_point(text);
    const int64_t place = next++;
    const auto kind = static_cast<size_t>(class_of(code));
    if (place >= begin && place < end && (kind >= masks.size() || !masks[kind].is_null())) {
      std::string_view mask = kind < masks.size() ? masks[kind].as_string() : kDefaultMasks.substr(kind, 1);
      code = take_code_point(mask);
    }
    append_code_point(code, out);
  }
  return call.copy_result(out);
}

Value mask_all(FunctionCall& call) {
  return call[0].is_null() ? Value() : mask_characters(call, 0, INT64_MAX, call.arguments().subspan(1));
}

template <bool kLeft, bool kKeep>
Value mask_side(FunctionCall& call) {
  if (call[0].is_null() || call[1].is_null()) return {};
  if (call.integer(1) < 0) return call.fail("the count is negative");
  const int64_t border = kLeft ? call.integer(1) : static_cast<int64_t>(length_of(call[0])) - call.integer(1);
  const auto masks = call.arguments().subspan(2);
  // KEEP_LEFT and RIGHT mask from the border to the end; LEFT and KEEP_RIGHT up to the border.
  return kLeft == kKeep ? mask_characters(call, border, INT64_MAX, masks)
                        : mask_characters(call, 0, border, masks);
}

Value argument_at(FunctionCall& call) {
  const size_t n = call[0].is_null() ? 0 : static_cast<size_t>(call.integer(0));
  return n >= 1 && n < call.size() ? call[n] : Value();
}

Value position_in_arguments(FunctionCall& call) {
  for (size_t i = 1; i < call.size() && !call[0].is_null(); ++i) {
    if (equal_values(call[0], call[i])) return count_value(i);
  }
  return count_value(0);
}

}  // namespace

void add_string_functions(FunctionRegistry& registry) {
  const FunctionGroup strings{registry, "STRING"};
  strings.add("LEN(text TEXT) INTEGER", "The number of characters or bytes.",
              [](FunctionCall& call) { return count_value(length_of(call[0])); });
  strings.add(
      "CONCAT(parts TEXT...) TEXT", "Joins the parts that are not NULL.",
      {.body = [](FunctionCall& call) { return join_text(call, call.arguments(), ""); }, .takes_null = true});
  strings.add("TEXTCAT(a TEXT, b TEXT) TEXT", "The same as a || b.",
              [](FunctionCall& call) { return join_text(call, call.arguments(), ""); });
  strings.add("CONCAT_WS(separator TEXT, parts TEXT...) TEXT", "Like CONCAT, with a separator.",
              {.body = concat_with_separator, .takes_null = true});
  strings.add("SUBSTRING(text TEXT, start INTEGER, length INTEGER?) TEXT",
              "A part of the text. The first position is 1, the last -1.", substring);
  strings.add("INSTR(text STRING, part STRING, start INTEGER?, occurrence INTEGER?) INTEGER",
              "The position of the part, or 0. A negative start counts and searches from the end.",
              position_in_string);
  strings.add("REPLACE(text STRING, old STRING, new STRING) STRING", "Replaces every occurrence.",
              replace_text);
  strings.add(
      "SPLIT(text TEXT, delimiter TEXT) ARRAY<TEXT>",
      "The pieces between the delimiters, also empty ones. An empty delimiter gives the characters.",
      [](FunctionCall& call) { return Value::array(split_text(call[0], call.text(1), call.context())); });
  strings.add("SPLIT_TO_MAP(text STRING, entry_delimiter STRING, key_delimiter STRING) MAP<STRING, STRING>",
              "Reads entries such as a=1;b=2. A key ends at its first key_delimiter. A repeated key has its "
              "last value.",
              split_to_map);
  strings.add("LPAD(text TEXT, length INTEGER, padding TEXT) TEXT",
              "Fills the text on the left, or cuts its end.",
              [](FunctionCall& call) { return pad_text(call, true); });
  strings.add("RPAD(text TEXT, length INTEGER, padding TEXT) TEXT", "Like LPAD, but fills on the right.",
              [](FunctionCall& call) { return pad_text(call, false); });
  strings.add("TRIM(text STRING) STRING", "Removes spaces and control characters at both ends.",
              [](FunctionCall& call) { return Value::string(trim_controls(call.text(0))); });
  strings.add("UCASE(text STRING) STRING", "The text in upper case.", change_case<append_upper_case>);
  strings.add("LCASE(text STRING) STRING", "The text in lower case.", change_case<append_lower_case>);
  strings.add("INITCAP(text STRING) STRING",
              "Each word with its first character in upper case, and the others in lower case. Words consist "
              "of letters and digits.",
              change_case<append_capitalized>);
  strings.add("REVERSE(text STRING) STRING", "The characters in reverse order.", [](FunctionCall& call) {
    return Value::string(reverse_characters(call.text(0), call.arena()));
  });
  strings.add("ELT(n INTEGER, choices STRING...) STRING", "Choice number n, from 1, or NULL.",
              {.body = argument_at, .takes_null = true});
  strings.add("FIELD(text STRING, choices STRING...) INTEGER",
              "The number of the first choice that equals the text, or 0, also for NULL.",
              {.body = position_in_arguments, .takes_null = true});

  const auto add_mask = [&](std::string_view name, const char* description, Value (*body)(FunctionCall&)) {
    const std::string declaration =
        fmt::format("{}(text STRING, {}upper STRING?, lower STRING?, digit STRING?, other STRING?) STRING",
                    name, name == "MASK" ? "" : "count INTEGER, ");
    strings.add(declaration.c_str(), description, {.body = body, .takes_null = true});
  };
  add_mask("MASK",
           "Replaces each character by the mask of its class, by default X, x, n and -. A NULL mask keeps "
           "the class.",
           mask_all);
  add_mask("MASK_LEFT", "MASK for the first characters.", mask_side<true, false>);
  add_mask("MASK_RIGHT", "MASK for the last characters.", mask_side<false, false>);
  add_mask("MASK_KEEP_LEFT", "MASK for all but the first characters.", mask_side<true, true>);
  add_mask("MASK_KEEP_RIGHT", "MASK for all but the last characters.", mask_side<false, true>);
}

}  // namespace millrace::sql
