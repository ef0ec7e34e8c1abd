#include "platform/serde/json_schema/backtracker.h"

#include <re2/re2.h>

#include <algorithm>
#include <map>
#include <utility>

#include "base/text.h"

namespace millrace::serde::json_schema {
namespace {

constexpr int kGroupDepthMax = 50;
constexpr size_t kTrailEntriesMax = 1'000'000;
constexpr int64_t kStepsPerCharacter = 8;

bool continues_character(char c) {
  return (c & 0xc0) == 0x80;
}

size_t character_size(std::string_view text) {
  size_t size = 1;
  while (size < text.size() && continues_character(text[size])) ++size;
  return size;
}

}  // namespace

class Backtracker::Compiler {
 public:
  Compiler(std::string_view pattern, const CharacterCompiler& compile) : rest_(pattern), compile_(compile) {}

  std::shared_ptr<const Backtracker> run() {
    auto result = std::make_shared<Backtracker>();
    result->program_ = alternatives(0);
    result->program_.push_back({Op::accept});
    result->slots_ = slots_;
    return valid_ && rest_.empty() ? result : nullptr;
  }

 private:
  static void append(Program& to, const Program& more) { to.insert(to.end(), more.begin(), more.end()); }
  size_t two_slots() { return std::exchange(slots_, slots_ + 2); }
  Program refuse() {
    valid_ = false;
    rest_ = {};
    return {};
  }

  Program alternatives(int depth) {
    if (depth > kGroupDepthMax) return refuse();
    Program all;
    std::vector<size_t> exits;
    while (true) {
      Program branch;
      while (!rest_.empty() && rest_[0] != '|' && rest_[0] != ')') append(branch, repeated(atom(depth)));
      const bool last = !take_prefix(rest_, "|");
      if (!last) all.push_back({Op::fork, std::ssize(branch) + 2});
      append(all, branch);
      if (last) break;
      exits.push_back(all.size());
      all.push_back({Op::jump});
    }
    for (const size_t exit : exits) all[exit].target = static_cast<ptrdiff_t>(all.size() - exit);
    return all;
  }

  static Program enclosed(Op op, bool negated, const Program& body) {
    Program program{{op, std::ssize(body) + 2, 0, negated}};
    append(program, body);
    program.push_back({Op::accept});
    return program;
  }

  Program repeated(Program body) {
    Instruction loop{.op = Op::loop, .target = std::ssize(body) + 2, .most = SIZE_MAX};
    if (take_prefix(rest_, "+")) {
      loop.least = 1;
    } else if (take_prefix(rest_, "?")) {
      loop.most = 1;
    } else if (rest_.size() > 2 && rest_[0] == '{' && rest_[1] >= '0' && rest_[1] <= '9') {
      std::string_view counts = take_until(rest_, '}').substr(1);
      const bool open = counts.ends_with(',');
      const auto least = parse_integer<size_t>(take_until(counts, ','));
      const auto most = open ? loop.most : counts.empty() ? least : parse_integer<size_t>(counts);
      if (!least || !most) return refuse();
      loop.least = *least;
      loop.most = *most;
    } else if (!take_prefix(rest_, "*")) {
      return body;
    }
    loop.negated = take_prefix(rest_, "?");
    loop.slot = two_slots();
    Program program{{Op::reset, 0, loop.slot}, loop};
    append(program, body);
    program.push_back({Op::jump, -std::ssize(body) - 1});
    return take_prefix(rest_, "+") ? enclosed(Op::atomic, false, program) : program;
  }

  Program group(int depth) {
    const auto body = [&] {
      Program program = alternatives(depth + 1);
      return take_prefix(rest_, ")") ? program : refuse();
    };
    if (take_prefix(rest_, "?:")) return body();
    if (take_prefix(rest_, "?>")) return enclosed(Op::atomic, false, body());
    for (const std::string_view head : {"?=", "?!", "?<=", "?<!"}) {
      if (take_prefix(rest_, head))
        return enclosed(head[1] == '<' ? Op::behind : Op::ahead, head.back() == '!', body());
    }
    const size_t slot = two_slots();
    groups_[std::to_string(++numbered_)] = slot;
    if (take_prefix(rest_, "?<")) groups_[std::string(take_until(rest_, '>'))] = slot;
    Program program{{Op::save, 0, slot}};
    append(program, body());
    program.push_back({Op::save, 0, slot + 1});
    return program;
  }

  // The size of the class, escape or character at the start of the rest.
  size_t character_part_size() const {
    if (rest_[0] == '[') {
      size_t end = 1;
      while (end < rest_.size() && rest_[end] != ']') end += rest_[end] == '\\' ? 2U : 1U;
      return end + 1;
    }
    if (rest_[0] != '\\' || rest_.size() < 2) return character_size(rest_);
    const size_t kind = std::string_view("uxpPc").find(rest_[1]);
    if (kind == std::string_view::npos) return 1 + character_size(rest_.substr(1));
    return rest_.substr(2).starts_with('{') ? rest_.find('}') + 1 : kind == 0 ? 6 : kind == 1 ? 4 : 3;
  }

  Program atom(int depth) {
    if (take_prefix(rest_, "(")) return group(depth);
    if (take_prefix(rest_, "^") || take_prefix(rest_, "\\A")) return {{Op::start}};
    if (take_prefix(rest_, "$") || take_prefix(rest_, "\\z") || take_prefix(rest_, "\\Z")) return {{Op::end}};
    if (take_prefix(rest_, "\\b")) return {{Op::boundary}};
    if (take_prefix(rest_, "\\B")) return {{Op::boundary, 0, 0, true}};
    const bool numbered = rest_.size() > 1 && rest_[0] == '\\' && rest_[1] >= '1' && rest_[1] <= '9';
    if (numbered || take_prefix(rest_, "\\k<")) {
      const std::string_view name =
          numbered ? std::exchange(rest_, rest_.substr(2)).substr(1, 1) : take_until(rest_, '>');
      const auto known = groups_.find(std::string(name));
      return known == groups_.end() ? refuse() : Program{{Op::same_text, 0, known->second}};
    }
    const size_t size = character_part_size();
    if (size == 0 || size > rest_.size()) return refuse();
    const std::string_view part = std::exchange(rest_, rest_.substr(size)).substr(0, size);
    auto& compiled = characters_[part];
    if (compiled == nullptr) compiled = compile_(part);
    return compiled == nullptr ? refuse() : Program{{.op = Op::character, .character = compiled}};
  }

  std::string_view rest_;
  const CharacterCompiler& compile_;
  std::map<std::string_view, std::shared_ptr<const RE2>> characters_;
  std::map<std::string, size_t> groups_;  // their slots, by number and by name
  size_t numbered_ = 0;
  size_t slots_ = 0;
  bool valid_ = true;
};

class Backtracker::Search {
 public:
  Search(const Backtracker& pattern, std::string_view subject, int64_t& steps_left)
      : subject_(subject), steps_left_(steps_left), slots_(pattern.slots_) {
    steps_left_ -= std::ssize(slots_);
  }

  /// The end of a match from `at` on, which must be `end` if that is given. Recurses only into the bodies of
  /// lookaround and atomic groups.
  std::optional<size_t> run(const Instruction* next, size_t at, std::optional<size_t> end = {}) {
    const size_t base = trail_.size();
    while (--steps_left_ >= 0) {
      if (trail_.size() > kTrailEntriesMax) steps_left_ = 0;
      if (next->op == Op::accept && end.value_or(at) == at) {
        // The alternatives inside are given up, but the slots must still be restored if the caller fails.
        trail_.erase(std::remove_if(trail_.begin() + static_cast<ptrdiff_t>(base), trail_.end(),
                                    [](const Entry& e) { return e.resume != nullptr; }),
                     trail_.end());
        return at;
      }
      if (step(next, at)) continue;
      for (; trail_.size() > base && trail_.back().resume == nullptr; trail_.pop_back())
        slots_[trail_.back().slot] = trail_.back().value;
      if (trail_.size() == base) break;
      next = trail_.back().resume;
      at = trail_.back().value;
      trail_.pop_back();
    }
    return std::nullopt;
  }

 private:
  /// An alternative and its position, or else a slot and its value before a change.
  struct Entry {
    const Instruction* resume;
    size_t value;
    size_t slot = 0;
  };

  void set(size_t slot, size_t value) {
    trail_.push_back({nullptr, std::exchange(slots_[slot], value), slot});
  }
  bool is_word(size_t at) const {
    const char c = at < subject_.size() ? subject_[at] : ' ';
    return ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') || (c >= '0' && c <= '9') || c == '_';
  }

  void loop(const Instruction*& next, size_t at) {
    const Instruction& in = next[-1];
    const size_t count = slots_[in.slot];
    const Instruction* behind = &in + in.target;
    // A round that has matched nothing would be repeated forever.
    if (count >= in.least && (count >= in.most || (count > 0 && slots_[in.slot + 1] == at))) {
      next = behind;
      return;
    }
    if (count >= in.least && !in.negated) trail_.push_back({behind, at});
    set(in.slot, count + 1);
    set(in.slot + 1, at);
    if (count >= in.least && in.negated) trail_.push_back({std::exchange(next, behind), at});
  }

  bool step(const Instruction*& next, size_t& at) {
    const Instruction& in = *next++;
    const std::string_view rest = subject_.substr(at);
    switch (in.op) {
      case Op::character: {
        if (rest.empty()) return false;
        const size_t size = character_size(rest);
        at += size;
        steps_left_ -= kStepsPerCharacter;
        return RE2::FullMatch(re2::StringPiece(rest.data(), size), *in.character);
      }
      case Op::start:
        return at == 0;
      case Op::end:
        return rest.empty();
      case Op::boundary:
        return ((at > 0 && is_word(at - 1)) != is_word(at)) != in.negated;
      case Op::fork:
        trail_.push_back({&in + in.target, at});
        return true;
      case Op::jump:
        next = &in + in.target;
        return true;
      case Op::save:
      case Op::reset:
        set(in.slot, in.op == Op::save ? at : 0);
        return true;
      case Op::same_text: {
        const size_t from = slots_[in.slot], size = std::max(slots_[in.slot + 1], from) - from;
        at += size;
        steps_left_ -= static_cast<int64_t>(size / 16);
        return rest.starts_with(subject_.substr(from, size));
      }
      case Op::loop:
        loop(next, at);
        return true;
      case Op::ahead:
      case Op::atomic: {
        const std::optional<size_t> end = run(std::exchange(next, &in + in.target), at);
        if (end && in.op == Op::atomic) at = *end;
        return end.has_value() != in.negated;
      }
      case Op::behind: {
        const Instruction* body = std::exchange(next, &in + in.target);
        bool found = false;
        for (size_t from = at + 1; from-- > 0 && !found && steps_left_ >= 0;)
          found = (from == at || !continues_character(subject_[from])) && run(body, from, at);
        return found != in.negated;
      }
      case Op::accept:
        return false;  // at the wrong end
    }
    return false;
  }

  const std::string_view subject_;
  int64_t& steps_left_;
  std::vector<size_t> slots_;
  std::vector<Entry> trail_;
};

std::shared_ptr<const Backtracker> Backtracker::compile(std::string_view pattern,
                                                        const CharacterCompiler& compile) {
  return Compiler(pattern, compile).run();
}

std::optional<bool> Backtracker::is_found_in(std::string_view subject, int64_t& steps_left) const {
  Search search(*this, subject, steps_left);
  bool found = false;
  for (size_t at = 0; at <= subject.size() && !found && steps_left >= 0; ++at)
    found = (at == subject.size() || !continues_character(subject[at])) && search.run(program_.data(), at);
  return steps_left >= 0 ? std::optional(found) : std::nullopt;
}

}  // namespace millrace::serde::json_schema
