#include "judge.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

namespace millrace::sim {
namespace {

using Replay = Program::Replay;
/// How often each row occurs.
using Occurrences = std::map<std::pair<std::string, Bag>, int>;

std::string show(const std::string& key, const Bag& value) {
  // A key has two characters, and then perhaps the times of its window.
  return fmt::format("{}{} = [{}]", key.substr(0, 2), key.size() > 2 ? " in a window" : "", text_of(value));
}

/// Without deleted rows and the results of closers, whose own windows stay open.
Occurrences count(const Rows& rows, bool is_table, bool ignore_repeats) {
  std::map<std::string, const Row*> last;
  for (const Row& row : rows) last[row.key] = &row;
  Occurrences out;
  for (const Row& row : rows) {
    if ((is_table && last[row.key] != &row) || row.value.empty() || row.value.rbegin()->first >= kFirstCloser)
      continue;
    Bag value = row.value;
    for (auto& [number, times] : value) times = ignore_repeats ? std::min(times, 1) : times;
    int& occurrences = out[{row.key, value}];
    occurrences = ignore_repeats ? 1 : occurrences + 1;
  }
  return out;
}

bool is_part_of(const Bag& part, const Bag& whole) {
  return std::ranges::all_of(part, [&](const auto& entry) {
    return whole.contains(entry.first) && entry.second <= whole.at(entry.first);
  });
}

std::string judge_growth(const Rows& results) {
  std::map<std::string, Bag> before;
  for (const Row& row : results) {
    const Bag earlier = std::exchange(before[row.key], row.value);
    if (!is_part_of(earlier, row.value))
      return fmt::format("{} follows [{}]", show(row.key, row.value), text_of(earlier));
  }
  return {};
}

/// Whether `row` has only records of an expected row with its key.
bool is_part_of_any(const Occurrences::key_type& row, const Occurrences& expected) {
  return std::ranges::any_of(expected, [&](const auto& entry) {
    return entry.first.first == row.first && is_part_of(row.second, entry.first.second);
  });
}

/// Holds under every guarantee.
std::string judge_origin(const Inputs& inputs, const Rows& results) {
  std::set<int> written;
  for (const auto& [topic, rows] : inputs) {
    for (const Row& row : rows) {
      for (const auto& [number, times] : row.value) written.insert(number % kCopy);
    }
  }
  for (const Row& row : results) {
    for (const auto& [number, times] : row.value) {
      if (!written.contains(number % kCopy))
        return fmt::format("{} has a record that is in no input", show(row.key, row.value));
    }
  }
  return {};
}

}  // namespace

std::string judge_partial_results(const Program& program, const Inputs& inputs, const Rows& results,
                                  Guarantee guarantee) {
  if (const std::string wrong = judge_origin(inputs, results); !wrong.empty()) return wrong;
  // The rows of other tables change back and forth.
  if (guarantee != Guarantee::exactly_once || (program.is_table && !program.grows)) return {};
  const Occurrences expected = count(program.compute(inputs), program.is_table, false);
  for (const auto& [row, times] : count(results, program.is_table, false)) {
    if (program.grows ? !is_part_of_any(row, expected) : !expected.contains(row) || times > expected.at(row))
      return fmt::format("{} is not expected, or not {} times", show(row.first, row.second), times);
  }
  return program.grows ? judge_growth(results) : std::string();
}

std::string judge_results(const Program& program, const Inputs& inputs, const Rows& results,
                          Guarantee guarantee) {
  if (const std::string wrong = judge_partial_results(program, inputs, results, guarantee); !wrong.empty())
    return wrong;
  const bool replays = guarantee != Guarantee::exactly_once;
  const bool has_state = std::ranges::any_of(program.topology->sub_topologies,
                                             [](const auto& sub) { return !sub.stores.empty(); });
  if ((replays && program.replay == Replay::miscounts) || (guarantee == Guarantee::unfenced && has_state))
    return {};
  const Occurrences expected = count(program.compute(inputs), program.is_table, replays);
  const Occurrences found = count(results, program.is_table, replays);
  const auto has_key = [](const Occurrences& rows, const std::string& key) {
    return std::ranges::any_of(rows, [&](const auto& entry) { return entry.first.first == key; });
  };
  for (const auto& [row, times] : found) {
    if (expected.contains(row)) continue;
    if (replays && program.replay == Replay::leaves_rows && !has_key(expected, row.first)) continue;
    if (replays && program.replay == Replay::adds_unmatched && is_part_of_any(row, expected)) continue;
    const auto right = expected.lower_bound({row.first, {}});
    return fmt::format("{} is not expected{}", show(row.first, row.second),
                       program.is_table && has_key(expected, row.first)
                           ? fmt::format(", but [{}]", text_of(right->first.second))
                           : "");
  }
  for (const auto& [row, times] : expected) {
    if (!found.contains(row) || found.at(row) != times) return show(row.first, row.second) + " is missing";
  }
  return {};
}

}  // namespace millrace::sim
