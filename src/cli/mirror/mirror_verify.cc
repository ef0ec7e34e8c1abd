// `millrace mirror verify` compares the batches that both clusters have, byte by byte.
#include <fmt/format.h>

#include "cli/mirror/mirror_commands.h"
#include "cli/output/table.h"
#include "cli/units.h"
#include "client/admin/configs.h"
#include "client/admin/records.h"
#include "record/batch_iterator.h"
#include "wire/mirror_phase.h"

namespace millrace::cli {
namespace {

/// The batches of a partition that have records.
class BatchCursor {
 public:
  BatchCursor(client::Session& session, client::TopicPartition where)
      : session_(session), where_(std::move(where)) {}

  /// The first one that ends after `offset`, which must not fall. It is valid until the next call; nullopt if it begins at `end` or later.
  Result<std::optional<record::BatchView>> at(int64_t offset, int64_t end) {
    constexpr int32_t kComparedBytes = 4 << 20;
    for (bool is_fresh = false; std::max(offset, passed_) < end;) {
      TRY_ASSIGN(const auto batch, record::BatchIterator(rest_).next());
      if (!batch && is_fresh) return Error(ErrorCode::offset_not_available, "");
      is_fresh = !batch;
      if (!batch) {
        TRY_ASSIGN(bytes_, client::batch_at(session_, where_, std::max(offset, passed_), kComparedBytes));
        rest_ = bytes_;
      } else if (batch->base_offset().v >= end) {
        break;
      } else if (batch->next_offset().v > offset && batch->record_count() > 0) {
        return batch;
      } else {
        rest_ = rest_.subspan(batch->size());
        passed_ = batch->next_offset().v;
      }
    }
    return std::optional<record::BatchView>();
  }

 private:
  client::Session& session_;
  const client::TopicPartition where_;
  Bytes bytes_;
  ByteView rest_;
  int64_t passed_ = 0;
};

struct PartitionComparison {
  int64_t begin = 0;
  int64_t end = 0;
  int64_t uncopied = 0;   // offsets after `end`
  int64_t equal = 0;      // these two count batches
  int64_t compacted = 0;  // on at least one side, so that they cannot be compared
};

bool is_compacted_batch(const record::BatchView& batch) {
  return batch.record_count() <= batch.last_offset_delta() || batch.has_delete_horizon();
}

Status compare_partition(client::Session& source, client::Session& copy, const client::TopicPartition& where,
                         bool compacts, PartitionComparison& out) {
  // The copy comes first, because the source's offsets only grow.
  TRY_ASSIGN(const int64_t copy_start, client::log_offset(copy, where, client::kEarliest));
  TRY_ASSIGN(const int64_t copy_end, client::log_offset(copy, where, client::kLatest));
  TRY_ASSIGN(out.begin, client::log_offset(source, where, client::kEarliest));
  TRY_ASSIGN(const int64_t source_end, client::log_offset(source, where, client::kLatest));
  out.end = std::min(copy_end, source_end);
  out.uncopied = source_end - out.end;
  if (copy_start > out.begin)
    return Error(ErrorCode::corrupt, fmt::format("the copy has deleted the offsets before {}", copy_start));
  BatchCursor theirs(source, where), ours(copy, where);
  for (int64_t offset = out.begin;;) {
    TRY_ASSIGN(const auto a, theirs.at(offset, out.end));
    TRY_ASSIGN(const auto b, ours.at(offset, out.end));
    if (!a && !b) return {};
    const record::BatchView& first = !b || (a && a->base_offset() <= b->base_offset()) ? *a : *b;
    const bool overlap = a && b && a->base_offset() < b->next_offset() && b->base_offset() < a->next_offset();
    if (overlap && std::ranges::equal(a->bytes(), b->bytes())) {
      ++out.equal;
    } else if (compacts && (!overlap || is_compacted_batch(*a) || is_compacted_batch(*b))) {
      ++out.compacted;
    } else {
      return Error(ErrorCode::corrupt, fmt::format("the logs differ at offset {}", first.base_offset().v));
    }
    offset = first.next_offset().v;
  }
}

}  // namespace

Status execute(const MirrorVerify& options, const CommandContext& context) {
  TRY_ASSIGN(const std::unique_ptr<Session> session, Session::open(context.connection));
  TRY_ASSIGN(const auto response, client::ask_mirror(*session, MirrorAction::status, options.request));
  if (response.mirrors.size() != 1) return Error(ErrorCode::invalid_argument, "name one mirror");
  ConnectionOptions to_source = options.source;
  if (to_source.bootstrap.empty()) to_source.bootstrap = response.mirrors[0].source;
  TRY_ASSIGN(const client::ClientProperties properties, read_client_properties(to_source));
  TRY_ASSIGN(const auto source, blocking::Session::open(properties, context.connection.timeout_ms));
  TRY_ASSIGN(const std::string source_id, source_cluster_id(*source));
  TRY_ASSIGN(const client::ClusterView ours, session->metadata(std::vector<std::string>()));
  if (source_id == ours.cluster_id())
    return Error(ErrorCode::invalid_argument,
                 to_source.bootstrap + " now leads to this cluster; name the old one with --source");

  Table table({{"topic", "TOPIC"},
               {"partition", "PARTITION"},
               {"start", "START"},
               {"end", "END"},
               {"uncopied", "NOT YET COPIED"},
               {"equal_batches", "EQUAL BATCHES"},
               {"compacted_batches", "COMPACTED"},
               {"result", "RESULT"}});
  size_t failed = 0;
  for (const auto& topic : response.mirrors[0].topics) {
    if (topic.phase < 0) complain(fmt::format("{} is not mirrored: {}", topic.name, topic.problem));
    const bool is_stopped = static_cast<MirrorPhase>(topic.phase) == MirrorPhase::stopped;
    TRY_ASSIGN(auto policies, client::config_of_topics(*session, {topic.name}, "cleanup.policy"));
    for (int32_t number = 0; number < std::ssize(topic.partitions); ++number) {
      progress(fmt::format("comparing {}-{}", topic.name, number));
      PartitionComparison found;
      Status same = compare_partition(*source, *session, {topic.name, number},
                                      policies[topic.name].contains("compact"), found);
      if (same.code() == ErrorCode::cancelled) return same;
      // The difference may be in records that only one side has.
      if (same && is_stopped)
        same = Error(ErrorCode::corrupt, "these batches are equal, but the topic is stopped");
      failed += same ? 0u : 1u;
      table.add({topic.name, int64_t{number}, found.begin, found.end, found.uncopied, found.equal,
                 found.compacted,
                 same                                ? std::string("ok")
                 : same.code() == ErrorCode::corrupt ? same.error().message
                                                     : std::string(error_name(same.code()))});
    }
  }
  progress("");
  TRY(print_table(table, context.output, "the mirror has no such topics"));
  return failed == 0
             ? Status()
             : Error(ErrorCode::io_error, "the comparison has failed in " + counted(failed, "partition"));
}

}  // namespace millrace::cli
