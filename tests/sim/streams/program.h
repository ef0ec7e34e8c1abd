// A generated query: a topology, and a batch computation of its results that shares no code with the operators.
//
// Each input record has a number of its own, and every value is the bag of the numbers that went into it. So a result
// shows which records it has missed or counted twice.
#pragma once

#include <map>

#include "platform/streams/topology.h"
#include "sim/world/dice.h"

namespace millrace::sim {

/// How often each number is in it; never 0. A count is negative if a row was subtracted twice.
using Bag = std::map<int, int>;
std::string text_of(const Bag& bag);
Bag bag_of(std::string_view text);

struct Row {
  std::string key;
  Bag value;  ///< empty: a tombstone
  int64_t time_ms = 0;
  bool operator==(const Row&) const = default;
};
using Rows = std::vector<Row>;
/// By topic, in the order in which they were written.
using Inputs = std::map<std::string, Rows>;

inline constexpr int kKeys = 6;
inline std::string key_name(int number) {
  return "k" + std::to_string(number % kKeys);
}
/// Inputs are written in rounds. The timestamps of one round are at most this far apart, and no record is late.
inline constexpr int64_t kRoundSpanMs = 1'000;
/// From one round to the next. The windows of a round close and expire in the next one.
inline constexpr int64_t kRoundMs = 10'000;
/// Records from this number on only advance the stream time at the end. They pass filters, and keep their keys.
inline constexpr int kFirstCloser = 900'000;
/// A flat map makes copies of a record, and adds multiples of this to their numbers.
inline constexpr int kCopy = 100'000;
/// With Program::Oddity, the record with this number has that effect.
inline constexpr int kOddNumber = 5;
inline constexpr int kResultBytesMax = 2'000;
inline constexpr const char* kResultTopic = "out";
/// Filled before the query starts, for joins of a stream with a table.
inline constexpr const char* kLookupTopic = "lookup";

struct Program {
  /// What a replay without transactions may change (docs/operating/sql-scaling.md, "Guarantees").
  enum class Replay : uint8_t {
    repeats,         ///< results, or the records in an aggregate, appear more than once
    leaves_rows,     ///< also, a row that should have been deleted stays
    adds_unmatched,  ///< also, a joined record is sent without its partner
    miscounts,       ///< an aggregate has too many or too few records
  };
  enum class Oddity : uint8_t { none, large_result, slow_results };

  std::string description;
  streams::TopologyPtr topology;
  std::vector<std::string> streams{}, tables{};  ///< the input topics, without kLookupTopic
  /// The keys of windows end with their times, as in the result topic.
  std::function<Rows(const Inputs&)> compute;
  bool is_table = false;  ///< only the last result of each key counts
  bool grows = false;     ///< each result of a key has the records of the one before
  bool windowed = false;
  std::string store{};  ///< that has the rows of the result, if the table grows and has no windows
  Replay replay = Replay::repeats;
  Oddity oddity = Oddity::none;
};

/// `work` takes as long as one of Oddity::slow_results. `variant` is added to every result: a query with the same
/// topics and stores, and other results.
Program draw_program(Dice dice, const std::function<void()>& work, const Bag& variant = {});

}  // namespace millrace::sim
