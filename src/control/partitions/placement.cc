#include "control/partitions/placement.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

#include "base/assert.h"
#include "meta/min_insync.h"

namespace millrace::control {
namespace {

struct Candidate {
  BrokerId broker;
  std::string rack;
};

// Orders the brokers so that neighbours are in different racks as far as possible: the first of each rack,
// the second of each, ...
std::vector<Candidate> interleaved(const meta::Image& image, bool usable, bool with_cordoned = false) {
  std::map<std::string, std::vector<BrokerId>> racks;
  size_t count = 0;
  image.brokers().for_each([&](BrokerId id, const meta::BrokerRef& b) {
    if (is_usable(image, id) != usable || (is_cordoned(image, id) && !with_cordoned)) return;
    racks[b->rack.value_or("")].push_back(id);
    ++count;
  });
  std::vector<Candidate> candidates;
  for (size_t round = 0; candidates.size() < count; ++round) {
    for (const auto& [rack, brokers] : racks) {
      if (round < brokers.size()) candidates.push_back({brokers[round], rack});
    }
  }
  return candidates;
}

class Chooser {
 public:
  explicit Chooser(size_t wanted) : wanted_(wanted) {}

  bool full() const { return chosen_.size() == wanted_; }
  std::vector<BrokerId> take() { return std::move(chosen_); }

  // Goes through `candidates` once, starting at `from`; with `new_racks_only` it skips racks that already have a
  // replica.
  void walk(const std::vector<Candidate>& candidates, size_t from, bool new_racks_only) {
    for (size_t i = 0; i < candidates.size() && !full(); ++i) {
      const Candidate& s = candidates[(from + i) % candidates.size()];
      if (std::ranges::contains(chosen_, s.broker)) continue;
      if (new_racks_only && racks_.contains(s.rack)) continue;
      racks_.insert(s.rack);
      chosen_.push_back(s.broker);
    }
  }

 private:
  size_t wanted_;
  std::vector<BrokerId> chosen_;
  std::set<std::string> racks_;
};

}  // namespace

bool is_usable(const meta::Image& image, BrokerId broker) {
  const meta::Broker* b = image.broker(broker);
  return b != nullptr && !b->fenced && !b->in_controlled_shutdown;
}

bool is_cordoned(const meta::Image& image, BrokerId broker) {
  const meta::ConfigValues* own = image.config({meta::ResourceType::broker, std::to_string(broker.v)});
  if (own == nullptr) return false;
  const auto value = own->find(kCordonKey);
  return value != own->end() && value->second == "*";
}

Outcome check_not_cordoned(const meta::Image& image, BrokerId broker) {
  if (!is_cordoned(image, broker)) return {};
  return {ErrorCode::invalid_replica_assignment,
          fmt::format(
              "Broker {0} was drained, and gets no new replicas until you run `millrace cluster undrain {0}`",
              broker.v)};
}

Uuid sole_directory(const meta::Image& image, BrokerId broker) {
  const meta::Broker* b = image.broker(broker);
  return b != nullptr && b->log_dirs.size() == 1 ? b->log_dirs.front() : Uuid{};
}

bool directory_is_online(const meta::Partition& p, const meta::Broker& broker) {
  const Uuid directory = p.directory_of(broker.id);
  return directory.is_zero() || std::ranges::contains(broker.log_dirs, directory);
}

meta::Partition new_partition(const meta::Image& image, std::vector<BrokerId> replicas, size_t min_insync) {
  meta::Partition p;
  std::copy_if(replicas.begin(), replicas.end(), std::back_inserter(p.isr),
               [&image](BrokerId b) { return is_usable(image, b); });
  ASSERT(!p.isr.empty());
  p.leader = p.isr.front();
  if (p.isr.size() < meta::min_insync_replicas(min_insync, replicas.size())) {
    std::copy_if(replicas.begin(), replicas.end(), std::back_inserter(p.elr),
                 [&p](BrokerId b) { return !std::ranges::contains(p.isr, b); });
  }
  for (const BrokerId b : replicas) p.directories.push_back(sole_directory(image, b));
  if (std::ranges::all_of(p.directories, [](const Uuid& d) { return d.is_zero(); })) {
    p.directories.clear();
  }
  p.replicas = std::move(replicas);
  return p;
}

Result<std::vector<std::vector<BrokerId>>> place(const meta::Image& image, size_t partitions,
                                                 int16_t replication_factor, size_t start,
                                                 bool with_cordoned) {
  ASSERT(replication_factor > 0);
  const auto wanted = static_cast<size_t>(replication_factor);
  const std::vector<Candidate> usable = interleaved(image, true, with_cordoned);
  const std::vector<Candidate> resting = interleaved(image, false, with_cordoned);
  const size_t available = usable.size() + resting.size();
  if (wanted > available) {
    const bool drained = available < image.brokers().size();
    return Error(
        ErrorCode::invalid_replication_factor,
        fmt::format("Unable to replicate the partition {} time(s): only {} broker(s) can hold replicas{}",
                    wanted, available, drained ? "; the others were drained" : ""));
  }
  if (usable.empty()) return Error(ErrorCode::invalid_replication_factor, "All brokers are currently fenced");

  std::vector<std::vector<BrokerId>> out;
  out.reserve(partitions);
  for (size_t i = start; i < start + partitions; ++i) {
    // Each round over the brokers shifts the followers by one, so that no two brokers have all partitions in
    // common.
    const size_t lap = i / usable.size();
    Chooser chooser(wanted);
    chooser.walk({usable[i % usable.size()]}, 0, false);
    for (const bool new_racks_only : {true, false}) {
      chooser.walk(usable, i + 1 + lap, new_racks_only);
      if (!resting.empty() && !new_racks_only) chooser.walk(resting, i, false);
    }
    ASSERT(chooser.full());
    out.push_back(chooser.take());
  }
  return out;
}

BrokerId substitute(const meta::Image& image, const std::vector<BrokerId>& replicas, size_t start) {
  std::vector<Candidate> others = interleaved(image, true);
  std::erase_if(others, [&](const Candidate& c) { return std::ranges::contains(replicas, c.broker); });
  return others.empty() ? kNoBroker : others[start % others.size()].broker;
}

Outcome check_replicas(const meta::Image& image, const std::vector<BrokerId>& replicas,
                       const std::vector<BrokerId>& current) {
  const auto includes = [](const std::string& what) {
    return Outcome{ErrorCode::invalid_replica_assignment, "The manual partition assignment includes " + what};
  };
  if (replicas.empty()) return includes("an empty replica list");
  std::set<BrokerId> seen;
  for (const BrokerId b : replicas) {
    if (!seen.insert(b).second) return includes(fmt::format("broker {} twice", b.v));
    if (image.broker(b) == nullptr)
      return includes(fmt::format("broker {}, but no such broker is registered", b.v));
    if (std::ranges::contains(current, b)) continue;
    if (Outcome open = check_not_cordoned(image, b); !open.ok()) return open;
  }
  return {};
}

Outcome check_assignment(const meta::Image& image, const std::vector<BrokerId>& replicas,
                         size_t replication_factor) {
  if (!replicas.empty() && replication_factor != 0 && replicas.size() != replication_factor) {
    return {ErrorCode::invalid_replica_assignment,
            fmt::format(
                "The manual partition assignment includes a partition with {} replica(s), but another has {}",
                replicas.size(), replication_factor)};
  }
  if (Outcome valid = check_replicas(image, replicas, {}); !valid.ok()) return valid;
  if (std::ranges::any_of(replicas, [&](BrokerId b) { return is_usable(image, b); })) return {};
  return {ErrorCode::invalid_replica_assignment,
          "All brokers of the manual partition assignment are fenced or shutting down"};
}

}  // namespace millrace::control
