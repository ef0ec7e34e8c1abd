// Functions with regular expressions.
#include "base/strings/text.h"
#include "platform/sql/functions/built_in.h"
#include "platform/sql/functions/regex.h"

namespace millrace::sql {
namespace {

struct RegexCache {
  Regex regex;
  std::string out;
  std::optional<std::string> split_pattern;  // for which `matches_empty` is known
  bool matches_empty = false;
};

/// The first two arguments are the pattern and the text, in either order. Returns nullptr after a failure.
Regex* start_search(FunctionCall& call, size_t pattern) {
  Regex& regex = call.cache<RegexCache>().regex;
  if (const Status compiled = regex.compile(call.text(pattern), call.context()); !compiled) {
    call.fail(compiled.error().message);
    return nullptr;
  }
  regex.start(call.text(1 - pattern), call.context());
  return &regex;
}

template <size_t kPattern>
Status check_regex(Binding& binding, const Scope&) {
  const Value pattern = binding.constants[kPattern].value_or(Value());
  Arena arena;
  RowContext context({}, arena);
  return pattern.is_null() ? Status() : Regex().compile(pattern.as_string(), context);
}

Value extract_matches(FunctionCall& call) {
  Regex* regex = start_search(call, 0);
  const size_t group = call.size() > 2 ? static_cast<size_t>(call.integer(2)) : 0;
  if (regex == nullptr || group > regex->group_count()) return {};
  if (call.binding().result.id() != TypeId::array) return regex->find() ? regex->group(group) : Value();
  ValueList matches(call.context());
  while (regex->find()) matches.add(regex->group(group));
  return Value::array(matches.values());
}

/// Reads what follows a $: {name}, or as many digits as still name a group.
std::optional<size_t> take_group_reference(std::string_view& text, const Regex& regex) {
  if (take_prefix(text, "{")) return regex.group_named(take_until(text, '}'));
  std::optional<size_t> group;
  for (; !text.empty() && text[0] >= '0' && text[0] <= '9'; text.remove_prefix(1)) {
    const size_t longer = group.value_or(0) * 10 + static_cast<size_t>(text[0] - '0');
    if (longer > regex.group_count()) break;
    group = longer;
  }
  return group;
}

void append_replacement(FunctionCall& call, const Regex& regex, std::string& out) {
  std::string_view rest = call.text(2);
  call.context().charge(rest.size());
  while (!rest.empty() && !call.context().failed()) {
    if (take_prefix(rest, "$")) {
      const auto group = take_group_reference(rest, regex);
      const Value text =
          group ? regex.group(*group) : call.fail("$ must name a group; write \\$ for the sign");
      if (!text.is_null() && call.context().charge_for(text)) out += text.as_string();
    } else {
      if (rest == "\\") call.fail("a character must follow the backslash");
      if (rest.size() > 1) take_prefix(rest, "\\");
      out += rest[0];
      rest.remove_prefix(1);
    }
  }
}

Value replace_matches(FunctionCall& call) {
  Regex* regex = start_search(call, 1);
  if (regex == nullptr) return {};
  std::string& out = call.cache<RegexCache>().out;
  out.clear();
  while (regex->find()) append_replacement(call, *regex, out.append(regex->skipped()));
  return call.copy_result(out.append(regex->skipped()));
}

Value split_at_matches(FunctionCall& call) {
  Regex* regex = start_search(call, 1);
  if (regex == nullptr) return {};
  // With a pattern that matches the empty text, ksqlDB follows Java's Pattern.split(): empty pieces are kept, except
  // at the end. With other patterns only an empty match gives no empty piece.
  RegexCache& cache = call.cache<RegexCache>();
  if (cache.split_pattern != call.text(1)) {
    cache.split_pattern = call.text(1);
    regex->start("", call.context());
    cache.matches_empty = regex->find();
    regex->start(call.text(0), call.context());
  }
  ValueList pieces(call.context());
  bool empty_match = false;
  while (regex->find()) {
    empty_match = regex->group(0).as_string().empty();
    if (!empty_match || !regex->skipped().empty() || (cache.matches_empty && !pieces.values().empty()))
      pieces.add(Value::string(regex->skipped()));
  }
  if (!empty_match || !regex->skipped().empty() || pieces.values().empty())
    pieces.add(Value::string(regex->skipped()));
  std::span<Value> kept = pieces.values();
  while (cache.matches_empty && !call.text(0).empty() && !kept.empty() && kept.back().as_string().empty())
    kept = kept.first(kept.size() - 1);
  return Value::array(kept);
}

}  // namespace

void add_regex_functions(FunctionRegistry& registry) {
  const FunctionGroup regex{registry, "REGULAR EXPRESSION"};
  regex.add("REGEXP_EXTRACT(pattern STRING, text STRING, group INTEGER?) STRING",
            "The first match or one of its groups, or NULL.", {extract_matches, check_regex<0>});
  regex.add("REGEXP_EXTRACT_ALL(pattern STRING, text STRING, group INTEGER?) ARRAY<STRING>",
            "All matches, or one group of each.", {extract_matches, check_regex<0>});
  regex.add("REGEXP_REPLACE(text STRING, pattern STRING, replacement STRING) STRING",
            "Replaces every match. In the replacement, $1 stands for group 1.",
            {replace_matches, check_regex<1>});
  regex.add("REGEXP_SPLIT_TO_ARRAY(text STRING, pattern STRING) ARRAY<STRING>",
            "The pieces between the matches.", {split_at_matches, check_regex<1>});
}

}  // namespace millrace::sql
