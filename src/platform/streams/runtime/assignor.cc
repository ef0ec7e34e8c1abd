#include "platform/streams/runtime/assignor.h"

#include <map>
#include <optional>
#include <tuple>

#include "base/assert.h"

namespace millrace::streams {
namespace {

/// How soon a holder could run a task; the best comes first.
enum class Readiness : uint8_t { active, caught_up, stored, nothing };

Readiness readiness(const MemberHoldings& holder, TaskId task) {
  if (holder.active.contains(task)) return Readiness::active;
  if (holder.caught_up.contains(task)) return Readiness::caught_up;
  return holder.stored.contains(task) ? Readiness::stored : Readiness::nothing;
}

/// Spreads tasks over holders, which are instances or the threads of one instance.
class TaskSpread {
 public:
  TaskSpread(const TaskIds& tasks, const std::vector<MemberHoldings>& holders)
      : holders_(holders), totals_(holders.size()), by_sub_topology_(holders.size()) {
    // Level by level, so that the tasks which can stay are counted before the others look for a free holder.
    for (const Readiness level :
         {Readiness::active, Readiness::caught_up, Readiness::stored, Readiness::nothing}) {
      for (const TaskId task : tasks) {
        if (places_.contains(task)) continue;
        if (const auto to = least_loaded(task, level)) count(task, places_[task] = *to, 1);
      }
    }
  }

  /// Moves tasks to holders of at least this readiness, as long as that improves the balance.
  void balance(Readiness level) {
    for (bool moved = true; moved;) {
      moved = false;
      for (auto& [task, place] : places_) {
        count(task, place, -1);
        if (const auto to = least_loaded(task, level); to && load(task, *to) < load(task, place)) {
          place = *to;
          moved = true;
        }
        count(task, place, 1);
      }
    }
  }

  const std::map<TaskId, size_t>& places() const { return places_; }

 private:
  // Compared in this order: a holder's tasks of the same sub-topology matter more than its total.
  std::pair<int, int> load(TaskId task, size_t holder) {
    return {by_sub_topology_[holder][task.sub_topology], totals_[holder]};
  }

  void count(TaskId task, size_t holder, int change) {
    by_sub_topology_[holder][task.sub_topology] += change;
    totals_[holder] += change;
  }

  std::optional<size_t> least_loaded(TaskId task, Readiness level) {
    std::optional<size_t> best;
    for (size_t i = 0; i < holders_.size(); ++i) {
      if (readiness(holders_[i], task) <= level && (!best || load(task, i) < load(task, *best))) best = i;
    }
    return best;
  }

  const std::vector<MemberHoldings>& holders_;
  std::vector<int> totals_;
  std::vector<std::map<size_t, int>> by_sub_topology_;
  std::map<TaskId, size_t> places_;
};

void add_standbys(TaskId task, size_t count, const std::vector<MemberHoldings>& instances,
                  std::vector<MemberTasks>& out) {
  // Prefers an instance that has the state, then the one with the fewest standbys.
  std::set<std::tuple<Readiness, size_t, size_t>> candidates;
  for (size_t i = 0; i < instances.size(); ++i) {
    if (!out[i].active.contains(task) && !out[i].standby.contains(task))
      candidates.emplace(readiness(instances[i], task), out[i].standby.size(), i);
  }
  for (auto next = candidates.begin(); next != candidates.end() && count > 0; ++next, --count)
    out[std::get<2>(*next)].standby.insert(task);
}

std::vector<MemberTasks> assign_to_instances(const TaskIds& tasks, const TaskIds& stateful, size_t standbys,
                                             const std::vector<MemberHoldings>& instances) {
  // Two placements: `without_delay` moves tasks only to instances that are ready, and the final one is
  // balanced whatever has to be restored. Where they differ, the task runs in the first and warms up in the
  // second.
  TaskSpread spread(tasks, instances);
  spread.balance(Readiness::caught_up);
  const std::map<TaskId, size_t> without_delay = spread.places();
  spread.balance(Readiness::stored);
  spread.balance(Readiness::nothing);
  std::vector<MemberTasks> out(instances.size());
  for (const auto& [task, target] : spread.places()) {
    const size_t interim = without_delay.at(task);
    const Readiness there = readiness(instances[target], task);
    const bool warm_up = stateful.contains(task) && there > Readiness::caught_up &&
                         there > readiness(instances[interim], task);
    out[warm_up ? interim : target].active.insert(task);
    if (!warm_up) continue;
    out[target].standby.insert(task);
    out[target].warming_up.insert(task);
  }
  for (const TaskId task : stateful) add_standbys(task, standbys, instances, out);
  return out;
}

}  // namespace

std::vector<MemberTasks> assign_tasks(const TaskIds& tasks, const TaskIds& stateful, size_t standbys,
                                      const std::vector<MemberHoldings>& members) {
  ASSERT(!members.empty());
  std::map<std::string, std::vector<size_t>> threads_of;
  for (size_t i = 0; i < members.size(); ++i) threads_of[members[i].instance].push_back(i);
  std::vector<MemberHoldings> instances;
  for (const auto& [name, threads] : threads_of) {
    MemberHoldings& all = instances.emplace_back();
    for (const size_t i : threads) {
      for (const auto set : {&MemberHoldings::active, &MemberHoldings::caught_up, &MemberHoldings::stored})
        (all.*set).insert((members[i].*set).begin(), (members[i].*set).end());
    }
  }
  const std::vector<MemberTasks> shares = assign_to_instances(tasks, stateful, standbys, instances);

  // Then each instance's share is spread over its threads. They share the state directory, so no warm-up is
  // needed.
  std::vector<MemberTasks> out(members.size());
  size_t next = 0;
  for (const auto& [name, threads] : threads_of) {
    const MemberTasks& share = shares[next++];
    std::vector<MemberHoldings> holders;
    for (const size_t i : threads) holders.push_back(members[i]);
    for (const auto role : {&MemberTasks::active, &MemberTasks::standby}) {
      TaskSpread spread(share.*role, holders);
      spread.balance(Readiness::nothing);
      for (const auto& [task, holder] : spread.places()) {
        MemberTasks& to = out[threads[holder]];
        (to.*role).insert(task);
        if (share.warming_up.contains(task)) to.warming_up.insert(task);
      }
    }
  }
  return out;
}

}  // namespace millrace::streams
