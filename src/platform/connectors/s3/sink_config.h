// The settings of a sink for a cloud store or HDFS, in the form in which its task uses them.
#pragma once

#include "platform/connectors/s3/format.h"
#include "platform/connectors/s3/partitioner.h"
#include "platform/connectors/s3/store.h"

namespace millrace::connectors::s3 {

/// A record's value, key and headers each go to an object.
inline constexpr size_t kRoles = 3;

struct SinkConfig {
  std::unique_ptr<Store> store{};
  Partitioner partitioner;
  std::array<std::unique_ptr<Format>, kRoles> formats{};  // null: not stored
  int64_t round_records = 0;
  int64_t interval_ms = 0;
  int64_t schedule_ms = 0;
  size_t part_bytes = 0;
  std::string compatibility{};
  std::string tombstones{};
  bool tags = false;
  bool tags_must_work = false;
  /// Whether a name also has the last offset of its round. It then changes before Store::complete().
  bool names_have_end = false;

  /// Without the store. `prefix`, such as "s3.", is that of the keys for compression and parts. Error: wrong_setting().
  static Result<SinkConfig> of(const service::Options& options, const std::string& prefix);
};

/// `read_config` also makes the store, but does not connect.
connect::ConnectorPlugin sink_plugin(connect::PluginInfo info,
                                     Result<SinkConfig> (*read_config)(const service::Options&,
                                                                       connect::Context&));

}  // namespace millrace::connectors::s3
