#include "platform/connectors/datagen/text_pattern.h"

#include <fmt/core.h>

#include "base/strings/text.h"

namespace millrace::connectors::datagen {

class TextPattern::Parser {
 public:
  explicit Parser(std::string_view expression) : rest_(expression) {}

  Result<TextPattern> whole() {
    take_prefix(rest_, "^");
    TRY_ASSIGN(TextPattern pattern, alternatives(0));
    if (!rest_.empty()) return wrong("a ) has no (");
    return pattern;
  }

 private:
  static constexpr int kDepthMax = 50;
  static constexpr int64_t kCostMax = 64 << 10;
  static constexpr int64_t kOpenRepeats = 8;

  static Error wrong(std::string_view why) {
    return Error(ErrorCode::invalid_config, fmt::format("regex: {}", why));
  }

  static std::string span_of(int first, int last) {
    std::string out;
    for (int c = first; c <= last; ++c) out += static_cast<char>(c);
    return out;
  }

  Result<TextPattern> alternatives(int depth) {
    if (depth > kDepthMax) return wrong("too many nested groups");
    TextPattern out;
    do {
      std::vector<TextPattern>& sequence = out.alternatives_.emplace_back();
      int64_t cost = 1;
      while (!rest_.empty() && rest_.front() != '|' && rest_.front() != ')') {
        if (take_prefix(rest_, "$")) continue;
        TRY_ASSIGN(TextPattern part, atom(depth));
        TRY(repetition(part));
        cost += part.cost_;
        if (cost > kCostMax) return wrong("its texts could be too long");
        sequence.push_back(std::move(part));
      }
      out.cost_ = std::max(out.cost_, cost);
    } while (take_prefix(rest_, "|"));
    return out;
  }

  Result<TextPattern> atom(int depth) {
    if (take_prefix(rest_, "(?:") || take_prefix(rest_, "(")) {
      TRY_ASSIGN(TextPattern group, alternatives(depth + 1));
      if (!take_prefix(rest_, ")")) return wrong("a ( has no )");
      return group;
    }
    TextPattern out;
    if (take_prefix(rest_, "[")) {
      TRY_ASSIGN(out.characters_, character_class());
    } else if (take_prefix(rest_, ".")) {
      out.characters_ = span_of(' ', '~');
    } else if (static_cast<unsigned char>(rest_.front()) >
               '~') {  // the bytes of one character repeat together
      std::vector<TextPattern>& bytes = out.alternatives_.emplace_back();
      do {
        bytes.emplace_back().characters_ = characters();
      } while (!rest_.empty() && (rest_.front() & 0xc0) == 0x80 && bytes.size() < 4);
    } else {
      out.characters_ = characters();
    }
    return out;
  }

  /// One character, or those of an escape.
  std::string characters() {
    if (take_prefix(rest_, "\\d")) return span_of('0', '9');
    if (take_prefix(rest_, "\\w")) return span_of('0', '9') + span_of('a', 'z') + span_of('A', 'Z') + '_';
    if (take_prefix(rest_, "\\s")) return " ";
    if (rest_.size() > 1) take_prefix(rest_, "\\");
    std::string one(1, rest_.front());
    rest_.remove_prefix(1);
    return one;
  }

  Result<std::string> character_class() {
    const bool negated = take_prefix(rest_, "^");
    std::string members;
    while (!take_prefix(rest_, "]")) {
      if (rest_.empty()) return wrong("a [ has no ]");
      std::string next = characters();
      if (rest_.size() > 1 && rest_[0] == '-' && rest_[1] != ']' && take_prefix(rest_, "-"))
        next = span_of(static_cast<unsigned char>(next.back()),
                       static_cast<unsigned char>(characters().front()));
      members += next;
    }
    if (std::ranges::any_of(members, [](unsigned char c) { return c > '~'; }))
      return wrong("a class may have only ASCII characters; write (a|b) for others");
    std::string out = span_of(' ', '~');
    std::erase_if(out, [&](char c) { return (members.contains(c)) == negated; });
    if (out.empty()) return wrong("a class has no printable character");
    return out;
  }

  Status repetition(TextPattern& part) {
    std::string_view counts = take_prefix(rest_, "?")   ? "0,1"
                              : take_prefix(rest_, "*") ? "0,"
                              : take_prefix(rest_, "+") ? "1,"
                              : take_prefix(rest_, "{") ? take_until(rest_, '}')
                                                        : "1";
    const bool is_open = counts.ends_with(',');
    const std::optional<int64_t> least = parse_integer(take_until(counts, ','), 0, kCostMax);
    const std::optional<int64_t> most =
        counts.empty() ? least : parse_integer(counts, least.value_or(0), kCostMax);
    if (!least || !most) return wrong("a repetition is not like {2} or {2,5}");
    part.least_ = *least;
    part.most_ = *most + (is_open ? kOpenRepeats : 0);
    part.cost_ *= std::max<int64_t>(1, part.most_);
    return {};
  }

  std::string_view rest_;
};

Result<TextPattern> TextPattern::compile(std::string_view expression) {
  return Parser(expression).whole();
}

void TextPattern::append(Random& random, std::string& out) const {
  for (int64_t left = between(random, least_, most_); left > 0; --left) {
    if (alternatives_.empty()) {
      out += characters_[random() % characters_.size()];
      continue;
    }
    for (const TextPattern& part : alternatives_[random() % alternatives_.size()]) part.append(random, out);
  }
}

}  // namespace millrace::connectors::datagen
