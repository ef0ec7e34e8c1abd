// Record: what flows through a topology, and the functions and formats that a topology is built from.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/result.h"
#include "platform/serde/arena.h"
#include "record/record.h"

namespace millrace::streams {

using record::OptionalBytes;
using serde::Value;

/// Tumbling and hopping windows exclude their end; sliding and session windows include it.
struct Window {
  int64_t start_ms = 0;
  int64_t end_ms = 0;
  bool operator==(const Window&) const = default;
};

/// A view that is valid during the call to which it is passed. In a table, a null value deletes the key.
struct Record {
  Value key{};
  Value value{};
  int64_t timestamp_ms = 0;
  Window window{};  ///< part of the key, in a windowed stream or table
  // Of the input record that caused this one. They are not kept in stores or caches.
  int32_t partition = -1;
  int64_t offset = -1;
  record::HeaderRange headers{};
};

/// Converts keys or values. It is never called for null. The error INVALID_RECORD skips the record; any other
/// error (an unreachable schema registry, for example) fails the task.
class Serde {
 public:
  virtual ~Serde() = default;
  /// The result can refer to `data` and `arena`, but not to buffers that the next call reuses.
  virtual Result<Value> decode(ByteView data, serde::Arena& arena) = 0;
  /// Appends to `out`.
  virtual Status encode(Value value, Bytes& out) = 0;
  /// As encode(), for bytes that are needed only until the next call. They are in `spare` or in the Serde.
  virtual Result<ByteView> encode_view(Value value, Bytes& spare) {
    spare.clear();
    TRY(encode(value, spare));
    return ByteView(spare);
  }
};

struct Format {
  /// Called on any thread for each use in each task. For a store, `topic` is its changelog.
  std::function<std::unique_ptr<Serde>(const std::string& topic)> make{};
  /// Equal values have equal bytes, whichever program wrote them. A key that was read in such a format is not
  /// encoded again for a store or topic that has the same Format object.
  bool canonical = false;
};
using FormatPtr = std::shared_ptr<const Format>;

/// Kind::bytes, unchanged. Canonical.
FormatPtr bytes_format();

/// Without a format, the key or value is read and written as null.
struct Formats {
  FormatPtr key{};
  FormatPtr value{};
};

/// The task, as its functions see it.
class ProcessorContext {
 public:
  /// For results. It can be another one in the next call.
  serde::Arena& arena() { return *arena_; }
  /// The current input record cannot be processed. The function's result is dropped, and TaskOutput::report()
  /// decides whether the task continues.
  virtual void report(std::string_view step, const Error& error) = 0;

 protected:
  ~ProcessorContext() = default;
  /// Returns the arena that was in use.
  serde::Arena& use_arena(serde::Arena& next) { return *std::exchange(arena_, &next); }

 private:
  serde::Arena first_arena_;
  serde::Arena* arena_ = &first_arena_;
};

/// Makes a function for one task, so that it can have buffers without locks. Called on any thread.
/// Results must stay valid until the arena is reset, also if the function is called again.
template <class Function>
using PerTask = std::function<Function()>;

/// Gives each task a copy of `function`.
template <class Function>
auto each_task(Function function) {
  return [function] { return function; };
}

struct KeyValue {
  Value key{};
  Value value{};
};

// The functions of a stream also get records with a null key or value. Those of a table never do, and they
// must be deterministic, because they are called again for old values and for lookups.
using Predicate = std::function<bool(const Record&, ProcessorContext&)>;
using Mapper = std::function<Value(const Record&, ProcessorContext&)>;
using FlatMapper = std::function<std::span<const Value>(const Record&, ProcessorContext&)>;
using Rekeyer = std::function<KeyValue(const Record&, ProcessorContext&)>;
using Action = std::function<void(const Record&, ProcessorContext&)>;
/// `left` has the key and the left value. The value of a missing side is null.
using Joiner = std::function<Value(const Record& left, Value right, ProcessorContext&)>;
/// Milliseconds since 1970. After an error or a negative result, the record is reported and skipped.
using TimestampExtractor = std::function<Result<int64_t>(const Record&, ProcessorContext&)>;

/// Sets the key and the value of `out`, and may change its timestamp; the other members are set. `key` is without
/// its window. The results need only last until the next call. The error INVALID_RECORD skips the record; any other fails the task.
using SourceReader = std::function<Status(const OptionalBytes& key, const OptionalBytes& value, Record& out,
                                          ProcessorContext&)>;

/// A state that changes in place.
class Accumulator {
 public:
  virtual ~Accumulator() = default;
  /// After a ProcessorContext::report(), the state is as it was.
  virtual void add(const Record& record, ProcessorContext& context) = 0;
  virtual void undo(const Record& record, ProcessorContext& context) = 0;
  /// Valid until the next call, or until the arena is reset.
  virtual Value state(ProcessorContext& context) = 0;
};

/// Folds the records of a key into a state. A null state deletes the key.
struct Aggregator {
  using Step = std::function<Value(const Record&, Value state, ProcessorContext&)>;
  std::function<Value(ProcessorContext&)> initial{};
  Step add{};
  Step undo{};                                                                 ///< needed for tables
  std::function<Value(Value first, Value second, ProcessorContext&)> merge{};  ///< needed for session windows
  /// Optional, for a state that grows with its records. The result has a copy of the state.
  std::function<std::unique_ptr<Accumulator>(Value state)> open{};
  bool needs_value =
      false;  ///< false: as in Kafka Streams, `add` gets records without a value in most windows
};

}  // namespace millrace::streams
