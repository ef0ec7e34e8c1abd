// The topic `_schemas` in a cluster: follows it into snapshots of the Store, creates it, and appends to it.
#pragma once

#include "platform/registry/writer.h"
#include "platform/service/state_topic.h"

namespace millrace::registry {

struct TopicOptions {
  std::string name{};
  int64_t replication_factor = 0;
  std::map<std::string, std::string> configs{};
  std::string peer_group{};  ///< in which Confluent's registry or Karapace elects its writer
};

/// Thread-safe.
class SchemasTopic final : public SchemaLog {
 public:
  SchemasTopic(blocking::Session& session, TopicOptions options, Trace trace);

  StorePtr snapshot() const override;
  Status append(const ProducerStamp& stamp, const std::vector<RawRecord>& records) override;
  /// A snapshot with every change that any instance acknowledged before this call. Errors as
  /// StateTopic::sync().
  Result<StorePtr> current();
  /// The state before the topic was last read again (history.h), or null.
  StorePtr earlier() const;
  /// Before each change. Creates the topic if necessary. Errors: invalid_config (the topic could lose schemas,
  /// or another kind of registry still writes to it), and as record_loss().
  Status prepare_for_writes();
  /// Succeeds if the topic has lost nothing that `store` does not report. Otherwise it appends the loss. Errors:
  /// offset_out_of_range (try again with a later snapshot), and those of the requests.
  Status record_loss(const Store& store);
  /// For Writer::acquire(). The broker still fences with the term of a deleted claim. Errors of the request.
  Result<int64_t> lost_term();
  /// Ends waiting calls.
  void stop() { topic_.stop(); }
  std::string loading_reason() const { return topic_.loading_reason(); }

 private:
  void apply(const client::FetchedBatch& batch);
  void publish(StorePtr store);
  void start_over();
  void check_history();
  /// Returns the batch's offset, or -1 if the broker had it already.
  Result<int64_t> produce(const ProducerStamp& stamp, const std::vector<RawRecord>& records);
  Status check_no_peer_runs();

  blocking::Session& session_;
  const TopicOptions options_;
  const Trace trace_;
  std::atomic<int64_t> next_offset_{0};
  mutable std::mutex mutex_;  // for the next two
  StorePtr published_;
  StorePtr earlier_;

  // Only on the follower's thread.
  Store store_;
  std::optional<int64_t> first_offset_;  // of the records in store_
  RecordDecoder decoder_;

  service::StateTopic topic_;
};

}  // namespace millrace::registry
