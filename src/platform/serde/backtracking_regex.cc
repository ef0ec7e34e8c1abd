#include "platform/serde/backtracking_regex.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#include <utility>

#include "base/bytes.h"
#include "io/shared_library.h"
#include "platform/serde/cpu_budget.h"

namespace millrace::serde {
namespace {

constexpr size_t kRegexStepCost = 4;
constexpr uint32_t kRegexHeapKibMax = 8 << 10;
// Schemas often repeat a group over a whole text, which needs about 400 bytes for each character.
constexpr uint32_t kEcmaRegexHeapKibMax = 64 << 10;
constexpr size_t kRegexStepsPerClockCheck = 1024;
constexpr std::chrono::seconds kRegexTimeMax{2};

struct Pcre {
  io::SharedLibrary library{"libpcre2-8.so.0", "libpcre2-8-0"};
  MILLRACE_IMPORT(pcre2_, compile_8);
  MILLRACE_IMPORT(pcre2_, compile_context_create_8);
  MILLRACE_IMPORT(pcre2_, compile_context_free_8);
  MILLRACE_IMPORT(pcre2_, set_compile_extra_options_8);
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

}  // namespace

Result<BacktrackingRegex> BacktrackingRegex::compile(std::string_view pattern, Dialect dialect) {
  TRY(pcre().library.status());
  // AUTO_CALLOUT makes the matcher call on_step() before each item. \C could split a character.
  uint32_t options = PCRE2_UTF | PCRE2_NEVER_BACKSLASH_C | PCRE2_AUTO_CALLOUT;
  pcre2_compile_context* context = pcre().compile_context_create_8(nullptr);
  ASSERT(context != nullptr);
  if (dialect == Dialect::ecma) {
    options |= PCRE2_DOLLAR_ENDONLY | PCRE2_MATCH_UNSET_BACKREF;
    pcre().set_compile_extra_options_8(context, PCRE2_EXTRA_ALLOW_SURROGATE_ESCAPES);
  }
  int error = 0;
  size_t error_offset = 0;
  pcre2_code* code =
      pcre().compile_8(as_bytes(pattern).data(), pattern.size(), options, &error, &error_offset, context);
  pcre().compile_context_free_8(context);
  if (code == nullptr)
    return Error(ErrorCode::invalid_argument, "invalid regular expression: " + pcre_message(error));
  BacktrackingRegex regex;
  regex.code_.reset(code, pcre().code_free_8);
  regex.heap_kib_max_ = dialect == Dialect::ecma ? kEcmaRegexHeapKibMax : kRegexHeapKibMax;
  return regex;
}

std::optional<size_t> BacktrackingRegex::group_named(std::string_view name) const {
  const std::string terminated(name);
  const int number = pcre().substring_number_from_name_8(code_.get(), as_bytes(terminated).data());
  if (number < 0) return std::nullopt;
  return static_cast<size_t>(number);
}

struct RegexMatcher::State {
  /// PCRE2's own limit applies to each start position, so it does not bound a search. One step can also read
  /// much text without moving, which only the clock shows; short searches never read it.
  static int on_step(pcre2_callout_block* step, void* self) {
    State& state = *static_cast<State*>(self);
    const size_t from = std::exchange(state.position, step->current_position);
    size_t cost = kRegexStepCost + (state.position > from ? state.position - from : 0);
    if (++state.steps % kRegexStepsPerClockCheck == 0) {
      if (!state.time) state.time.emplace(kRegexTimeMax);
      if (state.time->exhausted()) cost = SIZE_MAX;
    }
    return state.charge(cost) ? 0 : PCRE2_ERROR_CALLOUT;
  }

  BacktrackingRegex regex;
  Charge charge;
  pcre2_match_data* match = nullptr;
  pcre2_match_context* limits = nullptr;
  std::string_view text;
  size_t position = 0;
  size_t steps = 0;
  std::optional<CpuBudget> time;
};

RegexMatcher::RegexMatcher(BacktrackingRegex regex, Charge charge) : state_(std::make_unique<State>()) {
  state_->match = pcre().match_data_create_from_pattern_8(regex.code_.get(), nullptr);
  state_->limits = pcre().match_context_create_8(nullptr);
  ASSERT(state_->match != nullptr && state_->limits != nullptr);
  pcre().set_callout_8(state_->limits, State::on_step, state_.get());
  pcre().set_heap_limit_8(state_->limits, regex.heap_kib_max_);
  state_->regex = std::move(regex);
  state_->charge = std::move(charge);
}

RegexMatcher::~RegexMatcher() {
  pcre().match_context_free_8(state_->limits);
  pcre().match_data_free_8(state_->match);
}

size_t RegexMatcher::group_count() const {
  return pcre().get_ovector_count_8(state_->match) - 1;
}

void RegexMatcher::start(std::string_view text) {
  state_->text = text.empty() ? "" : text;  // an empty view may have no address
  state_->steps = 0;
  state_->time.reset();
}

Result<bool> RegexMatcher::find(size_t from) {
  State& state = *state_;
  state.position = from;
  const int result = pcre().match_8(state.regex.code_.get(), as_bytes(state.text).data(), state.text.size(),
                                    from, PCRE2_NO_UTF_CHECK, state.match, state.limits);
  if (result < PCRE2_ERROR_NOMATCH)
    return Error(ErrorCode::limit_exceeded, "regular expression: " + pcre_message(result));
  return result >= 0;
}

std::optional<RegexMatcher::Span> RegexMatcher::group(size_t number) const {
  ASSERT(number <= group_count());
  const size_t* span = pcre().get_ovector_pointer_8(state_->match) + 2 * number;
  if (span[0] == PCRE2_UNSET) return std::nullopt;
  return Span{span[0], span[1]};
}

}  // namespace millrace::serde
