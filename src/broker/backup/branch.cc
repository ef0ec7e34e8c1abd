// A branch: a new topic that begins with the objects of a cut through its source (backup_job.h).
#include "broker/backup/backup_job.h"
#include "broker/backup/object_checks.h"
#include "broker/request/view_publisher.h"
#include "broker/tiering/store_peers.h"
#include "broker/tiering/timeline_keeper.h"
#include "broker/tiering/uploads.h"
#include "meta/topic_config.h"
#include "record/batch.h"

namespace millrace::broker {
namespace {

Status check_source(const BrokerConfig& config, const meta::Image& image,
                    const wire::BackupRequest& request) {
  const meta::Topic* source = image.topic(request.topic);
  if (source == nullptr)
    return Error(ErrorCode::unknown_topic_or_partition,
                 fmt::format("There is no topic '{}'.", request.topic));
  const auto refuse = [&](std::string_view why) {
    return Error(ErrorCode::invalid_config,
                 fmt::format("{} cannot be branched, because {}.", source->name, why));
  };
  if (!meta::is_backed_up(image, source->name))
    return refuse("it has backup.enable=false or remote.log.copy.disable=true, or is a mirror");
  if (!makes_backups(config, image) && !meta::is_tiered(image, source->name))
    return refuse("it is not tiered, and backup.interval.ms is -1");
  if (!request.offsets.empty() && request.offsets.size() != source->partitions.size())
    return Error(ErrorCode::invalid_request, "A branch needs one offset for each partition.");
  return {};
}

// An earlier cut has no open transactions: the blocks say which ones were aborted in the end. The copy needs markers for those,
// because a mirror copies only batches, and not the lists of the blocks.
Result<meta::Cut> earlier_cut(const tier::RemoteStorage& storage, meta::TierState state, Offset wanted,
                              const tier::WaiterRef& waiter) {
  meta::Cut cut = *state.cut;
  state.end = cut.end;
  Offset end = std::max(wanted, state.start);
  cut.last_epoch = kNoLeaderEpoch;
  if (end > state.start) {
    TRY_ASSIGN(const tier::Batches read,
               tier::RemoteLog(storage, state, state.end, waiter).read(end, 1, true));
    end = std::max(std::min(end, record::BatchView::parse(read.bytes.view())->base_offset()), state.start);
  }
  // The cut has moved back to the beginning of its batch, and the branch may be empty now.
  if (end > state.start) {
    const tier::RemoteLog log(storage, state, end, waiter);
    TRY_ASSIGN(const auto split, log.split_aborts());
    if (split.size() > meta::Cut::kAbortedMax)
      return Error(ErrorCode::invalid_request,
                   fmt::format("Too many transactions are open at offset {}; choose another one.", end.v));
    for (const log::AbortedTxn& txn : split) cut.aborted.push_back(txn.producer_id);
  }
  cut.stable = cut.end = end;
  return cut;
}

Result<meta::Image> image_of_branch(const ClusterCut& cut, const wire::BackupRequest& request,
                                    bool is_compacted, const Uuid& id) {
  meta::Image image = *cut.image;
  for (const auto& [key, state] : cut.states) {
    const bool has_records = state.start < state.cut->end;
    TRY(image.apply(
        meta::TierRecord{key.topic_id, key.partition,
                         has_records ? state : meta::TierState{.start = state.start}.cut_at(*state.cut)}));
  }
  const meta::ConfigResource settings{meta::ResourceType::topic, request.topic};
  if (!is_compacted) TRY(image.apply(meta::ConfigRecord{settings, "remote.storage.enable", "true"}));
  // The key has no effect on a source that is not tiered, but it would leave the branch without a backup.
  if (meta::topic_flag(image, request.topic, "remote.log.copy.disable"))
    TRY(image.apply(meta::ConfigRecord{settings, "remote.log.copy.disable"}));
  return renamed_copy(image, *image.topic(request.topic), request.new_topic, id);
}

}  // namespace

tier::Task<> BackupJob::try_branch() {
  CO_TRY(check_source(c_.config, c_.views.image(), request_));
  if (const std::string problem = service_.peers.problem(c_.views.image()); !problem.empty())
    co_return Error(ErrorCode::operation_not_attempted, problem);
  CO_TRY(service_.timelines.for_writing());
  const Uuid source = c_.views.image().topic(request_.topic)->id;
  CutRequest wanted{{source}, deadline_ms_};
  CO_TRY_ASSIGN(ClusterCut cut, co_await make_cut(c_, std::move(wanted)));
  CO_TRY(co_await check_manifests(c_, cut, deadline_ms_));

  const bool is_compacted =
      meta::topic_config(meta::ConfigView(*cut.image, c_.config.node_id, *c_.config.settings), request_.topic)
          .log.compact_policy;
  const tier::Store store = c_.store();
  for (PartitionId partition(0); partition.v < std::ssize(request_.offsets); ++partition) {
    meta::TierState& state = cut.states.at({source, partition});
    const Offset end(request_.offsets[static_cast<size_t>(partition.v)]);
    if (end < Offset(0) || end >= state.cut->end) continue;
    if (is_compacted || state.compacted_end > Offset(0))
      co_return Error(ErrorCode::invalid_request,
                      "A compacted topic can be branched only as it is now. `millrace topic restore` gives "
                      "an earlier state.");
    meta::Cut earlier;
    CO_TRY(co_await store.read_cached([&](const tier::WaiterRef& waiter) -> Status {
      TRY_ASSIGN(earlier, earlier_cut(*c_.env.remote, state, end, waiter));
      return {};
    }));
    if (const meta::TierRef current = c_.views.image().tier(source, partition))
      earlier.last_epoch = current->epoch_of(earlier.end - 1);
    state = state.cut_at(earlier);
  }
  CO_TRY_ASSIGN(meta::Image copy, image_of_branch(cut, request_, is_compacted, c_.env.random->uuid()));
  control::RestoreTopics request{std::move(copy), source};
  co_return co_await create(std::move(request));
}

}  // namespace millrace::broker
