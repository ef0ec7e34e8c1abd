#include "log/directory/commit_file.h"

#include <algorithm>

#include "base/binary/crc32c.h"
#include "base/binary/endian.h"
#include "log/directory/recovery_offsets.h"

namespace millrace::log {

namespace {

constexpr size_t kFrameHead = 9;
constexpr uint8_t kKindDurableEnds = 1;
constexpr uint8_t kKindCaps = 2;
constexpr uint8_t kKindStarts = 3;
constexpr uint8_t kKindPresences = 4;
// Blocks are reserved ahead of the end: on a full disk a log start must still be recorded, or nothing could
// be removed.
constexpr uint64_t kCommitReserveBytes = 64 * 1024;
constexpr size_t kEntrySize = 28;
constexpr Offset kNoCap{-1}, kNoStart{-1};
constexpr Offset kServedCode{0}, kLeftCode{-1};

Bytes encode_entries(uint8_t kind, std::span<const std::pair<CommitKey, Offset>> changes) {
  const size_t payload = 4 + changes.size() * kEntrySize;
  Bytes out(kFrameHead + payload);
  store_be(&out[0], static_cast<uint32_t>(payload));
  out[8] = kind;
  store_be(&out[kFrameHead], static_cast<int32_t>(changes.size()));
  uint8_t* p = out.data() + kFrameHead + 4;
  for (const auto& [key, end] : changes) {
    std::copy(key.topic_id.bytes.begin(), key.topic_id.bytes.end(), p);
    store_be(p + 16, key.partition.v);
    store_be(p + 20, end.v);
    p += kEntrySize;
  }
  store_be(&out[4], crc32c(ByteView(out).subspan(8)));
  return out;
}

Bytes encode_presences(const Presences& presences) {
  std::vector<std::pair<CommitKey, Offset>> entries;
  for (const auto& [key, presence] : presences)
    entries.emplace_back(key, presence == Presence::served ? kServedCode : kLeftCode);
  return encode_entries(kKindPresences, entries);
}

bool has_entries(ByteView payload) {
  if (payload.size() < 4) return false;
  const auto count = load_be<int32_t>(payload.data());
  return count >= 0 && payload.size() - 4 == static_cast<size_t>(count) * kEntrySize;
}

void fold_entries(ByteView payload, DurableEnds& into) {
  for (size_t at = 4; at < payload.size(); at += kEntrySize) {
    CommitKey key;
    std::copy_n(payload.begin() + static_cast<std::ptrdiff_t>(at), key.topic_id.bytes.size(),
                key.topic_id.bytes.begin());
    key.partition = PartitionId(load_be<int32_t>(&payload[at + 16]));
    into[key] = Offset(load_be<int64_t>(&payload[at + 20]));
  }
}

/// The size of the frame at `at`, or 0 if there is none. `known_kinds`: accept only kinds whose form can be
/// checked before the checksum, so that a search through damage is cheap and finds no frame by chance.
size_t frame_at(ByteView file, size_t at, bool known_kinds) {
  if (file.size() - at < kFrameHead) return 0;
  const auto payload = load_be<uint32_t>(&file[at]);
  if (payload > file.size() - at - kFrameHead) return 0;
  const uint8_t kind = file[at + 8];
  const bool known = kind >= kKindDurableEnds && kind <= kKindPresences;
  if (known && !has_entries(file.subspan(at + kFrameHead, payload))) return 0;
  if (known_kinds && !known) return 0;
  if (load_be<uint32_t>(&file[at + 4]) != crc32c(file.subspan(at + 8, 1 + size_t{payload}))) return 0;
  return kFrameHead + payload;
}

}  // namespace

Bytes CommitFile::encode(std::span<const std::pair<CommitKey, Offset>> changes) {
  return encode_entries(kKindDurableEnds, changes);
}

Bytes CommitFile::encode_caps(std::span<const std::pair<CommitKey, Offset>> changes) {
  return encode_entries(kKindCaps, changes);
}

Bytes CommitFile::encode_starts(std::span<const std::pair<CommitKey, Offset>> changes) {
  return encode_entries(kKindStarts, changes);
}

CommitFile::Replayed CommitFile::replay(ByteView file) {
  Replayed out;
  DurableEnds presence_codes;
  bool in_step = true;
  for (size_t at = 0; at < file.size();) {
    const size_t frame = frame_at(file, at, !in_step);
    if (frame == 0) {
      in_step = false;
      ++at;
      continue;
    }
    out.damaged = out.damaged || !in_step;
    in_step = true;
    const ByteView payload = file.subspan(at + kFrameHead, frame - kFrameHead);
    // A valid frame of an unknown kind was written by a later version. It is skipped.
    if (file[at + 8] == kKindDurableEnds) fold_entries(payload, out.ends);
    if (file[at + 8] == kKindCaps) fold_entries(payload, out.caps);
    if (file[at + 8] == kKindStarts) fold_entries(payload, out.starts);
    if (file[at + 8] == kKindPresences) fold_entries(payload, presence_codes);
    at += frame;
    out.bytes = at;
  }
  std::erase_if(out.caps, [](const auto& cap) { return cap.second <= kNoCap; });
  std::erase_if(out.starts, [](const auto& start) { return start.second <= kNoStart; });
  for (const auto& [key, code] : presence_codes)
    out.presences[key] = code == kServedCode ? Presence::served : Presence::left;
  return out;
}

Result<std::unique_ptr<CommitFile>> CommitFile::open(io::Disk& disk, const std::string& data_directory,
                                                     DurableEnds* ends) {
  std::unique_ptr<CommitFile> out(new CommitFile(disk, io::join_path(data_directory, kCommitFileName)));
  const bool existed = disk.exists(out->path_);
  TRY_ASSIGN(out->file_, disk.open(out->path_, io::OpenMode::create));
  if (!existed) TRY(disk.sync_directory(data_directory));
  TRY_ASSIGN(const Bytes content, disk.read_file(out->path_, kCommitFileMaxBytes));
  Replayed replayed = replay(content);
  out->ends_ = std::move(replayed.ends);
  out->caps_ = std::move(replayed.caps);
  out->starts_ = std::move(replayed.starts);
  out->presences_ = std::move(replayed.presences);
  out->size_ = replayed.bytes;
  out->was_damaged_ = replayed.damaged;
  if (replayed.damaged) {
    TRY(out->rewrite());
  } else if (!content.empty()) {
    if (out->size_ < content.size()) TRY(out->file_->truncate(out->size_));
    // After a failed fsync the page cache may show data that is not on the disk. So it is written again.
    if (out->size_ > 0) TRY(out->file_->write_at(0, ByteView(content).first(out->size_)));
    TRY(out->file_->sync());
  }
  if (ends != nullptr) *ends = out->ends_;
  return out;
}

uint64_t CommitFile::rewrite_at() const {
  // The limit is several times the size after a rewrite: otherwise a directory with many partitions would be
  // rewritten all the time. It stays well below the size that open() refuses.
  const uint64_t entries = ends_.size() + caps_.size() + starts_.size() + presences_.size();
  return std::clamp<uint64_t>(4 * entries * kEntrySize, rewrite_bytes_, kCommitFileMaxBytes / 2);
}

Status CommitFile::record(std::span<const std::pair<CommitKey, Offset>> changes, bool sync) {
  for (const auto& [key, end] : changes) ends_[key] = end;
  return append(encode(changes), sync);
}

Status CommitFile::record_caps(std::span<const std::pair<CommitKey, Offset>> changes, bool sync) {
  for (const auto& [key, cap] : changes) {
    if (cap == kNoCap) {
      caps_.erase(key);
    } else {
      caps_[key] = cap;
    }
  }
  return append(encode_caps(changes), sync);
}

Status CommitFile::record_starts(std::span<const std::pair<CommitKey, Offset>> changes, bool sync) {
  TRY(append(encode_starts(changes), sync));
  // Only now, because starts() must not contain a start that is not in the file.
  for (const auto& [key, start] : changes) starts_[key] = start;
  return {};
}

// The durable end is synced before the log start is written. After a crash between the two, the recorded end is
// too low, which is harmless. In the other order the log would seem to lack its first records.
Status CommitFile::record_truncation(const CommitKey& key, Offset end, std::optional<Offset> start) {
  // An earlier cap stays in force until the next checkpoint: leader epochs above it may not be on disk.
  const auto before = caps_.find(key);
  const std::pair cap(key, before == caps_.end() ? end : std::min(before->second, end));
  const std::pair lowered(key, end);
  const Bytes padding(start ? encode_starts({&lowered, 1}).size() : 0);
  TRY(append(joined({encode_caps({&cap, 1}), encode({&lowered, 1}), padding}), true, padding.size()));
  caps_[key] = cap.second;
  ends_[key] = end;
  if (!start) return {};
  const std::pair new_start(key, *start);
  return record_starts({&new_start, 1}, true);
}

Status CommitFile::record_presences(const Presences& changes) {
  Presences fresh;
  for (const auto& [key, presence] : changes) {
    const auto known = presences_.find(key);
    const Presence previous = known == presences_.end() ? Presence::left : known->second;
    if (presence != previous) fresh[key] = presence;
  }
  if (fresh.empty()) return {};
  TRY(append(encode_presences(fresh), true));
  for (const auto& [key, presence] : fresh) presences_[key] = presence;
  return {};
}

Result<std::vector<CommitKey>> CommitFile::forget(const std::set<CommitKey>& keys) {
  std::vector<CommitKey> capped;
  std::vector<std::pair<CommitKey, Offset>> zeros, no_starts;
  for (const CommitKey& key : keys) {
    if (offset_in(ends_, key) <= Offset(0) && offset_in(starts_, key) <= Offset(0)) continue;
    capped.push_back(key);
    zeros.emplace_back(key, Offset(0));
    no_starts.emplace_back(key, kNoStart);
  }
  if (!capped.empty())
    TRY(append(joined({encode_caps(zeros), encode(zeros), encode_starts(no_starts)}), true));
  for (const CommitKey& key : capped) caps_[key] = Offset(0);
  for (const CommitKey& key : keys) {
    ends_.erase(key);
    starts_.erase(key);
  }
  return capped;
}

void CommitFile::forget_left_except(const std::set<CommitKey>& listed) {
  std::erase_if(presences_, [&](const auto& entry) {
    return entry.second == Presence::left && !listed.contains(entry.first);
  });
}

Status CommitFile::append(ByteView frames, bool sync, size_t padding) {
  if (const Status rewritten = size_ >= rewrite_at() ? rewrite() : Status(); !rewritten) {
    // On a full disk the old file continues in its reserved blocks.
    const bool can_continue =
        rewritten.code() == ErrorCode::no_space && size_ + frames.size() <= kCommitFileMaxBytes;
    if (!can_continue) return rewritten;
  }
  if (size_ + frames.size() + kCommitReserveBytes / 2 > reserved_until_) {
    reserved_until_ = size_ + frames.size() + kCommitReserveBytes;
    (void)file_->reserve(reserved_until_);  // without space, a later write fails instead
  }
  Status written = file_->write_at(size_, frames);
  if (!written) {
    // The rest of a torn frame could otherwise stay between later frames, which replay() reports as damage.
    TRY(file_->truncate(size_));
    return written;
  }
  size_ += frames.size() - padding;
  return sync ? file_->sync() : Status();
}

Bytes CommitFile::encode_all(const Replayed& known) {
  const auto frame = [](uint8_t kind, const DurableEnds& entries) {
    if (entries.empty() && kind != kKindDurableEnds) return Bytes();
    return encode_entries(kind, std::vector<std::pair<CommitKey, Offset>>(entries.begin(), entries.end()));
  };
  return joined({frame(kKindDurableEnds, known.ends), frame(kKindCaps, known.caps),
                 frame(kKindStarts, known.starts),
                 known.presences.empty() ? Bytes() : encode_presences(known.presences)});
}

Status CommitFile::rewrite() {
  const Bytes content = encode_all({ends_, caps_, starts_, presences_});
  TRY(disk_.replace_file(path_, content));
  TRY_ASSIGN(file_, disk_.open(path_, io::OpenMode::write));
  size_ = content.size();
  reserved_until_ = 0;
  return {};
}

}  // namespace millrace::log
