#include "broker/mirror/group_copy.h"

#include "base/strings/text.h"
#include "broker/groups/coordinators.h"
#include "broker/mirror/share_positions.h"
#include "broker/request/broker_requests.h"
#include "group/partition_for.h"
#include "meta/config_view.h"
#include "meta/coordinator_topics.h"
#include "meta/group_config.h"
#include "wire/messages/alter_share_group_offsets.h"
#include "wire/messages/find_coordinator.h"
#include "wire/messages/list_groups.h"
#include "wire/messages/offset_commit.h"

namespace millrace::broker {
namespace {

// The last versions for one group, and the first with topic ids.
constexpr int16_t kFindOneCoordinator = 3;
constexpr int16_t kFetchOneGroup = 7;
constexpr int16_t kCommitByTopicId = 10;

template <class Response>
Status status_of_response(const Result<Response>& response) {
  TRY(response);
  return response->error_code == 0 ? Status() : error_from_wire(response->error_code);
}

}  // namespace

void GroupCopy::run(std::function<void(const Outcome&)> done) {
  // No broker would list the groups of such a partition.
  const client::TopicInfo* stored = source_.view().topic(std::string(meta::kOffsetsTopic));
  if (stored != nullptr &&
      std::ranges::any_of(stored->partitions, [](const auto& p) { return p.leader < 0; }))
    outcome_.problem = "some groups of the source have no coordinator";
  std::vector<int32_t> brokers;
  for (const auto& [id, broker] : source_.view().brokers()) brokers.push_back(id);

  // A promotion must wait for the offsets of open transactions. Otherwise a busy group would hardly ever be copied.
  const bool stable = std::ranges::any_of(topics_, [](const auto& topic) {
    return is_promoting(static_cast<meta::MirrorPhase>(topic.second.phase));
  });
  const auto read_group = [this, stable](size_t i, const Next& next) {
    if (share_groups_.contains(groups_[i])) return read_share_group(groups_[i], next);
    const auto read = [this, &group = groups_[i], next](const Result<Offsets>& offsets) {
      offsets ? copy(group, *offsets, next) : fail("group " + group, offsets.error(), next);
    };
    client::fetch_committed(source_, groups_[i], std::nullopt, 0, guarded(read), stable);
  };
  run_all(
      brokers.size(), [this, brokers](size_t i, const Next& next) { list_groups(brokers[i], next); },
      [this, read_group, done] { run_all(groups_.size(), read_group, [this, done] { done(outcome_); }); });
}

void GroupCopy::list_groups(int32_t broker, const Next& next) {
  const auto listed = [this, broker, next](const Result<wire::ListGroupsResponse>& response) {
    if (const Status status = status_of_response(response); !status)
      return fail(fmt::format("the groups on the source's broker {}", broker), status.error(), next);
    for (const auto& group : response->groups) {
      if (!wanted_.matches(group.group_id)) continue;
      groups_.push_back(group.group_id);
      if (group.protocol_type == "share") share_groups_.insert(group.group_id);
    }
    next();
  };
  source_.call<wire::ListGroupsRequest>(client::Target::broker(broker), {}, {.once = true}, nullptr,
                                        guarded(listed));
}

void GroupCopy::copy(const std::string& group, const Offsets& of_source, const Next& next) {
  Offsets wanted;
  for (const auto& [where, committed] : of_source) {
    const auto topic = topics_.find(where.topic);
    if (topic == topics_.end()) continue;
    const auto& partitions = topic->second.partitions;
    const auto number = static_cast<size_t>(where.partition);
    // Until the source is known to continue a partition, the offset may belong to another history.
    if (committed.error != ErrorCode::none || number >= partitions.size() ||
        partitions[number].source_end < 0) {
      outcome_.changed[where.topic] = group;
    } else if (committed.offset >= 0) {
      // The metadata of an offset, such as the stream time of Kafka Streams, do not hold for an earlier one.
      wanted[where] = committed.offset <= partitions[number].end
                          ? committed
                          : client::CommittedOffset{{}, partitions[number].end, ""};
    }
  }
  if (wanted.empty()) return next();
  if (share_groups_.contains(group)) return compare_share_group(group, wanted, next);

  const auto compare = [this, &group, wanted, next](const Result<wire::FindCoordinatorResponse>& found) {
    const meta::Topic* stored = image().topic(meta::kOffsetsTopic);
    if (stored == nullptr)
      return fail("group " + group, Error(found ? ErrorCode::coordinator_not_available : found.code(), ""),
                  next);
    const int32_t number = group::partition_for(group, static_cast<int32_t>(stored->partitions.size()));
    const BrokerId coordinator = stored->partitions[static_cast<size_t>(number)].leader;
    wire::OffsetFetchRequest request;
    request.group_id = group;
    request.topics.reset();
    requests_of(state_).send(
        coordinator, kFetchOneGroup, request, kMirrorCallMs,
        guarded([this, &group, coordinator, wanted, next](const Result<wire::OffsetFetchResponse>& local) {
          const Status status = status_of_response(local);
          status ? commit(group, coordinator, wanted, *local, next)
                 : fail("group " + group, status.error(), next);
        }));
  };
  if (image().topic(meta::kOffsetsTopic) != nullptr) return compare(wire::FindCoordinatorResponse());
  wire::FindCoordinatorRequest creates_topic;
  creates_topic.key = group;
  requests_of(state_).send(state_.broker.config().node_id, kFindOneCoordinator, creates_topic, kMirrorCallMs,
                           guarded(compare));
}

void GroupCopy::commit(const std::string& group, BrokerId coordinator, Offsets wanted,
                       const wire::OffsetFetchResponse& local, const Next& next) {
  Offsets differing = wanted;
  Offsets behind = wanted;  // where the group would repeat records
  for (const auto& topic : local.topics) {
    for (const auto& p : topic.partitions) {
      const auto same = wanted.find({topic.name, p.partition_index});
      if (same == wanted.end()) continue;
      if (same->second.offset <= p.committed_offset) behind.erase(same->first);
      if (same->second.offset != p.committed_offset || same->second.metadata != p.metadata.value_or(""))
        continue;
      differing.erase(same->first);
      if (!to_renew_.contains(topic.name)) wanted.erase(same);
    }
  }
  if (wanted.empty()) return next();
  std::map<client::TopicPartition, int64_t> offsets;
  client::OffsetMetadata metadata;
  for (const auto& [where, committed] : wanted) {
    offsets[where] = committed.offset;
    metadata[where] = committed.metadata;
  }
  wire::OffsetCommitRequest request;
  client::fill_offset_commit(request, {group, "", -1, {}}, offsets, metadata);
  for (auto& topic : request.topics) {
    topic.topic_id = topics_.at(topic.name).id;
    topic.mirror_phase_revision = topics_.at(topic.name).phase_revision;
  }
  const auto committed = [this, &group, differing, behind,
                          next](const Result<wire::OffsetCommitResponse>& response) {
    const ErrorCode code = response ? client::first_partition_error(*response) : response.code();
    if (code == ErrorCode::unknown_member_id) {
      for (const auto& [where, offset] : behind) outcome_.changed[where.topic] = group;
      if (!differing.empty())
        note(fmt::format("group {} has members in this cluster, so its offsets are not copied",
                         bounded_text(group)));
      return next();
    }
    for (const auto& [where, offset] : differing) outcome_.changed[where.topic] = group;
    code == ErrorCode::none || code == ErrorCode::invalid_update_version
        ? next()
        : fail("group " + group, Error(code, ""), next);
  };
  requests_of(state_).send(coordinator, kCommitByTopicId, request, kMirrorCallMs, guarded(committed));
}

void GroupCopy::read_share_group(const std::string& group, const Next& next) {
  const auto read = [this, &group, next](Result<SharePositions> positions) {
    if (!positions) return fail("group " + group, positions.error(), next);
    if (positions->is_denied)
      note(
          fmt::format("the share group {} may get the records again that it has acknowledged last, because "
                      "the mirror's user lacks CLUSTER_ACTION in the source",
                      bounded_text(group)));
    start_unread_partitions(group, positions->offsets);
    copy(group, positions->offsets, next);
  };
  read_share_positions(source_, group, guarded(read));
}

// Kafka stores a start offset only at the first delivery. Without one, the group would skip what is written between the promotion and
// the first fetch of its members.
void GroupCopy::start_unread_partitions(const std::string& group, Offsets& of_source) {
  const meta::ConfigView view(image(), state_.broker.config().node_id, *state_.broker.config().settings);
  if (meta::share_group_config(view, group).offset_reset.kind != meta::OffsetReset::Kind::latest) return;
  for (auto& [where, start] : of_source) {
    const auto topic = topics_.find(where.topic);
    if (start.offset >= 0 || topic == topics_.end() ||
        static_cast<meta::MirrorPhase>(topic->second.phase) != meta::MirrorPhase::finishing)
      continue;
    start.offset = INT64_MAX;  // copy() limits it to the end
    unread_.emplace(group, where);
  }
}

void GroupCopy::compare_share_group(const std::string& group, const Offsets& wanted, const Next& next) {
  const Result<BrokerId> coordinator = find_coordinator(state_, CoordinatorType::group, group);
  if (!coordinator) return fail("group " + group, coordinator.error(), next);
  const auto read = [this, &group, to = *coordinator, wanted,
                     next](const Result<wire::DescribeShareGroupOffsetsResponse>& response) {
    const Result<Offsets> local = start_offsets_in(response);
    if (!local) return fail("group " + group, local.error(), next);
    Offsets differing = wanted;
    std::erase_if(differing, [&](const auto& entry) {
      const int64_t here = local->contains(entry.first) ? local->at(entry.first).offset : -1;
      return here == entry.second.offset || (here >= 0 && unread_.contains({group, entry.first}));
    });
    differing.empty() ? next() : move_share_group(group, to, differing, next);
  };
  requests_of(state_).send(*coordinator, 0, request_for_start_offsets(group), kMirrorCallMs, guarded(read));
}

// A start offset that is too high holds back a promotion as well: a member that has joined too early begins at the end by default.
void GroupCopy::move_share_group(const std::string& group, BrokerId coordinator, const Offsets& differing,
                                 const Next& next) {
  wire::AlterShareGroupOffsetsRequest request;
  request.group_id = group;
  for (const auto& [where, start] : differing) {
    outcome_.changed[where.topic] = group;
    if (request.topics.empty() || request.topics.back().topic_name != where.topic)
      request.topics.push_back({where.topic, {}, topics_.at(where.topic).phase_revision});
    request.topics.back().partitions.push_back({where.partition, start.offset});
  }
  const auto moved = [this, &group, next](const Result<wire::AlterShareGroupOffsetsResponse>& response) {
    const Status status = status_of_response(response);
    if (status.code() == ErrorCode::non_empty_group) {
      note(fmt::format("group {} has members in this cluster, so its offsets are not copied",
                       bounded_text(group)));
    } else if (!status && status.code() != ErrorCode::invalid_update_version) {
      return fail("group " + group, status.error(), next);
    }
    next();
  };
  requests_of(state_).send(coordinator, 0, request, kMirrorCallMs, guarded(moved));
}

void GroupCopy::fail(const std::string& subject, const Error& why, const Next& next) {
  outcome_.problem = fmt::format("the offsets of {} cannot be copied: {}", subject, text_of_error(why));
  next();
}

void GroupCopy::note(std::string text) {
  constexpr size_t kNotesMax = 100;
  if (outcome_.notes.size() < kNotesMax) outcome_.notes.push_back(std::move(text));
}

}  // namespace millrace::broker
