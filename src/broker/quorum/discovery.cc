#include "broker/quorum/discovery.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "broker/cluster/cluster_clock.h"
#include "broker/quorum/founding.h"
#include "broker/quorum/generations.h"
#include "broker/quorum/quorum_identity.h"

namespace millrace::broker {
namespace {

// The least time between two requests to one address:
constexpr int64_t kUrgentGapMs = 100;
constexpr int64_t kClockGapMs = 400;  // while the clock is not trusted
constexpr int64_t kRegularGapMs = 5'000;
constexpr int64_t kFreshMs = 1'500;  // an older reply does not show that its sender still runs
constexpr int64_t kProbeKeptMs = 60'000;
constexpr size_t kHintsPerNode = 4;
constexpr size_t kComparedClocks = 6;   // of other nodes, unless there are more voters
constexpr size_t kSearchedPerStep = 4;  // nodes besides the voters
constexpr size_t kNodesMax = 10'000;

}  // namespace

void Discovery::start(Events events) {
  events_ = std::move(events);
  stored_ = identity_.stored_addresses();
  running_ = config_.internal.has_value();
  if (running_ && (peers_.knows_any() || !addresses_to_ask(config_).empty())) {
    // A machine that was given the settings of another advertises the address of that one.
    add_hint({config_.node_id, own_address()});
    for (const ledger::NodeAddress& a : stored_) add_hint(a);
    for (const ledger::NodeAddress& a : config_.voters) add_hint(a);
    step(kNoBroker);
  }
  if (probes_.empty() && !std::exchange(cleared_, true)) events_.on_cleared();
}

// --- requests ---

void Discovery::step(BrokerId leader) {
  if (!running_) return;
  if (leader != kNoBroker) {
    for (const BrokerId voter : raft_.membership().voters) {
      if (voter != config_.node_id) probe_node(voter, kRegularGapMs);
    }
  } else {
    for (const BrokerId node : nodes_to_search()) probe_node(node, kUrgentGapMs);
    for (const io::Endpoint& at : addresses_to_ask(config_)) probe(at, kUrgentGapMs);
  }
  drop_old_probes();
  if (cleared_) store_addresses(leader != kNoBroker);
}

// A voter must hear every node that could show it to be outdated. The others only look for the leader, and take the
// nodes in turns: if all asked all, an election would cost a large cluster two more sockets for each pair of nodes.
std::set<BrokerId> Discovery::nodes_to_search() {
  std::set<BrokerId> known;
  for (const ledger::NodeAddress& a : peers_.addresses()) known.insert(a.node);
  for (const auto& [node, hints] : hints_) known.insert(node);
  const raft::VoterSet members = membership();
  if (members.is_voter(config_.node_id)) return known;
  std::set<BrokerId> chosen(members.voters.begin(), members.voters.end());
  chosen.insert(config_.node_id);
  std::erase_if(known, [&](BrokerId node) { return chosen.contains(node); });
  for (size_t i = 0; i < std::min(known.size(), kSearchedPerStep); ++i) {
    const auto next = known.upper_bound(last_searched_);
    last_searched_ = next == known.end() ? *known.begin() : *next;
    chosen.insert(last_searched_);
  }
  return chosen;
}

void Discovery::ask(BrokerId node) {
  probe_node(node, kUrgentGapMs);
}

void Discovery::ask_voters() {
  for (const BrokerId voter : raft_.membership().voters) {
    if (const io::Endpoint* at = peers_.address_of(voter)) probe(*at, 0);
  }
}

// Nodes without a vote count, too: a single controller with a wrong clock must be outnumbered.
void Discovery::compare_clocks() {
  if (!raft_.started()) return;
  const raft::VoterSet& members = raft_.membership();
  std::vector<BrokerId> others(members.voters.begin(), members.voters.end());
  std::erase(others, config_.node_id);
  for (const BrokerId node : members.learners) {
    if (node != config_.node_id && others.size() < kComparedClocks) others.push_back(node);
  }
  ClusterClock& clock = *env_.cluster_clock;
  clock.compare(others);
  const int64_t gap_ms = clock.trusted(clock.now()) ? kRegularGapMs : kClockGapMs;
  for (const BrokerId node : others) {
    if (const io::Endpoint* at = peers_.address_of(node)) probe(*at, gap_ms);
  }
}

void Discovery::probe_node(BrokerId node, int64_t gap_ms) {
  const io::Endpoint* at = peers_.address_of(node);
  if (at != nullptr) probe(*at, gap_ms);
  const auto hints = hints_.find(node);
  if (hints == hints_.end() || (at != nullptr && reply_of(node, *at) != nullptr)) return;
  for (const io::Endpoint& hint : hints->second) probe(hint, gap_ms);
}

void Discovery::probe(const io::Endpoint& at, int64_t gap_ms) {
  if (!running_) return;
  Probe& p = probes_[to_string(at)];
  const int64_t now_ms = env_.clock->now().mono_ms;
  if (p.asking || now_ms - p.asked_ms < gap_ms) return;
  // The name may lead to the right node by now, but an open connection stays with the wrong one.
  if (p.reply && is_wrong_node(at, *p.reply)) peers_.release(at);
  p.at = at;
  p.asking = true;
  p.asked_ms = now_ms;
  const ledger::HelloRequest request{
      config_.node_id,     identity_.directory(), identity_.founding().quorum_id(),
      identity_.process(), own_address(),         generations_.known()};
  peers_.ask_address(at, ledger::kHelloApi, ledger::encode(request), config_.quorum_request_timeout_ms,
                     [this, at](const Result<MutableByteView>& answer) { on_reply(at, answer); });
}

void Discovery::drop_old_probes() {
  const int64_t now_ms = env_.clock->now().mono_ms;
  std::erase_if(probes_, [&](const auto& entry) {
    const Probe& p = entry.second;
    if (p.asking || now_ms - p.asked_ms < kProbeKeptMs) return false;
    peers_.release(p.at);
    return true;
  });
}

// --- replies ---

void Discovery::on_reply(const io::Endpoint& at, const Result<MutableByteView>& answer) {
  if (!running_) return;
  Probe& p = probes_.at(to_string(at));
  p.asking = false;
  p.ended_ms = env_.clock->now().mono_ms;
  p.reply.reset();
  if (answer.ok()) {
    if (auto reply = ledger::decode_hello_reply(*answer); reply.ok()) p.reply = std::move(*reply);
  }
  if (p.reply && is_member(*p.reply) && p.reply->process != identity_.process()) {
    if (const Status current = generations_.learn(p.reply->node, p.reply->generations); !current.ok())
      return events_.on_refused(current.error());
    if (p.reply->node != config_.node_id && answered_.size() < kNodesMax) answered_.insert(p.reply->node);
    for (const ledger::NodeAddress& a : p.reply->addresses) add_hint(a);
    env_.cluster_clock->learn(p.reply->node, p.asked_ms, p.reply->clock);
  }
  std::vector<BrokerId> concerned;
  if (p.reply) concerned.push_back(p.reply->node);
  for (const ledger::NodeAddress& a : peers_.addresses()) {
    if (ledger::same_address(a.endpoint, at)) concerned.push_back(a.node);
  }
  for (const BrokerId node : concerned) choose_address(node);
  if (p.reply) compare_clocks();
  clear_if_possible();
}

void Discovery::add_hint(const ledger::NodeAddress& address) {
  if (address.node.v < 0 || (hints_.size() == kNodesMax && !hints_.contains(address.node))) return;
  std::deque<io::Endpoint>& hints = hints_[address.node];
  const auto same = [&](const io::Endpoint& at) { return ledger::same_address(at, address.endpoint); };
  if (std::ranges::any_of(hints, same)) return;
  // With no earlier hint, no address of the node has been found to be wrong.
  if (hints.empty() && !peers_.knows(address.node)) peers_.set_address(address.node, address.endpoint);
  if (hints.size() == kHintsPerNode) hints.pop_front();
  hints.push_back(address.endpoint);
}

// Of two processes with one node id, the voter gets the messages; otherwise the one that had them.
void Discovery::choose_address(BrokerId node) {
  const auto hints = hints_.find(node);
  const io::Endpoint* at = peers_.address_of(node);
  const Probe* current = at != nullptr ? find(*at) : nullptr;
  if (node == config_.node_id || (at != nullptr && (current == nullptr || current->ended_ms == INT64_MIN)))
    return;
  const raft::VoterSet members = membership();
  const ledger::HelloReply* there = at != nullptr ? reply_of(node, *at) : nullptr;
  if (there != nullptr && (!members.is_voter(node) || members.votes_with(node, there->directory))) return;
  for (size_t i = 0; hints != hints_.end() && i < hints->second.size(); ++i) {
    const io::Endpoint hint = hints->second[i];
    const ledger::HelloReply* other = reply_of(node, hint, kFreshMs);
    if (other == nullptr || (there != nullptr && !members.votes_with(node, other->directory))) continue;
    trace_.info("node {} is at {}", node.v, to_string(hint));
    if (current != nullptr) add_hint({node, current->at});
    return peers_.set_address(node, hint);
  }
  // Requests for the controller must not reach another cluster.
  if (current == nullptr || !current->reply || !current->reply->founding || is_member(*current->reply))
    return;
  const ledger::Founding& other = *current->reply->founding;
  const ledger::Founding& own = identity_.founding();
  if (other.replaces(own.quorum_id()) || own.replaces(other.quorum_id())) return;
  trace_.warn("node {} {} ({})", node.v, fault_of(node, members), quorum_key(config_));
  add_hint({node, current->at});
  peers_.forget(node);
}

void Discovery::clear_if_possible() {
  if (cleared_) return;
  for (const io::Endpoint& hint : hints_[config_.node_id]) {
    const Probe* p = find(hint);
    if (p == nullptr) return probe(hint, 0);
    if (p->ended_ms == INT64_MIN) return;
  }
  const auto pending = [](const auto& entry) { return entry.second.ended_ms == INT64_MIN; };
  if (twin() != nullptr || (answered_.empty() && std::ranges::any_of(probes_, pending))) return;
  if (const Probe* other = rival()) {
    return events_.on_refused(
        Error(ErrorCode::inconsistent_cluster_id,
              fmt::format("this node was made the only voter by a recovery or a restore, but node {} at {} "
                          "runs another metadata quorum of the same cluster. See \"The cluster has two "
                          "quorums\" in docs/operating/recovery.md",
                          other->reply->node.v, to_string(other->at))));
  }
  cleared_ = true;
  events_.on_cleared();
}

// --- requests of other nodes ---

void Discovery::on_hello(const ledger::HelloRequest& request, ledger::HelloReply& reply) {
  if (!running_) return;
  reply.is_duplicate = !cleared_ && twin() != nullptr;
  if (request.quorum_id != identity_.founding().quorum_id() || request.process == identity_.process()) return;
  reply.generations = generations_.known();
  if (const Status current = generations_.learn(request.node, request.generations); !current.ok())
    return events_.on_refused(current.error());
  if (request.node == config_.node_id) return;
  // The sender finds a refusal out by itself, from the addresses in the reply.
  (void)claim({request.node, request.address}, request.directory, request.process);
  if (!has_answered(request.node) && membership().is_voter(request.node)) ask(request.node);
}

Status Discovery::claim(const ledger::NodeAddress& address, const Uuid& directory, const Uuid& process) {
  add_hint(address);
  const io::Endpoint* at = peers_.address_of(address.node);
  if (at != nullptr && ledger::same_address(*at, address.endpoint)) return {};
  const ledger::HelloReply* there = at != nullptr ? reply_of(address.node, *at) : nullptr;
  if (there != nullptr && there->directory == directory && there->process == process)
    return {};  // a second name
  if (at != nullptr) probe(*at, kUrgentGapMs);
  probe(address.endpoint, kUrgentGapMs);
  if (there == nullptr || reply_of(address.node, *at, kFreshMs) == nullptr)
    return Error(ErrorCode::not_controller, "the address is being checked");
  const std::string text =
      fmt::format("two processes have node.id {}: the one at {} is kept, the one at {} is rejected",
                  address.node.v, to_string(*at), to_string(address.endpoint));
  if (uint64_t held_back = 0; complaints_.admit(env_.clock->now().mono_ms, held_back))
    trace_.warn("{}", text);
  return Error(ErrorCode::duplicate_broker_registration, text);
}

// --- what is known ---

const Discovery::Probe* Discovery::find(const io::Endpoint& at) const {
  const auto found = probes_.find(to_string(at));
  return found == probes_.end() ? nullptr : &found->second;
}

bool Discovery::is_member(const ledger::HelloReply& reply) const {
  return reply.founding && reply.founding->quorum_id() == identity_.founding().quorum_id();
}

bool Discovery::is_wrong_node(const io::Endpoint& at, const ledger::HelloReply& reply) const {
  if (!reply.founding) return false;  // it is starting
  return !is_member(reply) || std::ranges::any_of(peers_.addresses(), [&](const ledger::NodeAddress& a) {
    return a.node != reply.node && ledger::same_address(a.endpoint, at);
  });
}

const ledger::HelloReply* Discovery::reply_of(BrokerId node, const io::Endpoint& at,
                                              int64_t age_ms_max) const {
  const Probe* p = find(at);
  if (p == nullptr || !p->reply || p->reply->node != node || !is_member(*p->reply)) return nullptr;
  return p->reply->is_duplicate || env_.clock->now().mono_ms - p->ended_ms > age_ms_max ? nullptr
                                                                                        : &*p->reply;
}

// Also one that waits itself: of two that start together, neither is known to be the right one. A node that
// has taken part before gives way only to its own clone: between two directories the other nodes decide.
const Discovery::Probe* Discovery::twin() const {
  const int64_t now_ms = env_.clock->now().mono_ms;
  for (const auto& [address, p] : probes_) {
    if (!p.reply || p.reply->node != config_.node_id || now_ms - p.ended_ms > kRegularGapMs) continue;
    if (!is_member(*p.reply) || p.reply->process == identity_.process()) continue;
    if (p.reply->directory == identity_.directory() || identity_.stored_addresses().empty()) return &p;
  }
  return nullptr;
}

const Discovery::Probe* Discovery::rival() const {
  const ledger::Founding& own = identity_.founding();
  if (!own.recovery || !own.names(config_.node_id, identity_.directory()) || !answered_.empty() ||
      successor() != nullptr)
    return nullptr;
  for (const auto& [address, p] : probes_) {
    if (!p.reply || !p.reply->founding || is_member(*p.reply)) continue;
    const ledger::Founding& other = *p.reply->founding;
    const bool recovered_too =
        other.replaces(own.recovery->replaced_quorum) && other.names(p.reply->node, p.reply->directory);
    if (other.cluster_id == own.cluster_id && (p.reply->leader == p.reply->node || recovered_too)) return &p;
  }
  return nullptr;
}

const ledger::HelloReply* Discovery::committed_beyond(LogIndex index) const {
  const ledger::HelloReply* furthest = nullptr;
  for (const auto& [address, p] : probes_) {
    if (!p.reply || !is_member(*p.reply) || p.reply->node == config_.node_id || p.reply->committed <= index)
      continue;
    furthest = &*p.reply;
    index = furthest->committed;
  }
  return furthest;
}

const ledger::Founding* Discovery::successor() const {
  for (const auto& [address, p] : probes_) {
    if (p.reply && p.reply->founding && p.reply->founding->replaces(identity_.founding().quorum_id()))
      return &*p.reply->founding;
  }
  return nullptr;
}

raft::VoterSet Discovery::membership() const {
  return raft_.started() ? raft_.membership() : identity_.founding().membership();
}

std::string Discovery::fault_of(BrokerId voter, const raft::VoterSet& members) const {
  const io::Endpoint* at = peers_.address_of(voter);
  if (const auto hints = hints_.find(voter); at == nullptr && hints != hints_.end() && !hints->second.empty())
    at = &hints->second.back();
  if (at == nullptr) return "has no known address";
  const Probe* p = find(*at);
  if (p == nullptr || !p->reply) return "does not answer at " + to_string(*at);
  const ledger::HelloReply& r = *p->reply;
  if (!r.founding) return fmt::format("at {} is starting, or has an empty directory", to_string(*at));
  if (!is_member(r) && r.founding->recovery && r.founding->cluster_id == identity_.founding().cluster_id) {
    return fmt::format(
        "at {} follows a recovery that this node does not know (see \"The cluster has two quorums\" in "
        "docs/operating/recovery.md)",
        to_string(*at));
  }
  if (!is_member(r) || r.node != voter) {
    return fmt::format("is not at {}: there is node {} of {} {}", to_string(*at), r.node.v,
                       is_member(r) ? "this cluster," : "another cluster,",
                       r.founding->cluster_id.to_string());
  }
  if (r.is_duplicate) return "runs twice";
  return members.votes_with(voter, r.directory) ? ""
                                                : fmt::format("at {} has lost its directory", to_string(*at));
}

std::string Discovery::waiting_for() const {
  if (const Probe* other = twin()) {
    return fmt::format("the other process with node.id {}, at {}, to end; each node needs its own node.id",
                       config_.node_id.v, to_string(other->at));
  }
  const raft::VoterSet members = membership();
  std::string faults;
  size_t lost = 0;
  for (const BrokerId voter : members.voters) {
    const bool self = voter == config_.node_id;
    const io::Endpoint* at = peers_.address_of(voter);
    const ledger::HelloReply* reply = at != nullptr ? reply_of(voter, *at) : nullptr;
    const bool is_lost = !members.votes_with(voter, self    ? identity_.directory()
                                                    : reply ? reply->directory
                                                            : Uuid());
    lost += is_lost ? 1 : 0;
    const std::string fault = !self     ? fault_of(voter, members)
                              : is_lost ? "(this one) has lost its directory"
                                        : "";
    if (!fault.empty()) faults += fmt::format("{} node {} {}", faults.empty() ? ":" : ";", voter.v, fault);
  }
  std::string text = fmt::format("a leader of the metadata log, which needs {} of the {} voters{}",
                                 members.majority(), members.voters.size(), faults);
  if (members.voters.size() - lost < members.majority()) {
    const bool is_empty = raft_.started() ? raft_.end_index() == LogIndex(0) : raft_.is_blank();
    if (is_empty)  // it knows only the founding voters
      text += ". This node has no metadata and may not know the voters, so first ask one that has its disk";
    return text +
           ". Start these nodes with their disks again; if the disks are gone or were restored, run "
           "`millrace disk recover-quorum` on the node with the newest metadata, which may be a broker. If "
           "that has been done and this node still waits, see \"The cluster has two quorums\" in "
           "docs/operating/recovery.md";
  }
  if (faults.empty()) return text;
  return fmt::format("{}. A node with a new address is found through {}{}", text, quorum_key(config_),
                     authorizer_hint(config_));
}

// --- the file ---

// `current`: the membership is that of the leader, so the nodes outside it have left.
void Discovery::store_addresses(bool current) {
  if (storing_ || !peers_.knows_any()) return;
  ledger::KnownAddresses known{peers_.addresses()};
  if (current)
    std::erase_if(known.addresses, [this](const auto& a) { return !raft_.membership().contains(a.node); });
  known.addresses.push_back({config_.node_id, own_address()});
  if (known.addresses == stored_) return;
  storing_ = true;
  const auto written = std::make_shared<bool>(false);
  env_.disk->run(
      *env_.control_loop,
      [&disk = *env_.disk, path = identity_.path_of(kAddressesFile), known, written] {
        *written = disk.replace_file(path, ledger::encode(known)).ok();  // if not: at the next step again
      },
      [this, known, written] {
        storing_ = false;
        if (*written) stored_ = known.addresses;
      });
}

}  // namespace millrace::broker
