// Hands the rows and statements of committed transactions to Events, in as many batches as they need.
#pragma once

#include "platform/connectors/cdc/mysql/binlog/row_decoder.h"
#include "platform/connectors/cdc/mysql/dump.h"

namespace millrace::connectors::cdc::mysql {

/// The fields of `source` that follow the common ones.
std::vector<serde::Field> binlog_source_fields(const TypeModes& types);
/// For a snapshot that began at `position`. `database` and `table` are in the arena.
Source source_of_snapshot(const Position& position, std::string_view database, std::string_view table,
                          int64_t unix_ms, Arena& arena);

/// The part of a transaction that has been emitted: the members `event` and `row` of Debezium's offset.
struct Progress {
  uint64_t events = 0;
  uint64_t rows = 0;     ///< of the next event
  uint64_t queries = 0;  ///< those of `events` that MariaDB sends only with include.query

  bool operator<(const Progress& other) const {
    return std::pair(events, rows) < std::pair(other.events, other.rows);
  }
};

class Emitter {
 public:
  /// What the log may lack without failing the task.
  struct Tolerance {
    bool incomplete_changes = false;
    bool cascades = false;
  };

  /// All references must outlive it.
  Emitter(Server& server, Catalog& catalog, Events& events, TransactionParser::Settings settings,
          Tolerance tolerance)
      : server_(server),
        catalog_(catalog),
        events_(events),
        settings_(std::move(settings)),
        tolerance_(tolerance) {}

  /// `transaction` must live until emit() has returned true. What precedes `done` gives no records.
  /// `is_fresh` is for Catalog::find().
  void start(const Transaction& transaction, Progress done, bool wants_rows, bool is_fresh);
  /// Is called once for each batch, before emit(): the arena is a new one.
  void begin_batch();
  /// False if the batch is full before the transaction's end.
  Result<bool> emit();
  Progress progress() const { return std::max(progress_, done_); }
  /// For a change that the log does not have in full: an error that says how to go on, or else a warning.
  Status lose(std::string_view why, std::string_view remedy) const;
  /// Is called between two transactions if the catalog's version has changed.
  void retire_decoders();

 private:
  /// Null at the end of the transaction.
  Result<const Transaction::Kept*> next_kept();
  Status read_again();
  Status emit_statement(const Event& event);
  Status use_map(const Event& event);
  Status open_rows(const Event& event);
  /// Until the event's end, or until the batch is full.
  Status emit_rows();
  /// The running change may have made foreign keys change rows of the `children`.
  Status note_cascade(std::string_view change, const std::vector<QualifiedName>& children);
  /// For the running event. Both arguments are in the arena.
  Source source(std::string_view database, std::string_view table);

  Server& server_;
  Catalog& catalog_;
  Events& events_;
  const TransactionParser::Settings settings_;
  const Tolerance tolerance_;

  struct Known {
    uint64_t table_id;
    std::shared_ptr<RowDecoder> decoder;
  };
  std::unordered_map<std::string, Known> decoders_;                     // by MapEvent::content
  std::vector<std::shared_ptr<RowDecoder>> retired_;                    // the batch refers to them
  std::vector<std::pair<uint64_t, std::shared_ptr<RowDecoder>>> maps_;  // of the statement
  std::string map_key_;

  const Transaction* transaction_ = nullptr;
  const Transaction* part_ = nullptr;  // the same, or the latest events of `parser_`
  size_t next_ = 0;                    // in the kept events of `part_`
  std::unique_ptr<Dump> dump_;         // for a transaction that was too large to be kept
  std::optional<TransactionParser> parser_;
  bool has_read_all_ = false;
  bool wants_rows_ = true;
  bool is_fresh_ = false;
  std::vector<QualifiedName> cascaded_;  // the tables that this batch has reported
  Progress progress_, done_;
  std::string id_;
  std::string query_;
  Value gtid_value_, file_value_, query_value_;  // null until they are in the arena

  Event event_;
  RowsEvent rows_;  // its `rows` are those that are left
  RowDecoder* decoder_ = nullptr;
  Bytes inflated_;
  std::array<Value, 8> own_;
};

}  // namespace millrace::connectors::cdc::mysql
