#include "platform/connectors/iceberg/commit.h"

#include "base/strings/json_string.h"
#include "io/posix_random.h"

namespace millrace::connectors::iceberg {
namespace {

constexpr int kCommitAttemptsMax = 30;
/// Of attempts that fail although no other writer has committed.
constexpr int kCommitFailuresMax = 4;
/// Only manifests with this ending are merged. Other writers do not pad the number, and their manifests have
/// fields that DataFile would lose.
constexpr std::string_view kOwnManifest = "-m000.avro";

constexpr const char* kEngine = "millrace";

/// Iceberg's optional members of a summary. A total is known only if the parent has it.
Properties summary_of(const Metadata& table, std::span<const DataFile> data,
                      std::span<const DataFile> deletes) {
  std::map<std::string, int64_t> added{{"data-files", std::ssize(data)},
                                       {"delete-files", std::ssize(deletes)},
                                       {"records", 0},
                                       {"position-deletes", 0},
                                       {"equality-deletes", 0},
                                       {"files-size", 0}};
  for (const std::span<const DataFile> files : {data, deletes}) {
    for (const DataFile& file : files) {
      added[file.content == Content::data ? "records" : "position-deletes"] += file.rows;
      added["files-size"] += file.bytes;
    }
  }
  // A compaction looks for new deletes only in snapshots that are no appends.
  Properties summary{{"operation", deletes.empty() ? "append"
                                   : data.empty()  ? "delete"
                                                   : "overwrite"},
                     {"engine-name", kEngine}};
  for (const auto& [name, count] : added) {
    if (count > 0) summary["added-" + name] = std::to_string(count);
    const int64_t before = table.head ? number_of(table.summary, "total-" + name, -1) : 0;
    if (before >= 0 && before <= INT64_MAX - count) summary["total-" + name] = std::to_string(before + count);
  }
  return summary;
}

/// One try to put a snapshot on the head that the table's metadata has.
class Attempt {
 public:
  Attempt(Table& table, int64_t id, std::vector<std::string>& written)
      : table_(table),
        metadata_(table.metadata()),
        written_(written),
        sequence_(metadata_.last_sequence + 1),
        snapshot_{id, metadata_.head, 0,
                  table.new_location("metadata", ".avro", fmt::format("snap-{}-1-", id))} {}

  Status run(const Round& round, RowFinder* finder, const Properties& progress) {
    if (snapshot_.parent) {
      TRY_ASSIGN(manifests_, read_manifest_list(table_.storage(), metadata_.snapshots.at(*snapshot_.parent)));
    }
    std::erase_if(manifests_,
                  [](const Manifest& manifest) { return manifest.files[0] == 0 && manifest.files[1] == 0; });
    std::vector<Deletion> deletions;
    if (!round.keys.empty()) {
      TRY_ASSIGN(deletions, finder->find(round.keys, manifests_));
      TRY_ASSIGN(leaves_rows_, leaves_rows(round, *finder, deletions));
    }
    for (const auto& [index, positions] : round.replaced) {
      const DataFile& file = round.files[index];
      deletions.push_back({file.spec_id, file.partition, file.location, positions});
    }
    TRY_ASSIGN(const std::vector<DataFile> deletes, write_deletions(table_, std::move(deletions)));
    for (const DataFile& file : deletes) written_.push_back(file.location);
    for (const std::vector<DataFile>* files : {&round.files, &deletes}) {
      std::set<int64_t> specs;
      for (const DataFile& file : *files) {
        if (specs.insert(file.spec_id).second) TRY(add_manifest(*files, file.spec_id));
      }
    }
    written_.push_back(snapshot_.manifest_list);
    TRY(write_manifest_list(table_.storage(), snapshot_, sequence_, manifests_));
    return table_.update(table_.head_requirement(),
                         updates(summary_of(metadata_, round.files, deletes), progress, round));
  }

 private:
  Result<bool> leaves_rows(const Round& round, RowFinder& finder, std::span<const Deletion> deletions) const {
    if (std::ranges::any_of(round.keys, [](const auto& key) { return key.second.has_value(); })) return true;
    TRY_ASSIGN(int64_t rows, finder.count_rows(manifests_));
    for (const Deletion& deletion : deletions) rows -= std::ssize(deletion.positions);
    return rows > 0;
  }

  /// If the snapshot has many small manifests of this kind, the new one takes their entries.
  Status add_manifest(std::span<const DataFile> files, int64_t spec_id) {
    const Content content = files[0].content;
    TRY_ASSIGN(PartitionSpec spec, metadata_.spec(spec_id));
    ManifestWriter writer({.location = written_.emplace_back(table_.new_location("metadata", kOwnManifest)),
                           .content = content,
                           .sequence = sequence_,
                           .snapshot = snapshot_.id},
                          std::move(spec), metadata_);
    for (DataFile file : files) {
      file.snapshot = snapshot_.id;
      if (file.spec_id == spec_id) TRY(writer.add(file));
    }
    const Properties& properties = metadata_.properties;
    const int64_t target_bytes = number_of(properties, "commit.manifest.target-size-bytes", 8 << 20);
    const auto is_small = [&](const Manifest& manifest) {
      return manifest.content == content && manifest.spec_id == spec_id &&
             manifest.bytes < target_bytes / 2 && manifest.location.ends_with(kOwnManifest);
    };
    const bool merges = text_of(properties, "commit.manifest-merge.enabled") != "false" &&
                        std::ranges::count_if(manifests_, is_small) + 1 >=
                            number_of(properties, "commit.manifest.min-count-to-merge", 100);
    int64_t room = merges ? target_bytes : 0;
    for (Manifest& manifest : std::exchange(manifests_, std::vector<Manifest>(1))) {
      if (is_small(manifest) && manifest.bytes < room) {
        room -= manifest.bytes;
        TRY(read_manifest(table_.storage(), manifest, [&](DataFile& file) { return writer.add(file); }));
      } else {
        manifests_.push_back(std::move(manifest));
      }
    }
    TRY_ASSIGN(manifests_[0], writer.finish(table_.storage()));
    return {};
  }

  std::string updates(Properties summary, const Properties& progress, const Round& round) const {
    const auto member = [](std::string_view name, std::optional<int64_t> number) {
      return number ? fmt::format(",\"{}\":{}", name, *number) : "";
    };
    const std::string& branch = table_.branch();
    Properties repeated;
    for (const auto& [key, value] : progress) summary[key] = repeated[branch_property(key, branch)] = value;
    if (!round.keys.empty()) repeated[branch_property(kHasRowsKey, branch)] = leaves_rows_ ? "true" : "false";
    Offsets reached = metadata_.reached;
    for (const Round::Span& span : round.spans)
      reached[span.topic][span.partition] = std::max(reached[span.topic][span.partition], span.end);
    repeated[branch_property(reached_key(table_.environment().context.connector()), branch)] =
        print_offsets(reached);
    const Reference kept =
        metadata_.references.contains(branch) ? metadata_.references.at(branch) : Reference();
    return fmt::format(
               R"({{"action":"add-snapshot","snapshot":{{"snapshot-id":{}{},"sequence-number":{},"timestamp-ms":{},)"
               R"("manifest-list":{},"schema-id":{},"summary":{}}}}},)",
               snapshot_.id, member("parent-snapshot-id", snapshot_.parent), sequence_,
               std::max(table_.environment().context.wall_ms(), metadata_.updated_ms),
               json_quoted(snapshot_.manifest_list), metadata_.schema_id, print_properties(summary)) +
           fmt::format(
               R"({{"action":"set-snapshot-ref","ref-name":{},"type":"branch","snapshot-id":{}{}{}{}}},)",
               json_quoted(branch), snapshot_.id, member("min-snapshots-to-keep", kept.snapshots_min),
               member("max-snapshot-age-ms", kept.snapshot_age_ms_max),
               member("max-ref-age-ms", kept.age_ms_max)) +
           fmt::format(R"({{"action":"set-properties","updates":{}}})", print_properties(repeated));
  }

  Table& table_;
  const Metadata& metadata_;
  std::vector<std::string>& written_;
  const int64_t sequence_;
  const Snapshot snapshot_;
  std::vector<Manifest> manifests_;
  bool leaves_rows_ = false;
};

/// The connector's offsets and checksums, as members of a summary.
Result<Properties> progress_after(const Table& table, const Round& round, std::string_view connector) {
  Offsets offsets = table.metadata().offsets, checksums = table.metadata().checksums;
  for (const Round::Span& span : round.spans) {
    checksums[span.topic][span.partition] = span.last.bits;
    const int64_t before = std::exchange(offsets[span.topic][span.partition], span.end);
    if (before < span.base) return connect::unavailable(fmt::format("{} was rolled back", table.name()));
    if (before > span.first)
      return connect::unavailable(
          fmt::format("another task has stored some of the same records in {}", table.name()));
  }
  return Properties{{offsets_key(connector), print_offsets(offsets)},
                    {checksums_key(connector), print_offsets(checksums)}};
}

}  // namespace

Status check_not_emptied(Table& table) {
  const Metadata& metadata = table.metadata();
  if (metadata.offsets.empty() || text_of(metadata.summary, "engine-name") == kEngine ||
      text_of(metadata.properties, branch_property(kHasRowsKey, table.branch())) != "true")
    return {};
  // These totals are optional, and a compaction can leave deletes for rows that it has removed.
  if (number_of(metadata.summary, "total-records", 0) >
      number_of(metadata.summary, "total-position-deletes", INT64_MAX))
    return {};
  if (metadata.head) {
    TRY_ASSIGN(const std::vector<Manifest> manifests,
               read_manifest_list(table.storage(), metadata.snapshots.at(*metadata.head)));
    TRY_ASSIGN(const int64_t rows, RowFinder(table, {metadata.row.children.front()}).count_rows(manifests));
    if (rows > 0) return {};
  }
  return Error(ErrorCode::invalid_config, fmt::format("another program has emptied {}, so it lacks the rows "
                                                      "that the sink has written. Roll the table back, "
                                                      "and restart the task; or fill it with a connector "
                                                      "that has another name. If the rows were removed on "
                                                      "purpose, set behavior.on.target.loss=ignore",
                                                      table.name()));
}

Status commit(Table& table, const Round& round, RowFinder* finder) {
  io::PosixRandom random;
  connect::Context& context = table.environment().context;
  const auto id = static_cast<int64_t>(random.next_u64() >> 1 | 1);
  TRY(table.refresh());
  const Metadata& metadata = table.metadata();
  std::vector<std::string> refused;  // files that no snapshot can ever have
  for (int attempt = 1, failures = 0;; ++attempt) {
    TRY_ASSIGN(const Properties progress, progress_after(table, round, context.connector()));
    if (round.checks_rows) TRY(check_not_emptied(table));
    const int64_t sequence = metadata.last_sequence;
    const std::string requirement = table.head_requirement();
    std::vector<std::string> written;
    Status outcome = Attempt(table, id, written).run(round, finder, progress);
    if (outcome) break;
    context.sleep(static_cast<int64_t>(random.next_u64() % (20u << std::min(attempt, 6))));
    TRY(table.refresh());
    if (metadata.snapshots.contains(id)) break;
    // The request may still be on its way, and can succeed until the branch has moved.
    if (table.head_requirement() != requirement)
      refused.insert(refused.end(), written.begin(), written.end());
    // The error does not matter if another writer was faster: catalogs answer 409 or 400, and the parent's files may
    // have expired.
    const bool overtaken = metadata.last_sequence > sequence;
    if (overtaken || outcome.code() == ErrorCode::already_exists)
      outcome = connect::unavailable(
          fmt::format("other writers keep changing {}: {}", table.name(), outcome.error().message));
    if (!connect::is_transient(outcome.error()) || attempt == kCommitAttemptsMax ||
        (!overtaken && ++failures == kCommitFailuresMax))
      return outcome;
  }
  table.remember_commit(id);
  for (const std::string& location : refused) {
    if (!table.storage().remove(location)) break;  // it only frees space
  }
  return {};
}

}  // namespace millrace::connectors::iceberg
