#include "sim/cluster/invariants.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/binary/zeros.h"
#include "broker/cluster/cluster_clock.h"
#include "broker/cluster/membership.h"
#include "broker/quorum/metadata_ledger.h"
#include "broker/storage/partition_host.h"
#include "meta/coordinator_topics.h"
#include "record/batch_iterator.h"
#include "sim/cluster/tiered_records.h"
#include "sim/world/log_files.h"

namespace millrace::sim {

namespace {

uint64_t digest_of(ByteView bytes) {
  uint64_t h = bytes.size() + 0x9E3779B97F4A7C15U;
  for (const uint8_t b : bytes) h = (h ^ b) * 0x100000001B3U;
  return h;
}

// Where and how a segment is damaged; empty: it is not.
std::string damage_in(ByteView segment) {
  record::BatchIterator batches(segment);
  Offset next(0);
  while (true) {
    const size_t at = batches.position();
    const Result<std::optional<record::BatchView>> batch = batches.next();
    if (!batch.ok() || !*batch)
      return is_all_zeros(segment.subspan(at)) ? "" : fmt::format("no batch at {}", at);
    if (!(*batch)->crc_matches()) return fmt::format("a damaged batch at {}", at);
    if ((*batch)->base_offset() < next)
      return fmt::format("offset {} again at {}", (*batch)->base_offset().v, at);
    next = (*batch)->next_offset();
  }
}

bool is_subset(const std::vector<BrokerId>& some, const std::vector<BrokerId>& all) {
  return std::ranges::all_of(some, [&](BrokerId id) { return std::ranges::contains(all, id); });
}

}  // namespace

void Invariants::look() {
  const std::shared_ptr<const meta::Image> newest = newest_image(nodes_);
  if (newest && (!newest_ || newest->applied_index() > newest_->applied_index())) newest_ = newest;
  for (const auto& node : nodes_) {
    if (!node->runs() || !world_.violation.empty()) continue;
    look_at_quorum(*node);
    look_at_image(*node);
    look_at_clock(*node);
    look_at_partitions(*node);
    look_at_disk(*node);
    look_at_bytes(*node);
  }
  if (world_.violation.empty()) look_at_promises();
  looked_us_ = world_.scheduler.now_us();
}

void Invariants::look_at_commit() {
  for (const auto& node : nodes_) {
    if (node->runs() && world_.violation.empty()) look_at_quorum(*node);
  }
  if (world_.violation.empty()) look_at_promises();
}

void Invariants::look_at_quorum(SimNode& node) {
  const raft::Raft* core = node.broker().ledger().runner().core();
  if (core == nullptr) return;
  const int32_t id = node.id().v;
  Quorum& q = quorums_[id];
  // After a restart the term may be older: one that was not on disk yet when the process ended did not bind
  // it.
  if (q.life == node.life() && core->term().v < q.term) {
    return world_.fail(fmt::format("raft: node {} went back from term {} to {}", id, q.term, core->term().v));
  }
  q.term = core->term().v;
  commit_index_ = std::max(commit_index_, core->commit_index());
  if (core->leads()) {
    const auto [at, first] = term_leaders_.try_emplace(core->term().v, id);
    if (!first && at->second != id) {
      return world_.fail(
          fmt::format("raft: nodes {} and {} both lead in term {}", at->second, id, core->term().v));
    }
  }
  if (q.life != node.life()) {
    q.life = node.life();
    q.checked = 0;
  }
  const raft::EntryLog& log = core->log();
  const int64_t commit = std::min(core->delivered_index().v, log.last_index().v);
  for (int64_t i = std::max(q.checked, log.base_index().v) + 1; i <= commit; ++i) {
    const raft::Entry& entry = log.at(LogIndex(i));
    const uint64_t digest = digest_of(entry.payload.view());
    const auto [at, first] = committed_.try_emplace(i, Committed{entry.term.v, digest, id});
    if (first || (at->second.term == entry.term.v && at->second.digest == digest)) continue;
    return world_.fail(fmt::format(
        "raft: entry {} was committed on node {} in term {}, and is another one on node {}, of term {}", i,
        at->second.seen_on, at->second.term, id, entry.term.v));
  }
  q.checked = std::max(q.checked, commit);
}

void Invariants::look_at_promises() {
  std::vector<QuorumVoter> voters;
  for (const auto& node : nodes_) {
    const raft::Raft* core = node->runs() ? node->broker().ledger().runner().core() : nullptr;
    const bool remembers =
        !world_.losses.forgetful.contains(node->id().v) && !world_.losses.voteless.contains(node->id().v);
    if (core != nullptr && remembers) voters.push_back({node->id(), core});
  }
  std::string wrong = votes_.look(voters);
  if (wrong.empty()) wrong = forgotten_entry(voters);
  if (wrong.empty() && !committed_.empty()) {
    const auto& [index, newest] = *committed_.rbegin();
    wrong = incomplete_candidate(voters, LogIndex(index), Term(newest.term));
  }
  if (!wrong.empty()) world_.fail("raft: " + wrong);
}

void Invariants::look_at_image(SimNode& node) {
  const broker::View& view = node.view();
  auto& last = images_[node.id().v];
  if (last.first == node.life() && last.second == view.image->applied_index()) return;
  last = {node.life(), view.image->applied_index()};
  view.image->topics().for_each([&](const std::string& name, const meta::TopicRef& topic) {
    for (size_t i = 0; i < topic->partitions.size(); ++i) {
      const meta::Partition& p = topic->partitions[i];
      const auto tell = [&](const std::string& what) {
        world_.fail(fmt::format("metadata on node {}: {}-{}: {}", node.id().v, name, i, what));
      };
      if (p.replicas.empty()) tell("it has no replicas");
      if (!is_subset(p.isr, p.replicas)) tell("the ISR has nodes that are no replicas");
      if (!is_subset(p.elr, p.replicas)) tell("the ELR has nodes that are no replicas");
      for (const BrokerId id : p.elr) {
        if (std::ranges::contains(p.isr, id)) tell(fmt::format("node {} is in ISR and ELR", id.v));
      }
      if (p.leader != kNoBroker && !std::ranges::contains(p.isr, p.leader) && !p.leader_recovering)
        tell("its leader is not in the ISR");
      if (p.leader != kNoBroker && p.isr.empty()) tell("it has a leader and nobody in sync");
      for (const BrokerId id : p.isr) {
        const meta::Broker* b = view.image->broker(id);
        if (p.isr.size() > 1 && b != nullptr && b->fenced)
          tell(fmt::format("node {} is fenced and in sync", id.v));
      }
      auto& newest = epochs_[{topic->id.to_string(), static_cast<int32_t>(i)}];
      if (p.leader_epoch.v > newest.first && p.partition_epoch < newest.second)
        tell("its leader epoch rose and its own epoch fell");
      if (p.leader_epoch.v < newest.first && p.partition_epoch > newest.second)
        tell("its leader epoch fell and its own epoch rose");
      newest = {std::max(newest.first, p.leader_epoch.v), std::max(newest.second, p.partition_epoch)};
    }
  });
}

void Invariants::look_at_clock(SimNode& node) {
  const broker::ClusterClock& clock = *node.broker().environment().cluster_clock;
  int64_t& unconfirmed_us = unconfirmed_clock_us_[node.id().v];
  if (!clock.trusted(clock.now())) unconfirmed_us = world_.scheduler.now_us();
  const meta::Topic* topic = node.view().image->topic(meta::kTransactionsTopic);
  if (topic == nullptr) return;
  std::vector<int64_t>& times = world_.unconfirmed_clock_us;
  times.resize(topic->partitions.size());
  for (size_t i = 0; i < times.size(); ++i) {
    if (topic->partitions[i].leader == node.id()) times[i] = std::max(times[i], unconfirmed_us);
  }
}

void Invariants::look_at_partitions(SimNode& node) {
  if (node.state() == SimNode::State::serving) forget_memories(node);
  const broker::View& view = node.view();
  view.hosted.for_each([&](const Uuid& id, const std::shared_ptr<const broker::HostedTopic>& topic) {
    for (size_t i = 0; i < topic->partitions.size(); ++i) {
      const broker::PartitionRef& partition = topic->partitions[i];
      if (!partition || partition->offline()) continue;
      const partition::Partition::Usage usage = partition->usage();
      const partition::Offsets& o = usage.offsets;
      const auto tell = [&](const std::string& what) {
        world_.fail(fmt::format("partition {} on node {}: {}", partition->name().text(), node.id().v, what));
      };
      if (o.high_watermark > o.log_end)
        tell(fmt::format("high watermark {} after the end {}", o.high_watermark.v, o.log_end.v));
      if (o.last_stable > o.high_watermark) tell("the last stable offset is after the high watermark");
      if (o.log_start > o.high_watermark) tell("the log start is after the high watermark");
      if (usage.durable_end > o.log_end) tell("the durable end is after the end");
      look_at_memory(node, id, i, usage);
      if (usage.role != partition::Partition::Role::leader) continue;
      const int32_t epoch = partition->leader_epoch().v;
      const auto [at, first] =
          leaderships_.try_emplace({id.to_string(), static_cast<int32_t>(i), epoch},
                                   Leadership{node.id().v, node.life(), o.high_watermark.v, o.log_end.v,
                                              o.high_watermark.v, looked_us_});
      Leadership& leadership = at->second;
      if (first) continue;
      if (leadership.leader != node.id().v) {
        tell(fmt::format("leads in epoch {}, in which node {} leads", epoch, leadership.leader));
      } else if (leadership.life == node.life()) {
        if (o.high_watermark.v < leadership.high_watermark)
          tell(fmt::format("high watermark back from {} to {} in epoch {}", leadership.high_watermark,
                           o.high_watermark.v, epoch));
        if (o.log_end.v < leadership.log_end)
          tell(fmt::format("the end went back from {} to {} while it leads in epoch {}", leadership.log_end,
                           o.log_end.v, epoch));
      }
      leadership.life = node.life();
      leadership.high_watermark = o.high_watermark.v;
      leadership.log_end = o.log_end.v;
      look_at_copies(leadership, id, i, *partition);
    }
  });
}

// Every member of the ISR has all committed records, with durability=fsync on disk. For a process that was
// started since, it is not known how much of its log is on disk.
void Invariants::look_at_copies(const Leadership& leadership, const Uuid& topic, size_t number,
                                const partition::Partition& led) {
  const int64_t committed = leadership.high_watermark;
  if (is_start_of_copy(*newest_, led, Offset(committed))) return;
  const bool fsync = led.config()->fsync && committed > leadership.first_high_watermark;
  if (const int64_t held = led.usage().durable_end.v; fsync && held < committed) {
    return world_.fail(
        fmt::format("replication: {} is committed up to {} by node {}, which has it on disk up to {}",
                    led.name().text(), committed, leadership.leader, held));
  }
  for (const partition::ReplicaState& r : led.as_leader().replica_states()) {
    SimNode& holder = *nodes_[static_cast<size_t>(r.id.v) - 1];
    if (!r.in_sync || !holder.runs()) continue;
    const broker::PartitionRef* copy = holder.view().partition(topic, static_cast<int32_t>(number));
    // The controller may have deleted the topic, or removed the replica from the ISR (it was moved away, or
    // is damaged), before this leader learns of it. If a leader wrongly removes a replica by itself, this is
    // still found: its ISR is then smaller than the controller's.
    const meta::Partition* now = newest_->partition(topic, PartitionId(static_cast<int32_t>(number)));
    if (now == nullptr || !std::ranges::contains(now->isr, r.id)) continue;
    // Until a node with other disks has registered, the ISR means the process before it.
    if (world_.losses.emptied.contains(r.id.v) && !holder.broker().membership().is_registered(*newest_))
      continue;
    // A follower in another leader epoch may have been truncated by its new leader.
    if (copy == nullptr || (*copy)->offline() || (*copy)->leader_epoch() != led.leader_epoch()) continue;
    const partition::Partition::Usage usage = (*copy)->usage();
    if (usage.role != partition::Partition::Role::follower) continue;
    const bool on_disk = fsync && holder.started_us() < leadership.since_us;
    const int64_t held = (on_disk ? usage.durable_end : usage.offsets.log_end).v;
    if (held >= committed) continue;
    return world_.fail(fmt::format(
        "replication: {} is committed up to {} by node {}, and node {}, which is in sync, "
        "has it{} up to {}",
        led.name().text(), committed, leadership.leader, holder.id().v, on_disk ? " on disk" : "", held));
  }
}

// What was committed and on disk when a process ended must be there when the next one starts, whatever faults
// the disk had.
void Invariants::look_at_memory(SimNode& node, const Uuid& topic, size_t number,
                                const partition::Partition::Usage& usage) {
  if (world_.losses.forgetful.contains(node.id().v)) return;
  Memory& m = memories_[{node.id().v, topic, static_cast<int32_t>(number)}];
  const int64_t end = usage.offsets.log_end.v;
  const auto answers_for_it = [&] {
    // Metadata that were committed just before an outage may have moved the replica away.
    if (end == 0 && newest_->applied_index() < commit_index_) return false;
    const meta::Topic* known = newest_->topic(topic);
    if (known != nullptr && world_.doomed.contains(known->name)) return false;  // may be deleted already
    const meta::Partition* p = newest_->partition(topic, PartitionId(static_cast<int32_t>(number)));
    return p != nullptr &&
           (std::ranges::contains(p->isr, node.id()) || std::ranges::contains(p->elr, node.id()));
  };
  if (m.life != 0 && m.life != node.life() && end < m.kept && answers_for_it()) {
    return world_.fail(
        fmt::format("storage: node {} had partition {} of {} on disk and committed up to {}, and after "
                    "its start up to {}",
                    node.id().v, number, topic.to_string(), m.kept, end));
  }
  m = {node.life(), std::min(usage.durable_end, usage.offsets.high_watermark).v};
}

// Forgets the replicas that the node has given up.
void Invariants::forget_memories(SimNode& node) {
  std::erase_if(memories_, [&](const auto& entry) {
    const auto& [holder, topic, number] = entry.first;
    if (holder != node.id().v) return false;
    const meta::Partition* p = node.view().image->partition(topic, PartitionId(number));
    return p == nullptr || !std::ranges::contains(p->replicas, node.id());
  });
}

// A disk that never failed returns everything that was synced: no replica in ISR or ELR can be damaged there.
void Invariants::look_at_disk(SimNode& node) {
  const DiskCounters& c = node.disk().counters;
  if (c.sync_errors + c.write_errors + c.read_errors + c.bits_flipped > 0) return;
  if (node.broker().host().damaged().empty() || world_.losses.forgetful.contains(node.id().v)) return;
  // The replica may have been removed by metadata that no node shows yet: a later call decides.
  if (newest_->applied_index() < commit_index_) return;
  for (const log::CommitKey& key : node.broker().host().damaged()) {
    const meta::Partition* p = newest_->partition(key.topic_id, key.partition);
    if (p == nullptr ||
        (!std::ranges::contains(p->isr, node.id()) && !std::ranges::contains(p->elr, node.id())))
      continue;
    return world_.fail(
        fmt::format("storage: node {} takes partition {} of {} for damaged, whose records it answers "
                    "for, and its disk has kept every promise",
                    node.id().v, key.partition.v, key.topic_id.to_string()));
  }
}

// After a start every log file must be intact, whatever a power cut had left on the medium: each batch
// follows the one before and has a correct checksum.
void Invariants::look_at_bytes(SimNode& node) {
  if (node.state() != SimNode::State::serving || read_[node.id().v] == node.life()) return;
  read_[node.id().v] = node.life();
  const DiskCounters& c = node.disk().counters;
  if (c.sync_errors + c.write_errors + c.read_errors > 0) return;
  node.view().hosted.for_each([&](const Uuid&, const std::shared_ptr<const broker::HostedTopic>& topic) {
    for (const broker::PartitionRef& partition : topic->partitions) {
      if (!partition || partition->offline()) continue;
      for (const std::string& path :
           node.disk().files_under(io::join_path(partition->directory(), partition->name().text()))) {
        if (!path.ends_with(".log") || node.disk().is_rotten(path)) continue;
        const std::string wrong = damage_in(segment_content(node.disk(), path));
        if (!wrong.empty())
          return world_.fail(fmt::format("storage: node {} started with {}: {}", node.id().v, path, wrong));
      }
    }
  });
}

}  // namespace millrace::sim
