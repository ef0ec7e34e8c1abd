// The snapshots that run after the stream has begun: those that signals ask for, and those of new tables.
// A snapshot of a whole table ends with a tombstone for each key of the topic that it has not found.
#pragma once

#include <set>

#include "platform/connectors/cdc/chunk.h"
#include "platform/connectors/cdc/survey.h"

namespace millrace::connectors::cdc {

/// The tables that need no snapshot, and those with a gap in the log. They are the offset of a partition of their own,
/// which may be stored before or after the position: either way, a table is at worst read twice.
struct KnownTables {
  static KnownTables load(const connect::SourceContext& context, const std::string& prefix);
  connect::SourceOffset to_offset() const;
  /// Edits the stored lists, and stores them at once. The task's own lists may have tables whose last rows are not
  /// acknowledged yet.
  static Status amend_stored(connect::SourceContext& context, const std::string& prefix,
                             const std::function<void(KnownTables&)>& edit);

  std::string partition;
  std::optional<std::set<std::string>> complete{};  ///< nothing after Debezium, which keeps no such list
  std::set<std::string> missed{};
  /// The tables whose topics may have rows that no longer exist. See Events::lost_rows().
  std::set<std::string> stale{};
  /// Tables without a key whose rows the user was told to delete from the copies. Until their snapshot begins, their
  /// changes give no records.
  std::set<std::string> cleared{};
  /// TableRead::topic_ends for the first snapshot, of the topics that were not empty.
  std::map<std::string, std::string> topic_ends{};
  /// For Survey::find_replaced_topics().
  std::map<std::string, std::string> topic_ids{};
  /// Survey::treatments() for the records in the topics.
  std::map<std::string, std::string> treatments{};
  /// How often a table was missed. A key that was stored with a lower count may lie after a gap.
  int64_t gaps = 0;
  bool has_changed = false;
};

class Backfill {
 public:
  /// All references must outlive it, except `options`.
  Backfill(const service::Options& options, connect::SourceContext& context, ChangeLog& log,
           Recorder& recorder, Survey& survey, const SnapshotScope& scope, KnownTables& known);

  /// Reads and writes its members of the connector's offset. Also takes over the tables that Debezium had not finished.
  void load(const serde::Json& offset);
  void save(serde::Json& offset) const;
  /// For snapshot.mode=always: every table gets a blocking snapshot when the stream has caught up.
  void read_all_again() { reads_all_again_ = true; }
  /// A snapshot of the table that has begun starts again.
  void rewind(const TableName& table);
  /// The snapshots of the table that are already queued will not end the warning of Events::lost_rows().
  void note_lost_rows(const TableName& table);

  // For the snapshot of a whole table without a key, also the first one.

  /// Never `undecided`. Needs an empty batch. `is_first`: the connector has no earlier position.
  Result<CopiedRows> decide_copied_rows(const TableName& table, bool is_first);
  /// Always fails, and tells the user to delete the rows from the copies. The next task then takes the snapshots.
  Status stop_before_repeats(std::span<const std::string> tables);
  /// If this snapshot is interrupted, the user has to delete its rows again.
  Status forget_cleared(const TableName& table);
  /// See Recorder::Listener::is_in_snapshot.
  bool is_in_snapshot(const Table& table) const;

  /// See Recorder::Listener::on_change. Takes note of the rows of the signal table.
  void follow(const Table& table, const Change* change, bool is_recorded);
  /// Call it once for each batch, while that is empty.
  Status begin_batch();
  /// Call it once for each batch, after ChangeLog::read() or, while blocks(), instead of it.
  Status step();
  bool blocks() const { return blocking_.has_value(); }
  bool is_busy() const { return !queue_.empty() && !is_paused_; }
  /// For the status: what the lists name, and the latest listing did not have. Empty if nothing.
  const std::string& missing_tables() const { return missing_tables_; }
  /// Empty if no table waits.
  std::string activity() const;
  std::optional<int64_t> rows_left() const;
  Result<database::Connection*> reader();

 private:
  struct Signal {
    std::string type;
    std::string data;  ///< JSON
  };

  /// The time between the beginning of a snapshot without a key and the moment when the stream has passed that. The table
  /// stays first in the queue, so that a restart reads it again.
  struct Overlap {
    std::string table;
    bool is_exact = false;  ///< ChangeLog::reader_sees_change() tells which changes the snapshot shows
    int64_t began_ms = 0;
    bool has_mark = false;
    bool has_changed = false;
  };

  /// ChangeLog::tables() may lack a table until the stream has reached the mark that this sets.
  Status mark_end();
  Status poll_signal_topic();
  Status receive_signals();
  /// Errors: invalid_argument, for a signal that is not understood; and those of the database.
  Status obey(const Signal& signal);
  Status obey_for_tables(bool starts, const serde::Json& data);
  Status look_for_new_tables();
  /// A mistake in the SQL of a signal must not stop the stream for ever.
  Status unless_filter_is_wrong(Status read);
  Status read_chunk();
  Status continue_blocking();
  /// False until the stream has passed the moment at which the snapshot of `overlap_` began.
  Result<bool> pass_overlap();
  /// The first table of the queue has been read.
  void end_reading();
  void finish_table();
  bool is_queued(const TableName& table) const;

  connect::SourceContext& context_;
  ChangeLog& log_;
  Recorder& recorder_;
  Survey& survey_;
  const SnapshotScope& scope_;
  KnownTables& known_;
  const int64_t chunk_rows_;
  const bool reads_new_tables_;
  bool obeys_table_ = false;
  std::string signal_topic_;  // empty if that channel is off
  int64_t signal_offset_ = 0;
  int64_t signals_ms_ = 0;
  std::vector<Signal> polled_;  // they wait for the mark if one of them starts a snapshot
  int64_t polled_offset_ = 0;

  std::vector<Signal> signals_;
  std::deque<TableRead> queue_;
  bool is_paused_ = false;
  bool reads_all_again_ = false;
  bool has_marked_ = false;
  bool wants_topic_ends_ = false;    // for the first table of the queue
  std::set<std::string> inherited_;  // from Debezium's offset
  /// Were not known when the log's end was last marked. The log may yet say that it has created them.
  std::vector<TableName> candidates_;
  int64_t listed_ms_ = 0;
  std::string missing_tables_;

  std::unique_ptr<database::Connection> reader_;
  std::unique_ptr<Chunk> chunk_;
  std::unique_ptr<Chunk> emitted_;  // owns values of the latest batch
  std::optional<Snapshot> blocking_;
  std::optional<Overlap> overlap_;
  int64_t estimated_rows_ = 0;  // of the first table of the queue
};

}  // namespace millrace::connectors::cdc
