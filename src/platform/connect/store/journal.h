// A sequence of keys with values, in which the last value of a key counts. The worker's stores are folds of journals:
// of compacted topics in a group, and of memory and one file in a standalone worker.
#pragma once

#include "platform/blocking/session.h"
#include "platform/connect/config/worker_config.h"

namespace millrace::connect {

/// Thread-safe.
class Journal {
 public:
  struct Entry {
    std::string key;
    std::optional<std::string> value;  ///< none deletes the key
  };
  /// One call at a time, on any thread, possibly before the journal's factory has returned.
  struct Fold {
    /// `offset` grows with each entry of a key. False: the entry cannot be read, which is logged.
    std::function<bool(std::string_view key, std::optional<std::string_view> value, int64_t offset)> apply;
    /// All entries up to a recent end have been applied.
    std::function<void()> publish;
    /// Discard the state; the entries come again.
    std::function<void()> reset;
  };

  virtual ~Journal() = default;
  /// Returns when the entries are stored and applied. After an error any of them may still be.
  virtual Status append(std::span<const Entry> entries) = 0;
  /// Returns when all that any worker had appended before the call is applied.
  virtual Status sync() = 0;
  /// Creates what holds the entries, for a writer that does not use append().
  virtual Status prepare() { return {}; }
  /// Why Fold::publish has not been called yet.
  virtual std::string loading_reason() const { return ""; }
  /// Why the stored entries are gone; empty if they are not.
  virtual std::string loss() const { return ""; }
  /// Ends the calls that wait.
  virtual void stop() {}
};

using OpenJournal = std::function<std::unique_ptr<Journal>(Journal::Fold)>;

/// `ordered`: the topic must have one partition. append() refuses a topic that could lose entries.
OpenJournal topic_journal(blocking::Session& session, InternalTopic topic, bool ordered, Trace trace);
OpenJournal memory_journal();
/// The file has the format of Kafka's standalone worker, and is replaced by each append(). Errors: io_error, corrupt.
Result<OpenJournal> file_journal(std::string path);

}  // namespace millrace::connect
