// Groups events into transactions. A transaction must be read to its end before a row of it is emitted: the log also
// has rows that were rolled back, wholly or to a savepoint, and those of XA transactions that are only prepared.
#pragma once

#include <unordered_map>

#include "platform/connectors/cdc/mysql/binlog/event.h"

namespace millrace::connectors::cdc::mysql {

/// A transaction, or a statement outside any.
struct Transaction {
  enum class Outcome : uint8_t { commit, rollback, xa_prepare, xa_commit, xa_rollback };

  /// Statements, and the maps and rows of captured tables, with their queries.
  struct Kept {
    Event event;  ///< without its body
    /// The events before it, from BEGIN on, as in Debezium's offsets.
    uint64_t index;
    size_t body_start, body_size;
  };

  Event event(const Kept& one) const {
    Event whole = one.event;
    whole.body = ByteView(bodies).subspan(one.body_start, one.body_size);
    return whole;
  }
  bool is_undone(uint64_t index) const;
  size_t memory_bytes() const { return bodies.size() + kept.size() * sizeof(Kept); }
  void drop_events();

  Position start{};
  uint64_t begin_offset = 0;  ///< of BEGIN, which follows MySQL's GTID event
  uint64_t end_offset = 0;
  GtidEvent head{};
  bool has_begin = false;
  uint32_t server_id = 0;
  std::optional<uint32_t> thread{};
  int64_t end_unix_micros = 0;
  Outcome outcome = Outcome::commit;
  std::string xid{};  ///< of XA, as the server prints it
  /// A time that replicas log unchanged: MySQL's original commit, or else the second of the first change.
  int64_t origin_unix_micros = 0;
  uint32_t checksum = 0;  ///< CRC-32C of all its statements and rows, captured or not

  std::vector<Kept> kept{};
  Bytes bodies{};
  bool is_too_large = false;  ///< so nothing is kept, and it must be read again
  /// The first and the last index of the events that ROLLBACK TO has undone. Sorted.
  std::vector<std::pair<uint64_t, uint64_t>> undone{};
};

class TransactionParser {
 public:
  struct Settings {
    bool is_mariadb = false;
    bool keeps_queries = false;  ///< those that caused rows
    size_t kept_bytes_max = 0;
    std::function<bool(std::string_view database, std::string_view table)>
        captures{};  ///< its results are cached
    /// The weights of a name in the server's own collation, in hexadecimal. May be empty if no row is needed.
    std::function<Result<std::string>(std::string_view name)> name_weights{};
  };

  explicit TransactionParser(Settings settings) : settings_(std::move(settings)) {}

  /// True if the event ends transaction(). Error: invalid_record, also for an event that is not known.
  Result<bool> add(const Event& event, const std::string& file);
  bool is_inside() const { return is_inside_; }
  /// The caller may take or drop the events that it has so far.
  Transaction& transaction() { return current_; }
  /// Is called when Settings::captures may give other results than before.
  void forget_tables() { captured_.clear(); }

 private:
  void open(const Event& event, const std::string& file);
  bool close(const Event& event, Transaction::Outcome outcome);
  void keep(const Event& event);
  void note_content(const Event& event, ByteView content);
  Result<bool> add_query(const Event& event);
  /// The same for the names that the server takes as equal: it ignores case and accents.
  Result<std::string> savepoint_key(std::string_view quoted);
  Status add_savepoint(std::string_view name, bool is_rollback);
  Status add_map(const Event& event);
  Status add_rows(const Event& event);

  Settings settings_;
  Transaction current_;
  bool is_inside_ = false;
  uint64_t index_ = 0;
  std::vector<std::pair<uint64_t, bool>>
      maps_;                                    // of the statement: the id, and whether the table is captured
  std::map<std::string, uint64_t> savepoints_;  // by savepoint_key()
  std::map<std::string, std::string> weights_;  // by name
  std::unordered_map<std::string, bool> captured_;  // by MapEvent::names
  std::string names_;
  Bytes query_buffer_;
};

}  // namespace millrace::connectors::cdc::mysql
