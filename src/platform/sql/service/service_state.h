// What all servers of a service agree on: a fold of the records of the command topic. No I/O.
//
// A record is a JSON object. Its `sequence` is the number of commands that its author had applied. Of several
// records with one sequence only the first counts, so a command always meets the catalog that it was checked
// against, and the servers need no leader.
#pragma once

#include "base/uuid.h"
#include "platform/sql/catalog/command.h"

namespace millrace::sql {

/// As streams::ApplicationOptions::start_offsets.
using TopicOffsets = std::map<std::string, std::vector<int64_t>>;

// Command::facts of a query that continues one of ksqlDB.
inline constexpr char kApplicationSuffixFact[] = "application.suffix";
inline constexpr char kPausedFact[] = "paused";

struct StoredCommand {
  int64_t sequence = 0;
  std::string nonce{};  ///< random; tells the author that its record was the first
  std::string id{};     ///< "stream/`NAME`/create"
  std::string user{};
  Command command{};
  TopicOffsets starts{};  ///< what auto.offset.reset=latest means for a new query, on every server
  bool clears = false;    ///< empties the catalog instead
  /// The topics that the author deletes next. Every server deletes them, too, because the author may stop first.
  std::vector<Uuid> deletes{};
  /// Takes back `deletes` that the brokers have refused. Such a record has no sequence, and is no command.
  std::vector<Uuid> keeps{};

  std::string encode() const;
};

struct CommandOutcome {
  int64_t sequence = 0;
  std::string nonce{};
  std::string id{};
  std::string message{};
  std::string query_id{};
  std::string user{};
};

struct ServiceState {
  static constexpr size_t kOutcomesMax = 1'000;
  static constexpr size_t kEndedMax = 256;

  Catalog catalog{};
  int64_t sequence = 0;  ///< of the next command
  bool unused = true;    ///< there is no command, or none since the catalog was emptied
  /// Signs requests between servers. It is the nonce of the first command.
  std::string secret{};
  std::map<std::string, std::shared_ptr<const TopicOffsets>> starts{};  ///< by query
  // The users who created them, by name.
  std::map<std::string, std::string> source_owners{};
  std::map<std::string, std::string> type_owners{};
  std::map<std::string, std::string> query_owners{};              ///< by id
  std::vector<std::shared_ptr<const CommandOutcome>> outcomes{};  ///< of the latest commands
  std::vector<PersistentQueryPtr> ended{};  ///< the latest terminated queries, whose topics may still exist
  std::vector<Uuid> deleted_topics{};       ///< the latest of StoredCommand::deletes
  /// If set, a record could not be applied, and no later one is. Says what to do.
  std::string damage{};

  /// `user` becomes the owner of the new sources, types and queries.
  void set_catalog(Catalog next, const std::string& user);
  /// False if the record is not a command and was skipped.
  bool fold(std::string_view record, const FunctionRegistry& functions);
};

using StatePtr = std::shared_ptr<const ServiceState>;

}  // namespace millrace::sql
