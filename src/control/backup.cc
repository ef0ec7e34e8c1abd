// Restore points, and topics that begin as copies from the object store. docs/internals/tiered-storage.md has the design.
#include <fmt/format.h>

#include "control/controller.h"
#include "control/create_topics.h"
#include "control/draft.h"
#include "control/partitions/placement.h"
#include "meta/retention_defaults.h"

namespace millrace::control {
namespace {

Error changed_meanwhile(std::string what) {
  return Error(ErrorCode::invalid_update_version, std::move(what) + "; try again");
}

constexpr size_t kLoansMax = 1'000;  // of one point

// The earlier points still need its loans.
void remove_point(int64_t number, Draft& draft) {
  const meta::Image image = draft.image();
  const std::vector<meta::Loan>& loans = image.points().find(number)->loans;
  draft.add(meta::PointRecord{number});
  if (loans.empty()) return;
  meta::PointRecord earlier;
  image.points().scan(int64_t{0}, [&](int64_t other, const meta::RestorePoint& point) {
    if (other < number) earlier = {other, point};
    return other < number;
  });
  if (!earlier.point) return;
  earlier.point->loans.append_range(loans);
  draft.add(std::move(earlier));
}

// The collectors keep only what the oldest point and later states reach. So a point must take its states after all earlier
// points have taken theirs, and while the collectors know of it.
Status add_point(meta::PointRecord record, size_t points_max, Draft& draft) {
  const meta::Image image = draft.image();
  const int64_t last_number = image.last_point_number();
  const meta::RestorePoint* last = image.points().find(last_number);
  const bool is_begun = last != nullptr && !last->is_finished();
  if (!record.point) {
    if (image.points().contains(record.number)) remove_point(record.number, draft);
    return {};
  }
  if (record.point->is_finished()) {
    if (!is_begun || record.number != last_number)
      return changed_meanwhile("another restore point was begun");
    record.point->loans = last->loans;
  } else {
    if (record.number <= last_number) return changed_meanwhile("another restore point was begun");
    if (image.points().size() >= points_max)
      return Error(
          ErrorCode::policy_violation,
          fmt::format("There are {} restore points. Lower backup.retention.ms or raise backup.interval.ms",
                      points_max));
    if (is_begun) remove_point(last_number, draft);
  }
  draft.add(std::move(record));
  return {};
}

// Several brokers notice at once that a timeline is due, and one is enough.
void begin_timeline(const CommitPoints& request, Draft& draft) {
  meta::Timelines timelines = draft.image().timelines();
  if (request.parent != timelines.current() || timelines.contains(request.timeline)) return;
  if (timelines.ancestry.size() == meta::Timelines::kMax)
    timelines.ancestry.erase(timelines.ancestry.begin());
  timelines.ancestry.push_back({request.timeline, draft.image().last_point_number()});
  timelines.term = draft.image().applied_term();
  draft.add(meta::TimelinesRecord{std::move(timelines)});
}

// The points after that of the request do not know the new topic, and one of them becomes the oldest.
Status lend_objects(const RestoreTopics& request, Draft& draft) {
  const meta::Image image = draft.image();
  if (image.format_level() < meta::kFormatTimelines) {
    meta::RestorePoint point = *image.points().find(request.point);
    point.expires_with = image.last_point_number();
    draft.add(meta::PointRecord{request.point, std::move(point)});
    return {};
  }
  meta::Loan loan{{request.source}};
  request.wanted.tiers().for_each([&](const meta::TierKey& key, const meta::TierRef& state) {
    if (request.wanted.partition(key.topic_id, key.partition) == nullptr) return;
    const auto number = static_cast<size_t>(key.partition.v);
    loan.manifests.resize(std::max(loan.manifests.size(), number + 1));
    loan.manifests[number] = state->manifest;
    for (const Uuid& lender : state->borrowed.topics) {
      if (!std::ranges::contains(loan.lenders, lender)) loan.lenders.push_back(lender);
    }
  });
  meta::PointRecord newest;
  image.points().for_each([&](int64_t number, const meta::RestorePoint& point) { newest = {number, point}; });
  if (std::ranges::contains(newest.point->loans, loan)) return {};
  if (newest.point->loans.size() >= kLoansMax)
    return Error(ErrorCode::policy_violation,
                 "Too many topics were restored since the last restore point. Run `millrace backup now`");
  newest.point->loans.push_back(std::move(loan));
  draft.add(std::move(newest));
  return {};
}

// Other defaults could delete or compact the restored records at once.
Status check_same_defaults(const meta::Image& old, const meta::Image& restored) {
  for (const meta::RetentionKey& key : meta::kRetentionKeys) {
    const auto was = meta::cluster_retention_value(old, key.name);
    const auto is = meta::cluster_retention_value(restored, key.name);
    if (was && is && *was != *is)
      return Error(
          ErrorCode::invalid_config,
          fmt::format(
              "{0} is {1} here, but was {2} in the cluster of the backup. Set it first, for example with "
              "`millrace config set --broker-default {0}={2}`",
              key.name, *is, *was));
  }
  return {};
}

// Settings of single brokers and delegation tokens belong to the old nodes and their secret.
void add_cluster_state(const meta::Image& old, const meta::Image& own, Draft& draft) {
  old.configs().for_each([&](const meta::ConfigResource& resource, const auto& values) {
    if (resource.type == meta::ResourceType::topic ||
        (resource.type == meta::ResourceType::broker && !resource.name.empty()))
      return;
    const meta::ConfigValues* set = own.config(resource);
    for (const auto& [key, value] : *values) {
      if (set == nullptr || !set->contains(key)) draft.add(meta::ConfigRecord{resource, key, value});
    }
  });
  old.acls().for_each([&](const security::Acl& acl) {
    if (!own.acls().contains(acl)) draft.add(meta::AclRecord{acl});
  });
  old.users().for_each([&](const std::string& name, const meta::UserRef& user) {
    if (own.users().contains(name)) return;
    for (const auto& [mechanism, credential] : *user)
      draft.add(meta::ScramCredentialRecord{name, mechanism, credential});
  });
  if (!old.quotas()) return;
  old.quotas()->for_each([&](const security::QuotaEntity& entity, const security::QuotaValues& values) {
    if (!own.quotas() || !own.quotas()->contains(entity)) draft.add(meta::QuotaRecord{entity, values});
  });
}

// `wanted` has a cut. The result refers to the same objects, but to none of its own.
Result<meta::TierState> first_state(const meta::Image& image, const RestoreTopics& request,
                                    PartitionId partition, meta::TierState wanted) {
  const meta::Cut cut = *wanted.cut;
  if (!request.source.is_zero() && request.point == 0 && wanted.start < cut.end) {
    const meta::TierRef current = image.tier(request.source, partition);
    if (!current || !current->reaches(cut))
      return changed_meanwhile("the source has changed in the object store");
    // DeleteRecords may have moved the source's start since the cut. The broker has read that its manifest still has those records.
    const bool has_start = current->start <= wanted.start || current->manifest == wanted.manifest;
    if (!has_start && !wanted.manifest.key.empty())
      return changed_meanwhile("records of the source were deleted");
    const Offset start = has_start ? wanted.start : std::min(current->start, cut.end);
    wanted = current->cut_at(cut);
    wanted.start = start;
  }
  wanted.sequence = wanted.spared_after = wanted.spared_to = 0;
  meta::Borrowed& borrowed = wanted.borrowed;
  if (request.source.is_zero()) {
    borrowed = {cut.stable, std::min(wanted.start, cut.stable)};
    return wanted;
  }
  if (borrowed.topics.size() >= meta::Borrowed::kTopicsMax)
    return Error(ErrorCode::policy_violation,
                 fmt::format("Branches of branches can have only {} levels", borrowed.topics.size()));
  borrowed.copied_end = borrowed.needs_copying() ? std::min(borrowed.copied_end, cut.stable) : cut.stable;
  borrowed.end = cut.stable;
  borrowed.topics.push_back(request.source);
  return wanted;
}

void add_settings(const meta::Image& wanted, const meta::Topic& topic, Draft& draft) {
  const meta::ConfigValues* values = wanted.topic_config(topic.name);
  if (values == nullptr) return;
  for (const auto& [key, value] : *values) {
    if (!key.ends_with(".throttled.replicas"))  // they name the old brokers
      draft.add(meta::ConfigRecord{{meta::ResourceType::topic, topic.name}, key, value});
  }
}

Status add_partitions(const RestoreTopics& request, const meta::Topic& topic, size_t min_insync,
                      Draft& draft) {
  const meta::Partition& first = topic.partitions[0];
  size_t brokers = 0;
  draft.image().brokers().for_each(
      [&](BrokerId id, const auto&) { brokers += is_cordoned(draft.image(), id) ? 0u : 1u; });
  const size_t replicas =
      first.replicas.size() - std::min(first.replicas.size(), first.adding_replicas.size());
  const auto factor = static_cast<int16_t>(std::clamp<size_t>(std::min(replicas, brokers), 1, INT16_MAX));
  TRY_ASSIGN(auto places,
             place(draft.image(), topic.partitions.size(), factor, draft.image().partition_count()));
  for (size_t i = 0; i < places.size(); ++i) {
    const PartitionId number(static_cast<int32_t>(i));
    const meta::TierRef wanted = request.wanted.tier(topic.id, number);
    const bool has_records = wanted && wanted->cut && wanted->cut->end > Offset(0);
    const LeaderEpoch epoch =
        std::max(topic.partitions[i].leader_epoch, has_records ? wanted->cut->leader_epoch : LeaderEpoch(0));
    if (epoch.v > INT32_MAX / 2)
      return Error(ErrorCode::policy_violation, topic.name + " has used up its leader epochs");
    meta::Partition state = new_partition(draft.image(), std::move(places[i]), min_insync);
    state.leader_epoch = LeaderEpoch(epoch.v + meta::Cut::kEpochGap);
    draft.add(meta::PartitionRecord{topic.id, number, std::move(state)});
    if (!has_records) continue;
    TRY_ASSIGN(meta::TierState tier, first_state(draft.image(), request, number, *wanted));
    draft.add(meta::TierRecord{topic.id, number, std::move(tier)});
  }
  return {};
}

}  // namespace

Decision<CommitPointsReply> Controller::handle(const CommitPoints& request, Now) {
  Decision<CommitPointsReply> decision;
  Draft draft(image_);
  draft.add(meta::NoOpRecord());
  Status status;
  int64_t must_go = 0;  // all points up to this one
  for (const meta::PointRecord& record : request.records) {
    if (const meta::RestorePoint* known = image_.points().find(record.number);
        known != nullptr && !record.point)
      must_go = std::max(must_go, known->expires_with);
    if (status) status = add_point(record, limits_.restore_points, draft);
  }
  draft.image().points().for_each([&](int64_t number, const auto&) {
    if (status && number <= must_go) status = changed_meanwhile("a topic was restored from an expired point");
  });
  if (request.timeline != meta::kRootTimeline) begin_timeline(request, draft);
  decision.reply.outcome = Outcome::of(status);
  if (!status) return decision;
  decision.reply.index = image_.applied_index() + 1;
  decision.records = draft.take();
  return decision;
}

Decision<RestoreTopicsReply> Controller::handle(const RestoreTopics& request, Now) {
  Draft draft(image_);
  const auto add_topic = [&](const meta::Topic& topic) -> Status {
    TRY(check_new_topic_name(draft.image(), topic.name));
    // Its objects would have the names of an earlier topic's.
    if (image_.topic(topic.id) != nullptr || image_.tier(topic.id, PartitionId(0)) != nullptr)
      return Error(ErrorCode::topic_already_exists,
                   fmt::format("Topic '{}' was already restored into this cluster.", topic.name));
    if (topic.partitions.size() == 0)
      return Error(ErrorCode::invalid_partitions, topic.name + " has no partitions");
    draft.add(meta::TopicRecord{topic.name, topic.id});
    add_settings(request.wanted, topic, draft);
    const size_t min_insync = TopicRules(view(draft.image())).of(*draft.image().topic(topic.id)).min_insync;
    return add_partitions(request, topic, min_insync, draft);
  };
  const auto decide = [&]() -> Status {
    if (image_.partition_count() + request.wanted.partition_count() > limits_.partitions_total)
      return Error(ErrorCode::policy_violation,
                   fmt::format("A cluster can have at most {} partitions", limits_.partitions_total));
    if (request.source.is_zero()) {
      add_cluster_state(request.wanted, image_, draft);
      TRY(check_same_defaults(request.wanted, draft.image()));
    } else if (request.point == 0 ? image_.topic(request.source) == nullptr
                                  : !image_.points().contains(request.point)) {
      return changed_meanwhile(request.point == 0 ? "the source was deleted"
                                                  : "the restore point has expired");
    } else if (request.point != 0) {
      TRY(lend_objects(request, draft));
    }
    Status status;
    request.wanted.topics().for_each([&](const std::string&, const meta::TopicRef& topic) {
      if (status) status = add_topic(*topic);
    });
    return status;
  };
  Decision<RestoreTopicsReply> decision;
  decision.reply.outcome = Outcome::of(decide());
  if (decision.reply.outcome.ok()) decision.records = draft.take();
  return decision;
}

}  // namespace millrace::control
