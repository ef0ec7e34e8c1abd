// Random SQL from tests/sql/grammar.txt, and a session that runs any text through parser, planner and operators.
#pragma once

#include <fmt/core.h>

#include "base/strings/text.h"
#include "io/local_file.h"
#include "platform/sql/functions/registry.h"
#include "platform/sql/syntax/lexer.h"
#include "platform/sql/syntax/parser.h"
#include "platform/sql/syntax/printer.h"
#include "platform/sql/testing/sandbox.h"

namespace millrace::sql {

class SqlGenerator {
 public:
  /// Gives a number below its argument.
  using Choose = std::function<size_t(size_t)>;

  SqlGenerator(const FunctionRegistry& functions, Choose choose) : choose_(std::move(choose)) {
    const std::string grammar = *io::read_local_file(MILLRACE_SOURCE_DIR "/tests/sql/grammar.txt");
    for (std::string_view rest = grammar; !rest.empty();) {
      const std::string line(take_until(rest, '\n'));
      if (line.empty() || line[0] == '#') continue;
      if (line.find('@') > line.find(" = ")) {
        add_line(line);
        continue;
      }
      for (const std::string& type : rules_["type"].alternatives) {
        std::string typed;
        for (const char c : line) typed += c == '@' ? type : std::string(1, c);
        add_line(typed);
      }
    }
    for (const auto& entry : functions.all()) add_calls(entry.second);
  }

  std::string generate(const std::string& rule_name, int depth = 0) {
    const Rule& rule = rules_.at(rule_name);
    std::string_view text =
        rule.alternatives[choose_(depth > kDepth ? rule.shallow : rule.alternatives.size())];
    std::map<std::string, std::string> kept;
    return expand(text, kept, depth + 1);
  }

  /// Cuts the statement off, or removes, repeats or replaces one of its tokens.
  std::string broken(std::string statement) {
    std::vector<std::string_view> tokens;
    Lexer lexer(statement);
    for (Token token = lexer.next(); token.kind != TokenKind::end; token = lexer.next())
      tokens.push_back(token.text);
    const std::string_view token = tokens[choose_(tokens.size())];
    const auto at = static_cast<size_t>(token.data() - statement.data());
    switch (choose_(8)) {
      case 0:
        return statement.erase(at + choose_(token.size()));
      case 1:
        return statement.erase(at, token.size());
      case 2:
        return statement.insert(at, fmt::format("{} ", token));
      case 3:
        return statement.replace(at + token.size() / 2, 1, 1, static_cast<char>(choose_(256)));
      case 4:
        return statement.replace(at, token.size(), std::string(tokens[choose_(tokens.size())]));
      default:
        return statement.replace(at, token.size(), generate("damage", kDepth / 2));
    }
  }

 private:
  static constexpr int kDepth = 6;

  struct Rule {
    std::vector<std::string> alternatives;
    size_t shallow = 0;  // how many of them come before the recursive ones
  };

  void add_line(std::string_view line) {
    size_t end = line.find(" = ");
    const bool recursive = line[end - 1] == '+';
    Rule& rule = rules_[std::string(line.substr(0, end - recursive))];
    while (end != std::string_view::npos) {
      line.remove_prefix(end + 3);
      end = line.find(" | ");
      rule.alternatives.emplace_back(line.substr(0, end));
    }
    if (!recursive) rule.shallow = rule.alternatives.size();
  }

  /// Up to the end of `text` or its first unmatched '}'.
  std::string expand(std::string_view& text, std::map<std::string, std::string>& kept, int depth) {
    std::string out;
    while (true) {
      const size_t plain = std::min(text.find_first_of("{}"), text.size());
      out += text.substr(0, plain);
      text.remove_prefix(plain);
      if (!take_prefix(text, "{")) return out;
      const std::string name = expand(text, kept, depth);
      text.remove_prefix(1);
      const std::string stem = name.substr(0, name.size() - 1);
      if (out.ends_with('$')) {
        out += fmt::format("{{{}}}", name);
      } else if (name.ends_with('?')) {
        if (choose_(3) == 2) out += generate(stem, depth);
      } else if (name.ends_with('!')) {
        if (!kept.contains(stem)) kept[stem] = generate(stem, depth);
        out += kept[stem];
      } else {
        out += generate(name, depth);
      }
    }
  }

  /// The pattern with `type` in the place of each type variable, or "?" if that does not fit.
  static std::string spelled(const TypePattern& pattern, const std::string& type) {
    using enum TypePattern::Form;
    if (pattern.form == concrete) return pattern.type.to_string();
    if (pattern.form == array) return fmt::format("ARRAY<{}>", spelled(pattern.parts[0], type));
    if (pattern.form == map) return fmt::format("MAP<STRING, {}>", spelled(pattern.parts[1], type));
    if (pattern.form == lambda) return spelled(pattern.parts.back(), type);
    return TypeVariables().match(pattern, *resolve_type(*parse_type(type))) ? type : "?";
  }

  /// Empty if an argument has a type without a rule.
  std::string call_of(const Function& function, const std::vector<const TypePattern*>& patterns,
                      const std::string& type) const {
    std::string arguments;
    for (const TypePattern* pattern : patterns) {
      const bool is_unit =
          arguments.empty() && function.overloads[0].signature.to_string().starts_with("(unit ");
      const std::string rule = is_unit ? "unit" : spelled(*pattern, type);
      if (!rules_.contains(rule)) return "";
      if (!arguments.empty()) arguments += ", ";
      if (pattern->form != TypePattern::Form::lambda) {
        arguments += fmt::format("{{{}}}", rule);
        continue;
      }
      const std::string_view parameters =
          std::string_view("p, q, o").substr(0, pattern->parts.size() * 3 - 5);
      arguments += fmt::format("({}) => CASE WHEN p = p THEN {{{}}} END", parameters, rule);
    }
    return fmt::format("{}({})", function.name, arguments);
  }

  // Each function has rules of its own, so that those with many overloads are not more frequent.
  void add_calls(const Function& function) {
    for (const Overload& overload : function.overloads) {
      for (size_t count = 0; count <= overload.signature.parameters.size() + 1; ++count) {
        const auto patterns = overload.signature.patterns_for(count);
        if (!patterns) continue;
        for (const std::string& type : rules_["type"].alternatives) {
          const std::string call = call_of(function, *patterns, type);
          if (call.empty()) continue;
          const std::string result = spelled(overload.signature.result, type);
          std::string parent = rules_.contains(result) ? "call " + result : "untyped";
          if (function.kind != FunctionKind::scalar)
            parent = function.kind == FunctionKind::table ? "explode" : "aggregate";
          const std::string own = fmt::format("{} {}", parent, function.name);
          if (!rules_.contains(own)) add_line(fmt::format("{} = {{{}}}", parent, own));
          add_line(fmt::format("{} = {}", own, call));
        }
      }
    }
  }

  Choose choose_;
  std::map<std::string, Rule> rules_;
};

/// Asserts what holds for any text: a syntax error has a position, and a printed statement parses to the same tree.
class HostileSession {
 public:
  HostileSession(const FunctionRegistry& functions, const std::string& setup, int32_t partitions)
      : sandbox(functions) {
    sandbox.set_partitions(partitions);
    for (const StatementText& source : split_statements(setup)) {
      const ast::Statement statement = *parse_statement(source, &variables_);
      const Status status = sandbox.execute(statement);
      ASSERT(status.ok() || statement.kind == ast::StatementKind::insert_values);
    }
  }

  /// The code of a syntax error is parse_error.
  Status run(std::string_view text) {
    const Result<ast::Statement> statement = parse_statement(text, &variables_);
    if (!statement.ok()) {
      ASSERT(statement.error().message.starts_with("line "));
      return Error(ErrorCode::parse_error, statement.error().message);
    }
    const std::string printed = to_sql(*statement);
    const Result<ast::Statement> again = parse_statement(printed);
    ASSERT(again.ok() && to_sql(*again) == printed && again->query.where == statement->query.where);
    for (size_t i = 0; i < statement->query.items.size(); ++i)
      ASSERT(again->query.items[i].expression == statement->query.items[i].expression);
    return sandbox.execute(*statement);
  }

  Sandbox sandbox;

 private:
  const Variables variables_{{"name", "n1"}, {"json", R"({"a":[1.5,{"b":"'"}]})"}};
};

}  // namespace millrace::sql
