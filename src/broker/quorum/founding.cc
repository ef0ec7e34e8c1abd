#include "broker/quorum/founding.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

namespace millrace::broker {
namespace {

constexpr int64_t kRoundMs = 250;
constexpr int64_t kConnectionKeptMs = 5'000;

bool is_own_address(const BrokerConfig& config, const io::Endpoint& at) {
  return config.internal && ledger::same_address(at, {config.internal->host, config.internal->port});
}

std::string ids_text(const std::vector<BrokerId>& nodes) {
  std::string text;
  for (const BrokerId node : nodes) text += fmt::format("{}{}", text.empty() ? "" : ", ", node.v);
  return text;
}

}  // namespace

std::vector<io::Endpoint> addresses_to_ask(const BrokerConfig& config) {
  std::vector<io::Endpoint> out = config.voters.empty() ? config.bootstrap : std::vector<io::Endpoint>();
  for (const ledger::NodeAddress& v : config.voters) {
    // If the only voter has this node's id and another address, a process there may have the quorum already.
    const bool elsewhere = config.voters.size() == 1 && config.internal;
    if (v.node != config.node_id || elsewhere) out.push_back(v.endpoint);
  }
  if (config.is_controller)
    std::erase_if(out, [&](const io::Endpoint& at) { return is_own_address(config, at); });
  return out;
}

bool is_named_as_voter(const BrokerConfig& config) {
  if (!config.is_controller) return false;
  if (config.voters.empty())
    return std::ranges::any_of(config.bootstrap,
                               [&](const io::Endpoint& at) { return is_own_address(config, at); });
  return std::ranges::any_of(config.voters, [&](const ledger::NodeAddress& v) {
    return v.node == config.node_id && is_own_address(config, v.endpoint);
  });
}

std::string_view quorum_key(const BrokerConfig& config) {
  return config.voters.empty() ? "controller.quorum.bootstrap.servers" : "controller.quorum.voters";
}

std::string_view authorizer_hint(const BrokerConfig& config) {
  return config.authorizer.enabled ? "; a node answers only principals of its super.users" : "";
}

std::string refusal_to_found(const BrokerConfig& config, const std::string& data) {
  return fmt::format(
      "{} holds partitions, but there is no metadata log in {}, the first of log.dirs, and no new cluster is "
      "created over them: mount or restore the directory that has the metadata log, or name nodes that have "
      "the metadata in {}. Otherwise follow \"The only metadata log is lost\" in docs/operating/recovery.md",
      data, config.log_dirs.front(), quorum_key(config));
}

QuorumFounding::QuorumFounding(const BrokerEnvironment& env, const BrokerConfig& config, Peers& peers,
                               Params params)
    : env_(env), config_(config), peers_(peers), params_(std::move(params)) {
  if (!config_.voters.empty()) founders_ = founders();
}

QuorumFounding::~QuorumFounding() {
  stop();
}

void QuorumFounding::stop() {
  *alive_ = false;
  if (timer_ != 0) env_.control_loop->cancel(std::exchange(timer_, 0));
  found_ = nullptr;
}

void QuorumFounding::begin(Found found) {
  found_ = std::move(found);
  if (asked_.empty()) return found_alone();
  round();
}

void QuorumFounding::found_alone() {
  if (!params_.data.empty())
    return finish(Error(ErrorCode::inconsistent_cluster_id, refusal_to_found(config_, params_.data)));
  ledger::Founding f;
  f.cluster_id = params_.configured_cluster.is_zero() ? params_.proposed_cluster : params_.configured_cluster;
  f.voters = {{config_.node_id, params_.directory}};
  finish(std::move(f));
}

void QuorumFounding::round() {
  answers_.clear();
  silent_.clear();
  echoes_ = 0;
  // A connection that an outdated DNS entry has led to the wrong node would stay there.
  if (++rounds_ % (kConnectionKeptMs / kRoundMs) == 0) {
    for (const io::Endpoint& at : asked_) peers_.release(at);
  }
  const Bytes body = ledger::encode(ledger::HelloRequest{config_.node_id, params_.directory});
  for (const io::Endpoint& at : asked_) {
    peers_.ask_address(at, ledger::kHelloApi, body, config_.quorum_request_timeout_ms,
                       [this, at, alive = alive_](const Result<MutableByteView>& answer) {
                         if (*alive) on_answer(at, answer);
                       });
  }
}

void QuorumFounding::on_answer(const io::Endpoint& from, const Result<MutableByteView>& answer) {
  Result<ledger::HelloReply> reply =
      answer.ok() ? ledger::decode_hello_reply(*answer) : Result<ledger::HelloReply>(answer.error());
  // A node that has not opened its directories yet has no directory id in its reply.
  if (!reply.ok() || reply->directory.is_zero()) {
    silent_.push_back(to_string(from));
  } else if (reply->directory == params_.directory) {
    ++echoes_;
  } else {
    answers_.push_back({from, std::move(*reply)});
  }
  if (answers_.size() + silent_.size() + echoes_ < asked_.size()) return;
  std::ranges::sort(silent_);
  std::ranges::sort(answers_, {}, [](const Answer& a) { return a.reply.node; });
  founders_ = founders();
  obstacle_ = decide();
  if (!found_) return;
  timer_ = env_.control_loop->call_after(kRoundMs, [this] {
    timer_ = 0;
    round();
  });
}

// The listed voters; or the bootstrap servers, once all of them have answered. Empty if this node is not
// among them.
std::vector<BrokerId> QuorumFounding::founders() const {
  std::set<BrokerId> nodes;
  for (const ledger::NodeAddress& v : config_.voters) nodes.insert(v.node);
  const auto is_own = [this](const io::Endpoint& at) { return is_own_address(config_, at); };
  if (nodes.empty() && silent_.empty() && (echoes_ > 0 || std::ranges::any_of(config_.bootstrap, is_own))) {
    nodes.insert(config_.node_id);
    for (const Answer& a : answers_) nodes.insert(a.reply.node);
  }
  if (!config_.is_controller || !params_.data.empty() || !nodes.contains(config_.node_id)) return {};
  return {nodes.begin(), nodes.end()};
}

std::string QuorumFounding::no_answers() const {
  return fmt::format("no answer from {} ({}){}", fmt::join(silent_, ", "), quorum_key(config_),
                     authorizer_hint(config_));
}

std::string QuorumFounding::decide() {
  std::vector<const Answer*> members;
  const Answer* foreign = nullptr;
  for (const Answer& a : answers_) {
    if (!a.reply.founding) continue;
    const auto replaces_it = [&a](const Answer& other) {
      return other.reply.founding && other.reply.founding->replaces(a.reply.founding->quorum_id());
    };
    if (!params_.configured_cluster.is_zero() && a.reply.founding->cluster_id != params_.configured_cluster) {
      foreign = &a;
    } else if (std::ranges::none_of(answers_, replaces_it)) {
      members.push_back(&a);
    }
  }
  if (!members.empty()) return follow(members);
  const bool only_voter = config_.voters.size() == 1 && config_.voters.front().node == config_.node_id;
  if (answers_.empty() && config_.is_controller && (only_voter || silent_.empty())) {
    found_alone();
    return {};
  }
  if (!silent_.empty()) return no_answers();
  if (foreign == nullptr) return found_with_all();
  finish(Error(
      ErrorCode::inconsistent_cluster_id,
      fmt::format("the quorum is that of cluster {}, cluster.id says {}",
                  foreign->reply.founding->cluster_id.to_string(), params_.configured_cluster.to_string())));
  return {};
}

// True if only a minority of the addresses has answered with this quorum, and its other nodes are all at
// addresses that the settings here do not name.
bool QuorumFounding::may_be_foreign(const std::vector<const Answer*>& members) const {
  if (!params_.configured_cluster.is_zero() || silent_.empty() || 2 * members.size() > asked_.size())
    return false;
  bool has_others = false;
  for (const Answer* member : members) {
    for (const ledger::NodeAddress& a : member->reply.addresses) {
      if (a.node == member->reply.node) continue;
      const auto same = [&a](const io::Endpoint& at) { return ledger::same_address(at, a.endpoint); };
      if (is_own_address(config_, a.endpoint) || std::ranges::any_of(asked_, same)) return false;
      has_others = true;
    }
  }
  return has_others;
}

std::string QuorumFounding::follow(const std::vector<const Answer*>& members) {
  const auto described = [](const Answer& a) {
    return fmt::format("{} is node {} of cluster {}", to_string(a.from), a.reply.node.v,
                       a.reply.founding->cluster_id.to_string());
  };
  ledger::Founding f = *members.front()->reply.founding;
  for (const Answer* other : members) {
    if (other->reply.founding->quorum_id() == f.quorum_id()) continue;
    if (other->reply.founding->cluster_id == f.cluster_id &&
        (f.recovery || other->reply.founding->recovery)) {
      return fmt::format(
          "nodes {} and {} follow different quorums of the same cluster; see \"The cluster has two quorums\" "
          "in docs/operating/recovery.md",
          members.front()->reply.node.v, other->reply.node.v);
    }
    return fmt::format("the answers name different clusters: {}, and {}; correct {}, or set cluster.id",
                       described(*members.front()), described(*other), quorum_key(config_));
  }
  if (may_be_foreign(members)) {
    return fmt::format(
        "{}; {}, whose other nodes have other addresses: set cluster.id if that is the right cluster",
        no_answers(), described(*members.front()));
  }
  // A founder that has not recorded this yet goes on only when all others have answered, as they did.
  const bool named = f.names(config_.node_id, params_.directory);
  if (named && !silent_.empty()) return no_answers();
  const bool lost = !named && std::ranges::contains(f.nodes(), config_.node_id);
  if (lost) {
    trace_.warn(
        "the quorum knows node {0} with another directory: if that disk is only not mounted, mount it and "
        "start again; this directory gets a vote only by `millrace cluster replace {0}` or "
        "controller.quorum.auto.join.enable",
        config_.node_id.v);
  }
  for (const Answer* member : members) {
    for (const ledger::NodeAddress& a : member->reply.addresses) {
      if (!peers_.knows(a.node)) peers_.set_address(a.node, a.endpoint);
    }
  }
  f.may_vote = !lost;
  finish(std::move(f));
  return {};
}

// Every founder computes the same result from the same answers.
std::string QuorumFounding::found_with_all() {
  if (!params_.data.empty())
    return fmt::format("no node of {} has the metadata log; {}", quorum_key(config_),
                       refusal_to_found(config_, params_.data));
  if (founders_.empty()) return fmt::format("no node of {} belongs to a cluster yet", quorum_key(config_));
  ledger::Founding f;
  f.voters.push_back({config_.node_id, params_.directory});
  std::set<Uuid> configured{params_.configured_cluster};
  std::pair<BrokerId, Uuid> lowest(config_.node_id, params_.proposed_cluster);
  for (const auto& [from, r] : answers_) {
    if (r.founders != founders_) {
      return fmt::format(
          "this node would create a cluster with the voters {} ({}), but node {} at {} {}",
          ids_text(founders_), quorum_key(config_), r.node.v, to_string(from),
          r.founders.empty() ? "would not create one: see its log" : "with " + ids_text(r.founders));
    }
    if (!std::ranges::contains(f.voters, ledger::FoundingVoter{r.node, r.directory}))
      f.voters.push_back({r.node, r.directory});
    configured.insert(r.cluster_id);
    if (r.node < lowest.first) lowest = {r.node, r.proposed_cluster};
  }
  std::ranges::sort(f.voters, {}, &ledger::FoundingVoter::node);
  if (f.nodes() != founders_) {
    return fmt::format("the processes at the addresses of {} have the node.id {}, not {}",
                       quorum_key(config_), ids_text(f.nodes()), ids_text(founders_));
  }
  configured.erase(Uuid());
  if (configured.size() > 1) {
    finish(Error(ErrorCode::inconsistent_cluster_id,
                 "the voters are configured with different values of cluster.id"));
    return {};
  }
  f.cluster_id = configured.empty() ? lowest.second : *configured.begin();
  finish(std::move(f));
  return {};
}

void QuorumFounding::finish(Result<ledger::Founding> result) {
  if (found_) std::exchange(found_, nullptr)(std::move(result));
}

ledger::HelloReply QuorumFounding::hello(BrokerId leader) const {
  ledger::HelloReply r;
  r.node = config_.node_id;
  r.cluster_id = params_.configured_cluster;
  r.proposed_cluster = params_.proposed_cluster;
  r.founding = settled_;
  r.leader = leader;
  r.addresses = peers_.addresses();
  r.founders = founders_;
  return r;
}

}  // namespace millrace::broker
