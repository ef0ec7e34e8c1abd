// Matches the regular expressions that RE2 cannot: those with lookaround, backreferences, atomic groups or
// counts above 1000. Backtracking can take exponential time, so every search has a budget.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

namespace re2 {
class RE2;
}

namespace millrace::serde::json_schema {

class Backtracker {
 public:
  /// Compiles a part that matches one character, such as "[a-z]" or "\d". Null if it cannot.
  using CharacterCompiler = std::function<std::shared_ptr<const re2::RE2>(std::string_view part)>;
  /// Null if the pattern is not valid or has something that this class lacks, such as flags.
  static std::shared_ptr<const Backtracker> compile(std::string_view pattern,
                                                    const CharacterCompiler& compile);

  /// Takes from `steps_left`. No value if that, or the memory for alternatives, does not suffice.
  std::optional<bool> is_found_in(std::string_view subject, int64_t& steps_left) const;

 private:
  class Compiler;
  class Search;

  enum class Op : uint8_t {
    character,
    start,
    end,
    boundary,  ///< `negated` for \B
    fork,      ///< goes on with the next instruction, and later at `target`
    jump,
    save,       ///< the position, in `slot`
    same_text,  ///< as between the positions in `slot` and the next one
    reset,      ///< the count of a loop, in `slot`
    loop,   ///< its body follows and jumps back; `target` is behind it. The next slot has the last position.
    ahead,  ///< these three have a body that ends with `accept`; `target` is behind it
    behind,
    atomic,
    accept,
  };
  struct Instruction {
    Op op;
    ptrdiff_t target = 0;  ///< relative to this instruction
    size_t slot = 0;
    bool negated = false;  ///< of a loop: it is lazy
    size_t least = 0, most = 0;
    std::shared_ptr<const re2::RE2> character{};
  };
  using Program = std::vector<Instruction>;

  Program program_;
  size_t slots_ = 0;
};

}  // namespace millrace::serde::json_schema
