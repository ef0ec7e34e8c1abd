#include "cli/disk/disk_commands.h"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <mutex>
#include <optional>
#include <thread>

#include "base/strings/properties.h"
#include "base/strings/text.h"
#include "cli/output/json.h"
#include "cli/units.h"
#include "io/posix_clock.h"
#include "io/posix_disk.h"
#include "io/posix_host.h"
#include "io/posix_random.h"
#include "ledger/metadata_check.h"
#include "ledger/quorum_recovery.h"
#include "log/directory/directory_record.h"
#include "log/directory/journal_file.h"
#include "log/directory/partition_metadata.h"
#include "log/directory/pending_records.h"
#include "log/directory/recovery_offsets.h"
#include "log/inspect/repair.h"
#include "log/inspect/verify.h"
#include "log/segment/file_names.h"

namespace millrace::cli {
namespace {

constexpr io::PosixDiskOptions kOfflineDisk{.descriptors_max = 256, .threads = 1};
constexpr size_t kVerifyThreadsMax = 8;
constexpr size_t kPropertiesMax = 4 << 20;
constexpr uint64_t kProgressBytes = 64 << 20;  // between two lines of progress

std::string last_name(const std::string& path) {
  return path.substr(path.rfind('/') + 1);  // npos + 1 is 0
}

std::optional<log::PartitionName> partition_name_of(const std::string& path) {
  std::optional<log::PartitionName> name = log::parse_partition_directory(last_name(path));
  if (name && !name->is_current()) name.reset();
  return name;
}

/// log.dirs (or log.dir) of a properties file.
Result<std::vector<std::string>> log_dirs_of(io::Disk& disk, const std::string& file) {
  TRY_ASSIGN(const Bytes bytes, disk.read_file(file, kPropertiesMax));
  TRY_ASSIGN(const std::vector<Property> properties, parse_properties(as_text(bytes)));
  std::string_view value;
  for (const std::string_view key : {"log.dir", "log.dirs"}) {
    for (const Property& property : properties)
      if (property.key == key) value = property.value;
  }
  std::vector<std::string> out;
  for (const std::string_view directory : split_list(value))
    out.push_back(io::without_trailing_slash(directory));
  if (out.empty()) return Error(ErrorCode::not_found, file + " does not set log.dirs");
  return out;
}

/// Keeps the broker out while the command works. nullptr if no broker has ever used the directory.
Result<std::unique_ptr<io::DirectoryLock>> lock_against_broker(io::Disk& disk, const std::string& directory,
                                                               std::string_view way_out) {
  if (!disk.exists(io::join_path(directory, ".lock"))) return std::unique_ptr<io::DirectoryLock>();
  Result<std::unique_ptr<io::DirectoryLock>> lock = disk.lock_directory(directory);
  if (!lock.ok() && lock.code() == ErrorCode::already_exists) {
    return Error(ErrorCode::already_exists, fmt::format("a broker uses {}: {}", directory, way_out));
  }
  return lock;
}

Json json_of_finding(const log::Finding& f) {
  Json j = Json::object();
  j["severity"] = f.severity == log::Severity::damage ? "damage" : "note";
  j["path"] = f.path;
  j["position"] = f.position ? Json(*f.position) : Json();
  j["offset"] = f.offset != kNoOffset ? Json(f.offset.v) : Json();
  j["what"] = f.what;
  return j;
}

// --- verify disk ---

class DiskVerification {
 public:
  DiskVerification(io::Disk& disk, const VerifyDisk& options) : disk_(disk), options_(options) {}

  Status run() {
    std::vector<std::string> paths;
    for (const std::string& p : options_.paths) paths.push_back(io::without_trailing_slash(p));
    if (!options_.config.empty()) {
      TRY_ASSIGN(const std::vector<std::string> dirs, log_dirs_of(disk_, options_.config));
      paths.insert(paths.end(), dirs.begin(), dirs.end());
    }
    if (paths.empty()) return Error(ErrorCode::invalid_argument, "specify a directory or --config FILE");
    for (const std::string& path : paths) {
      if (!disk_.exists(path)) return Error(ErrorCode::not_found, "no such directory: " + path);
      TRY(add_path(path));
    }
    find_twins();
    check_all();
    what_is_missing();
    return {};
  }

  std::string render(Output output) const {
    if (output == Output::json) return render_json(json());
    std::string out;
    for (const log::Finding& f : findings_.list) {
      if (options_.quiet && f.severity == log::Severity::note) continue;
      out +=
          fmt::format("{}  {}\n", f.severity == log::Severity::damage ? "DAMAGE" : "note  ", log::text_of(f));
    }
    const uint64_t told = findings_.list.size();
    if (findings_.damages + findings_.notes > told) {
      out += fmt::format("... and {} more\n", findings_.damages + findings_.notes - told);
    }
    if (findings_.damages > 0) {
      out +=
          "For a damaged partition, follow \"One replica is damaged\" in docs/operating/recovery.md. If no "
          "other replica has its records, see `millrace disk repair --help`.\n";
    }
    out += fmt::format(
        "{}, {}, {}, {}, {} read{}: {}, {}\n", counted(jobs_.size(), "partition"),
        counted(total_.segments, "segment"), counted(total_.batches, "batch", "batches"),
        counted(total_.records, "record"), size_text(static_cast<int64_t>(total_.bytes)),
        metadata_ ? fmt::format(", {}, {}", counted(metadata_->entries, "metadata entry", "metadata entries"),
                                counted(metadata_->image.topics().size(), "topic"))
                  : std::string(),
        counted(findings_.damages, "damage"), counted(findings_.notes, "note"));
    return out;
  }

  ExitCode code() const { return findings_.damages > 0 ? ExitCode::damaged : ExitCode::ok; }

 private:
  struct Job {
    std::string path;
    log::PartitionName name;
    std::optional<Uuid> topic_id;
    log::PartitionCheck check;
    bool closed_cleanly = false;  // its data directory
    Result<log::PartitionVerdict> verdict = ErrorCode::unknown_server_error;
  };

  Status add_path(const std::string& path) {
    const bool is_data_directory = disk_.exists(io::join_path(path, "meta.properties"));
    const std::optional<log::PartitionName> name = partition_name_of(path);
    if (!is_data_directory && name) return add_partition(path, *name);
    TRY(lock(path));
    TRY_ASSIGN(log::DirectoryVerdict verdict, log::verify_directory(disk_, path));
    findings_.append(verdict.findings);
    for (const log::PartitionDirectory& p : verdict.partitions) {
      Job job{p.path, {p.topic, p.partition, false}, p.topic_id, log::check_of(verdict, p), verdict.clean};
      if (last_name(p.path) == ledger::kMetadataLogDirectory) {
        job.check.clean = false;  // no checkpoint has the end of the metadata log
        TRY_ASSIGN(ledger::MetadataVerdict metadata, ledger::verify_metadata_log(disk_, p.path));
        findings_.append(metadata.findings);
        metadata_ = std::move(metadata);
      }
      jobs_.push_back(std::move(job));
    }
    data_directories_.push_back(path);
    return {};
  }

  Status add_partition(const std::string& path, const log::PartitionName& name) {
    const std::string parent = io::parent_path(path);
    if (!std::ranges::contains(locked_, parent)) TRY(lock(parent));
    Job job{path, name, std::nullopt, {}};
    if (disk_.exists(io::join_path(parent, "meta.properties"))) {
      TRY_ASSIGN(const log::DirectoryVerdict verdict, log::verify_directory(disk_, parent));
      for (const log::PartitionDirectory& p : verdict.partitions) {
        if (p.path != path) continue;
        job.topic_id = p.topic_id;
        job.check = log::check_of(verdict, p);
        job.closed_cleanly = verdict.clean;
      }
    }
    jobs_.push_back(std::move(job));
    return {};
  }

  Status lock(const std::string& path) {
    if (options_.force) return {};
    TRY_ASSIGN(
        std::unique_ptr<io::DirectoryLock> held,
        lock_against_broker(disk_, path,
                            "stop the broker first, or use --force (its writes may then look like damage)"));
    if (held) locks_.push_back(std::move(held));
    locked_.push_back(path);
    return {};
  }

  void find_twins() {
    std::vector<const Job*> sorted;
    for (const Job& job : jobs_) {
      if (last_name(job.path) != ledger::kMetadataLogDirectory) sorted.push_back(&job);
    }
    const auto key = [](const Job* j) { return std::pair(j->name.topic, j->name.partition); };
    std::ranges::sort(sorted, [&](const Job* a, const Job* b) { return key(a) < key(b); });
    const auto is_copy = [this](const Job* j) {
      return !j->closed_cleanly && disk_.exists(io::join_path(j->path, log::kUnconfirmedCopyName));
    };
    for (size_t i = 1; i < sorted.size(); ++i) {
      if (key(sorted[i - 1]) != key(sorted[i])) continue;
      // A crash has interrupted a move, and the next start removes the copy (drop_unconfirmed_copies).
      const bool was_moving =
          sorted[i - 1]->topic_id == sorted[i]->topic_id && is_copy(sorted[i - 1]) != is_copy(sorted[i]);
      add(was_moving ? log::Severity::note : log::Severity::damage, sorted[i]->path,
          "the partition also exists in " + sorted[i - 1]->path);
    }
  }

  void check_all() {
    for (Job& job : jobs_) {
      job.check.records = options_.records;
      job.check.on_bytes = [this](uint64_t bytes) { note_progress(bytes); };
      if (metadata_) ask_metadata(job);
    }
    // In the order of the report. Starting with the largest would be faster, but several threads make up for
    // most of it.
    std::atomic<size_t> next{0};
    const auto work = [&] {
      for (size_t i = next++; i < jobs_.size(); i = next++)
        jobs_[i].verdict = log::verify_partition(disk_, jobs_[i].path, jobs_[i].check);
    };
    size_t threads = options_.threads != 0 ? options_.threads
                                           : std::min<size_t>(io::PosixHost().cores(), kVerifyThreadsMax);
    threads = std::min(threads, std::max<size_t>(jobs_.size(), 1));
    std::vector<std::thread> pool;
    for (size_t i = 1; i < threads; ++i) pool.emplace_back(work);
    work();
    for (std::thread& t : pool) t.join();
    if (told_progress_) progress("");
    for (const Job& job : jobs_) {
      if (!job.verdict.ok()) {
        add(log::Severity::damage, job.path, job.verdict.error().message);
        continue;
      }
      total_.segments += job.verdict->segments;
      total_.batches += job.verdict->batches;
      total_.records += job.verdict->records;
      total_.bytes += job.verdict->bytes;
      findings_.append(job.verdict->findings);
    }
  }

  void note_progress(uint64_t bytes) {
    const std::lock_guard guard(progress_mutex_);
    read_ += bytes;
    if (!progress_wanted() || read_ < next_progress_) return;
    next_progress_ = read_ + kProgressBytes;
    told_progress_ = true;
    progress(fmt::format("{} read", size_text(static_cast<int64_t>(read_))));
  }

  /// Adds what the metadata say about the partition.
  void ask_metadata(Job& job) {
    if (last_name(job.path) == ledger::kMetadataLogDirectory) return;
    const meta::Topic* topic = metadata_->image.topic(job.name.topic);
    if (topic == nullptr || static_cast<size_t>(job.name.partition.v) >= topic->partitions.size()) {
      add(log::Severity::note, job.path, "the partition is not in the cluster's metadata");
      return;
    }
    job.check.topic_id = topic->id;
    const meta::ConfigValues* own = metadata_->image.topic_config(job.name.topic);
    if (own == nullptr) return;
    const auto policy = own->find("cleanup.policy");
    job.check.holes_are_damage = policy != own->end() && policy->second == "delete";
  }

  /// Reports partitions that have a recovery point but no directory.
  void what_is_missing() {
    for (const std::string& directory : data_directories_) {
      const Result<log::DirectoryVerdict> verdict = log::verify_directory(disk_, directory);
      if (!verdict.ok() || !metadata_) continue;
      for (const auto& [key, point] : verdict->recovery_points) {
        const meta::Topic* topic = metadata_->image.topic(key.topic);
        if (topic == nullptr || point <= Offset(0)) continue;
        // The checkpoint may be older than a reassignment to other brokers.
        const meta::Partition* assigned = metadata_->image.partition(topic->id, key.partition);
        if (assigned != nullptr && verdict->meta &&
            !std::ranges::contains(assigned->replicas, verdict->meta->node_id))
          continue;
        const bool there = std::ranges::any_of(jobs_, [&](const Job& job) {
          return job.name.topic == key.topic && job.name.partition == key.partition;
        });
        const auto start = verdict->log_starts.find(key);
        if (there || (start != verdict->log_starts.end() && start->second >= point)) continue;
        add(log::Severity::damage,
            io::join_path(directory, log::partition_directory_name(key.topic, key.partition)),
            fmt::format("is missing, although its log had reached offset {}", point.v));
      }
    }
  }

  void add(log::Severity severity, std::string path, std::string what) {
    findings_.add({severity, std::move(path), {}, kNoOffset, std::move(what)});
  }

  Json json() const {
    Json j = Json::object();
    j["damages"] = findings_.damages;
    j["notes"] = findings_.notes;
    j["segments"] = total_.segments;
    j["batches"] = total_.batches;
    j["records"] = total_.records;
    j["bytes"] = total_.bytes;
    if (metadata_) {
      j["metadata_entries"] = metadata_->entries;
      j["topics"] = metadata_->image.topics().size();
    }
    Json partitions = Json::array();
    for (const Job& job : jobs_) {
      Json p = Json::object();
      p["path"] = job.path;
      p["topic"] = job.name.topic;
      p["partition"] = job.name.partition.v;
      p["topic_id"] = job.topic_id ? Json(job.topic_id->to_string()) : Json();
      if (job.verdict.ok()) {
        p["start_offset"] = job.verdict->start.v;
        p["end_offset"] = job.verdict->end.v;
        p["bytes"] = job.verdict->bytes;
        p["damages"] = job.verdict->findings.damages;
        p["notes"] = job.verdict->findings.notes;
      }
      partitions.push_back(std::move(p));
    }
    j["partitions"] = std::move(partitions);
    Json findings = Json::array();
    for (const log::Finding& f : findings_.list) findings.push_back(json_of_finding(f));
    j["findings"] = std::move(findings);
    return j;
  }

  io::Disk& disk_;
  const VerifyDisk& options_;
  std::vector<std::unique_ptr<io::DirectoryLock>> locks_;
  std::vector<std::string> locked_;
  std::vector<std::string> data_directories_;
  std::vector<Job> jobs_;
  std::optional<ledger::MetadataVerdict> metadata_;
  log::Findings findings_;
  log::PartitionVerdict total_;
  std::mutex progress_mutex_;
  uint64_t read_ = 0;
  uint64_t next_progress_ = kProgressBytes;
  bool told_progress_ = false;
};

// --- repair and adopt ---

/// Writes the pending records in `file` to the partition. The file stays until the next start.
Status restore_records(io::Disk& disk, const log::PendingFile& file,
                       const log::PartitionDirectory& partition) {
  TRY_ASSIGN(log::PendingRecords records, log::read_pending(disk, file.path));
  TRY_ASSIGN(const log::Restored restored, log::restore_pending(disk, std::move(records), partition.path));
  if (restored.bytes_left_out > 0) complain(restored.text_of_loss(partition.path, file.path));
  return {};
}

struct PartitionPlace {
  log::DirectoryVerdict directory;
  log::PartitionDirectory partition;
  std::unique_ptr<io::DirectoryLock> lock;

  std::string name() const { return last_name(partition.path); }
  log::PartitionKey key() const { return {{partition.topic, partition.partition}, partition.topic_id}; }
  /// Reads the data directory, and finds the partition in it.
  Status read(io::Disk& disk) {
    TRY_ASSIGN(directory, log::verify_directory(disk, io::parent_path(partition.path)));
    for (const log::PartitionDirectory& p : directory.partitions) {
      if (last_name(p.path) == name()) partition = p;
    }
    return {};
  }
  Status restore_pending(io::Disk& disk) const {
    for (const log::PendingFile& file : directory.pending) {
      if (file.may_belong_to(partition)) TRY(restore_records(disk, file, partition));
    }
    return {};
  }
};

Result<PartitionPlace> place_of(io::Disk& disk, const std::string& path_given) {
  const std::string path = io::without_trailing_slash(path_given);
  const std::optional<log::PartitionName> name = partition_name_of(path);
  if (!name) return Error(ErrorCode::invalid_argument, path + " is not a partition directory (TOPIC-N)");
  if (!disk.exists(path)) return Error(ErrorCode::not_found, "no such directory: " + path);
  PartitionPlace place{{}, {path, name->topic, name->partition, std::nullopt}, nullptr};
  TRY_ASSIGN(place.lock, lock_against_broker(disk, io::parent_path(path), "stop the broker first"));
  TRY(place.read(disk));
  return place;
}

std::vector<std::string> notes_on_transactions(const log::RepairPlan& plan) {
  std::vector<std::string> notes;
  for (const log::RestoredMarker& marker : plan.markers) {
    notes.push_back(fmt::format("a lost {} marker of producer {} is restored at offset {}",
                                marker.content.commit ? "commit" : "abort", marker.content.producer_id.v,
                                marker.offset.v));
  }
  for (const auto& [producer, offset] : plan.undecided) {
    notes.push_back(fmt::format("the outcome of the transaction of producer {} at offset {} is not known",
                                producer.v, offset.v));
  }
  return notes;
}

Result<log::TxnDecisions> decisions_of(const DiskRepair& options) {
  log::TxnDecisions decisions;
  for (const int64_t offset : options.commit) decisions[Offset(offset)] = true;
  for (const int64_t offset : options.abort) {
    if (decisions.emplace(Offset(offset), false).first->second)
      return Error(ErrorCode::invalid_argument,
                   fmt::format("both --commit and --abort name offset {}", offset));
  }
  return decisions;
}

Error ask_for_decisions(const log::RepairPlan& plan) {
  std::vector<int64_t> offsets;
  for (const log::UndecidedTxn& txn : plan.undecided) offsets.push_back(txn.offset.v);
  return Error(
      ErrorCode::invalid_argument,
      fmt::format(
          "no record was removed, because the transactions at these offsets may have lost their markers: "
          "{0}. Name each offset with --commit or --abort. No .txnindex file lists them as aborted, so if "
          "they had ended and no such file was lost or deleted, use --commit {0}",
          fmt::join(offsets, ",")));
}

std::string text_of_loss(const log::Loss& loss) {
  const std::string offsets = loss.from < loss.to
                                  ? fmt::format("offsets {} to {} ({})", loss.from.v, loss.to.v - 1,
                                                counted(loss.to.v - loss.from.v, "offset"))
                                  : std::string("no known offsets");
  if (loss.path.empty()) return fmt::format("{}: {}\n", offsets, loss.why);
  return fmt::format("{}: {} at position {} of {}: {}\n", offsets, counted(loss.bytes, "byte"), loss.position,
                     loss.path, loss.why);
}

/// A damaged end of the log does not show its offsets. They are those of the loss that follows it.
std::string text_of_losses(std::vector<log::Loss> losses) {
  if (const size_t n = losses.size();
      n > 1 && losses[n - 1].path.empty() && losses[n - 2].to == losses[n - 1].from) {
    losses[n - 2].to = losses[n - 1].to;
    losses.pop_back();
  }
  std::string out;
  for (const log::Loss& loss : losses) out += "  " + text_of_loss(loss);
  return out;
}

// --- replay-journal ---

/// Writes the records of `file` to their partition, if one of the data directories has it. Returns whether one has.
Result<bool> restore_if_returned(io::Disk& disk, const log::PendingFile& file,
                                 std::span<const log::DirectoryVerdict> directories) {
  bool found = false;
  for (const log::DirectoryVerdict& directory : directories) {
    for (const log::PartitionDirectory& partition : directory.partitions) {
      if (!file.may_belong_to(partition)) continue;
      TRY_ASSIGN(const bool away, log::was_moved_away(disk, partition.path));
      if (away) continue;
      TRY(restore_records(disk, file, partition));
      found = true;
    }
  }
  return found;
}

/// The log start of each partition in `directory`, by the name of its directory, if it is above 0. It may still be
/// recorded in another one of `all`.
std::map<std::string, int64_t> log_starts_of(const log::DirectoryVerdict& directory,
                                             std::span<const log::DirectoryVerdict> all) {
  std::map<std::string, int64_t> starts;
  for (const log::PartitionDirectory& partition : directory.partitions) {
    Offset start{0};
    for (const log::DirectoryVerdict& other : all)
      start = std::max(start, log::recorded_of(other, partition).log_start.value_or(start));
    if (start > Offset(0)) starts[last_name(partition.path)] = start.v;
  }
  return starts;
}

// --- recover-quorum and accept-backup ---

/// The metadata log of a stopped node.
struct StoredMetadata {
  std::string directory;
  std::unique_ptr<io::DirectoryLock> lock;
  BrokerId node;
  ledger::MetadataVerdict log;

  std::string text() const {
    return fmt::format("node {} has the metadata up to entry {} of term {}: {}, {}\n", node.v, log.index.v,
                       log.term.v, counted(log.image.topics().size(), "topic"),
                       counted(log.image.brokers().size(), "broker"));
  }
  Json json(bool done) const {
    return {{"node", node.v},
            {"term", log.term.v},
            {"entry", log.index.v},
            {"topics", log.image.topics().size()},
            {"done", done}};
  }
};

Result<StoredMetadata> read_metadata(io::Disk& disk, const std::string& directory) {
  const std::string path = io::without_trailing_slash(directory);
  const std::string log = io::join_path(path, ledger::kMetadataLogDirectory);
  if (!disk.exists(io::join_path(path, ledger::kFoundingFile)) || !disk.exists(log))
    return Error(ErrorCode::not_found, path + " has no metadata log: name the first directory of log.dirs");
  TRY_ASSIGN(auto lock, lock_against_broker(disk, path, "stop the node first"));
  TRY_ASSIGN(const Bytes properties, disk.read_file(io::join_path(path, "meta.properties"), kPropertiesMax));
  TRY_ASSIGN(const log::MetaProperties meta, log::parse_meta_properties(as_text(properties)));
  TRY_ASSIGN(ledger::MetadataVerdict metadata, ledger::verify_metadata_log(disk, log));
  if (metadata.index == LogIndex(0))
    return Error(ErrorCode::not_found, log + " is empty: use a node that still has its disk");
  if (metadata.findings.damages > 0)
    return Error(ErrorCode::corrupt, log + " is damaged: see `millrace verify disk`, and use another node");
  return StoredMetadata{path, std::move(lock), meta.node_id, std::move(metadata)};
}

constexpr const char* kLostMetadata =
    "  - changes of the metadata after that entry: topics, partitions, moves, settings, ACLs and users\n";
constexpr const char* kAfterNewQuorum =
    "Start it, and then the other nodes. The partitions get their leaders when all brokers\n"
    "are back; `millrace cluster status` shows which are missing.\n";

}  // namespace

Result<ExitCode> execute(const VerifyDisk& options, const CommandContext& context) {
  io::PosixDisk disk(kOfflineDisk);
  DiskVerification verification(disk, options);
  TRY(verification.run());
  TRY(print(verification.render(context.output)));
  return verification.code();
}

Status execute(const DiskRepair& options, const CommandContext& context) {
  io::PosixDisk disk(kOfflineDisk);
  if (options.drop_from_damage == options.skip_damaged) {
    return Error(ErrorCode::invalid_argument,
                 "specify what to remove: --drop-from-damage (everything from the first damage on) or "
                 "--skip-damaged (only the damaged parts)");
  }
  TRY_ASSIGN(PartitionPlace place, place_of(disk, options.path));
  const bool was_moved = !log::recorded_of(place.directory, place.partition).written_here;
  if (!options.dry_run) {  // as the next start would do
    TRY(log::complete_segments(disk, place.directory.path));
    TRY(place.read(disk));
    TRY(place.restore_pending(disk));
    place.directory.buffered.clear();
  }
  // Not recorded_of(): its guess of the topic may refuse a repair, but must not decide what is removed.
  const log::PartitionCheck check = log::check_of(place.directory, place.partition);
  const log::RepairMode mode =
      options.drop_from_damage ? log::RepairMode::drop_from_damage : log::RepairMode::skip_damaged;
  TRY_ASSIGN(const log::TxnDecisions decisions, decisions_of(options));
  TRY_ASSIGN(const log::RepairPlan plan,
             log::plan_repair(disk, place.partition.path, mode, check, decisions));
  if (was_moved && !options.force && !plan.losses.empty()) {
    return Error(
        ErrorCode::invalid_argument,
        fmt::format(
            "no record was removed, because {} was moved or copied here. The data directory that it came "
            "from has its log start, and after a crash its newest records. Repair it there, or start and "
            "stop the broker first. If that data directory is lost, add --force",
            place.partition.path));
  }
  if (!options.dry_run && !plan.undecided.empty()) return ask_for_decisions(plan);
  std::string out;
  if (context.output == Output::json) {
    Json j = Json::object();
    Json losses = Json::array();
    for (const log::Loss& loss : plan.losses) {
      losses.push_back({{"path", loss.path},
                        {"position", loss.position},
                        {"bytes", loss.bytes},
                        {"first_offset", loss.from.v},
                        {"end_offset", loss.to.v},
                        {"why", loss.why}});
    }
    j["losses"] = std::move(losses);
    j["transactions"] = notes_on_transactions(plan);
    j["log_end_offset"] = plan.log_end().v;
    j["done"] = !options.dry_run && !plan.losses.empty();
    out = render_json(j);
  } else if (plan.losses.empty()) {
    out = fmt::format("{}: no record is damaged or missing, and the log was not changed\n",
                      place.partition.path);
  } else {
    out = fmt::format("{}: {}\n", place.partition.path,
                      options.dry_run ? "would be removed from the log" : "removed from the log");
    out += text_of_losses(plan.losses);
    for (const std::string& note : notes_on_transactions(plan)) out += note + "\n";
    out += fmt::format("the log {} at offset {}; the bytes {} in {}/*.lost\n",
                       options.dry_run ? "would end" : "ends", plan.log_end().v,
                       options.dry_run ? "would be kept" : "are kept", place.partition.path);
    if (place.directory.journaled.contains(place.name()) || !check.buffered.empty()) {
      out += fmt::format(
          "The journal may restore some of these records. For the exact loss, run `millrace disk "
          "replay-journal {}` and repeat this command.\n",
          place.directory.path);
    }
  }
  // The manifest also counts segments below the log start, whose loss costs no record.
  if (plan.losses.empty() && options.yes && !options.dry_run)
    TRY(log::leave_manifest(disk, place.directory.path, place.key().name));
  if (options.dry_run || plan.losses.empty()) return print(out);
  if (!options.yes) {
    return Error(
        ErrorCode::invalid_argument,
        "no record was removed: --dry-run shows what would be lost, and --yes carries out the repair");
  }
  // The repair moves batches, so the next start would write pending records to the wrong place.
  for (const log::PendingFile& file : place.directory.pending) {
    if (file.may_belong_to(place.partition)) TRY(disk.remove(file.path));
  }
  TRY(disk.sync_directory(place.directory.path));
  TRY(log::carry_out(disk, plan));
  TRY(log::record_end(disk, place.directory.path, place.key(), plan.log_end(), plan.start, plan.end));
  return print(out);
}

Status execute(const DiskAdopt& options, const CommandContext& context) {
  io::PosixDisk disk(kOfflineDisk);
  const Result<Uuid> topic_id = Uuid::parse(options.topic_id);
  if (!topic_id.ok()) return Error(ErrorCode::invalid_argument, options.topic_id + " is not a topic id");
  if (options.leader_epoch < 0)
    return Error(ErrorCode::invalid_argument, "the leader epoch must not be negative");
  TRY_ASSIGN(const PartitionPlace place, place_of(disk, options.path));
  TRY(confirm_on_terminal(options.yes, "rewriting the identity of " + place.partition.path));
  TRY(log::complete_segments(disk, place.directory.path, place.name()));
  TRY(place.restore_pending(disk));
  const log::CommitKey key{*topic_id, place.partition.partition};
  const log::PartitionCheck recorded = log::recorded_of(place.directory, place.partition, *topic_id);
  log::Adoption adoption{*topic_id, LeaderEpoch(options.leader_epoch),
                         recorded.log_start.value_or(Offset(0))};
  adoption.compacted = options.compacted;
  if (options.log_start_offset) adoption.log_start = Offset(*options.log_start_offset);
  if (!recorded.written_here && !options.log_start_offset) {
    complain(
        "this data directory does not know the current log start. If the old one has a later log start (see "
        "`millrace disk replay-journal`), "
        "repeat this command with --log-start-offset, or deleted records are served again");
  }
  TRY_ASSIGN(const log::Adopted adopted, log::adopt(disk, place.partition.path, adoption));
  TRY(log::record_end(disk, place.directory.path, place.key(), std::nullopt));
  TRY(log::record_end(disk, place.directory.path, {place.key().name, *topic_id}, std::nullopt));
  TRY(log::vouch(disk, place.directory.path, key, adopted.end,
                 adoption.log_start ? std::optional(adopted.start) : std::nullopt));
  if (const Offset end = log::offset_in(place.directory.durable_ends, key).value_or(Offset(0));
      end > adopted.end) {
    complain(
        fmt::format("offsets {} to {} were written to this partition, but are not in the adopted directory",
                    adopted.end.v, end.v - 1));
  }
  std::string out;
  if (context.output == Output::json) {
    Json j = Json::object();
    j["path"] = place.partition.path;
    j["topic_id"] = topic_id->to_string();
    j["start_offset"] = adopted.start.v;
    j["end_offset"] = adopted.end.v;
    j["batches"] = adopted.batches;
    j["batches_rewritten"] = adopted.rewritten;
    out = render_json(j);
  } else {
    out = fmt::format("{}: topic id {}, offsets {} to {}, {} ({} got leader epoch {})\n",
                      place.partition.path, topic_id->to_string(), adopted.start.v, adopted.end.v,
                      counted(adopted.batches, "batch", "batches"), adopted.rewritten, options.leader_epoch);
  }
  return print(out);
}

Status execute(const DiskReplayJournal& options, const CommandContext& context) {
  io::PosixDisk disk(kOfflineDisk);
  std::vector<std::unique_ptr<io::DirectoryLock>> locks;
  std::vector<log::DirectoryVerdict> directories;
  std::vector<uint64_t> bytes;
  for (const std::string& given : options.paths) {
    const std::string path = io::without_trailing_slash(given);
    if (!disk.exists(io::join_path(path, log::kMetaPropertiesName)) &&
        !disk.exists(io::join_path(path, log::kCommitFileName)))
      return Error(ErrorCode::invalid_argument,
                   path + " is not a data directory: name the directories of log.dirs");
    TRY_ASSIGN(locks.emplace_back(), lock_against_broker(disk, path, "stop the broker first"));
    TRY_ASSIGN(const log::Redone redone, log::complete_segments(disk, path));
    bytes.push_back(redone.bytes + redone.tail_bytes);
    TRY_ASSIGN(directories.emplace_back(), log::verify_directory(disk, path));
  }
  std::vector<std::string> waiting;
  for (const log::DirectoryVerdict& directory : directories) {
    for (const log::PendingFile& file : directory.pending) {
      TRY_ASSIGN(const bool restored, restore_if_returned(disk, file, directories));
      if (!restored) waiting.push_back(file.path);
    }
  }
  if (!waiting.empty()) {
    return Error(
        ErrorCode::not_found,
        waiting.front() +
            " has the newest records of a partition directory that was moved away. Move that "
            "directory back and repeat this command, or remove the file if you do not need the records");
  }
  Json rows = Json::array();
  std::string out;
  for (size_t i = 0; i < directories.size(); ++i) {
    const std::string& path = directories[i].path;
    out +=
        fmt::format("{}: {} written from the journal and the tail buffer\n", path, counted(bytes[i], "byte"));
    // A partition directory does not contain its log start, so the operator has to carry it along.
    const std::map<std::string, int64_t> starts = log_starts_of(directories[i], directories);
    for (const auto& [name, start] : starts)
      out += fmt::format("  {} has the log start offset {}\n", name, start);
    rows.push_back({{"path", path}, {"bytes", bytes[i]}, {"log_start_offsets", starts}});
  }
  if (context.output == Output::json) out = render_json(rows);
  return print(out);
}

Status execute(const DiskRecoverQuorum& options, const CommandContext& context) {
  io::PosixDisk disk(kOfflineDisk);
  TRY_ASSIGN(const StoredMetadata stored, read_metadata(disk, options.path));
  if (context.output == Output::text) {
    TRY(print(stored.text() + "what may be lost:\n" + kLostMetadata +
              "  - records that are on no remaining disk; each partition continues from its best replica\n"));
  }
  std::string out;
  if (options.yes) {
    TRY(ledger::recover_quorum(disk, io::PosixClock(), stored.directory, stored.node,
                               io::PosixRandom().uuid()));
    out = fmt::format(
        "node {} is now the only voter.\n{}Then run `millrace cluster replace NODE` for each other former "
        "voter.\nIf this node is not in controller.quorum.voters, see \"Most voters lost their disks\" in\n"
        "docs/operating/recovery.md for how the other nodes find it.\n",
        stored.node.v, kAfterNewQuorum);
  } else {
    out =
        "nothing was changed. Run this on every node that still has its disk, the brokers included.\n"
        "Then repeat it with --yes on ONE of them: the one with the highest term,\n"
        "and in that term the highest entry\n";
  }
  if (context.output == Output::json) out = render_json(stored.json(options.yes));
  return print(out);
}

Status execute(const DiskAcceptBackup& options, const CommandContext& context) {
  io::PosixDisk disk(kOfflineDisk);
  TRY_ASSIGN(const StoredMetadata stored, read_metadata(disk, options.path));
  TRY_ASSIGN(const ledger::StoredIdentity identity, ledger::read_stored_identity(disk, stored.directory));
  const bool only_voter = identity.votes_alone(stored.node);
  if (context.output == Output::text) {
    std::string losses =
        "  - records that were written after the backup, unless another replica still has them\n";
    if (only_voter) {
      losses += kLostMetadata;
      losses +=
          "    (if a broker still has its current disk, `millrace disk recover-quorum` there keeps them)\n";
    }
    TRY(print(stored.text() + "what may be lost:\n" + losses));
  }
  if (options.yes) {
    TRY(ledger::accept_backup(disk, io::PosixClock(), stored.directory, stored.node,
                              io::PosixRandom().uuid()));
    TRY(log::mark_new_directory(disk, stored.directory));  // the disk may have been replaced since the backup
  }

  std::string out;
  if (context.output == Output::json) {
    out = render_json(stored.json(options.yes));
  } else if (!options.yes) {
    out = "nothing was changed; repeat the command with --yes to accept the backup\n";
  } else if (only_voter) {
    out = fmt::format("the backup is accepted, and node {} is the only voter of a new quorum.\n{}",
                      stored.node.v, kAfterNewQuorum);
  } else {
    out = fmt::format(
        "the backup is accepted. If node {0} was a voter, it has no vote until you run `millrace cluster "
        "replace {0}`.\n"
        "If half of the voters or more were restored, first run `millrace disk recover-quorum DIR --yes`\n"
        "on ONE node: the one with the highest term, and in that term the highest entry.\n",
        stored.node.v);
  }
  return print(out);
}

Status execute(const DiskAcceptNew& options, const CommandContext& context) {
  io::PosixDisk disk(kOfflineDisk);
  std::string out;
  for (const std::string& path : options.paths) {
    if (!disk.exists(path))
      out += fmt::format("{} did not exist, and was created. Check the path, and that its disk is mounted.\n",
                         path);
    TRY(log::mark_new_directory(disk, path));
    out += fmt::format(
        "The next start accepts {} in place of the data directory that was there. Nothing was deleted.\n",
        path);
  }
  if (context.output == Output::json) out = render_json({{"accepted", options.paths}});
  return print(out);
}

}  // namespace millrace::cli
