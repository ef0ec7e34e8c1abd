// `millrace mirror verify` and `promote` compare the batches that both clusters have, byte by byte.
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

/// One partition in one of the clusters.
struct ComparedLog {
  client::Session& session;
  client::TopicPartition where;
  std::string mirror{};  ///< if it is set, the brokers of `session` read this mirror's source

  /// `which` is kEarliest or kLatest.
  Result<int64_t> offset(int64_t which) const {
    if (mirror.empty()) return client::log_offset(session, where, which);
    TRY_ASSIGN(const wire::MirrorResponse response, ask_brokers(which));
    return response.offset;
  }
  Result<Bytes> batches_from(int64_t first) const {
    constexpr int32_t kComparedBytes = 4 << 20;
    if (mirror.empty()) return client::batch_at(session, where, first, kComparedBytes);
    TRY_ASSIGN(wire::MirrorResponse response, ask_brokers(first));
    return std::move(response.state);
  }
  Result<wire::MirrorResponse> ask_brokers(int64_t first) const {
    wire::MirrorRequest request;
    request.name = mirror;
    request.topics = where.topic;
    request.partition = where.partition;
    request.offset = first;
    return client::ask_mirror(session, MirrorAction::read_source, std::move(request));
  }
};

/// The batches of a partition that have records.
class BatchCursor {
 public:
  explicit BatchCursor(const ComparedLog& log) : log_(log) {}

  /// The first one that ends after `offset`, which must not fall. It is valid until the next call; nullopt if it begins at `end` or later.
  Result<std::optional<record::BatchView>> at(int64_t offset, int64_t end) {
    for (bool is_fresh = false; std::max(offset, passed_) < end;) {
      TRY_ASSIGN(const auto batch, record::BatchIterator(rest_).next());
      if (!batch && is_fresh) return Error(ErrorCode::offset_not_available, "");
      is_fresh = !batch;
      if (!batch) {
        TRY_ASSIGN(bytes_, log_.batches_from(std::max(offset, passed_)));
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
  const ComparedLog& log_;
  Bytes bytes_;
  ByteView rest_;
  int64_t passed_ = 0;
};

struct PartitionComparison {
  int64_t begin = 0;
  int64_t end = 0;
  int64_t next = 0;       // the offsets before it are done
  int64_t uncopied = 0;   // offsets after `end`
  int64_t equal = 0;      // these two count batches
  int64_t compacted = 0;  // on at least one side, so that they cannot be compared
};

bool is_compacted_batch(const record::BatchView& batch) {
  return batch.record_count() <= batch.last_offset_delta() || batch.has_delete_horizon();
}

Status compare_rest(const ComparedLog& source, const ComparedLog& copy, bool compacts,
                    PartitionComparison& out) {
  // The copy comes first, because the source's offsets only grow.
  TRY_ASSIGN(const int64_t copy_start, copy.offset(client::kEarliest));
  TRY_ASSIGN(const int64_t copy_end, copy.offset(client::kLatest));
  TRY_ASSIGN(out.begin, source.offset(client::kEarliest));
  TRY_ASSIGN(const int64_t source_end, source.offset(client::kLatest));
  out.end = std::min(copy_end, source_end);
  out.uncopied = source_end - out.end;
  if (copy_start > out.begin)
    return Error(ErrorCode::corrupt, fmt::format("the copy has deleted the offsets before {}", copy_start));
  BatchCursor theirs(source), ours(copy);
  out.next = std::max(out.next, out.begin);
  for (int64_t& offset = out.next;;) {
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

// Retention may overtake the comparison.
Status compare_partition(const ComparedLog& source, client::Session& copy, bool compacts,
                         PartitionComparison& out) {
  progress(fmt::format("comparing {}", client::to_string(source.where)));
  for (int64_t earlier_begin = -1;; earlier_begin = out.begin) {
    Status same = compare_rest(source, {copy, source.where}, compacts, out);
    if (same.code() != ErrorCode::offset_out_of_range || out.begin == earlier_begin) return same;
  }
}

Result<bool> is_compacted_topic(client::Session& session, const std::string& topic) {
  TRY_ASSIGN(auto policies, client::config_of_topics(session, {topic}, "cleanup.policy"));
  return policies[topic].contains("compact");
}

/// Null if the brokers are to read the source.
Result<std::unique_ptr<blocking::Session>> open_source(ConnectionOptions source, const std::string& bootstrap,
                                                       client::Session& copy) {
  if (source.bootstrap.empty() && source.command_config.empty()) return std::unique_ptr<blocking::Session>();
  if (source.bootstrap.empty()) source.bootstrap = bootstrap;
  TRY_ASSIGN(const client::ClientProperties properties, read_client_properties(source));
  TRY_ASSIGN(auto session, blocking::Session::open(properties, copy.timeout_ms()));
  TRY_ASSIGN(const std::string source_id, source_cluster_id(*session));
  TRY_ASSIGN(const std::string own_id, copy.cluster_id());
  if (source_id == own_id)
    return Error(ErrorCode::invalid_argument,
                 source.bootstrap + " now leads to this cluster; name the old one with --source");
  return session;
}

}  // namespace

Status compare_for_promotion(client::Session& session, const wire::MirrorResponse::MirrorStatus& mirror) {
  for (const auto& topic : mirror.topics) {
    if (static_cast<MirrorPhase>(topic.phase) >= MirrorPhase::sealing) continue;
    TRY_ASSIGN(const bool compacts, is_compacted_topic(session, topic.name));
    for (int32_t number = 0; number < std::ssize(topic.partitions); ++number) {
      PartitionComparison found;
      const ComparedLog source{session, {topic.name, number}, mirror.name};
      const Status same = compare_partition(source, session, compacts, found);
      // The brokers decide about a topic that the source no longer has.
      if (same || same.code() == ErrorCode::unknown_topic_or_partition) continue;
      progress("");
      if (same.code() == ErrorCode::cancelled) return same;
      const Error& why = same.error();
      return Error(
          ErrorCode::io_error,
          fmt::format("nothing was promoted, because the comparison of {} has failed: {}. {}",
                      client::to_string(source.where),
                      why.message.empty() ? error_name(why.code) : why.message,
                      why.code == ErrorCode::corrupt
                          ? "To copy the topic again, run `millrace mirror pause` and `resync` with --topics"
                          : "--no-verify skips the comparison. If the source is lost, use `millrace mirror "
                            "failover`"));
    }
  }
  progress("");
  return {};
}

Status execute(const MirrorVerify& options, const CommandContext& context) {
  TRY_ASSIGN(const std::unique_ptr<Session> session, Session::open(context.connection));
  TRY_ASSIGN(const auto response, client::ask_mirror(*session, MirrorAction::status, options.request));
  if (response.mirrors.size() != 1) return Error(ErrorCode::invalid_argument, "name one mirror");
  TRY_ASSIGN(const auto source, open_source(options.source, response.mirrors[0].source, *session));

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
    TRY_ASSIGN(const bool compacts, is_compacted_topic(*session, topic.name));
    for (int32_t number = 0; number < std::ssize(topic.partitions); ++number) {
      PartitionComparison found;
      const ComparedLog theirs = source ? ComparedLog{*source, {topic.name, number}}
                                        : ComparedLog{*session, {topic.name, number}, options.request.name};
      Status same = compare_partition(theirs, *session, compacts, found);
      if (same.code() == ErrorCode::cancelled || same.code() == ErrorCode::network_exception) return same;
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
