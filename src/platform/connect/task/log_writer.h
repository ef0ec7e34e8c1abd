// Writes the records of one task to the log. The task's thread fills whole batches, and the session's loop only sends
// them. Records go out in rounds, and a round is done when it and all earlier ones are acknowledged.
#pragma once

#include <deque>

#include "client/admin/topics/topics.h"
#include "client/producer.h"
#include "platform/connect/task/task_context.h"

namespace millrace::connect {

/// Asks a broker once. Client::with_topic() waits most of a second for a topic that does not exist.
Result<bool> is_topic_missing(client::Session& session, const std::string& name);

/// For one thread. After an error other than invalid_record, only the destructor and abort() are useful.
class LogWriter {
 public:
  /// The settings with which a missing topic is created; nothing if it must not be.
  using NewTopicOf = std::function<std::optional<client::NewTopic>(const std::string& name)>;

  /// With a `transactional_id`, call begin_transactions() first.
  LogWriter(TaskContext& context, blocking::Session& session, NewTopicOf new_topic,
            std::string transactional_id = "");
  /// Drops what is not acknowledged.
  ~LogWriter();

  /// Copies the record. Errors: invalid_record (it is too large, or has no valid topic or partition), unavailable()
  /// (its topic does not exist), and those of the topic's creation.
  Status add(const client::RecordView& record);
  /// Drops what was added since the last send().
  void discard_unsent();
  /// Sends what was added, as the next round; the first has the number 1. Waits while much is in flight.
  Result<uint64_t> send();
  /// Takes note of the acknowledgements, without waiting. Errors: the first failure of a batch.
  Status check();
  /// The last round that was done at the last check().
  uint64_t last_done() const { return done_; }
  /// send(), and waits until that round is done.
  Status flush();

  /// Errors, of all three: client/transactions.h.
  Status begin_transactions();
  Status commit();
  Status abort();

 private:
  struct Topic {
    int32_t partitions = 0;
    size_t record_bytes_max = 0;
    int64_t described_ms = 0;
    int32_t sticky = 0;  // the partition for records without a key
    std::map<int32_t, record::BatchBuilder> open;
  };
  struct Round {
    std::atomic<size_t> missing{0};  // batches
    Status outcome;                  // written on the loop before `missing` falls
  };
  using Batches = std::vector<std::pair<client::TopicPartition, record::BatchBuilder>>;

  Result<Topic*> topic_named(std::string_view name);
  Status describe(const std::string& name, Topic& topic);
  void close_batch(std::string_view name, Topic& topic, int32_t partition);

  TaskContext& context_;
  blocking::Session& session_;
  const NewTopicOf new_topic_;
  record::Codec codec_ = record::Codec::none;
  std::map<std::string, Topic, std::less<>> topics_;
  Batches full_;
  int64_t round_ms_ = 0;  // the wall clock at the first record of this round; 0 before it
  std::deque<std::shared_ptr<Round>> rounds_;
  uint64_t done_ = 0;
  // Used on the loop only.
  std::unique_ptr<client::Client> client_;
  std::unique_ptr<client::Producer> producer_;
};

}  // namespace millrace::connect
