// Confluent's Filter$Key and Filter$Value, with the part of JsonPath that compares fields with constants:
//
//   condition   "$" names [ "[?(" any ")]" ]
//   any         all { "||" all }
//   all         term { "&&" term }
//   term        "(" any ")"  |  path [ ("==" | "!=" | "<" | "<=" | ">" | ">=") constant  |  "=~" "/" REGEX "/" ["i"]
//                                    |  ("in" | "nin") "[" constant { "," constant } "]" ]
//   path        "@" names
//   names       { "." NAME  |  "['" NAME "']" }
#include <re2/re2.h>

#include "base/strings/text.h"
#include "platform/connect/transforms/part_transform.h"
#include "platform/serde/scalar_text.h"

namespace millrace::connect::transforms {
namespace {

constexpr service::Option kContentFilterOptions[] = {
    {.name = "filter.condition",
     .required = true,
     .doc = "A JsonPath filter that compares fields with constants: `$[?(@.a.b < 5 && @.c =~ /x.*/)]`."},
    {.name = "filter.type",
     .type = service::OptionType::choice,
     .allowed = "include,exclude",
     .required = true,
     .doc = "Whether the records that match are kept or dropped."},
    {.name = "missing.or.null.behavior",
     .type = service::OptionType::choice,
     .default_value = "fail",
     .allowed = "fail,include,exclude",
     .doc = "For a record that is null, or lacks a field that the condition needs."}};

/// A long double holds each int64 exactly.
std::optional<long double> number_in(std::string_view text) {
  return parse_real<long double>(text);
}

struct Condition {
  std::string_view operation{};  // empty: the field is not null
  std::vector<Condition> parts{};
  std::vector<std::string> path{};
  Kind kind = Kind::null;  // of the constant; `real` stands for all numbers
  std::string text{};
  long double number = 0;
  std::unique_ptr<RE2> regex{};

  /// Errors: not_found (a field is missing), invalid_record (it has another type than the constant).
  Result<bool> holds(Datum datum) const {
    for (const Condition& part : parts) {
      TRY_ASSIGN(const bool truth, part.holds(datum));
      if (truth == (operation == "||")) return truth;
    }
    if (!parts.empty()) return operation == "&&";
    for (const std::string& name : path) {
      const std::optional<Datum> member = member_of(datum, name);
      if (!member) return Error(ErrorCode::not_found, "the record has no field " + name);
      datum = *member;
    }
    const Value value = datum.value;
    if (operation.empty()) return !value.is_null();
    if (value.is_null() || kind == Kind::null) return operation == (value.kind() == kind ? "==" : "!=");
    const bool is_number =
        value.kind() == Kind::integer || value.kind() == Kind::real || value.kind() == Kind::decimal;
    if ((is_number ? Kind::real : value.kind()) != kind)
      return bad_record("the field {} is {}, unlike the constant in filter.condition; use Cast", path.back(),
                        serde::kind_name(value.kind()));
    if (regex) return RE2::FullMatch(std::string(value.as_string()), *regex);
    const std::partial_ordering order =
        kind == Kind::string ? value.as_string() <=> std::string_view(text) : number_of(datum) <=> number;
    if (operation == "!=") return order != 0;
    if (order == 0) return operation.ends_with('=');
    return (operation[0] == '<' && order < 0) || (operation[0] == '>' && order > 0);
  }

  /// By way of the text, so that the float32 0.1 equals the constant 0.1.
  static long double number_of(Datum datum) {
    if (datum.value.kind() == Kind::boolean) return datum.value.as_boolean() ? 1 : 0;
    if (datum.value.kind() == Kind::integer) return static_cast<long double>(datum.value.as_integer());
    const Schema any{.type = Type::any};
    std::string digits;
    serde::append_scalar(datum.schema != nullptr ? required(*datum.schema) : any, datum.value, digits);
    return number_in(digits).value_or(std::numeric_limits<long double>::quiet_NaN());
  }
};

/// Each function returns false if the text does not fit the grammar.
struct ConditionParser {
  static constexpr int kDepthMax = 20;
  std::string_view rest;
  std::vector<std::string> base{};  // the names before the filter

  bool take(std::string_view token) { return take_prefix(rest = trim(rest), token); }
  std::string_view take_word(std::string_view ends) {
    const std::string_view word = rest.substr(0, rest.find_first_of(ends));
    rest.remove_prefix(word.size());
    return word;
  }
  /// After the opening quote. A regular expression keeps its escapes.
  bool quoted(char quote, std::string& out) {
    for (; !rest.empty() && rest[0] != quote; rest.remove_prefix(1)) {
      if (rest.size() > 1 && take_prefix(rest, "\\")) {
        if (quote == '/') out += '\\';
        if (quote != '/' && rest[0] != quote && rest[0] != '\\') return false;
      }
      out += rest[0];
    }
    return take_prefix(rest, {&quote, 1});
  }

  bool list(std::string_view operation, int depth, Condition& out) {
    out.operation = operation;
    do {
      Condition& part = out.parts.emplace_back();
      if (!(operation == "||" ? list("&&", depth, part) : term(depth, part))) return false;
    } while (take(operation));
    return true;
  }

  bool condition(Condition& out) {
    if (!take("$") || !names(base)) return false;
    if (take(".[?(") || take("[?(")) return list("||", 0, out) && take(")]") && rest.empty();
    out.path = base;
    return !base.empty() && rest.empty();
  }

  bool names(std::vector<std::string>& path) {
    while ((rest.starts_with('.') && !rest.starts_with(".[?")) || rest.starts_with("['")) {
      std::string& name = path.emplace_back();
      if (take_prefix(rest, ".")) {
        name = take_word(" .[]()*=!<>&|");
      } else if (!take("['") || !quoted('\'', name) || !take("]")) {
        return false;
      }
      if (name.empty()) return false;
    }
    return true;
  }

  bool term(int depth, Condition& out) {
    if (take("(")) return depth < kDepthMax && list("||", depth + 1, out) && take(")");
    out.path = base;
    if (!take("@") || !names(out.path) || out.path.empty()) return false;
    if (take("in")) return constants("||", "==", out);
    if (take("nin")) return constants("&&", "!=", out);
    for (const std::string_view operation : {"==", "!=", "<=", ">=", "<", ">", "=~"}) {
      if (!take(operation)) continue;
      out.operation = operation;
      return operation == "=~" ? regex(out) : constant(out);
    }
    return true;
  }

  /// A list becomes one comparison for each of its constants.
  bool constants(std::string_view joint, std::string_view comparison, Condition& out) {
    out.operation = joint;
    if (!take("[")) return false;
    do {
      if (!constant(out.parts.emplace_back(Condition{.operation = comparison, .path = out.path})))
        return false;
    } while (take(","));
    return take("]");
  }

  bool regex(Condition& out) {
    if (!take("/") || !quoted('/', out.text)) return false;
    out.kind = Kind::string;
    out.regex = std::make_unique<RE2>((take_prefix(rest, "i") ? "(?i)" : "") + out.text, RE2::Quiet);
    return out.regex->ok();
  }

  bool constant(Condition& out) {
    out.kind = Kind::string;
    if (take("'")) return quoted('\'', out.text);
    if (take("\"")) return quoted('"', out.text);
    const std::string_view word = take_word(" )&|,]");
    out.kind = word == "null" ? Kind::null : word == "true" || word == "false" ? Kind::boolean : Kind::real;
    out.number = number_in(word).value_or(word == "true" ? 1 : 0);
    return out.kind != Kind::real || number_in(word);
  }
};

struct ContentFilter final : Transform {
  Result<bool> apply(Record& record, Arena&) override {
    Result<bool> matches = condition.holds(record.*part);
    if (matches) return *matches == includes;
    if (matches.code() != ErrorCode::not_found) return matches;
    if (if_missing != "fail") return if_missing == "include";
    return bad_record("{}; see missing.or.null.behavior", matches.error().message);
  }

  Datum Record::* part = nullptr;
  Condition condition;
  bool includes = false;
  std::string if_missing;
};

}  // namespace

void add_content_filter(Plugins& plugins) {
  for (const auto part : {&Record::key, &Record::value}) {
    plugins.transforms.push_back(
        {{.class_name = fmt::format("io.confluent.connect.transforms.Filter${}",
                                    part == &Record::key ? "Key" : "Value"),
          .summary = "Keeps or drops records by their fields.",
          .options = kContentFilterOptions},
         [part](const service::Options& options, Context&) -> Result<std::unique_ptr<Transform>> {
           auto filter = std::make_unique<ContentFilter>();
           filter->part = part;
           filter->includes = options.text("filter.type") == "include";
           filter->if_missing = options.text("missing.or.null.behavior");
           const std::string text = options.text("filter.condition");
           ConditionParser parser{text};
           if (!parser.condition(filter->condition))
             return wrong_setting(
                 "filter.condition",
                 fmt::format("expected $[?(@.FIELD == CONSTANT)], also with != < <= > >= =~ in nin && ||; "
                             "the mistake is before '{}'",
                             bounded_text(parser.rest)));
           return {std::move(filter)};
         }});
  }
}

}  // namespace millrace::connect::transforms
