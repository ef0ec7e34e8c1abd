#include "broker/request/handler_context.h"

#include <utility>

#include "broker/cluster/automatic_topics.h"
#include "broker/cluster/producer_ids.h"
#include "broker/cluster/replication.h"
#include "broker/housekeeping.h"
#include "broker/monitoring/client_metrics.h"
#include "broker/quorum/quorum.h"
#include "broker/request/throttling.h"
#include "broker/request/view_publisher.h"
#include "broker/shares/dead_letter_tally.h"
#include "broker/storage/partition_host.h"
#include "broker/storage/replica_moves.h"
#include "log/segment/file_names.h"
#include "partition/replication/replication_throttle.h"

namespace millrace::broker {
namespace {

constexpr size_t kNameBytesMax = 255;  // of a directory

}  // namespace

HandlerContext::HandlerContext(const BrokerEnvironment& env, const BrokerConfig& config,
                               const ViewPublisher& views, PartitionHost& host, Quorum& quorum,
                               ControllerChannel& controller, AutomaticTopics& automatic_topics,
                               ProducerIds& producer_ids, Replication& replication, ReplicaMoves& moves,
                               Housekeeping& housekeeping, Tiering& tiering, partition::Lease& lease)
    : env_(env),
      config_(config),
      views_(views),
      host_(host),
      quorum_(quorum),
      controller_(controller),
      automatic_topics_(automatic_topics),
      producer_ids_(producer_ids),
      replication_(replication),
      moves_(moves),
      housekeeping_(housekeeping),
      tiering_(tiering),
      lease_(lease),
      cold_reads_(std::make_shared<ColdReadBudget>(kColdReadBytesMax)),
      last_cold_reads_(std::make_shared<ColdReadBudget>(kColdReadBytesMax)),
      replicas_cold_reads_(std::make_shared<ColdReadBudget>(kColdReadBytesMax)),
      leader_throttle_(std::make_shared<partition::ReplicationThrottle>()),
      quota_usage_(make_quota_usage(env, config, views.image())),
      client_metrics_(std::make_shared<ClientMetrics>(
          *env.clock, static_cast<size_t>(config.setting_int(views.image(), "telemetry.max.series")),
          *env.metrics)),
      dead_letters_(std::make_shared<DeadLetterTally>(*env.clock, *env.metrics)),
      fetch_session_slots_(config.setting_int(views.image(), "max.incremental.fetch.session.cache.slots")) {}

Uuid HandlerContext::quorum_id() const {
  return quorum_.settled_id();
}

const std::string& HandlerContext::cluster_id() const {
  return host_.data_directories().cluster_id();
}

void HandlerContext::on_isr_proposal(const PartitionRef& partition) {
  env_.control_loop->post([this, partition] { replication_.propose(partition); });
}

LoopState& HandlerContext::loop_state(size_t loop_index) const {
  return views_.loop_state(loop_index);
}

void HandlerContext::create_automatically(std::string_view topic, meta::ConfigValues configs) {
  env_.control_loop->post(
      [this, name = std::string(topic), configs] { automatic_topics_.create(name, configs); });
}

void HandlerContext::next_producer_id(io::Loop& home, std::function<void(Result<ProducerId>)> done) {
  env_.control_loop->post([this, &home, done = std::move(done)]() mutable {
    producer_ids_.next([&home, done = std::move(done)](Result<ProducerId> id) {
      home.post([done, id = std::move(id)]() mutable { done(std::move(id)); });
    });
  });
}

void HandlerContext::describe_quorum(io::Loop& home, std::function<void(Result<QuorumDescription>)> done) {
  env_.control_loop->post([this, &home, done = std::move(done)] {
    Result<QuorumDescription> r = quorum_.describe();
    home.post([done, r = std::move(r)]() mutable { done(std::move(r)); });
  });
}

void HandlerContext::change_voters(io::Loop& home, raft::ChangeKind kind, BrokerId node,
                                   const Uuid& directory, std::function<void(Status)> done) {
  env_.control_loop->post([this, &home, kind, node, directory, done = std::move(done)] {
    quorum_.change_voters(kind, node, directory, [&home, done](Status s) {
      home.post([done, s = std::move(s)]() mutable { done(std::move(s)); });
    });
  });
}

void HandlerContext::request_checkpoint() {
  housekeeping_.request_checkpoint();
}

ErrorCode HandlerContext::change_directory(const log::TopicPartition& partition, const std::string& path) {
  const std::optional<size_t> directory = host_.data_directories().directory_named(path);
  if (!directory) return ErrorCode::log_dir_not_found;
  if (host_.data_directories().states()[*directory]->failed()) return ErrorCode::kafka_storage_error;
  if (log::future_directory_name(partition.topic, partition.partition, Uuid()).size() > kNameBytesMax)
    return ErrorCode::invalid_topic_exception;
  const PartitionRef here = views_.newest().partition_named(partition);
  if (!here) {
    host_.placement().prefer(partition, *directory);
    return ErrorCode::replica_not_available;
  }
  if (here->offline()) return ErrorCode::kafka_storage_error;
  moves_.move(here, *directory);
  return ErrorCode::none;
}

}  // namespace millrace::broker
