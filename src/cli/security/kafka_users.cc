// The log consists of snapshots (END_OFFSET-EPOCH.checkpoint) and segments (BASE_OFFSET.log), both of record batches. A record's
// value has three unsigned varints (the version 1 of this frame, the record's type and its version), and then the fields.
#include "cli/security/kafka_users.h"

#include <fmt/format.h>

#include <filesystem>
#include <fstream>

#include "base/strings/text.h"
#include "record/batch_iterator.h"
#include "record/opened_batch.h"
#include "wire/reader.h"
#include "wire/records/kafka_users.h"

namespace millrace::cli {
namespace {

constexpr size_t kKafkaBatchBytesMax = size_t{64} << 20;

class KafkaLogReplay {
 public:
  explicit KafkaLogReplay(int64_t snapshot_end) : next_(snapshot_end) {}

  Status read_snapshot(const std::filesystem::path& file) { return read_file(file, true); }
  Status read_segment(const std::filesystem::path& file, int64_t base_offset) {
    if (base_offset > next_) return missing_offsets(base_offset);
    return read_file(file, false);
  }
  /// A transaction that is still open does not count.
  KafkaUsers take_users() { return std::move(before_transaction_ ? *before_transaction_ : users_); }

 private:
  Error missing_offsets(int64_t end) const {
    return Error(
        ErrorCode::corrupt,
        fmt::format("the offsets {} to {} are missing. Copy the whole directory, with its .checkpoint files",
                    next_, end - 1));
  }

  // An incomplete batch at the end of a segment is just being written. If another segment follows, its offset shows the gap.
  Status read_file(const std::filesystem::path& path, bool is_snapshot) {
    constexpr size_t kPieceBytes = 1 << 20;
    const auto about_file = [&](const Error& why) {
      return Error(why.code == ErrorCode::io_error ? why.code : ErrorCode::corrupt,
                   path.string() + ": " + why.message);
    };
    std::ifstream file(path, std::ios::binary);
    Bytes pending;
    while (file && pending.size() <= kKafkaBatchBytesMax) {
      const size_t kept = pending.size();
      pending.resize(kept + kPieceBytes);
      file.read(reinterpret_cast<char*>(pending.data() + kept), kPieceBytes);
      pending.resize(kept + static_cast<size_t>(file.gcount()));
      const Result<size_t> used = read_batches(pending, is_snapshot);
      if (!used) return about_file(used.error());
      pending.erase(pending.begin(), pending.begin() + static_cast<ptrdiff_t>(*used));
    }
    if (!file.eof()) return about_file(Error(ErrorCode::io_error, "it cannot be read"));
    if (is_snapshot && !pending.empty()) return about_file(Error(ErrorCode::corrupt, "it is incomplete"));
    return {};
  }

  Result<size_t> read_batches(ByteView bytes, bool is_snapshot) {
    for (record::BatchIterator batches(bytes);;) {
      TRY_ASSIGN(const std::optional<record::BatchView> batch, batches.next());
      if (!batch) return batches.position();
      if (!batch->crc_matches()) return Error(ErrorCode::corrupt, "a batch has a wrong checksum");
      if (!is_snapshot) {
        if (batch->next_offset().v <= next_) continue;
        if (batch->base_offset().v > next_) return missing_offsets(batch->base_offset().v);
        next_ = batch->next_offset().v;
      }
      if (batch->is_control()) continue;
      TRY_ASSIGN(const auto opened, record::OpenedBatch::open(*batch, codecs_, kKafkaBatchBytesMax));
      record::RecordReader reader = opened.reader();
      for (record::Record each;;) {
        TRY_ASSIGN(const bool has_next, reader.next(each));
        if (!has_next) break;
        TRY(apply(each.value.value_or(ByteView())));
      }
    }
  }

  Status apply(ByteView value) {
    constexpr uint32_t kBeginTransaction = 23, kEndTransaction = 24, kAbortTransaction = 25;
    wire::Reader reader(value);
    const uint32_t frame = reader.read_uvarint(), type = reader.read_uvarint();
    const auto version = static_cast<int16_t>(reader.read_uvarint());
    if (!reader.ok() || frame != 1)
      return Error(ErrorCode::corrupt, "this is not the metadata log of Apache Kafka");
    if (type == wire::UserScramCredentialRecord::kRecordType) {
      wire::UserScramCredentialRecord r;
      TRY(decode(reader, version, r));
      users_[r.name][static_cast<security::ScramMechanism>(r.mechanism)] = {r.salt, r.stored_key,
                                                                            r.server_key, r.iterations};
    } else if (type == wire::RemoveUserScramCredentialRecord::kRecordType) {
      wire::RemoveUserScramCredentialRecord r;
      TRY(decode(reader, version, r));
      users_[r.name].erase(static_cast<security::ScramMechanism>(r.mechanism));
      if (users_[r.name].empty()) users_.erase(r.name);
    } else if (type == kBeginTransaction) {
      before_transaction_ = users_;
    } else if (type == kEndTransaction || type == kAbortTransaction) {
      if (type == kAbortTransaction && before_transaction_) users_ = std::move(*before_transaction_);
      before_transaction_.reset();
    }
    return {};
  }

  int64_t next_;
  record::Codecs codecs_;
  KafkaUsers users_;
  std::optional<KafkaUsers> before_transaction_;
};

}  // namespace

Result<KafkaUsers> read_kafka_users(const std::string& path) {
  namespace fs = std::filesystem;
  constexpr size_t kOffsetDigits = 20;
  std::error_code error;
  fs::path folder = fs::path(path) / "__cluster_metadata-0";
  if (!fs::is_directory(folder, error)) folder = path;
  std::map<int64_t, fs::path> snapshots, segments;
  for (fs::directory_iterator entry(folder, error), end; !error && entry != end; entry.increment(error)) {
    const fs::path& file = entry->path();
    const std::optional<int64_t> offset = parse_integer(file.filename().string().substr(0, kOffsetDigits));
    if (offset && file.extension() == ".checkpoint") snapshots[*offset] = file;
    if (offset && file.extension() == ".log") segments[*offset] = file;
  }
  if (error) return Error(ErrorCode::io_error, folder.string() + ": " + error.message());
  if (segments.empty())
    return Error(ErrorCode::invalid_argument,
                 path + " has no metadata log. Name the directory __cluster_metadata-0 of a Kafka node");
  const int64_t snapshot_end = snapshots.empty() ? 0 : snapshots.rbegin()->first;
  KafkaLogReplay replay(snapshot_end);
  if (!snapshots.empty()) TRY(replay.read_snapshot(snapshots.rbegin()->second));
  auto segment = segments.upper_bound(snapshot_end);
  if (segment != segments.begin()) --segment;
  for (; segment != segments.end(); ++segment) TRY(replay.read_segment(segment->second, segment->first));
  return replay.take_users();
}

}  // namespace millrace::cli
