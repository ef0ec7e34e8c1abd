// The rules of share groups (KIP-932).
//
// Locks exist only in the memory of a partition's leader, and a leader that has been replaced may still deliver
// records. Two operations on a record are therefore compared only if the leader epochs of both are known.
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <tuple>

#include "check/evidence.h"

namespace millrace::check {
namespace {

/// A delivery or an acknowledgement of one record.
struct ShareStep {
  uint32_t number;
  const Operation* operation;
  const Item* item;
};
/// By group, partition and offset, in order of invocation. Offset kUnknown has the fetches without a response.
using ShareSteps = std::map<std::tuple<int32_t, uint32_t, int64_t>, std::vector<ShareStep>>;

/// Why `before` forbids the delivery; empty: it does not.
std::string_view share_conflict(const ShareStep& before, const ShareStep& delivery) {
  const Operation& o = *before.operation;
  if (o.outcome != Outcome::ok || o.returned >= delivery.operation->invoked) return {};
  if (before.item->epoch < 0 || delivery.item->epoch < before.item->epoch) return {};
  if (o.kind == Kind::accept) return "had accepted or rejected it";
  if (o.kind == Kind::release && delivery.item->deliveries <= before.item->deliveries)
    return "had released it with at least this delivery count";
  const bool locked =
      o.kind == Kind::acquire && o.expires != INT64_MAX && delivery.operation->returned < o.expires;
  return locked && delivery.item->epoch == before.item->epoch ? "had its lock" : "";
}

void check_deliveries(const Evidence& e, const std::vector<ShareStep>& steps, Findings& out) {
  const Names& clients = e.history().clients;
  for (const ShareStep& step : steps) {
    if (step.operation->kind != Kind::acquire || step.operation->outcome != Outcome::ok) continue;
    for (const ShareStep& before : steps) {
      const std::string_view why = share_conflict(before, step);
      if (why.empty()) continue;
      out.add(Rule::share_delivery, [&] {
        const Item& i = *step.item;
        return Violation{{},
                         fmt::format("{} got {} offset {} as delivery {}, but {} {}",
                                     clients.name(step.operation->client), e.name_of(i.partition), i.offset,
                                     i.deliveries, clients.name(before.operation->client), why),
                         i.partition,
                         i.offset,
                         {before.number, step.number}};
      });
      break;
    }
  }
}

/// Whether the record may have been accepted or rejected, or have reached the delivery limit. Each of the
/// `unanswered` fetches may have been a delivery.
bool may_be_finished(const Operation& send, const std::vector<ShareStep>& steps,
                     const std::vector<ShareStep>& unanswered, int64_t limit) {
  int64_t deliveries = 0;
  for (const ShareStep& step : steps) {
    if (step.operation->kind == Kind::accept) return true;
    deliveries = std::max<int64_t>(deliveries, step.item->deliveries);
  }
  for (const ShareStep& step : unanswered) {
    if (step.operation->returned > send.invoked) ++deliveries;
  }
  return deliveries >= limit;
}

void check_drained(const Evidence& e, uint32_t n, ShareSteps& steps, Findings& out) {
  const Operation& o = e.operation(n);
  std::map<uint32_t, int64_t> limits;  // by partition
  for (const Item& i : e.history().items_of(o)) limits[i.partition] = i.deliveries;
  for (const ValueFacts& v : e.values()) {
    const Operation& send = e.operation(v.sent_by);
    if (!limits.contains(v.partition) || v.outcome != Outcome::ok || v.offset == kUnknown) continue;
    if (send.returned >= o.invoked || e.committed(v.txn) != Fate::certain) continue;
    if (e.history().compacted(v.partition) || e.history().may_be_deleted(v.partition, v.offset, o.returned))
      continue;
    const std::vector<ShareStep>& own = steps[{o.group, v.partition, v.offset}];
    if (may_be_finished(send, own, steps[{o.group, v.partition, kUnknown}], limits[v.partition])) continue;
    out.add(Rule::share_delivery, [&] {
      return Violation{
          {},
          fmt::format("group {} gets no more records, but {} offset {} was never {}",
                      e.history().groups.name(static_cast<uint32_t>(o.group)), e.name_of(v.partition),
                      v.offset, own.empty() ? "delivered" : "accepted or rejected"),
          v.partition,
          v.offset,
          {v.sent_by, n}};
    });
  }
}

}  // namespace

void check_share_groups(const Evidence& e, Findings& out) {
  ShareSteps steps;
  std::vector<uint32_t> drained;
  for (uint32_t n = 0; n < e.history().operations.size(); ++n) {
    const Operation& o = e.operation(n);
    if (o.kind == Kind::drained && o.outcome == Outcome::ok) drained.push_back(n);
    if (o.kind != Kind::acquire && o.kind != Kind::accept && o.kind != Kind::release) continue;
    if (o.outcome == Outcome::fail) continue;
    for (const Item& i : e.history().items_of(o))
      steps[{o.group, i.partition, i.offset}].push_back({n, &o, &i});
  }
  for (const auto& [place, of_record] : steps) check_deliveries(e, of_record, out);
  for (const uint32_t n : drained) check_drained(e, n, steps, out);
}

}  // namespace millrace::check
