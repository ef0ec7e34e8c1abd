#include "platform/sql/functions/regex.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <fmt/format.h>
#include <pcre2.h>

#include "base/text.h"
#include "io/shared_library.h"
#include "platform/serde/cpu_budget.h"
#include "platform/sql/expression/unicode.h"

namespace millrace::sql {
namespace {

constexpr size_t kRegexBytesMax = 8 << 10;
constexpr size_t kRegexCompileCost = 8 << 10;
constexpr size_t kRegexStepCost = 4;
constexpr uint32_t kRegexHeapKibMax = 8 << 10;
constexpr size_t kRegexStepsPerClockCheck = 1024;
constexpr std::chrono::seconds kRegexTimeMax{2};

struct Pcre {
  io::SharedLibrary library{"libpcre2-8.so.0", "libpcre2-8-0"};
  MILLRACE_IMPORT(pcre2_, compile_8);
  MILLRACE_IMPORT(pcre2_, code_free_8);
  MILLRACE_IMPORT(pcre2_, get_error_message_8);
  MILLRACE_IMPORT(pcre2_, substring_number_from_name_8);
  MILLRACE_IMPORT(pcre2_, match_8);
  MILLRACE_IMPORT(pcre2_, match_data_create_from_pattern_8);
  MILLRACE_IMPORT(pcre2_, match_data_free_8);
  MILLRACE_IMPORT(pcre2_, get_ovector_pointer_8);
  MILLRACE_IMPORT(pcre2_, get_ovector_count_8);
  MILLRACE_IMPORT(pcre2_, match_context_create_8);
  MILLRACE_IMPORT(pcre2_, match_context_free_8);
  MILLRACE_IMPORT(pcre2_, set_callout_8);
  MILLRACE_IMPORT(pcre2_, set_heap_limit_8);
};

const Pcre& pcre() {
  static const Pcre kPcre;
  return kPcre;
}

std::string pcre_message(int code) {
  uint8_t text[256];
  const int size = pcre().get_error_message_8(code, text, sizeof(text));
  return std::string(as_text({text, static_cast<size_t>(std::max(size, 0))}));
}

/// `rest` starts after the backslash and is not empty.
std::string escape_in_pcre_syntax(std::string_view& rest, bool in_class) {
  constexpr std::string_view kPosixClasses =
      " Lower Upper ASCII Alpha Digit Alnum Punct Graph Print Blank Cntrl XDigit Space ";
  const auto take = [&](size_t size) {
    return std::exchange(rest, rest.substr(std::min(size, rest.size()))).substr(0, size);
  };
  const char letter = take(1)[0];
  // PCRE2 has no \u escape, and knows Java's \p{Alpha} and its like only as POSIX classes.
  if (letter == 'u') return fmt::format("\\x{{{}}}", take(4));
  if (letter == 'Q') return fmt::format("\\Q{}", take(rest.find("\\E")));
  if ((letter != 'p' && letter != 'P') || !take_prefix(rest, "{")) return {'\\', letter};
  std::string_view name = take_until(rest, '}');
  if (take_prefix(name, "Is") || kPosixClasses.find(fmt::format(" {} ", name)) == kPosixClasses.npos)
    return fmt::format("\\{}{{{}}}", letter, name);
  const std::string posix = fmt::format("[:{}{}:]", letter == 'P' ? "^" : "", lower_case(name));
  return in_class ? posix : fmt::format("[{}]", posix);
}

// Patterns are written for Java, as in ksqlDB. This translates the parts that PCRE2 spells differently.
Result<std::string> in_pcre_syntax(std::string_view rest) {
  std::string out = "(*ANYCRLF)";
  for (bool in_class = false; !rest.empty();) {
    if (rest.size() > 1 && take_prefix(rest, "\\")) {
      const bool is_set = rest.substr(0, 1).find_first_of("dDsSwWpP") == 0;
      out += escape_in_pcre_syntax(rest, in_class);
      if (in_class && is_set && rest.starts_with('-')) out += '\\';  // [\w-.] has no range
      continue;
    }
    // PCRE2 would accept these with another meaning.
    if (in_class && (rest[0] == '[' || rest.starts_with("&&")))
      return Error(ErrorCode::invalid_argument, "[ and && inside a character class are not supported");
    if (rest[0] == '[' || rest[0] == ']') in_class = rest[0] == '[';
    out += take_character(rest);
  }
  return out;
}

}  // namespace

struct Regex::State {
  ~State() {
    pcre().match_context_free_8(limits);
    pcre().match_data_free_8(match);
    pcre().code_free_8(code);
  }

  /// PCRE2's own limit applies to each start position, so it does not bound a search. One step can also read
  /// much text without moving, which only the clock shows; short searches never read it.
  static int on_step(pcre2_callout_block* step, void* self) {
    State& state = *static_cast<State*>(self);
    const size_t from = std::exchange(state.position, step->current_position);
    size_t cost = kRegexStepCost + (state.position > from ? state.position - from : 0);
    if (++state.steps % kRegexStepsPerClockCheck == 0) {
      if (!state.time) state.time.emplace(kRegexTimeMax);
      if (state.time->exhausted()) cost = state.context->cost_left();
    }
    return state.context->charge(cost) ? 0 : PCRE2_ERROR_CALLOUT;
  }

  std::string pattern;
  pcre2_code* code = nullptr;
  pcre2_match_data* match = nullptr;
  pcre2_match_context* limits = nullptr;

  RowContext* context = nullptr;
  std::string_view text;
  std::string_view skipped;
  size_t match_end = 0;
  size_t position = 0;
  size_t steps = 0;
  std::optional<serde::CpuBudget> time;
};

Regex::Regex() = default;
Regex::~Regex() = default;

Status Regex::compile(std::string_view pattern, RowContext& context) {
  if (state_ && state_->pattern == pattern) return {};
  TRY(pcre().library.status());
  if (pattern.size() > kRegexBytesMax || !context.charge(kRegexCompileCost + 64 * pattern.size()))
    return Error(ErrorCode::invalid_argument, "the regular expression is too long");
  TRY_ASSIGN(const std::string source, in_pcre_syntax(pattern));
  auto state = std::make_unique<State>();
  int error = 0;
  size_t error_offset = 0;
  // AUTO_CALLOUT makes the matcher call on_step() before each item. \C could split a character.
  state->code = pcre().compile_8(as_bytes(source).data(), source.size(),
                                 PCRE2_UTF | PCRE2_NEVER_BACKSLASH_C | PCRE2_AUTO_CALLOUT, &error,
                                 &error_offset, nullptr);
  if (state->code == nullptr)
    return Error(ErrorCode::invalid_argument,
                 fmt::format("invalid regular expression: {}", pcre_message(error)));
  state->pattern = pattern;
  state->match = pcre().match_data_create_from_pattern_8(state->code, nullptr);
  state->limits = pcre().match_context_create_8(nullptr);
  ASSERT(state->match != nullptr && state->limits != nullptr);
  pcre().set_callout_8(state->limits, State::on_step, state.get());
  pcre().set_heap_limit_8(state->limits, kRegexHeapKibMax);
  state_ = std::move(state);
  return {};
}

size_t Regex::group_count() const {
  return pcre().get_ovector_count_8(state_->match) - 1;
}

std::optional<size_t> Regex::group_named(std::string_view name) const {
  const std::string terminated(name);
  const int number = pcre().substring_number_from_name_8(state_->code, as_bytes(terminated).data());
  if (number < 0) return std::nullopt;
  return static_cast<size_t>(number);
}

void Regex::start(std::string_view text, RowContext& context) {
  state_->context = &context;
  // find() skips PCRE2's check of the encoding, so the text must be valid here. An empty view may have no
  // address.
  state_->text = text.empty() ? "" : valid_utf8(text, context.arena);
  state_->match_end = state_->position = state_->steps = 0;
  state_->time.reset();
}

bool Regex::find() {
  State& state = *state_;
  state.skipped = state.text.substr(state.match_end);
  if (state.position > state.text.size() || state.context->failed()) return false;
  const int result = pcre().match_8(state.code, as_bytes(state.text).data(), state.text.size(),
                                    state.position, PCRE2_NO_UTF_CHECK, state.match, state.limits);
  if (result < PCRE2_ERROR_NOMATCH)
    state.context->fail(fmt::format("regular expression: {}", pcre_message(result)));
  const size_t* span = pcre().get_ovector_pointer_8(state.match);
  // With \K a match can start before the previous one has ended, or after its own end.
  if (result < 0 || span[0] < state.match_end || span[1] < span[0]) return false;
  state.skipped = state.skipped.substr(0, span[0] - state.match_end);
  state.position = state.match_end = span[1];
  // After an empty match the next search starts one character later, or it would find the same match for
  // ever.
  if (std::string_view rest = state.text.substr(span[1]); span[0] == span[1])
    state.position += rest.empty() ? 1 : take_character(rest).size();
  return true;
}

Value Regex::group(size_t number) const {
  ASSERT(number <= group_count());
  const size_t* span = pcre().get_ovector_pointer_8(state_->match) + 2 * number;
  // A group that took no part in the match has the offset PCRE2_UNSET.
  if (span[0] > state_->text.size()) return {};
  return Value::string(state_->text.substr(span[0], span[1] - span[0]));
}

std::string_view Regex::skipped() const {
  return state_->skipped;
}

}  // namespace millrace::sql
