#include "client/admin/mirrors/mirror_comparison.h"

#include <fmt/format.h>

#include "client/admin/topics/configs.h"
#include "client/admin/topics/records.h"
#include "record/batch_iterator.h"
#include "wire/mirror_phase.h"

namespace millrace::client {
namespace {

Result<wire::MirrorResponse> read_through_brokers(const ComparedLog& log, int64_t first) {
  wire::MirrorRequest request;
  request.name = log.mirror;
  request.topics = log.where.topic;
  request.partition = log.where.partition;
  request.offset = first;
  return ask_mirror(log.session, MirrorAction::read_source, std::move(request));
}

/// `which` is kEarliest or kLatest.
Result<int64_t> compared_offset(const ComparedLog& log, int64_t which) {
  if (log.mirror.empty()) return log_offset(log.session, log.where, which);
  TRY_ASSIGN(const wire::MirrorResponse response, read_through_brokers(log, which));
  return response.offset;
}

Result<Bytes> compared_batches(const ComparedLog& log, int64_t first) {
  constexpr int32_t kComparedBytes = 4 << 20;
  if (log.mirror.empty()) return batch_at(log.session, log.where, first, kComparedBytes);
  TRY_ASSIGN(wire::MirrorResponse response, read_through_brokers(log, first));
  return std::move(response.state);
}

/// The batches of a partition that have records.
class BatchCursor {
 public:
  BatchCursor(const ComparedLog& log, const ComparisonProgress& progress) : log_(log), progress_(progress) {}

  /// The first one that ends after `offset`, which must not fall. It is valid until the next call; nullopt if it begins at `end` or later.
  Result<std::optional<record::BatchView>> at(int64_t offset, int64_t end) {
    for (bool is_fresh = false; std::max(offset, passed_) < end;) {
      TRY_ASSIGN(const auto batch, record::BatchIterator(rest_).next());
      if (!batch && is_fresh) return Error(ErrorCode::offset_not_available, "");
      is_fresh = !batch;
      if (!batch) {
        if (!progress_(log_.where)) return ErrorCode::cancelled;
        TRY_ASSIGN(bytes_, compared_batches(log_, std::max(offset, passed_)));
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
  const ComparisonProgress& progress_;
  Bytes bytes_;
  ByteView rest_;
  int64_t passed_ = 0;
};

bool is_compacted_batch(const record::BatchView& batch) {
  return batch.record_count() <= batch.last_offset_delta() || batch.has_delete_horizon();
}

Status compare_rest(const ComparedLog& source, const ComparedLog& copy, bool compacts,
                    const ComparisonProgress& progress, PartitionComparison& out) {
  // The copy comes first, because the source's offsets only grow.
  TRY_ASSIGN(const int64_t copy_start, compared_offset(copy, kEarliest));
  TRY_ASSIGN(const int64_t copy_end, compared_offset(copy, kLatest));
  TRY_ASSIGN(out.begin, compared_offset(source, kEarliest));
  TRY_ASSIGN(const int64_t source_end, compared_offset(source, kLatest));
  out.end = std::min(copy_end, source_end);
  out.uncopied = source_end - out.end;
  if (copy_start > out.begin)
    return Error(ErrorCode::corrupt, fmt::format("the copy has deleted the offsets before {}", copy_start));
  BatchCursor theirs(source, progress), ours(copy, progress);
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

Error failed_comparison(std::string_view what, const Error& why, std::string_view advice) {
  if (why.code == ErrorCode::cancelled) return why;
  return Error(ErrorCode::io_error,
               fmt::format("nothing was promoted, because the comparison of {} has failed: {}. {}", what,
                           why.message.empty() ? error_name(why.code) : why.message, advice));
}

Status compare_records(Session& session, const wire::MirrorResponse::MirrorStatus& mirror,
                       const ComparisonProgress& progress) {
  for (const auto& topic : mirror.topics) {
    if (static_cast<MirrorPhase>(topic.phase) >= MirrorPhase::sealing) continue;
    TRY_ASSIGN(const bool compacts, is_compacted_topic(session, topic.name));
    for (int32_t number = 0; number < std::ssize(topic.partitions); ++number) {
      PartitionComparison found;
      const ComparedLog source{session, {topic.name, number}, mirror.name};
      const Status same = compare_partition(source, session, compacts, progress, found);
      // The brokers decide about a topic that the source no longer has.
      if (same || same.code() == ErrorCode::unknown_topic_or_partition) continue;
      return failed_comparison(
          to_string(source.where), same.error(),
          same.code() == ErrorCode::corrupt
              ? "To copy the topic again, run `millrace mirror pause` and `resync` with --topics"
              : "--no-verify skips the comparison. If the source is lost, use `millrace mirror failover`");
    }
  }
  return {};
}

}  // namespace

// Retention may overtake the comparison.
Status compare_partition(const ComparedLog& source, Session& copy, bool compacts,
                         const ComparisonProgress& progress, PartitionComparison& out) {
  if (!progress(source.where)) return ErrorCode::cancelled;
  for (int64_t earlier_begin = -1;; earlier_begin = out.begin) {
    Status same = compare_rest(source, {copy, source.where}, compacts, progress, out);
    if (same.code() != ErrorCode::offset_out_of_range || out.begin == earlier_begin) return same;
  }
}

Result<bool> is_compacted_topic(Session& session, const std::string& topic) {
  TRY_ASSIGN(auto policies, config_of_topics(session, {topic}, "cleanup.policy"));
  return policies[topic].contains("compact");
}

Error not_promotable(const wire::MirrorResponse::TopicStatus& topic) {
  const bool is_copy = topic.phase >= 0;
  return Error(ErrorCode::io_error,
               fmt::format("{} is {}, and cannot be promoted. {}{}", topic.name,
                           name_of(static_cast<MirrorPhase>(topic.phase)), topic.problem,
                           is_copy ? ". `millrace mirror status` shows your choices" : ""));
}

Status check_promotion(Session& session, const wire::MirrorRequest& request, PromotionChecks checks,
                       const ComparisonProgress& progress) {
  TRY_ASSIGN(const wire::MirrorResponse response, ask_mirror(session, MirrorAction::status, request));
  if (response.mirrors.size() != 1) return Error(ErrorCode::invalid_argument, "name one mirror");
  const wire::MirrorResponse::MirrorStatus& mirror = response.mirrors[0];
  bool has_copies = false;
  for (const auto& topic : mirror.topics) {
    const auto phase = static_cast<MirrorPhase>(topic.phase);
    if (topic.phase < 0 || phase == MirrorPhase::stopped || phase == MirrorPhase::resyncing)
      return not_promotable(topic);
    has_copies = has_copies || phase < MirrorPhase::sealing;
  }
  if (checks.compares_users && has_copies) {
    const auto same = ask_mirror(session, MirrorAction::compare_users, request);
    if (!same) {
      return failed_comparison(
          "the users", same.error(),
          same.code() == ErrorCode::policy_violation
              ? "If that is intended, add --ignore-users"
              : "--ignore-users skips it. If the source is lost, use `millrace mirror failover`");
    }
  }
  return checks.compares_records ? compare_records(session, mirror, progress) : Status();
}

}  // namespace millrace::client
