// The converters and transforms of one task, and what happens to a record that one of them refuses (KIP-298).
#pragma once

#include "client/producer.h"
#include "platform/connect/task/task_context.h"

namespace millrace::connect {

/// Where a record has failed. The names are those of the header __connect.errors.stage.
struct Stage {
  std::string_view name;
  const PluginInfo* plugin = nullptr;  ///< null for the default header converter and the producer
  bool precedes_hiding = false;        ///< the record still has data that a transform was to hide
};

class Pipeline {
 public:
  /// Makes each part. `on_error` gets the prefix of the keys of one that fails; the pipeline is then unusable.
  Pipeline(TaskContext& context,
           const std::function<void(const std::string& prefix, const Error&)>& on_error);
  Pipeline(const Pipeline&) = delete;  // the context refers to it

  /// For a sink: converts and transforms. The result refers to `arena` and `fetched`. False: a transform drops it.
  Result<bool> read(const client::TopicPartition& where, const client::FetchedRecord& fetched,
                    serde::Arena& arena, Record& out);
  /// The first half of read().
  Status convert(const client::TopicPartition& where, const client::FetchedRecord& fetched,
                 serde::Arena& arena, Record& out);
  /// For a source: transforms and converts. The result is valid until the next call. False: as above.
  Result<bool> write(Record& record, serde::Arena& arena, client::RecordView& out);
  /// As write(), for a tombstone in the place of the record.
  Result<bool> write_key(Record& record, serde::Arena& arena, client::RecordView& out);
  /// Of the last error of these four.
  Stage stage() const { return stage_; }

  struct Route {
    std::string topic;
    bool keeps_tombstones = true;
  };
  /// What the transforms do with a tombstone for `topic`. Those that route by content leave the topic as it is.
  /// Call it for all topics of the connector before the first record; see check_spared().
  Route route(std::string_view topic);

  /// Succeeds if the task may go on without a record, and then logs it; the caller adds it to the DeadLetters.
  /// Otherwise returns the error that ends the run. `which` names the record; `key` and `value` are logged on request.
  /// `always`: whatever errors.tolerance says.
  Status tolerate(Stage stage, const Error& why, std::string_view which, record::OptionalBytes key = {},
                  record::OptionalBytes value = {}, bool always = false);

 private:
  struct Step {
    std::unique_ptr<Transform> transform;
    std::unique_ptr<Predicate> predicate;
    const TransformStep* config = nullptr;
    bool has_selected = false;  // the predicate is true for some topic of the connector
  };

  Result<bool> transform(Record& record, serde::Arena& arena);
  /// The second half of write().
  Status encode(const Record& record, serde::Arena& arena, client::RecordView& out);
  /// For a record that the step's predicate has passed over. Error: invalid_config, if the step hides data and its
  /// predicate can select nothing that has such data.
  static Status check_spared(const Step& step, const Record& record);
  Error failed(Converter::Role role, Error why);
  Error unreadable(Converter::Role role, const record::OptionalBytes& data, Error why);

  TaskContext& context_;
  const bool tolerant_;
  const bool logs_all_;
  const bool logs_content_;
  std::unique_ptr<Converter> key_;
  std::unique_ptr<Converter> value_;
  std::unique_ptr<Converter> header_;
  std::vector<Step> steps_;
  Stage stage_;
  Bytes key_bytes_;
  Bytes value_bytes_;
  Bytes header_bytes_;
  std::vector<record::Header> headers_;
  TraceLimit logged_{10, 60'000};
};

/// Adds to `config.problems` what its plug-ins find. With `connect` the connector also tests its connection; an
/// error of that which may pass is returned and is no problem.
Status try_plugins(const WorkerParts& worker, ConnectorConfig& config, bool connect);

}  // namespace millrace::connect
