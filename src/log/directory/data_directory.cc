#include "log/directory/data_directory.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "base/strings/text.h"
#include "log/directory/checked_file.h"
#include "log/directory/commit_file.h"
#include "log/directory/partition_metadata.h"
#include "log/directory/pending_records.h"
#include "log/directory/text_lines.h"

namespace millrace::log {

namespace {

constexpr std::string_view kMetadataTopicName = "__cluster_metadata";
constexpr size_t kSmallFileBytesMax = 64 * 1024;

}  // namespace

std::optional<BrokerEpoch> marker_broker_epoch(std::string_view json) {
  constexpr std::string_view kKey = "\"brokerEpoch\"";
  const size_t key = json.find(kKey);
  if (key == std::string_view::npos) return std::nullopt;
  std::string_view rest = json.substr(key + kKey.size());
  const size_t digits = rest.find_first_of("-0123456789");
  if (digits == std::string_view::npos || trim(rest.substr(0, digits)) != ":") return std::nullopt;
  rest.remove_prefix(digits);
  const std::optional<int64_t> value = parse_integer(rest.substr(0, rest.find_first_not_of("-0123456789")));
  if (!value) return std::nullopt;
  return BrokerEpoch(*value);
}

std::string encode_meta_properties(const MetaProperties& meta) {
  const std::string cluster =
      meta.cluster_id.empty() ? std::string() : fmt::format("cluster.id={}\n", meta.cluster_id);
  return fmt::format("#\n{}directory.id={}\nnode.id={}\nversion=1\n", cluster, meta.directory_id.to_string(),
                     meta.node_id.v);
}

Result<MetaProperties> parse_meta_properties(std::string_view text) {
  std::map<std::string_view, std::string_view> properties;
  TextLines lines(text);
  while (const std::optional<std::string_view> raw = lines.next()) {
    const std::string_view line = trim(*raw);
    if (line.empty() || line[0] == '#' || line[0] == '!') continue;
    const size_t equals = line.find('=');
    if (equals == std::string_view::npos) {
      return Error(ErrorCode::parse_error, fmt::format("no '=' in line {}", lines.number()));
    }
    properties[trim(line.substr(0, equals))] = trim(line.substr(equals + 1));
  }
  if (properties["version"] != "1") return Error(ErrorCode::parse_error, "version is not 1");
  MetaProperties meta;
  meta.cluster_id = std::string(properties["cluster.id"]);
  const std::optional<int64_t> node = parse_integer(properties["node.id"]);
  if (!node || *node < 0 || *node > INT32_MAX)
    return Error(ErrorCode::parse_error, "node.id is missing or invalid");
  meta.node_id = BrokerId(static_cast<int32_t>(*node));
  Result<Uuid> id = Uuid::parse(properties["directory.id"]);
  if (!id) return Error(ErrorCode::parse_error, "directory.id is missing or invalid");
  meta.directory_id = *id;
  return meta;
}

bool was_emptied(io::Disk& disk, const std::string& path) {
  const auto has = [&](std::string_view name) { return disk.exists(io::join_path(path, name)); };
  if (has(kCommitFileName)) return false;
  const Result<std::vector<io::DirectoryEntry>> entries = disk.list(path);
  if (!entries || std::ranges::count(*entries, kCommitFileName, &io::DirectoryEntry::name) > 0) return false;
  const bool has_partitions = std::ranges::any_of(*entries, [](const io::DirectoryEntry& entry) {
    const std::optional<PartitionName> name = parse_partition_directory(entry.name);
    return entry.is_directory && name && name->topic != kMetadataTopicName;
  });
  // A directory of Kafka has recovery points, but neither a commit file nor topic ids.
  if (!has(kTopicIdCheckpoint)) return !has_partitions || !has(kRecoveryPointCheckpoint);
  if (has_partitions || has(kRecoveryPointCheckpoint)) return false;
  const Result<std::optional<TopicIdCheckpoint>> listed = read_topic_ids(disk, path);
  return listed && *listed && !(*listed)->empty();
}

Result<std::optional<TopicIdCheckpoint>> read_topic_ids(io::Disk& disk, const std::string& data_directory) {
  const std::string path = io::join_path(data_directory, kTopicIdCheckpoint);
  Result<Bytes> content = read_checked_file(disk, path);
  if (content.code() == ErrorCode::not_found) {
    // This program writes the topic ids before any other checkpoint. Kafka writes neither them nor checksums.
    // One witness is not enough: a crash can end the first checkpoint after its first file.
    bool ours = false;
    for (const std::string_view name : {kRecoveryPointCheckpoint, kHighWatermarkCheckpoint}) {
      TRY_ASSIGN(const bool is_checked, has_checksum(disk, io::join_path(data_directory, name)));
      ours = ours || is_checked;
    }
    if (!ours) return std::optional<TopicIdCheckpoint>();
    content = Error(ErrorCode::corrupt, "is lost");
  }
  if (!content && content.code() != ErrorCode::corrupt) return std::move(content).error();
  Result<TopicIdCheckpoint> parsed = content ? parse_topic_ids(as_text(*content)) : content.error();
  if (!parsed) return Error(ErrorCode::corrupt, fmt::format("{}: {}", path, parsed.error().message));
  return std::optional<TopicIdCheckpoint>(std::move(*parsed));
}

bool PartitionDirectory::may_be_of(const Uuid& id) const {
  return !topic_id || *topic_id == id || is_flipped(*topic_id, id);
}

DataDirectory::DataDirectory(io::Disk& disk, Params params, Trace trace)
    : disk_(disk), trace_(std::move(trace)), params_(std::move(params)), path_(params_.path) {}

Result<std::unique_ptr<DataDirectory>> DataDirectory::inspect(io::Disk& disk, const Params& params,
                                                              Trace trace) {
  std::unique_ptr<DataDirectory> out(new DataDirectory(disk, params, std::move(trace)));
  // Locking creates a file, so a directory that is not a data directory yet is locked later.
  if (disk.exists(io::join_path(params.path, kMetaPropertiesName))) TRY(out->lock());
  TRY(out->load());
  if (out->is_new_) out->lock_.reset();
  return out;
}

Status DataDirectory::initialize() {
  if (!lock_) {
    if (!disk_.exists(path_)) {
      TRY(disk_.make_directories(path_));
      TRY(disk_.sync_directory(io::parent_path(path_)));
    }
    TRY(lock());
    TRY(load());  // another process may have used the directory meanwhile
    if (is_new_)
      TRY(disk_.replace_file(io::join_path(path_, kMetaPropertiesName),
                             as_bytes(encode_meta_properties(meta_))));
  }
  // Without an id the caller takes it from meta(), or sets it with claim().
  return params_.cluster_id.empty() ? Status() : claim(params_.cluster_id);
}

Result<std::unique_ptr<DataDirectory>> DataDirectory::open(io::Disk& disk, const Params& params,
                                                           Trace trace) {
  TRY_ASSIGN(std::unique_ptr<DataDirectory> out, inspect(disk, params, std::move(trace)));
  TRY(out->initialize());
  return out;
}

Status DataDirectory::lock() {
  Result<std::unique_ptr<io::DirectoryLock>> held = disk_.lock_directory(path_);
  if (held.code() == ErrorCode::already_exists)
    return Error(held.code(), fmt::format("data directory {} is in use by another process", path_));
  TRY_ASSIGN(lock_, std::move(held));
  return {};
}

Status DataDirectory::load() {
  const std::string meta_path = io::join_path(path_, kMetaPropertiesName);
  Result<Bytes> content = disk_.read_file(meta_path, kSmallFileBytesMax);
  is_new_ = content.code() == ErrorCode::not_found;
  if (is_new_) {
    if (!params_.create) return Error(ErrorCode::not_found, fmt::format("{} does not exist", meta_path));
    meta_ = {params_.cluster_id, params_.node_id, params_.new_directory_id};
    if (!disk_.exists(path_)) return {};
    // The partitions belong to an unknown cluster: do not adopt them silently.
    TRY_ASSIGN(const DirectoryListing listing, list());
    if (listing.partitions.empty()) return {};
    return Error(
        ErrorCode::corrupt,
        fmt::format("{} holds partitions but no {}: restore that file; or, for a new data directory, "
                    "start once while it is empty and move the partitions there afterwards",
                    path_, kMetaPropertiesName));
  }
  if (!content) return std::move(content).error();
  Result<MetaProperties> meta = parse_meta_properties(as_text(*content));
  if (!meta) return Error(ErrorCode::corrupt, fmt::format("{}: {}", meta_path, meta.error().message));
  meta_ = *meta;
  if (meta_.cluster_id.empty()) {
    // Only a directory that was never assigned to a cluster may lack cluster.id. It has no partition except
    // the metadata log.
    TRY_ASSIGN(const DirectoryListing listing, list());
    for (const PartitionDirectory& d : listing.partitions) {
      if (d.topic == kMetadataTopicName) continue;
      return Error(ErrorCode::corrupt, fmt::format("{}: cluster.id is missing", meta_path));
    }
  }
  if (!params_.cluster_id.empty() && !meta_.cluster_id.empty() && meta_.cluster_id != params_.cluster_id) {
    return Error(ErrorCode::inconsistent_cluster_id,
                 fmt::format("data directory {} belongs to cluster {}, this node to cluster {}", path_,
                             meta_.cluster_id, params_.cluster_id));
  }
  if (meta_.node_id != params_.node_id) {
    return Error(ErrorCode::invalid_config,
                 fmt::format("data directory {} belongs to node {}, this is node {}", path_, meta_.node_id.v,
                             params_.node_id.v));
  }
  // With its old id, its replicas would count as complete although they are gone.
  if (params_.renew_if_emptied && !meta_.cluster_id.empty() && was_emptied(disk_, path_)) {
    is_new_ = true;
    meta_.directory_id = params_.new_directory_id;
    return {};
  }
  Result<Bytes> marker = disk_.read_file(io::join_path(path_, kCleanMarkerName), kSmallFileBytesMax);
  if (marker) {
    was_clean_ = true;
    last_broker_epoch_ = marker_broker_epoch(as_text(*marker));
  } else if (marker.code() != ErrorCode::not_found) {
    return std::move(marker).error();
  }
  return {};
}

Status DataDirectory::claim(const std::string& cluster_id) {
  if (meta_.cluster_id == cluster_id) return {};
  if (!meta_.cluster_id.empty()) {
    return Error(ErrorCode::inconsistent_cluster_id,
                 fmt::format("data directory {} belongs to cluster {}, not to {}", path_, meta_.cluster_id,
                             cluster_id));
  }
  MetaProperties claimed = meta_;
  claimed.cluster_id = cluster_id;
  TRY(disk_.replace_file(io::join_path(path_, kMetaPropertiesName),
                         as_bytes(encode_meta_properties(claimed))));
  meta_.cluster_id = cluster_id;  // only this member: a loop may be reading the directory's id
  return {};
}

Status DataDirectory::remove_clean_marker() {
  TRY(disk_.remove_if_exists(io::join_path(path_, kCleanMarkerName)));
  return disk_.sync_directory(path_);
}

Status DataDirectory::write_clean_marker(BrokerEpoch epoch) {
  return disk_.replace_file(io::join_path(path_, kCleanMarkerName),
                            as_bytes(fmt::format("{{\"version\":0,\"brokerEpoch\":{}}}", epoch.v)));
}

Result<std::optional<Manifest>> DataDirectory::read_manifest() {
  if (!was_clean_ || !last_broker_epoch_) return std::optional<Manifest>();
  const std::string path = io::join_path(path_, kManifestName);
  Result<Bytes> content = disk_.read_file(path, kManifestBytesMax);
  if (!content && content.code() == ErrorCode::not_found) return std::optional<Manifest>();
  if (!content) return std::move(content).error();
  Result<Manifest> parsed = parse_manifest(*content);
  if (!parsed) {
    trace_.warn("{}: {}; every log is opened", path, parsed.error().message);
    return std::optional<Manifest>();
  }
  if (parsed->broker_epoch != *last_broker_epoch_) {
    trace_.info("{} has broker epoch {}, but the last shutdown had {}: every log is opened", path,
                parsed->broker_epoch.v, last_broker_epoch_->v);
    return std::optional<Manifest>();
  }
  return std::optional<Manifest>(std::move(*parsed));
}

Status DataDirectory::write_manifest(const Manifest& manifest) {
  return disk_.replace_file(io::join_path(path_, kManifestName), encode_manifest(manifest));
}

Result<DirectoryListing> DataDirectory::list(const Manifest* known) {
  TRY_ASSIGN(const std::vector<io::DirectoryEntry> entries, disk_.list(path_));
  DirectoryListing out;
  for (const io::DirectoryEntry& entry : entries) {
    const std::string path = io::join_path(path_, entry.name);
    if (!entry.is_directory) {
      if (is_pending_name(entry.name)) out.pending.push_back(path);
      continue;
    }
    const std::optional<PartitionName> name = parse_partition_directory(entry.name);
    if (!name) {
      out.unknown.push_back(path);
      continue;
    }
    if (name->being_deleted) {
      out.being_deleted.push_back(path);
      continue;
    }
    PartitionDirectory partition{path, name->topic, name->partition, std::nullopt};
    if (name->future) {
      out.future.push_back(std::move(partition));
      continue;
    }
    const Manifest::Topic* topic = known == nullptr ? nullptr : known->find(name->topic);
    if (topic != nullptr && Manifest::find(*topic, name->partition) != nullptr) {
      partition.topic_id = topic->id;
      out.partitions.push_back(std::move(partition));
      continue;
    }
    Result<std::optional<PartitionMetadata>> metadata = read_partition_metadata(disk_, path);
    if (metadata && *metadata) {
      partition.topic_id = (*metadata)->topic_id;
    } else if (metadata.code() == ErrorCode::io_error) {
      return metadata.error();  // without its topic id, the partition could be taken for a deleted one
    } else if (!metadata) {
      trace_.warn("{}: {}", path, metadata.error().message);
      if (is_metadata_damage(metadata.code())) partition.metadata_error = metadata.code();
    }
    out.partitions.push_back(std::move(partition));
  }
  std::ranges::sort(out.partitions, [](const auto& a, const auto& b) {
    return a.topic != b.topic ? a.topic < b.topic : a.partition < b.partition;
  });
  return out;
}

std::string DataDirectory::partition_path(std::string_view topic, PartitionId partition) const {
  return io::join_path(path_, partition_directory_name(topic, partition));
}

Result<OffsetCheckpoint> DataDirectory::read_checkpoint(std::string_view name) {
  const std::string path = io::join_path(path_, name);
  Result<Bytes> content = read_checked_file(disk_, path);
  if (!content && content.code() == ErrorCode::not_found) return OffsetCheckpoint();
  if (!content) return std::move(content).error();
  Result<OffsetCheckpoint> parsed = parse_checkpoint(as_text(*content));
  if (!parsed) return Error(ErrorCode::corrupt, fmt::format("{}: {}", path, parsed.error().message));
  return parsed;
}

Status DataDirectory::write_checkpoint(std::string_view name, const OffsetCheckpoint& checkpoint) {
  return replace_checked_file(disk_, io::join_path(path_, name), as_bytes(encode_checkpoint(checkpoint)));
}

Status DataDirectory::write_topic_ids(const TopicIdCheckpoint& ids) {
  return replace_checked_file(disk_, io::join_path(path_, kTopicIdCheckpoint),
                              as_bytes(encode_topic_ids(ids)));
}

}  // namespace millrace::log
