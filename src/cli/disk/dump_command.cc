#include "cli/disk/dump_command.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "cli/disk/internal_records.h"
#include "cli/disk/metadata_records.h"
#include "cli/output/json.h"
#include "cli/output/table.h"
#include "cli/records/record_format.h"
#include "cli/units.h"
#include "io/posix_disk.h"
#include "ledger/raft_store.h"
#include "log/directory/checkpoints.h"
#include "log/directory/commit_file.h"
#include "log/directory/partition_metadata.h"
#include "log/epoch_cache.h"
#include "log/inspect/dump.h"
#include "log/producers/producer_state.h"
#include "log/segment/file_names.h"
#include "log/segment/offset_index.h"
#include "log/segment/time_index.h"
#include "log/segment/txn_index.h"
#include "record/control_batch.h"
#include "record/opened_batch.h"

namespace millrace::cli {
namespace {

constexpr size_t kSmallFileMax = 256 << 20;  // all files but segments are read at once
constexpr size_t kInflatedMax = 256 << 20;
constexpr size_t kWriteBytes = 64 << 10;

enum class Decode : uint8_t { none, offsets, transactions, shares, metadata };

struct DumpJob {
  io::Disk& disk;
  std::string path;
  Output output = Output::text;
  bool records = false;
  Decode decode = Decode::none;
  const DumpWriter& write;
  std::vector<std::string>& problems;

  void problem(const std::string& what) const { problems.push_back(path + ": " + what); }
};

std::string base_name(const std::string& path) {
  const std::string trimmed = io::without_trailing_slash(path);
  return trimmed.substr(trimmed.rfind('/') + 1);
}

/// The topic and partition in the name of the path's directory; an empty topic if it has another name.
log::PartitionName partition_of(const std::string& path) {
  const auto name = log::parse_partition_directory(base_name(io::parent_path(path)));
  return name ? *name : log::PartitionName{"", PartitionId(0), false};
}

std::string file_text(const DumpJob& job, const char* kind, Json content, const std::string& text) {
  if (job.output == Output::text) return fmt::format("{} ({})\n{}", job.path, kind, text);
  Json j = Json::object();
  j["path"] = job.path;
  j["kind"] = kind;
  for (auto& [field, value] : content.items()) j[field] = std::move(value);
  return render_json_line(j);
}

void put_table(const DumpJob& job, const char* kind, const Table& table) {
  Json content = Json::object();
  content["entries"] = json_of(table);
  job.write(file_text(job, kind, std::move(content), table.text()));
}

std::string flags_of(const log::BatchHeader& h) {
  std::string out;
  const auto add = [&](bool set, const char* name) {
    if (set) out += (out.empty() ? "" : ",") + std::string(name);
  };
  add(h.is_transactional(), "transactional");
  add(h.is_control(), "control");
  add((h.attributes & 0x08) != 0, "log_append_time");
  add((h.attributes & 0x40) != 0, "delete_horizon");
  return out;
}

std::string codec_of(const log::BatchHeader& h) {
  const int bits = h.attributes & 7;
  return bits > 4 ? std::to_string(bits) : std::string(record::codec_name(static_cast<record::Codec>(bits)));
}

Json internal_record(const DumpJob& job, const record::OpenedBatch& opened, const record::Record& r) {
  Json j = Json::object();
  j["offset"] = opened.offset_of(r).v;
  j["timestamp_ms"] = opened.timestamp_of(r);
  if (const auto marker = record::read_marker(opened.batch()); marker.ok()) {
    j["kind"] = "transaction_marker";
    j["marker"] = marker->commit ? "commit" : "abort";
    j["producer_id"] = marker->producer_id.v;
    j["producer_epoch"] = marker->producer_epoch.v;
    j["coordinator_epoch"] = marker->coordinator_epoch;
    return j;
  }
  const Json what = job.decode == Decode::offsets    ? decode_offsets_record(r.key, r.value)
                    : job.decode == Decode::shares   ? decode_share_record(r.key, r.value)
                    : job.decode == Decode::metadata ? decode_metadata_entry(r.key, r.value)
                                                     : decode_transaction_record(r.key, r.value);
  for (const auto& [field, value] : what.items()) j[field] = value;
  return j;
}

std::string record_line(const DumpJob& job, const log::PartitionName& partition,
                        const record::OpenedBatch& opened, const record::Record& r) {
  if (opened.batch().is_control() ? record::read_marker(opened.batch()).ok() : job.decode != Decode::none)
    return render_json_line(internal_record(job, opened, r));
  client::ConsumedRecord copy;
  copy.topic = partition.topic;
  copy.partition = partition.partition.v;
  copy.offset = opened.offset_of(r).v;
  copy.timestamp_ms = opened.timestamp_of(r);
  copy.timestamp_type = opened.batch().timestamp_type();
  if (r.key) copy.key = to_bytes(*r.key);
  if (r.value) copy.value = to_bytes(*r.value);
  for (const record::Header& h : r.headers) {
    copy.headers.emplace_back(std::string(as_text(h.key)),
                              h.value ? std::optional<Bytes>(to_bytes(*h.value)) : std::nullopt);
  }
  return record_json(copy);
}

Status for_each_record(ByteView batch, record::Codecs& codecs,
                       const std::function<void(const record::OpenedBatch&, const record::Record&)>& each) {
  TRY_ASSIGN(const record::BatchView view, record::BatchView::parse(batch));
  TRY_ASSIGN(const record::OpenedBatch opened, record::OpenedBatch::open(view, codecs, kInflatedMax));
  record::RecordReader reader = opened.reader();
  for (record::Record r;;) {
    TRY_ASSIGN(const bool more, reader.next(r));
    if (!more) return {};
    each(opened, r);
  }
}

/// Reads the first `batches` batches again, because a segment's records may not fit into memory. For JSON they are
/// the items of an array.
Status put_records(const DumpJob& job, uint64_t batches) {
  const log::PartitionName partition = partition_of(job.path);
  record::Codecs codecs;
  std::string text;
  bool is_first = true;
  const auto put = [&](const record::OpenedBatch& opened, const record::Record& r) {
    const bool is_item = job.output != Output::text;
    if (is_item && !std::exchange(is_first, false)) text += ',';
    text += record_line(job, partition, opened, r);
    if (is_item) text.pop_back();
    if (text.size() >= kWriteBytes) job.write(std::exchange(text, {}));
  };
  uint64_t seen = 0;
  const auto dumped = log::dump_segment(job.disk, job.path, [&](const log::DumpedBatch& b) {
    if (++seen > batches || !b.crc_matches) return;
    if (const Status read = for_each_record(b.bytes, codecs, put); !read.ok())
      job.problem(fmt::format("batch at offset {}: {}", b.header.base_offset.v, read.error().message));
  });
  job.write(text);
  TRY(dumped);
  return {};
}

Status dump_log(const DumpJob& job) {
  Table table({{"base_offset", "BASE"},
               {"last_offset", "LAST"},
               {"records", "RECORDS"},
               {"position", "POSITION"},
               {"size", "SIZE"},
               {"leader_epoch", "EPOCH"},
               {"codec", "CODEC"},
               {"producer_id", "PRODUCER"},
               {"producer_epoch", "P.EPOCH"},
               {"base_sequence", "SEQUENCE"},
               {"max_timestamp_ms", "MAX TIMESTAMP"},
               {"flags", "FLAGS"},
               {"crc_ok", "CRC OK"}});
  const auto dumped = log::dump_segment(job.disk, job.path, [&](const log::DumpedBatch& b) {
    const log::BatchHeader& h = b.header;
    const std::string flags = flags_of(h);
    table.add({h.base_offset.v, h.last_offset().v, int64_t{h.record_count}, static_cast<int64_t>(b.position),
               int64_t{h.size}, int64_t{h.leader_epoch.v}, codec_of(h),
               h.has_producer() ? Cell(h.producer_id.v) : Cell(),
               h.has_producer() ? Cell(int64_t{h.producer_epoch.v}) : Cell(),
               h.base_sequence >= 0 ? Cell(int64_t{h.base_sequence}) : Cell(), h.max_timestamp,
               flags.empty() ? Cell() : Cell(flags), b.crc_matches});
  });
  if (!dumped.ok()) return dumped.error();
  for (const std::string& p : dumped->problems) job.problems.push_back(p);
  Json content = Json::object();
  content["batch_count"] = dumped->batches;
  content["record_count"] = dumped->records;
  content["valid_bytes"] = dumped->valid_bytes;
  content["zero_bytes"] = dumped->zero_bytes;
  content["file_bytes"] = dumped->file_bytes;
  content["next_offset"] = dumped->next_offset.v;
  std::string text =
      fmt::format("{}, {}, {} of {} bytes are valid, next offset {}\n",
                  counted(dumped->batches, "batch", "batches"), counted(dumped->records, "record"),
                  dumped->valid_bytes, dumped->file_bytes, dumped->next_offset.v) +
      (dumped->zero_bytes > 0
           ? fmt::format("the last {}\n", counted(dumped->zero_bytes, "byte is zero", "bytes are zeros"))
           : "") +
      table.text();
  if (job.output != Output::text) content["batches"] = json_of(table);
  std::string head = file_text(job, "segment", std::move(content), text);
  const bool nests = job.records && job.output != Output::text;
  if (nests) head.replace(head.rfind('}'), head.npos, R"(,"records":[)");
  job.write(head);
  Status put = job.records ? put_records(job, table.rows().size()) : Status();
  if (nests) job.write("]}\n");
  return put;
}

/// An index file in use may be longer than its content: zeros at the end are free space, not entries.
void cut_room(Bytes& bytes, size_t entry_size) {
  size_t used = bytes.size();
  while (used > 0 && bytes[used - 1] == 0) --used;
  bytes.resize(std::min(bytes.size(), (used + entry_size - 1) / entry_size * entry_size));
}

Status dump_index(const DumpJob& job, log::FileKind kind, Offset base) {
  TRY_ASSIGN(Bytes bytes, job.disk.read_file(job.path, kSmallFileMax));
  if (kind == log::FileKind::offset_index) cut_room(bytes, log::OffsetIndex::kEntrySize);
  if (kind == log::FileKind::time_index) cut_room(bytes, log::TimeIndex::kEntrySize);
  switch (kind) {
    case log::FileKind::offset_index: {
      const log::OffsetIndex index = log::OffsetIndex::sound_prefix(bytes, UINT64_MAX);
      Table table({{"offset", "OFFSET"}, {"position", "POSITION"}});
      for (const auto& e : index.entries()) table.add({base.v + e.relative_offset, int64_t{e.position}});
      if (index.size() * log::OffsetIndex::kEntrySize != bytes.size()) {
        job.problem(fmt::format("{} of {} bytes are valid", index.size() * log::OffsetIndex::kEntrySize,
                                bytes.size()));
      }
      put_table(job, "offset_index", table);
      return {};
    }
    case log::FileKind::time_index: {
      bool whole = true;
      const log::TimeIndex index = log::TimeIndex::sound_prefix(bytes, whole);
      Table table({{"timestamp_ms", "TIMESTAMP"}, {"offset", "OFFSET"}});
      for (size_t i = 0; i < index.size(); ++i) {
        table.add({index.entry(i).timestamp, base.v + index.entry(i).relative_offset});
      }
      if (!whole) {
        job.problem(
            fmt::format("{} of {} bytes are valid", index.size() * log::TimeIndex::kEntrySize, bytes.size()));
      }
      put_table(job, "time_index", table);
      return {};
    }
    case log::FileKind::txn_index: {
      TRY_ASSIGN(const log::TxnIndex index, log::TxnIndex::parse(bytes, base));
      Table table({{"producer_id", "PRODUCER"},
                   {"first_offset", "FIRST"},
                   {"last_offset", "LAST"},
                   {"last_stable_offset", "LAST STABLE"}});
      for (const auto& e : index.entries()) {
        table.add({e.producer_id.v, e.first_offset.v, e.last_offset.v, e.last_stable_offset.v});
      }
      put_table(job, "transaction_index", table);
      return {};
    }
    case log::FileKind::snapshot: {
      TRY_ASSIGN(const auto producers, log::ProducerState::decode_snapshot(bytes));
      Table table({{"producer_id", "PRODUCER"},
                   {"producer_epoch", "EPOCH"},
                   {"last_sequence", "LAST SEQUENCE"},
                   {"last_offset", "LAST OFFSET"},
                   {"last_timestamp_ms", "TIMESTAMP"},
                   {"coordinator_epoch", "COORDINATOR"},
                   {"transaction_first_offset", "OPEN SINCE"}});
      for (const log::ProducerEntry& p : producers) {
        table.add({p.id.v, int64_t{p.epoch.v}, int64_t{p.last_sequence()}, p.last_offset().v,
                   p.last_timestamp, int64_t{p.coordinator_epoch},
                   p.in_transaction() ? Cell(p.txn_first_offset.v) : Cell()});
      }
      put_table(job, "producer_snapshot", table);
      return {};
    }
    case log::FileKind::log:
      break;
  }
  return dump_log(job);
}

Status dump_small(const DumpJob& job, const std::string& name, bool& known) {
  known = true;
  if (name == log::kRecoveryPointCheckpoint || name == log::kHighWatermarkCheckpoint ||
      name == log::kLogStartCheckpoint) {
    TRY_ASSIGN(const Bytes bytes, job.disk.read_file(job.path, kSmallFileMax));
    TRY_ASSIGN(const log::OffsetCheckpoint checkpoint, log::parse_checkpoint(as_text(bytes)));
    Table table({{"topic", "TOPIC"}, {"partition", "PARTITION"}, {"offset", "OFFSET"}});
    for (const auto& [where, offset] : checkpoint)
      table.add({where.topic, int64_t{where.partition.v}, offset.v});
    put_table(job, "offset_checkpoint", table);
  } else if (name == log::kEpochCheckpointName) {
    TRY_ASSIGN(const Bytes bytes, job.disk.read_file(job.path, kSmallFileMax));
    TRY_ASSIGN(const log::EpochCache epochs, log::EpochCache::parse(as_text(bytes)));
    Table table({{"leader_epoch", "EPOCH"}, {"start_offset", "START"}});
    for (const auto& e : epochs.entries()) table.add({int64_t{e.epoch.v}, e.start_offset.v});
    put_table(job, "leader_epochs", table);
  } else if (name == log::kPartitionMetadataName) {
    TRY_ASSIGN(const Bytes bytes, job.disk.read_file(job.path, kSmallFileMax));
    TRY_ASSIGN(const log::PartitionMetadata metadata, log::parse_partition_metadata(as_text(bytes)));
    Table table({{"version", "VERSION"}, {"topic_id", "TOPIC ID"}});
    table.add({int64_t{metadata.version}, metadata.topic_id.to_string()});
    put_table(job, "partition_metadata", table);
  } else if (name == ledger::kHardStateFile) {
    TRY_ASSIGN(const Bytes bytes, job.disk.read_file(job.path, kSmallFileMax));
    TRY_ASSIGN(const raft::HardState state, ledger::parse_hard_state(as_text(bytes)));
    Table table({{"term", "TERM"}, {"vote", "VOTE"}});
    table.add({state.term.v, state.vote == kNoBroker ? Cell() : Cell(int64_t{state.vote.v})});
    put_table(job, "quorum_state", table);
  } else if (name == log::kCommitFileName) {
    TRY_ASSIGN(const Bytes bytes, job.disk.read_file(job.path, kSmallFileMax));
    const log::CommitFile::Replayed recorded = log::CommitFile::replay(bytes);
    if (recorded.damaged) job.problem("damaged before its end");
    if (recorded.bytes != bytes.size())
      job.problem(fmt::format("{} of {} bytes are valid", recorded.bytes, bytes.size()));
    Table table({{"topic_id", "TOPIC ID"},
                 {"partition", "PARTITION"},
                 {"log_start", "LOG START"},
                 {"durable_end", "DURABLE END"},
                 {"presence", "PRESENCE"}});
    std::set<log::CommitKey> keys;
    for (const auto& [key, end] : recorded.ends) keys.insert(key);
    for (const auto& [key, presence] : recorded.presences) keys.insert(key);
    for (const log::CommitKey& key : keys) {
      const auto cell_of = [&](const log::DurableEnds& offsets) {
        return offsets.contains(key) ? Cell(offsets.at(key).v) : Cell();
      };
      Cell presence;
      if (const auto entry = recorded.presences.find(key); entry != recorded.presences.end())
        presence = std::string(entry->second == log::Presence::served ? "opened" : "removed");
      table.add({key.topic_id.to_string(), int64_t{key.partition.v}, cell_of(recorded.starts),
                 cell_of(recorded.ends), presence});
    }
    put_table(job, "commit_file", table);
  } else {
    known = false;
  }
  return {};
}

Result<Decode> decode_of(const Dump& options, const std::string& path) {
  if (options.decode == "none") return Decode::none;
  if (options.decode == "offsets") return Decode::offsets;
  if (options.decode == "transactions") return Decode::transactions;
  if (options.decode == "shares") return Decode::shares;
  if (options.decode == "metadata") return Decode::metadata;
  if (options.decode != "auto") {
    return Error(ErrorCode::invalid_argument,
                 "--decode must be auto, none, offsets, transactions, shares or metadata");
  }
  const std::string topic = partition_of(path).topic;
  if (topic == "__consumer_offsets") return Decode::offsets;
  if (topic == "__transaction_state") return Decode::transactions;
  if (topic == "__share_group_state") return Decode::shares;
  if (topic == "__cluster_metadata") return Decode::metadata;
  return Decode::none;
}

}  // namespace

Status dump_path(io::Disk& disk, const std::string& path, const Dump& options, Output output,
                 const DumpWriter& write, std::vector<std::string>& problems) {
  const auto entries = disk.list(path);
  if (entries.ok()) {
    size_t dumped = 0;
    for (const io::DirectoryEntry& e : *entries) {
      if (e.is_directory) continue;
      const Status s = dump_path(disk, io::join_path(path, e.name), options, output, write, problems);
      if (s.ok()) {
        ++dumped;
      } else if (s.code() != ErrorCode::invalid_argument) {
        problems.push_back(io::join_path(path, e.name) + ": " + s.error().message);
      }
    }
    if (dumped == 0) return Error(ErrorCode::not_found, path + " contains no partition files");
    return {};
  }
  if (!disk.exists(path)) return Error(ErrorCode::not_found, "no such file or directory: " + path);
  TRY_ASSIGN(const Decode decode, decode_of(options, path));
  const DumpJob job{disk, path, output, options.records, decode, write, problems};
  const std::string name = base_name(path);
  bool known = false;
  TRY(dump_small(job, name, known));
  if (known) return {};
  const auto file = log::parse_file_name(name);
  if (!file) {
    return Error(ErrorCode::invalid_argument,
                 path + " is not a known kind of file (expected 20 digits and .log, .index, ...)");
  }
  return dump_index(job, file->kind, file->offset);
}

Result<ExitCode> execute(const Dump& options, const CommandContext& context) {
  io::PosixDisk disk({.descriptors_max = 16, .threads = 1});
  ExitCode code = ExitCode::ok;
  for (const std::string& path : options.paths) {
    Status printed;
    const auto write = [&](std::string_view text) {
      if (printed.ok()) printed = print(text);
    };
    std::vector<std::string> problems;
    const Status s = dump_path(disk, path, options, context.output, write, problems);
    TRY(printed);
    for (const std::string& p : problems) complain(p);
    if (!problems.empty() && code == ExitCode::ok) code = ExitCode::failed;
    if (!s.ok()) report_failure(s.error(), code);
  }
  return code;
}

}  // namespace millrace::cli
