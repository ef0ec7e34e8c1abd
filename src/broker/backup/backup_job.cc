#include "broker/backup/backup_job.h"

#include "broker/backup/manifest_check.h"
#include "broker/cluster/controller_channel.h"
#include "broker/request/view_publisher.h"
#include "broker/tiering/uploads.h"
#include "meta/coordinator_topics.h"
#include "meta/retention_defaults.h"
#include "meta/topic_config.h"
#include "record/batch_iterator.h"
#include "tier/object_names.h"
#include "wire/backup_action.h"

namespace millrace::broker {
namespace {

constexpr size_t kBackupJobsMax = 16;
constexpr int kCutAttempts = 8;
constexpr int64_t kCutRetryMs = 100;
constexpr int64_t kVerifyBlockMs = 60'000;

Error wrong_request(std::string why) {
  return Error(ErrorCode::invalid_request, std::move(why));
}

/// Null if the point does not have the partition's records.
meta::TierRef state_with_cut(const meta::Image& point, const meta::Topic& topic, size_t number) {
  meta::TierRef state = point.tier(topic.id, PartitionId(static_cast<int32_t>(number)));
  return state && state->cut ? state : nullptr;
}

/// An image with only a copy of `source`, which has another name and id.
Result<meta::Image> renamed_copy(const meta::Image& image, const meta::Topic& source, const std::string& name,
                                 const Uuid& id) {
  std::vector<meta::Record> records{meta::TopicRecord{name, id}};
  if (const meta::ConfigValues* values = image.topic_config(source.name)) {
    for (const auto& [key, value] : *values)
      records.push_back(meta::ConfigRecord{{meta::ResourceType::topic, name}, key, value});
  }
  for (size_t i = 0; i < source.partitions.size(); ++i) {
    const PartitionId number(static_cast<int32_t>(i));
    records.push_back(meta::PartitionRecord{id, number, source.partitions[i]});
    if (const meta::TierRef state = state_with_cut(image, source, i))
      records.push_back(meta::TierRecord{id, number, *state});
  }
  meta::Image copy;
  TRY(copy.apply(records));
  return copy;
}

/// The offsets that groups have committed count only for the old id. They would skip the first new records.
Status give_new_id(meta::Image& image, const meta::Topic& topic, const Uuid& id) {
  std::vector<meta::Record> records{meta::RemoveTopicRecord{topic.id}, meta::TopicRecord{topic.name, id}};
  for (size_t i = 0; i < topic.partitions.size(); ++i)
    records.push_back(meta::PartitionRecord{id, PartitionId(static_cast<int32_t>(i)), topic.partitions[i]});
  return image.apply(records);
}

/// `point`, in which the topic has its own setting for each default that is another one in `current`.
/// The new default could delete or compact the restored records at once.
Result<meta::Image> with_old_defaults(meta::Image point, const meta::Image& current,
                                      const std::string& topic) {
  for (const meta::RetentionKey& key : meta::kRetentionKeys) {
    const meta::ConfigValues* own = point.topic_config(topic);
    const auto was = meta::cluster_retention_value(point, key.name);
    if (key.topic_key.empty() || (own != nullptr && own->contains(key.topic_key))) continue;
    if (was && was != meta::cluster_retention_value(current, key.name))
      TRY(point.apply(
          meta::ConfigRecord{{meta::ResourceType::topic, topic}, std::string(key.topic_key), was}));
  }
  return point;
}

class BackupJob : public std::enable_shared_from_this<BackupJob> {
 public:
  BackupJob(PointMaker& points, wire::BackupRequest request, std::function<void(wire::BackupResponse)> done)
      : points_(points), c_(points.context()), request_(std::move(request)), done_(std::move(done)) {}

  void start() {
    if (++points_.running_requests > kBackupJobsMax)
      return finish(
          Error(ErrorCode::policy_violation, "This broker works on too many backups and branches at once."));
    if (const Status valid = check(); !valid) return finish(valid);
    if (action() == BackupAction::verify || action() == BackupAction::clear_cache) {
      c_.env.remote->blocks->clear();
      c_.env.remote->manifests->clear();
    }
    if (action() == BackupAction::clear_cache) return finish({});
    if (action() == BackupAction::make_point) return make_point();
    if (action() == BackupAction::branch) return cut_source();
    if (action() == BackupAction::list_clusters)
      return store().list("", "", loop(), then(&BackupJob::add_clusters));
    if (is_own_cluster()) return choose(tier::finished_points(c_.views.image()));
    action() == BackupAction::restore_cluster ? check_own_folder() : list_foreign_points();
  }

 private:
  BackupAction action() const { return static_cast<BackupAction>(request_.action); }
  bool is_own_cluster() const {
    return request_.cluster.is_zero() || request_.cluster == c_.views.image().cluster_id();
  }
  io::Loop& loop() const { return *c_.env.control_loop; }
  io::ObjectStore& store() const { return c_.env.remote->store; }

  /// A callback that ends the job after an error, and otherwise passes the value to `next`.
  template <class T>
  std::function<void(Result<T>)> then(void (BackupJob::*next)(const T&)) {
    return [self = shared_from_this(), next](const Result<T>& result) {
      result ? (self.get()->*next)(*result) : self->finish(result.error());
    };
  }

  Status check() const {
    const meta::Image& image = c_.views.image();
    TRY(meta::check_format_level(image.format_level(), meta::kFormatTiering));
    if (action() == BackupAction::make_point && !makes_backups(c_.config, image))
      return Error(ErrorCode::invalid_config, "Backups are switched off by backup.interval.ms=-1.");
    if (action() == BackupAction::restore_cluster && is_own_cluster())
      return wrong_request(
          "A cluster cannot be restored into itself. --from must name the lost cluster, and the brokers must "
          "be those of an empty cluster with another id.");
    if (action() != BackupAction::branch && action() != BackupAction::restore_topic) return {};
    if (!is_own_cluster()) return wrong_request("Single topics can be taken only from this cluster.");
    if (request_.new_topic.empty()) return wrong_request("The new topic needs a name.");
    if (meta::is_coordinator_topic(request_.topic) || meta::is_coordinator_topic(request_.new_topic))
      return wrong_request("The topics of the coordinators can be restored only with the whole cluster.");
    if (image.topic(request_.new_topic) != nullptr)
      return Error(ErrorCode::topic_already_exists,
                   fmt::format("Topic '{}' already exists.", request_.new_topic));
    return {};
  }

  // Leaders change now and then, and each change spoils a cut.
  void retry_or_finish(const Error& error, void (BackupJob::*attempt)()) {
    const bool is_final = error.code == ErrorCode::inconsistent_cluster_id ||
                          error.code == ErrorCode::policy_violation ||
                          error.code == ErrorCode::kafka_storage_error;
    const int64_t pause_ms = kCutRetryMs << std::min(attempts_, 4);
    if (is_final || ++attempts_ >= kCutAttempts || c_.stopping ||
        c_.env.clock->now().mono_ms + pause_ms >= deadline_ms_)
      return finish(error);
    loop().call_after(pause_ms, [self = shared_from_this(), attempt] { (self.get()->*attempt)(); });
  }

  // --- the clusters in the store ---

  void add_clusters(const io::ObjectListing& folders) {
    constexpr size_t kClustersMax = 10'000;
    for (const auto& folder : folders.objects) {
      if (const std::optional<Uuid> id = tier::cluster_of(folder.key)) clusters_.push_back(*id);
    }
    if (clusters_.size() > kClustersMax)
      return finish(
          Error(ErrorCode::policy_violation, "The object store has too many clusters to list them."));
    if (folders.next.empty()) return list_next_cluster();
    store().list("", folders.next, loop(), then(&BackupJob::add_clusters));
  }

  void list_next_cluster() {
    if (clusters_.empty()) return finish({});
    tier::list_points(loop(), store(), clusters_.back(), then(&BackupJob::add_newest_point));
  }

  void add_newest_point(const tier::RestorePoints& points) {
    auto& newest = response_.points.emplace_back();
    newest.cluster = clusters_.back();
    newest.time_ms = points.empty() ? -1 : points.rbegin()->second.time_ms;
    clusters_.pop_back();
    list_next_cluster();
  }

  // --- restore points ---

  void make_point() {
    points_.make(ManifestReads::all, deadline_ms_,
                 [this, self = shared_from_this()](const Result<PointMaker::Made>& made) {
                   if (!made) return retry_or_finish(made.error(), &BackupJob::make_point);
                   if (!made->problem.empty())
                     return finish(Error(
                         ErrorCode::kafka_storage_error,
                         "A restore point was made, but it may lack records, because " + made->problem));
                   if (const meta::RestorePoint* point = c_.views.image().points().find(made->number))
                     response_.points.push_back({made->number, point->time_ms, {}});
                   warn_of_borrowing(c_.views.image());
                   finish({});
                 });
  }

  void warn_of_borrowing(const meta::Image& image) {
    image.tiers().for_each([&](const meta::TierKey& key, const meta::TierRef& state) {
      if (const meta::Topic* topic = image.topic(key.topic_id);
          topic != nullptr && state->borrowed.needs_copying())
        response_.error_message = "this restore point still needs the folder of the cluster from which " +
                                  topic->name + " was restored";
    });
  }

  // The restored topics keep their ids, so they would delete the objects that an earlier restore has written there.
  void check_own_folder() {
    points_.check_store_is_new([this, self = shared_from_this()](const Status& is_new) {
      if (is_new.code() != ErrorCode::inconsistent_cluster_id)
        return is_new ? list_foreign_points() : finish(is_new);
      const std::string folder = tier::points_folder(c_.views.image().cluster_id());
      finish(wrong_request(folder +
                           " in the object store has restore points of an earlier cluster with the same id. "
                           "Start the brokers again with empty disks and another cluster.id."));
    });
  }

  void list_foreign_points() {
    tier::list_points(loop(), store(), request_.cluster, then(&BackupJob::choose));
  }

  void choose(const tier::RestorePoints& points) {
    if (action() == BackupAction::list && (is_own_cluster() || !points.empty())) {
      for (const auto& [number, point] : points) response_.points.push_back({number, point.time_ms, {}});
      if (is_own_cluster() && !points_.problem().empty()) response_.error_message = points_.problem();
      return finish({});
    }
    for (const auto& [number, point] : points) {
      if (request_.at_ms < 0 || point.time_ms <= request_.at_ms) candidates_[number] = point;
    }
    if (!candidates_.empty()) return load_newest();
    finish(Error(
        ErrorCode::resource_not_found,
        points.empty()
            ? "The object store has no restore point in " +
                  tier::points_folder(is_own_cluster() ? c_.views.image().cluster_id() : request_.cluster)
            : "All restore points are newer than that time; `millrace backup list` shows them."));
  }

  void load_newest() {
    const auto newest = candidates_.extract(std::prev(candidates_.end()));
    response_.points = {{newest.key(), newest.mapped().time_ms, {}}};
    const auto on_loaded = [this, self = shared_from_this()](const Result<meta::Image>& point) {
      if (!tier::is_lost(point.code())) return point ? use_point(*point) : finish(point.error());
      finish(Error(ErrorCode::kafka_storage_error,
                   point.error().message +
                       ". Choose another one with --at; `millrace backup list` shows their times."));
    };
    tier::load_point(loop(), *c_.env.disk, store(), newest.mapped(), on_loaded);
  }

  void use_point(const meta::Image& point) {
    if (action() == BackupAction::restore_topic) return restore_topic(point);
    meta::Image wanted = point;
    Status status;
    point.topics().for_each([&](const std::string& name, const meta::TopicRef& topic) {
      if (!status || (state_with_cut(point, *topic, 0) && name != meta::kTransactionsTopic)) return;
      // If it is backed up, it was created while the point waited for its uploads.
      status = name == meta::kTransactionsTopic || meta::is_backed_up(point, name)
                   ? wanted.apply(meta::RemoveTopicRecord{topic->id})
                   : give_new_id(wanted, *topic, c_.env.random->uuid());
    });
    if (!status) return finish(status);
    if (action() == BackupAction::restore_cluster && wanted.topics().empty())
      return finish(Error(
          ErrorCode::resource_not_found,
          "That restore point has no topics. Each new cluster makes such a point; `millrace backup verify "
          "--from CLUSTER_ID` shows the topics of a cluster's newest one."));
    if (action() == BackupAction::restore_cluster) return restore_cluster(std::move(wanted));
    describe(wanted);
    warn_of_borrowing(wanted);
    verified_ = std::move(wanted);
    verify_next();
  }

  // Deleting the topics that stand in the way of a restore does not make clients forget the schema ids that they got here.
  void restore_cluster(meta::Image wanted) {
    const meta::Image& image = c_.views.image();
    bool brings_schemas = false;
    wanted.topics().for_each([&](const std::string& name, const auto&) {
      brings_schemas = brings_schemas || (image.topic(name) == nullptr &&
                                          is_named_by(c_.config, image, "backup.schema.topics", name));
    });
    if (!brings_schemas || image.next_producer_id() == ProducerId(0)) return create({std::move(wanted)});
    finish(wrong_request(
        "Clients or services have already written to this cluster, and may remember schema ids that would "
        "get another meaning. Stop them, and start the brokers again with empty disks."));
  }

  // Without a time, the user wants the last point that has the topic, which may have been deleted since.
  void restore_topic(const meta::Image& point) {
    const meta::Topic* source = point.topic(request_.topic);
    const bool has_records = source != nullptr && state_with_cut(point, *source, 0);
    if (!has_records && request_.at_ms < 0 && !candidates_.empty()) return load_newest();
    if (!has_records)
      return finish(
          Error(ErrorCode::resource_not_found,
                fmt::format("{} has the records of '{}'.",
                            request_.at_ms < 0 ? "No restore point" : "No restore point of that time",
                            request_.topic)));
    const Result<meta::Image> old = with_old_defaults(point, c_.views.image(), source->name);
    if (!old) return finish(old.error());
    Result<meta::Image> copy = renamed_copy(*old, *source, request_.new_topic, c_.env.random->uuid());
    if (!copy) return finish(copy.error());
    warn_of_borrowing(*copy);
    create({std::move(*copy), source->id, response_.points[0].number});
  }

  void describe(const meta::Image& image) {
    response_.topics.clear();
    image.topics().for_each([&](const std::string& name, const meta::TopicRef& topic) {
      auto& out = response_.topics.emplace_back();
      out.name = name;
      for (size_t i = 0; i < topic->partitions.size(); ++i) {
        const meta::TierRef state = state_with_cut(image, *topic, i);
        out.ends.push_back(state ? state->cut->end.v : -1);
      }
    });
  }

  void create(control::RestoreTopics request) {
    if (const size_t bytes = meta::encode_snapshot(request.wanted).size();
        bytes > control::RestoreTopics::kBytesMax)
      return finish(Error(ErrorCode::policy_violation,
                          fmt::format("The metadata have {} bytes; at most {} can be restored.", bytes,
                                      control::RestoreTopics::kBytesMax)));
    describe(request.wanted);
    c_.controller.ask(std::move(request), [this, self = shared_from_this()](
                                              const Result<control::RestoreTopicsReply>& reply) {
      if (!reply)
        return finish(
            Error(ErrorCode::request_timed_out,
                  "The controller has not answered, so the topics may or may not have been created: " +
                      reply.error().message));
      if (reply->outcome.ok()) return finish({});
      const Error error(reply->outcome.error, reply->outcome.message);
      const bool cuts_again =
          action() == BackupAction::branch && error.code == ErrorCode::invalid_update_version;
      cuts_again ? retry_or_finish(error, &BackupJob::cut_source) : finish(error);
    });
  }

  // --- verify ---

  // The cache checks the checksum of each block, and a read fails at a gap in the manifest.
  void verify_next() {
    for (; topic_ < response_.topics.size(); ++topic_, partition_ = 0) {
      auto& out = response_.topics[topic_];
      for (; partition_ < out.ends.size(); ++partition_, offset_ = Offset(0)) {
        const meta::TierRef state = state_with_cut(verified_, *verified_.topic(out.name), partition_);
        if (state && std::max(offset_, state->start) < state->cut->end) return verify_block(state);
      }
    }
    finish({});
  }

  void verify_block(const meta::TierRef& state) {
    if (c_.stopping || c_.env.clock->now().mono_ms >= deadline_ms_)
      return finish(Error(ErrorCode::request_timed_out, "The time was over before all records were read."));
    const auto read = [this, state](const tier::WaiterRef& waiter) -> Status {
      const tier::RemoteLog log(*c_.env.remote, *state, state->cut->end, waiter);
      TRY_ASSIGN(const tier::Batches read_batches, log.read(std::max(offset_, state->start), SIZE_MAX, true));
      record::BatchIterator batches(read_batches.bytes.view());
      for (auto batch = batches.next(); batch && *batch; batch = batches.next())
        offset_ = (*batch)->next_offset();
      return {};
    };
    tier::retry_while_pending(loop(), kVerifyBlockMs, read,
                              [this, self = shared_from_this()](const Status& status) {
                                if (status) return loop().post([self] { self->verify_next(); });
                                response_.topics[topic_].problem =
                                    fmt::format("partition {}: {}", partition_, status.error().message);
                                check_current_backup();
                              });
  }

  // Each later point would lack the same object, although the brokers still have its records. The point that was verified may be
  // an old one, so the leader uploads again only if its current backup is damaged too.
  void check_current_backup() {
    const meta::Image& image = c_.views.image();
    const meta::TierKey key{verified_.topic(response_.topics[topic_].name)->id,
                            PartitionId(static_cast<int32_t>(partition_))};
    const meta::Topic* topic = image.topic(key.topic_id);
    const meta::TierRef state = image.tier(key.topic_id, key.partition);
    if (!is_own_cluster() || topic == nullptr || meta::is_tiered(image, topic->name) || !state ||
        std::max(offset_, state->start) >= state->end)
      return skip_partition();
    const auto read = [this, state](const tier::WaiterRef& waiter) -> Status {
      TRY(tier::RemoteLog(*c_.env.remote, *state, state->end, waiter)
              .read(std::max(offset_, state->start), 1, true));
      return {};
    };
    tier::retry_while_pending(loop(), kVerifyBlockMs, read,
                              [this, self = shared_from_this(), key](const Status& status) {
                                tier::is_lost(status.code()) ? renew_backup(key) : skip_partition();
                              });
  }

  void renew_backup(const meta::TierKey& key) {
    const meta::Partition* partition = c_.views.image().partition(key.topic_id, key.partition);
    if (partition == nullptr || partition->leader == kNoBroker) return skip_partition();
    const tier::CutMessage request{.step = tier::CutMessage::Step::renew, .positions = {{key, {}}}};
    ask_participant(c_, partition->leader, request,
                    [this, self = shared_from_this()](const Result<tier::CutMessage>& reply) {
                      if (reply && reply->step == tier::CutMessage::Step::renew)
                        response_.topics[topic_].problem +=
                            ". Its leader is uploading the records again; run `millrace backup now`, and "
                            "verify the new point";
                      skip_partition();
                    });
  }

  void skip_partition() {
    offset_ = Offset(INT64_MAX);
    loop().post([self = shared_from_this()] { self->verify_next(); });
  }

  // --- branches ---

  void cut_source() {
    const meta::Image& image = c_.views.image();
    const meta::Topic* source = image.topic(request_.topic);
    if (source == nullptr)
      return finish(Error(ErrorCode::unknown_topic_or_partition,
                          fmt::format("There is no topic '{}'.", request_.topic)));
    const auto refuse = [&](std::string_view why) {
      finish(Error(ErrorCode::invalid_config,
                   fmt::format("{} cannot be branched, because {}.", source->name, why)));
    };
    if (!meta::is_backed_up(image, source->name))
      return refuse("it has backup.enable=false or remote.log.copy.disable=true, or is a mirror");
    if (!makes_backups(c_.config, image) && !meta::is_tiered(image, source->name))
      return refuse("it is not tiered, and backup.interval.ms is -1");
    if (!request_.offsets.empty() && request_.offsets.size() != source->partitions.size())
      return finish(wrong_request("A branch needs one offset for each partition."));
    if (const std::string problem = points_.store_problem(); !problem.empty())
      return retry_or_finish(Error(ErrorCode::operation_not_attempted, problem), &BackupJob::cut_source);
    make_cut(c_, {source->id}, deadline_ms_, [this, self = shared_from_this()](Result<ClusterCut> cut) {
      if (!cut) return retry_or_finish(cut.error(), &BackupJob::cut_source);
      cut_ = std::move(*cut);
      check_manifests(c_, cut_.positions, deadline_ms_, [this, self](const Status& checked) {
        checked ? move_and_create() : retry_or_finish(checked.error(), &BackupJob::cut_source);
      });
    });
  }

  void move_and_create() {
    moved_ = 0;
    tier::retry_while_pending(
        loop(), kVerifyBlockMs, [this](const tier::WaiterRef& waiter) { return move_cuts(waiter); },
        [this, self = shared_from_this()](const Status& moved) { moved ? create_branch() : finish(moved); });
  }

  // The copy needs markers for these transactions, because a mirror copies only batches, and not the lists of the blocks.
  Result<std::vector<ProducerId>> aborted_after(const meta::TierState& state, Offset end,
                                                const tier::WaiterRef& waiter) const {
    TRY_ASSIGN(const auto split, tier::RemoteLog(*c_.env.remote, state, end, waiter).split_aborts());
    std::vector<ProducerId> producers;
    for (const log::AbortedTxn& txn : split) producers.push_back(txn.producer_id);
    if (producers.size() > meta::Cut::kAbortedMax)
      return wrong_request(
          fmt::format("Too many transactions are open at offset {}; choose another one.", end.v));
    return producers;
  }

  // An earlier cut has no open transactions: the blocks say which ones were aborted in the end.
  Status move_cuts(const tier::WaiterRef& waiter) {
    const Uuid source = cut_.image->topic(request_.topic)->id;
    for (; moved_ < request_.offsets.size(); ++moved_) {
      const meta::TierKey key{source, PartitionId(static_cast<int32_t>(moved_))};
      tier::CutPosition& position = cut_.positions.at(key);
      if (request_.offsets[moved_] < 0 || request_.offsets[moved_] >= position.cut.end.v) continue;
      const meta::TierRef state = c_.views.image().tier(key.topic_id, key.partition);
      if (is_compacted() || (state && state->compacted_end > Offset(0)))
        return wrong_request(
            "A compacted topic can be branched only as it is now. `millrace topic restore` gives an earlier "
            "state.");
      position.start = std::max(position.start, state ? state->start : Offset(0));
      Offset end = std::max(Offset(request_.offsets[moved_]), position.start);
      if (state && end > position.start) {
        TRY_ASSIGN(const tier::Batches read,
                   tier::RemoteLog(*c_.env.remote, *state, state->end, waiter).read(end, 1, true));
        end = std::max(std::min(end, record::BatchView::parse(read.bytes.view())->base_offset()),
                       position.start);
        // The cut has moved back to the beginning of its batch, and the branch may be empty now.
        if (end > position.start) {
          TRY_ASSIGN(position.cut.aborted, aborted_after(*state, end, waiter));
        }
      }
      position.cut.stable = position.cut.end = end;
      position.cut.last_epoch = state ? state->epoch_of(end - 1) : kNoLeaderEpoch;
    }
    return {};
  }

  bool is_compacted() const {
    return meta::topic_config(meta::ConfigView(*cut_.image, c_.config.node_id, *c_.config.settings),
                              request_.topic)
        .log.compact_policy;
  }

  void create_branch() {
    meta::Image image = *cut_.image;
    const Uuid source = image.topic(request_.topic)->id;
    const auto plan = [&]() -> Result<meta::Image> {
      for (const auto& [key, position] : cut_.positions)
        TRY(image.apply(meta::TierRecord{source, key.partition,
                                         meta::TierState{.start = position.start}.cut_at(position.cut)}));
      const meta::ConfigResource settings{meta::ResourceType::topic, request_.topic};
      if (!is_compacted()) TRY(image.apply(meta::ConfigRecord{settings, "remote.storage.enable", "true"}));
      // The key has no effect on a source that is not tiered, but it would leave the branch without a backup.
      if (meta::topic_flag(image, request_.topic, "remote.log.copy.disable"))
        TRY(image.apply(meta::ConfigRecord{settings, "remote.log.copy.disable"}));
      return renamed_copy(image, *image.topic(source), request_.new_topic, c_.env.random->uuid());
    };
    Result<meta::Image> copy = plan();
    copy ? create({std::move(*copy), source}) : finish(copy.error());
  }

  void finish(const Status& status) {
    --points_.running_requests;
    if (!status) {
      response_ = {};
      response_.error_code = static_cast<int16_t>(wire_code(status.code()));
      response_.error_message = status.error().message;
    }
    done_(std::move(response_));
  }

  PointMaker& points_;
  const BackupContext& c_;
  const wire::BackupRequest request_;
  const std::function<void(wire::BackupResponse)> done_;
  const int64_t deadline_ms_ = c_.env.clock->now().mono_ms + request_.timeout_ms;
  wire::BackupResponse response_;
  int attempts_ = 0;
  tier::RestorePoints candidates_;
  std::vector<Uuid> clusters_;  // whose points are still to be listed

  meta::Image verified_;
  size_t topic_ = 0;  // these three are the position of the check
  size_t partition_ = 0;
  Offset offset_{0};

  ClusterCut cut_;
  size_t moved_ = 0;  // partitions that move_cuts() has handled
};

}  // namespace

void run_backup_job(PointMaker& points, wire::BackupRequest request,
                    std::function<void(wire::BackupResponse)> done) {
  std::make_shared<BackupJob>(points, std::move(request), std::move(done))->start();
}

}  // namespace millrace::broker
