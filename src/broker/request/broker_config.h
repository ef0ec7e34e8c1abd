// What a broker is built from: its environment (loops, disk, network, clock) and its configuration. Neither
// changes while the broker exists, so any thread may read them.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/monitoring/metrics.h"
#include "base/monitoring/trace.h"
#include "base/monitoring/trace_levels.h"
#include "broker/request/write_path_options.h"
#include "io/clock.h"
#include "io/disk.h"
#include "io/host.h"
#include "io/loop.h"
#include "io/network.h"
#include "io/object_store.h"
#include "io/random.h"
#include "ledger/quorum_messages.h"
#include "meta/image.h"
#include "security/acls/authorizer.h"
#include "tier/sizes.h"

namespace millrace::security {
class ClientLogin;
}
namespace millrace::tier {
struct RemoteStorage;
}

namespace millrace::broker {

class ClusterClock;
class SchemaTable;

/// How a mirror reaches its source.
struct SourceAccess {
  std::shared_ptr<io::Network> network;
  std::shared_ptr<const security::ClientLogin> login{};  // null: no SASL
};

struct BrokerEnvironment {
  std::vector<io::Loop*> loops;  // data loops; requests run to completion here
  io::Loop* control_loop = nullptr;
  io::Disk* disk = nullptr;
  io::Network* network = nullptr;
  io::ObjectStore* object_store = nullptr;               // null: no tiered storage
  const tier::RemoteStorage* remote = nullptr;           // the Broker sets it if there is an `object_store`
  std::shared_ptr<const security::ClientLogin> login{};  // for connections to other nodes; null: no SASL
  const io::Clock* clock = nullptr;
  ClusterClock* cluster_clock = nullptr;  // the Broker sets it, and replaces `clock` with it
  io::Random* random = nullptr;
  const io::Host* host = nullptr;
  MetricsRegistry* metrics = nullptr;
  SchemaTable* schemas = nullptr;  // null: schemas are not validated
  Trace trace;
  TraceLevels* trace_levels = nullptr;  // the adjustable log levels of `trace`; null: they cannot change
  /// Returns the latest lines of the program log, on any thread. May be empty.
  std::function<std::string()> recent_log;
  /// Returns the text of kProblemsReport, on the control loop. May be empty.
  std::function<std::string()> problems;
  /// Called once, on the control loop, when every data directory has failed. The broker then serves nothing
  /// and the process should end.
  std::function<void()> on_all_directories_failed;
  /// Writes everything that is cached for this directory's file system to the disk, so that many syncs which
  /// follow are cheap or free. Blocks. May be empty.
  std::function<void(const std::string& directory)> write_back;
  /// Whether a time service such as NTP keeps the machine's clock right. May be empty.
  std::function<bool()> is_clock_synchronized;
  /// Reads the file of a mirror's secrets, if it has one. Blocks. Error: invalid_config. If it is empty, mirrors use `network`.
  std::function<Result<SourceAccess>(const meta::Mirror&)> source_access;
};

/// Sizes that have no configuration key; tests use a small metadata log.
struct MetadataLogSizes {
  size_t snapshot_every_bytes = size_t{20} << 20;
  int64_t trailing_entries = 1000;        // entries kept in the log although a snapshot covers them
  size_t snapshot_chunk_bytes = 1 << 20;  // maximum bytes of a snapshot in one message
};

struct BrokerConfig {
  BrokerId node_id{1};
  std::string cluster_id;  // empty: taken from the directories, or generated
  std::vector<std::string> log_dirs;
  std::string log_dirs_record;             // log.dirs.record.file; empty: none
  bool records_clock = false;              // see broker/cluster/clock_record.h
  std::vector<meta::Endpoint> advertised;  // one per client listener
  // The metadata quorum. Without voters and bootstrap servers this node is the whole quorum.
  std::vector<ledger::NodeAddress> voters;         // controller.quorum.voters
  std::vector<io::Endpoint> bootstrap;             // controller.quorum.bootstrap.servers
  std::optional<meta::Endpoint> internal;          // where other nodes reach this one
  int64_t election_timeout_ms = 1000;              // controller.quorum.fetch.timeout.ms
  std::optional<int64_t> campaign_timeout_ms;      // controller.quorum.election.timeout.ms
  std::optional<int64_t> campaign_backoff_ms_max;  // controller.quorum.election.backoff.max.ms
  int64_t quorum_request_timeout_ms = 2000;        // controller.quorum.request.timeout.ms
  int64_t quorum_retry_backoff_ms = 100;           // controller.quorum.retry.backoff.ms
  size_t metadata_append_bytes = 1 << 20;          // maximum bytes of metadata log entries in one message
  bool is_broker = true;                           // registers and hosts partitions
  bool is_controller = true;                       // may create a new metadata quorum
  std::optional<std::string> rack;
  security::AuthorizerConfig authorizer;
  std::shared_ptr<const meta::ConfigValues>
      settings;  // from the properties file, for DescribeConfigs and defaults
  std::vector<meta::ScramCredentialRecord>
      first_users;                // bootstrap.users.file; see broker/cluster/credentials.h
  std::string forwarding_secret;  // forwarded.address.secret
  std::string token_secret;       // delegation.token.secret.key; empty: no delegation tokens
  size_t fetch_bytes_max = 55 * 1024 * 1024;
  MetadataLogSizes metadata_log;
  /// Segment size of every partition. May be below the configurable minimum: simulations use small segments.
  std::optional<int32_t> segment_bytes;
  WritePathOptions write_path;
  tier::Sizes tier_sizes;

  /// Whether there may be other nodes. If so, requests for the controller are forwarded.
  bool has_peers() const { return internal.has_value(); }
  /// The value of a broker key that is in force: from `image`, else from `settings`, else the default.
  std::optional<std::string> setting(const meta::Image& image, std::string_view key) const;
  /// Like setting(), for keys that always have a boolean or an integer value.
  bool setting_bool(const meta::Image& image, std::string_view key) const;
  int64_t setting_int(const meta::Image& image, std::string_view key) const;
};

}  // namespace millrace::broker
