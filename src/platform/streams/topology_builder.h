// TopologyBuilder: connects operators to a Topology. The operators behave like those of Kafka Streams' DSL;
// docs/concepts/stream-operators.md has the rules. Streams and tables can be used any number of times.
#pragma once

#include "platform/streams/record.h"
#include "platform/streams/topology.h"

namespace millrace::streams {

struct Stream {
  size_t node = SIZE_MAX;
};
struct Table {
  size_t node = SIZE_MAX;
};

/// Producers choose partitions by different hashes, and adding partitions moves keys. So a source can send each record
/// whose key belongs to another task there, through the topic APPLICATION-NAME-repartition. That topic keeps its number
/// of partitions, and with it the state stays valid when an input grows.
struct Placement {
  std::string name{};  ///< empty: all records stay. Sources of one topic with equal keys can share a name
  /// The reader keeps the bytes of the key and the timestamp, so a record can move before it is decoded.
  bool by_raw_key = false;
  /// All records move, so that tasks of their own read the topic. A join can then wait for them without a deadlock.
  bool all = false;
  /// Without `name`: the task reports keys that are not where one hash puts them. Joins always do.
  bool tested = false;
};

struct Source {
  std::string topic{};
  Formats formats{};
  Windows windows{};               ///< kind and size, if the keys are windowed
  PerTask<SourceReader> reader{};  ///< instead of `formats`
  Placement placement{};           ///< needs `reader`
};

struct Sink {
  std::string topic{};
  Formats formats{};
  PerTask<TimestampExtractor> timestamp{};  ///< default: the record's
};

/// A state store with the changelog topic APPLICATION-NAME-changelog.
struct Materialized {
  std::string name{};
  Formats formats{};
};

enum class Emit : uint8_t { on_update, on_close };  ///< on_close (KIP-825) needs windows

struct Aggregation {
  Materialized store{};  ///< of the key and the state
  FormatPtr input{};     ///< of the values, if they go through the topic APPLICATION-NAME-repartition
  PerTask<Aggregator> aggregator{};
  Windows windows{};  ///< only for a stream that is not windowed yet
  Emit emit = Emit::on_update;
  bool rejects_late = false;  ///< a record for a closed window is a problem, not only counted
};

/// For a right join, swap the sides.
enum class JoinKind : uint8_t { inner, left, outer };

/// Keys match if their bytes are equal. A join of two tables by primary key needs only `kind` and `joiner`.
struct Join {
  JoinKind kind = JoinKind::inner;
  PerTask<Joiner> joiner{};
  std::string name{};  ///< the prefix of its stores and internal topics
  Formats left{};
  Formats right{};  ///< not needed for a stream-table join
};

/// Records match if left - before_ms <= right <= left + after_ms.
struct JoinWindow {
  int64_t before_ms = 0;
  int64_t after_ms = 0;
  int64_t grace_ms = 0;
  /// Emits a record without a partner at once, like the old JoinWindows.of(), not when its window closes.
  bool eager = false;
  int64_t late_ms =
      0;  ///< beyond the grace period, a record still finds its partners for so long; a later one is a problem
};

class TopologyBuilder {
 public:
  /// `application_id` is the prefix of the internal topics.
  explicit TopologyBuilder(std::string application_id);
  ~TopologyBuilder();

  /// Call it first. The records of a repartition topic come from tasks that are at different times, and the fastest
  /// would close the windows of the others. With this, windows stay open up to Task::time_limit_ms(). An outer join
  /// then also sends each record without a partner as soon as its window closes.
  void hold_time();

  /// Sources of the same topic get each record in the order in which they were added.
  Stream stream(Source source);
  /// The latest value of each key. With a Placement, the timestamps decide between records of different partitions.
  /// With Placement::all, a join reads the table ahead of its stream, and finds the row that a key had at the time of
  /// each record, or else its first one.
  Table table(Source source, const Materialized& store);
  void sink(Stream input, Sink target);
  void for_each(Stream input, PerTask<Action> action);

  Stream filter(Stream input, PerTask<Predicate> predicate);
  Stream project(Stream input, PerTask<Mapper> mapper);
  Stream flat_map(Stream input, PerTask<FlatMapper> mapper);
  /// Replaces key and value; the result is not windowed. A later aggregate(), join() or to_table() inserts a
  /// repartition topic.
  Stream rekey(Stream input, PerTask<Rekeyer> rekeyer);
  /// Through the topic APPLICATION-NAME-repartition. `partitions` 0: see Topology::partition_counts().
  /// Drops null keys, unless a left or outer join follows.
  Stream repartition(Stream input, const std::string& name, const Formats& formats, int32_t partitions = 0);
  Stream merge(Stream first, Stream second);

  Table to_table(Stream input, const Materialized& store);
  Stream to_stream(Table input);
  Table filter(Table input, PerTask<Predicate> predicate);
  Table project(Table input, PerTask<Mapper> mapper);
  /// Keeps a derived table in a store, for a TableReader.
  Table materialize(Table input, const Materialized& store);

  /// Groups by the key. Skips null keys, and null values unless the windows are tumbling, hopping or sessions.
  Table aggregate(Stream input, const Aggregation& aggregation);
  /// Groups by the key that `group` gives. An update undoes the old row and adds the new one.
  Table aggregate(Table input, PerTask<Rekeyer> group, const Aggregation& aggregation);

  Stream join(Stream left, Stream right, const Join& how, JoinWindow window);
  /// Inner or left. Only the stream causes results.
  Stream join(Stream left, Table right, const Join& how);
  Table join(Table left, Table right, const Join& how);
  /// Inner or left (KIP-213). `foreign_key` gives the right key for a left row. The result has the left key.
  Table join(Table left, Table right, PerTask<Mapper> foreign_key, const Join& how,
             const Materialized& result);

  /// Call it once. Errors: INVALID_ARGUMENT for the first call above that was wrong.
  Result<TopologyPtr> build();

 private:
  Stream partitioned_by_key(Stream input, const std::string& name, const Formats& formats);

  std::unique_ptr<Graph> graph_;
};

}  // namespace millrace::streams
