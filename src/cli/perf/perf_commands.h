// `millrace perf`: puts load on a broker and measures it. The generator speaks the raw protocol over its own
// sockets, with batches that were encoded beforehand, so that it uses less CPU than the broker.
#pragma once

#include <string>
#include <vector>

#include "cli/context.h"
#include "cli/perf/frames.h"
#include "cli/perf/load_run.h"

namespace millrace::cli::perf {

/// The kind of load; options of other kinds are ignored.
enum class LoadKind : uint8_t { produce, consume, both, commits, transactions, share };

/// What the produce requests contain.
struct ProduceLoad {
  std::string acks = "all";
  RecordShape shape;
  std::string compression = "none";
  size_t batch_bytes = 0;  // fill each batch up to this size; 0: use shape.records
  size_t partitions_per_request = 1;
  bool idempotent = false;
};

/// What the transactions contain; ProduceLoad describes their batches.
struct TransactionLoad {
  std::string id = "perf";         // prefix of the transactional ids
  size_t partitions = 1;           // per transaction, with one batch each
  uint64_t abort_every = 0;        // 0: commit all transactions
  int64_t retry_backoff_ms = 100;  // the Java client's retry.backoff.ms
};

/// How many consumers there are, and how they fetch.
struct FetchLoad {
  size_t consumers = 1;  // each reads everything, except in a share group
  size_t fetchers = 1;   // connections from each consumer to each broker
  FetchLimits limits;
  bool from_beginning = false;
  bool until_end = false;
  bool verify = false;
  bool read_committed = false;
  bool no_session = false;
  int64_t commit_interval_ms = 0;  // 0: the consumers are in no group
};

struct PerfLoad {
  explicit PerfLoad(LoadKind k) : kind(k) {}

  bool produces() const {
    return kind == LoadKind::produce || kind == LoadKind::both || kind == LoadKind::transactions;
  }
  bool fetches() const { return kind == LoadKind::both || only_fetches(); }
  bool only_fetches() const { return kind == LoadKind::consume || kind == LoadKind::share; }

  LoadKind kind;
  std::string topic = "perf";
  int32_t create_partitions = 0;  // create the topic with this many partitions; 0: it already exists
  int16_t replication_factor = 1;
  std::vector<std::string> configs;

  size_t connections = 8;  // connections that produce or commit, or transactional producers
  size_t in_flight = 5;    // requests in flight per connection
  ProduceLoad produce;
  TransactionLoad transaction;
  FetchLoad fetch;
  std::string group = "perf";  // prefix of the groups that commit, or the share group

  std::string congestion;
  bool buckets = false;   // put histograms into the JSON
  std::string json_file;  // also write the result to this file
  LoadOptions run;
};

struct PerfConnections {
  size_t count = 1000;
  double hold_s = 10;
  std::vector<int32_t> broker_pids;
};

struct PerfGroup {
  std::string topic = "perf";
  std::string group = "perf-group";
  size_t members = 10;
  int64_t heartbeat_ms = 100;  // how soon members learn that the group changes
  std::string json_file;
};

Result<ExitCode> execute(const PerfLoad& options, const CommandContext& context);
Status execute(const PerfConnections& options, const CommandContext& context);
Status execute(const PerfGroup& options, const CommandContext& context);

}  // namespace millrace::cli::perf
