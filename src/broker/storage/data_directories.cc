#include "broker/storage/data_directories.h"

#include <algorithm>

namespace millrace::broker {
namespace {

constexpr size_t kMetaPropertiesMax = 64 * 1024;

// Measures the fdatasync of a directory: at most this many rounds in this time, only one if the disk is slow.
constexpr std::string_view kProbeName = "fsync-probe.tmp";
constexpr size_t kProbeRounds = 15;
constexpr size_t kProbeBytes = 4096;
constexpr int64_t kProbeBudgetNs = 50'000'000;
constexpr int64_t kProbeSlowNs = 10'000'000;

}  // namespace

DataDirectories::DataDirectories(io::Disk& disk, const io::Clock& clock, io::Random& random, Trace trace,
                                 std::function<void(const std::string&, const Error&)> on_storage_failure)
    : disk_(disk),
      clock_(clock),
      random_(random),
      trace_(std::move(trace)),
      on_storage_failure_(std::move(on_storage_failure)) {}

Status DataDirectories::open(const Params& params) {
  ASSERT(directories_.empty());
  node_id_ = params.node_id;
  write_path_ = params.write_path;
  if (params.log_dirs.empty()) return Error(ErrorCode::invalid_config, "log.dirs is empty");
  TRY(agree_on_cluster(params));
  const size_t count = params.log_dirs.size();
  directories_.resize(count);
  recorders_.resize(count);
  shared_syncs_.resize(count);
  tail_buffers_.resize(count);
  writing_.resize(count);
  probed_us_.resize(count, -1);
  for (const std::string& path : params.log_dirs)
    states_.push_back(std::make_shared<partition::DirectoryState>(path));
  for (size_t i = 0; i < count; ++i) {
    log::DataDirectory::Params directory{params.log_dirs[i], cluster_id_, node_id_, random_.uuid()};
    directory.renew_if_emptied = true;
    auto inspected = log::DataDirectory::inspect(disk_, directory, trace_);
    if (inspected.ok()) {
      directories_[i] = std::move(*inspected);
    } else {
      TRY(give_up(i, inspected.error()));
    }
  }
  const Status created = directories_.front()->is_new() ? directories_.front()->initialize() : Status();
  return created.ok() ? created : give_up(0, created.error());
}

Status DataDirectories::recover(const std::function<Status(size_t)>& read_contents) {
  for (size_t i = 0; i < directories_.size(); ++i) {
    if (directories_[i] == nullptr) continue;
    Status recovered = recover_directory(i);
    if (recovered.ok()) recovered = read_contents(i);
    if (!recovered.ok()) TRY(give_up(i, recovered.error()));
  }
  return {};
}

Status DataDirectories::give_up(size_t directory, const Error& why) {
  if (why.code != ErrorCode::io_error && why.code != ErrorCode::no_space) return why;
  const std::string& path = states_[directory]->path();
  if (directory == 0) {
    return Error(why.code, path + " holds the metadata log and cannot be used (" + why.message +
                               "): the node cannot run without it; repair or restore the directory");
  }
  // Its journal may have the only copy of acknowledged records, so it cannot serve before they are put back.
  const std::string reason =
      why.code == ErrorCode::no_space ? why.message + std::string(kTooFullToRecover) : why.message;
  (void)states_[directory]->fail(Error(why.code, reason));
  directories_[directory] = nullptr;
  recorders_[directory] = nullptr;
  shared_syncs_[directory] = nullptr;
  tail_buffers_[directory] = nullptr;
  trace_.error("{} is offline: {}; its partitions are offline, too", path, reason);
  return {};
}

// The cluster id is the configured one, or else the one that an existing directory names.
Status DataDirectories::agree_on_cluster(const Params& params) {
  cluster_id_ = params.cluster_id;
  // Checked before it is written: a directory with an invalid id would belong to no cluster.
  if (!cluster_id_.empty() && !Uuid::parse(cluster_id_).ok()) {
    return Error(ErrorCode::invalid_config, "cluster.id " + cluster_id_ + " is not a 22-character uuid");
  }
  for (const std::string& path : params.log_dirs) {
    const std::string file = io::join_path(path, log::kMetaPropertiesName);
    if (!disk_.exists(file)) continue;
    const Result<Bytes> text = disk_.read_file(file, kMetaPropertiesMax);
    if (!text.ok() && text.code() == ErrorCode::io_error) continue;  // open() reports it
    if (!text.ok()) return text.error();
    TRY_ASSIGN(const log::MetaProperties meta, log::parse_meta_properties(as_text(*text)));
    if (meta.cluster_id.empty()) continue;
    if (cluster_id_.empty()) cluster_id_ = meta.cluster_id;
    if (meta.cluster_id != cluster_id_) {
      return Error(ErrorCode::inconsistent_cluster_id,
                   path + " belongs to cluster " + meta.cluster_id + ", not to " + cluster_id_ +
                       ": point log.dirs elsewhere, or set cluster.id to the cluster that owns this data");
    }
  }
  return {};
}

Status DataDirectories::recover_directory(size_t index) {
  const std::string& path = states_[index]->path();
  TRY(directories_[index]->initialize());
  // First, because it writes records back into the logs that are read later.
  TRY(complete_segments(path));
  set_up_writes(write_path_, path, index);
  partition::CommitRecorder::Environment environment;
  environment.disk = &disk_;
  environment.loop = loop_;
  environment.trace = trace_;
  environment.on_storage_failure = on_storage_failure_;
  TRY_ASSIGN(recorders_[index], partition::CommitRecorder::open(std::move(environment), path));
  probed_us_[index] = probe_sync_us(path);
  if (probed_us_[index] >= 0) {
    trace_.info("data directory {}: fdatasync of 4 KiB takes {} us; {}", path, probed_us_[index],
                writing_[index].zeros_bytes > 0 ? "the page cache has large pages" : "no large pages");
  }
  return {};
}

Status DataDirectories::complete_segments(const std::string& path) {
  TRY_ASSIGN(const log::Redone redone, log::complete_segments(disk_, path));
  if (redone.partitions > 0)
    trace_.info("{}: {} bytes of {} partitions restored from the journal", path, redone.bytes,
                redone.partitions);
  if (redone.tail_bytes > 0)
    trace_.info("{}: {} bytes restored from the tail buffer", path, redone.tail_bytes);
  return {};
}

void DataDirectories::set_up_writes(const WritePathOptions& options, const std::string& path, size_t index) {
  if (options.journal.file_bytes > 0) {
    shared_syncs_[index] = std::make_shared<partition::SharedSync>(
        partition::SharedSync::Environment{&disk_, trace_, on_storage_failure_, &clock_}, options.journal,
        path);
  }
  if (options.tail_buffer.bytes > 0 && loop_ != nullptr) {
    const Metrics metrics = metrics_of(path);
    tail_buffers_[index] = std::make_shared<partition::TailBuffer>(
        partition::TailBuffer::Environment{&disk_, loop_, trace_, on_storage_failure_, metrics.paced_bytes,
                                           metrics.buffer_waits, metrics.throttles},
        options.tail_buffer, path);
  }
  writing_[index] = options.appends;
  if (!log::has_large_pages(disk_, path)) writing_[index].zeros_bytes = 0;
}

DataDirectories::Metrics DataDirectories::metrics_of(const std::string& path) const {
  const auto found = metrics_.find(path);
  return found == metrics_.end() ? Metrics() : found->second;
}

int64_t DataDirectories::probe_sync_us(const std::string& directory) const {
  const std::string path = io::join_path(directory, kProbeName);
  const Result<std::shared_ptr<io::File>> file = disk_.open(path, io::OpenMode::create);
  if (!file.ok()) return -1;
  const Bytes block(kProbeBytes, 1);
  std::vector<int64_t> took;
  const int64_t begun_ns = clock_.mono_ns();
  for (size_t i = 0; i < kProbeRounds && clock_.mono_ns() - begun_ns < kProbeBudgetNs; ++i) {
    if (!(*file)->write_at(i * kProbeBytes, block).ok()) break;
    const int64_t at = clock_.mono_ns();
    if (!(*file)->sync().ok()) break;
    took.push_back(clock_.mono_ns() - at);
    if (took.back() > kProbeSlowNs) break;
  }
  (void)disk_.remove(path);  // if it stays, the next probe overwrites it
  if (took.empty()) return -1;
  std::sort(took.begin(), took.end());
  return took[took.size() / 2] / 1'000;
}

Status DataDirectories::claim(const std::string& cluster_id) {
  for (const auto& directory : directories_) {
    if (directory) TRY(directory->claim(cluster_id));
  }
  cluster_id_ = cluster_id;
  return {};
}

std::optional<BrokerEpoch> DataDirectories::clean_epoch() const {
  std::optional<BrokerEpoch> epoch;
  for (size_t i = 0; i < directories_.size(); ++i) {
    if (states_[i]->failed() || !directories_[i]->was_clean()) return std::nullopt;
    const std::optional<BrokerEpoch> named = directories_[i]->last_broker_epoch();
    if (!named || (epoch && epoch != named)) return std::nullopt;
    epoch = named;
  }
  return epoch;
}

Status DataDirectories::begin_serving() {
  for (size_t i = 0; i < directories_.size(); ++i) {
    // A marker that stays in the first directory would make its manifest count for a later stop.
    if (i == 0) TRY(states_[i]->usable());
    if (states_[i]->failed()) continue;
    const Status removed = directories_[i]->remove_clean_marker();
    if (removed.ok()) continue;
    if (i == 0) return removed;
    (void)states_[i]->fail(removed.error());
    trace_.error("{} is offline: {}", states_[i]->path(), removed.error().message);
  }
  return {};
}

bool DataDirectories::has(const Uuid& id) const {
  return std::ranges::any_of(directories_, [&id](const auto& d) { return d != nullptr && d->id() == id; });
}

std::optional<size_t> DataDirectories::directory_named(std::string_view path) const {
  for (size_t i = 0; i < states_.size(); ++i) {
    if (io::without_trailing_slash(states_[i]->path()) == io::without_trailing_slash(path)) return i;
  }
  return std::nullopt;
}

size_t DataDirectories::index_of(const std::string& path) const {
  for (size_t i = 0; i < directories_.size(); ++i) {
    const std::string& d = states_[i]->path();
    if (path == d || (path.size() > d.size() && path.starts_with(d) && path[d.size()] == '/')) return i;
  }
  return directories_.size();
}

partition::LogHome DataDirectories::home_at(size_t directory) const {
  const std::string& path = directories_[directory]->path();
  return {path,
          states_[directory],
          recorders_[directory],
          shared_syncs_[directory],
          metrics_of(path).sync,
          tail_buffers_[directory],
          writing_[directory]};
}

std::vector<DirectoryInfo> DataDirectories::describe() const {
  std::vector<DirectoryInfo> out;
  for (size_t i = 0; i < directories_.size(); ++i) {
    int64_t sync_us = probed_us_[i];
    const Histogram* const seconds = metrics_of(states_[i]->path()).sync.seconds;
    if (seconds != nullptr && seconds->count() > 0)
      sync_us = static_cast<int64_t>(seconds->quantile(0.5) * 1e6);
    out.push_back({states_[i]->path(), directories_[i] == nullptr ? Uuid() : directories_[i]->id(),
                   states_[i], sync_us});
  }
  return out;
}

std::string DataDirectories::tombstone(const std::string& directory, const log::TopicPartition& key) {
  return io::join_path(directory, log::deleted_directory_name(key.topic, key.partition, random_.uuid()));
}

std::shared_ptr<partition::DirectoryState> DataDirectories::state_of(const std::string& path) const {
  const size_t i = index_of(path);
  return i < states_.size() ? states_[i] : nullptr;
}

Status DataDirectories::may_place() const {
  Status why = Error(ErrorCode::kafka_storage_error, "there is no log dir");
  for (const auto& state : states_) {
    why = state->may_append(partition::Origin::client);
    if (why.ok()) return why;
  }
  return why;
}

void DataDirectories::flush_commit_files() const {
  for (const auto& recorder : recorders_) {
    if (const Status written = recorder ? recorder->flush() : Status(); !written.ok())
      trace_.warn("{}", written.error().message);
  }
}

}  // namespace millrace::broker
