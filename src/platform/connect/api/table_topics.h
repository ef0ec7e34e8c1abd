// The topics of a source that each hold the rows of a table. The worker keeps every row in them, and deletes keys for
// a source that knows that rows are gone but not which ones, as after TRUNCATE.
//
// A tombstone for each key is the only form of deletion that compaction, several partitions, transforms and all
// consumers agree on. The keys come from the topic itself, so they have passed the transforms and the converter.
#pragma once

#include <functional>
#include <map>

#include "platform/connect/api/connector.h"

namespace millrace::connect {

struct TableTopic {
  std::string topic;  ///< before any transform
  /// As in the field `source` of the table's change events. `schema` is empty if the product has none.
  std::string server, database, schema, table;
  size_t key_fields = 0;
  bool is_key_unique = false;
};

/// Errors: those of the brokers.
class TableTopics {
 public:
  struct Facts {
    bool is_table = false;          ///< false if the transforms make messages of the rows, as for an outbox
    bool takes_tombstones = false;  ///< the records have a key, and no transform drops tombstones
    bool gets_every_row = false;    ///< no transform filters the records
    bool lacks_rows = false;        ///< retention had deleted records before this call turned it off
    /// No tombstone can ever name a row: the records have no key, or their content chooses their topic.
    bool hides_keys = false;
    bool takes_truncation = false;  ///< the transforms pass the event of a truncation on to the rows' topic
  };
  struct Removal {
    const TableTopic& table;
    /// A result of ends(): the keys that have got a record since then stay. Without it, the table was truncated.
    std::optional<std::string> kept_from{};
    /// Precedes the tombstones, if no consumer can take it for more than it means.
    std::optional<Record> truncation{};
    std::span<const Header> headers{};     ///< of the source's other records
    std::function<Status()> keep_alive{};  ///< is called about once a second, or more often
  };

  struct Contents {
    bool has_own = false;     ///< the topic may have records of the table
    bool has_others = false;  ///< it may have, or get, those of another table or connector
  };

  virtual ~TableTopics() = default;

  /// Call it before the table's first record, and when its key changes. Cheap if nothing has changed.
  virtual Result<Facts> declare(const TableTopic& table) = 0;

  /// By TableTopic::topic, for the declared tables whose topics exist: a text that a recreated topic does not have.
  virtual Result<std::map<std::string, std::string>> identities() = 0;

  /// Whether the transforms send another declared table to the same topic.
  virtual bool is_shared(const TableTopic& table) = 0;

  // The rest comes after all earlier batches, and before any record of the current one.

  /// Where the topic ends now, as a text for an offset. Empty if it has no records.
  virtual Result<std::string> ends(const TableTopic& table) = 0;
  /// Reads the topic if a transform has chosen it. Nothing if the content of each row chooses its topic.
  virtual Result<std::optional<Contents>> contents(const Removal& removal) = 0;
  /// Reads the whole topic, and returns the number of tombstones that it has written. Nothing if several tables share
  /// the topic and a record does not show its table.
  virtual Result<std::optional<int64_t>> remove_keys(const Removal& removal) = 0;
};

}  // namespace millrace::connect
