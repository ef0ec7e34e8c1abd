// The four kinds of plug-ins, built in or from a library: what each says about itself, and how it is made.
//
// The worker checks the settings against the table of options, and refuses keys that it does not have, before it
// calls a function with `options`. These hold only the plug-in's keys, without their prefix (`transforms.x.`), and are
// valid during the call. A function that finds a wrong setting returns wrong_setting().
#pragma once

#include "platform/connect/api/verifier.h"
#include "platform/service/options.h"

namespace millrace::connect {

/// invalid_config, in a form from which validation learns the key: "KEY: MESSAGE".
inline Error wrong_setting(std::string_view key, std::string_view message) {
  return Error(ErrorCode::invalid_config, fmt::format("{}: {}", key, message));
}

/// The last sentences of a failure that only new offsets can end.
inline std::string how_to_set_offsets(std::string_view connector) {
  return fmt::format(
      "A restart does not help. Run `millrace connect stop {0}` and `millrace connect offsets {0} --json > "
      "offsets.json`, edit that file, and run `millrace connect offsets {0} --alter offsets.json`; or delete "
      "all offsets with `millrace connect offsets {0} --reset --yes`. Then run `millrace connect resume "
      "{0}`.",
      connector);
}

/// The failure of a sink whose `target` claims to have the records before `next`, for RecordMatch::compacted.
inline Error unprovable_history(std::string_view connector, std::string_view target,
                                const client::TopicPartition& where, int64_t next, std::string_view remedy) {
  return Error(
      ErrorCode::offset_out_of_range,
      fmt::format("{0} has the records of {1} before offset {2}, but the sink has not committed that "
                  "offset, and compaction has removed the last of them. So the sink cannot check "
                  "whether the brokers were restored. If they were not, set the offset to {2}. If "
                  "they were, {3}. {4}",
                  target, to_string(where), next, remedy, how_to_set_offsets(connector)));
}

/// The file that `key` names, or "" if it is not set. Error: wrong_setting(), if the worker does not allow it.
inline Result<std::string> path_setting(const service::Options& options, std::string_view key,
                                        const Context& context) {
  if (options.text(key).empty()) return std::string();
  Result<std::string> path = context.allowed_path(options.text(key));
  if (!path.ok()) return wrong_setting(key, path.error().message);
  return path;
}

struct PluginInfo {
  /// The Java class that it replaces. Its last part is a short name, also without "Connector" or "Converter".
  std::string class_name;
  std::vector<std::string> other_names{};  ///< classes of forks and older versions, and further short names
  std::string summary{};                   ///< one sentence
  service::OptionTable options{};
  /// Keys of the replaced class that are accepted and have no effect, separated by commas; `*` may end one. Only
  /// for tuning: a key that would change the data must work or be refused.
  std::string_view ignored{};
  // The entry in the catalogue, for a connector that is built in.
  std::string_view guarantee{};  ///< a few words: "at least once"
  /// "tried against PRODUCT VERSION", "tried against an emulator" or "not tried against the real service"; details may
  /// follow. It names only what a test has run.
  std::string_view tried{};
  std::string_view example{};  ///< valid settings without connector.class, as lines of KEY=VALUE
  // Empty for a plug-in that is built in.
  std::string version{};
  std::string licence{};
  std::string author{};
};

template <class T, class C = Context>
using Make = std::function<Result<std::unique_ptr<T>>(const service::Options& options, C& context)>;

struct ConnectorPlugin {
  PluginInfo info;
  /// Exactly one of the two is set. They may connect. The context outlives the task.
  Make<SourceTask, SourceContext> make_source{};
  Make<SinkTask, SinkContext> make_sink{};
  /// Optional: what the table cannot check. It must not connect. Runs before each of the other functions.
  std::function<Status(const service::Options&, Context&)> check{};
  /// Optional: connects, within some seconds, and changes nothing. A transient error (is_transient()) is reported by
  /// validation but does not keep a connector from being created.
  std::function<Status(const service::Options&, Context&)> test_connection{};
  /// Optional: a limit below tasks.max. Every worker must get the same result.
  std::function<int32_t(const service::Options&)> tasks_max{};
  /// Optional: whether a source task could continue at an offset that a user has written.
  std::function<Status(const SourceOffset&)> check_offset{};
  /// Optional: whether a source that is restarted at an offset repeats nothing before it (KIP-618).
  std::function<bool(const service::Options&)> supports_exactly_once{};
  /// Optional: whether a source's task starts in spite of a kRefusalPartition, which it must then delete.
  std::function<bool(const service::Options&)> recovers_from_refusal{};
  /// Optional: whether a source's late record could replace a newer one of its key. Its tasks are then fenced by
  /// transactions, unless source.fencing is false.
  std::function<bool(const service::Options&)> needs_fencing{};
  /// Optional: whether a sink's late write could replace a newer one, and its target cannot reject it. The records
  /// after such a write are then delivered again.
  std::function<bool(const service::Options&)> overwrites_without_fence{};
  /// Optional: whether a sink keeps the latest row of each key. Its copy is complete only if it reads a topic from the
  /// very first record.
  std::function<bool(const service::Options&)> keeps_rows_by_key{};
  /// Optional, for `millrace connect verify`. They may connect.
  Make<SourceVerifier, SourceContext> make_source_verifier{};
  Make<SinkVerifier, SinkContext> make_sink_verifier{};
  /// Optional: names what no second connector of this plug-in may use, such as a replication slot; empty for nothing.
  /// Returns the key that chooses it, and that name.
  std::function<std::pair<std::string, std::string>(const service::Options&)> exclusive_use{};
};

/// Between the bytes in the log and a Datum. Errors: invalid_record (this record can never be converted), and
/// unavailable() (a registry does not answer).
class Converter {
 public:
  enum class Role : uint8_t { key, value, header };

  virtual ~Converter() = default;
  /// The result may refer to `data` and `arena`. `headers` may name the schema; they are empty for Role::header.
  virtual Result<Datum> read(std::string_view topic, record::OptionalBytes data,
                             const record::HeaderRange& headers, serde::Arena& arena) = 0;
  /// Appends to `out`, which may end with a part of the datum after an error. False for null, which has no bytes.
  virtual Result<bool> write(std::string_view topic, Datum datum, Bytes& out) = 0;
};

struct ConverterPlugin {
  PluginInfo info;
  /// Must not connect.
  std::function<Result<std::unique_ptr<Converter>>(const service::Options&, Converter::Role, Context&)> make;
};

/// A single message transform (KIP-66).
class Transform {
 public:
  virtual ~Transform() = default;
  /// Replaces parts of `record` by values in `arena` or in the transform. False drops the record. Error:
  /// invalid_record, or wrong_setting() if the settings do not fit the records.
  virtual Result<bool> apply(Record& record, serde::Arena& arena) = 0;
  /// Whether it removes or masks data, so that a record must not be published before it has passed this transform.
  virtual bool hides() const { return false; }
  /// Whether the record has something that it is meant to hide, at any depth.
  virtual bool would_hide(const Record&) const { return hides(); }
};

struct TransformPlugin {
  PluginInfo info;  ///< `Cast$Key` and `Cast$Value` are two plug-ins
  Make<Transform> make;
};

/// The condition of a transform (KIP-585).
class Predicate {
 public:
  /// What alone decides the result.
  enum class Subject : uint8_t { topic, tombstone, other };

  virtual ~Predicate() = default;
  virtual bool test(const Record& record) = 0;
  virtual Subject subject() const { return Subject::other; }
};

struct PredicatePlugin {
  PluginInfo info;
  Make<Predicate> make;
};

/// All plug-ins of a worker. Immutable once it runs.
struct Plugins {
  std::vector<ConnectorPlugin> connectors;
  std::vector<ConverterPlugin> converters;
  std::vector<TransformPlugin> transforms;
  std::vector<PredicatePlugin> predicates;
  /// The options of those from libraries. They stay in place when this object is moved, but not in a copy.
  std::vector<std::vector<service::Option>> library_tables;
};

}  // namespace millrace::connect
