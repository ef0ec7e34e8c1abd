// The rules about clients that have lost their rights: fenced transactional producers, and members of consumer
// groups (KIP-848) whose partitions have moved.
#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "check/evidence.h"

namespace millrace::check {

void check_fenced_transactions(const Evidence& e, Findings& out) {
  const History& h = e.history();
  std::map<int32_t, std::vector<uint32_t>> inits;  // by transactional id, in order of invocation
  std::map<uint32_t, uint32_t> last_init;          // by client
  for (uint32_t n = 0; n < h.operations.size(); ++n) {
    const Operation& o = h.operations[n];
    if (o.kind == Kind::txn_init && o.outcome == Outcome::ok) {
      inits[o.group].push_back(n);
      last_init[o.client] = n;
    }
    if (o.kind != Kind::txn_commit || o.txn == kUnknown) continue;
    const TxnFacts& t = e.transactions().at(o.txn);
    // A later request may only repeat the answer to the first one.
    if (t.commit != Fate::certain || t.first_commit != n) continue;
    const auto tell = [&](const std::string& cause, uint32_t evidence) {
      out.add(Rule::fencing, [&] {
        return Violation{
            {},
            fmt::format("{} committed transaction {} after {}", h.clients.name(o.client), o.txn, cause),
            UINT32_MAX,
            kUnknown,
            {evidence, n}};
      });
    };
    if (o.invoked > o.expires) tell("its timeout", n);
    const auto own = last_init.find(o.client);
    if (own == last_init.end()) continue;
    const Operation& init = e.operation(own->second);
    const std::vector<uint32_t>& all = inits[init.group];
    for (auto other = all.rbegin(); other != all.rend() && e.operation(*other).invoked > init.returned;
         ++other) {
      if (e.operation(*other).returned >= o.invoked) continue;
      tell(h.clients.name(e.operation(*other).client) + " had taken over its transactional id", *other);
      break;
    }
  }
}

// Members of one group have different epochs, so an old epoch alone is no reason to refuse a commit. Two
// kinds of commits must be refused: that of an owner whose partition another member has received in a later
// epoch, and that of a member which has itself reached a later epoch without the partition.
void check_member_epochs(const Evidence& e, Findings& out) {
  const History& h = e.history();
  std::vector<std::pair<int64_t, uint32_t>> events;  // time, operation
  for (uint32_t n = 0; n < h.operations.size(); ++n) {
    const Operation& o = h.operations[n];
    if (!o.member_epoch || o.outcome != Outcome::ok || o.generation == kUnknown) continue;
    if (o.kind == Kind::assign) events.emplace_back(o.returned, n);
    if (o.kind == Kind::commit) events.emplace_back(o.invoked, n);
  }
  std::sort(events.begin(), events.end());
  std::map<std::pair<int32_t, uint32_t>, uint32_t> of_client;     // the last assignment, by group and client
  std::map<std::pair<int32_t, uint32_t>, uint32_t> of_partition;  // the one with the highest epoch
  for (const auto& event : events) {
    const uint32_t n = event.second;
    const Operation& o = e.operation(n);
    if (o.kind == Kind::assign) {
      of_client[{o.group, o.client}] = n;
      for (const Item& i : h.items_of(o)) {
        uint32_t& newest = of_partition.try_emplace({o.group, i.partition}, n).first->second;
        if (o.generation > e.operation(newest).generation) newest = n;
      }
      continue;
    }
    const auto own = of_client.find({o.group, o.client});
    if (own == of_client.end()) continue;
    for (const Item& i : h.items_of(o)) {
      const bool owns =
          std::ranges::count(h.items_of(e.operation(own->second)), i.partition, &Item::partition) > 0;
      const uint32_t evidence = owns ? of_partition.at({o.group, i.partition}) : own->second;
      const Operation& later = e.operation(evidence);
      if (later.generation <= o.generation || (owns && later.client == o.client)) continue;
      out.add(Rule::fencing, [&] {
        return Violation{{},
                         fmt::format("group {}: {} committed {} in epoch {} after {} had {} it in epoch {}",
                                     h.groups.name(static_cast<uint32_t>(o.group)), h.clients.name(o.client),
                                     e.name_of(i.partition), o.generation, h.clients.name(later.client),
                                     owns ? "received" : "lost", later.generation),
                         i.partition,
                         kUnknown,
                         {evidence, n}};
      });
    }
  }
}

}  // namespace millrace::check
