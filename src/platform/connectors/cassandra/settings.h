// The settings of the Cassandra sink, checked and parsed.
#pragma once

#include "platform/connectors/transport/channel.h"
#include "platform/serde/time/zone.h"

namespace millrace::connectors::cassandra {

// The two targets of a mapping that are no columns.
inline constexpr std::string_view kTtl = "__ttl";
inline constexpr std::string_view kWriteTime = "__timestamp";

/// The right side of a mapping.
struct Selector {
  enum class Part : uint8_t { key, value, header, now };
  Part part = Part::value;
  std::string field{};  ///< empty for the whole key or value
};

/// topic.TOPIC.codec.*
struct TimeRules {
  std::optional<int64_t> unit_ns;  ///< of a number without a logical type
  serde::Zone zone;
  bool truncates = false;  ///< a time may lose what its column cannot hold
};

/// topic.TOPIC.KEYSPACE.TABLE.*
struct TableSettings {
  std::string prefix;  ///< of its keys
  std::string topic;
  std::string keyspace;
  std::string name;
  std::map<std::string, Selector, std::less<>> mapping;
  std::string query;
  int64_t consistency = 0;  ///< the protocol's code
  int64_t ttl = -1;
  int64_t ttl_unit_ns = 0;
  int64_t write_time_unit_ns = 0;
  bool null_to_unset = false;
  bool deletes = true;
  TimeRules times;
};

struct Settings {
  /// Error: wrong_setting().
  static Result<Settings> of(const service::Options& options, const connect::Context& context);
  static service::OptionTable options();

  std::vector<io::Endpoint> nodes;
  std::string data_centre;
  std::shared_ptr<net::TlsContext> tls;
  std::string user;
  std::string password;
  int64_t timeout_ms = 0;
  size_t requests_max = 0;
  std::vector<TableSettings> tables;
};

}  // namespace millrace::connectors::cassandra
