#include "check/evidence.h"

#include <algorithm>
#include <tuple>

namespace millrace::check {

Evidence::Evidence(const History& history) : history_(history) {
  partitions_.resize(history.partitions.size());
  gather_values();
  gather_reads();
  gather_transactions();
  gather_seen_commits();
  gather_partitions();
}

void Evidence::gather_values() {
  const auto& ops = history_.operations;
  for (uint32_t n = 0; n < ops.size(); ++n) {
    const Operation& o = ops[n];
    if (o.kind != Kind::send) continue;
    for (const Item* i = history_.begin_of(o); i != history_.end_of(o); ++i) {
      if (i->value == kUnknown) continue;
      ValueFacts v;
      v.value = i->value;
      v.partition = i->partition;
      v.txn = o.txn;
      v.sent_by = n;
      v.key = i->key;
      v.outcome = o.outcome;
      v.tombstone = i->tombstone;
      values_.push_back(v);
      if (o.outcome == Outcome::ok && i->offset >= 0) {
        sightings_.push_back({i->offset, i->value, i->partition, n, i->epoch});
      }
    }
  }
  // A value is used only once. If a history breaks this rule, the first send counts.
  const auto by_value = [](const ValueFacts& a, const ValueFacts& b) { return a.value < b.value; };
  std::stable_sort(values_.begin(), values_.end(), by_value);
  const auto same = [](const ValueFacts& a, const ValueFacts& b) { return a.value == b.value; };
  values_.erase(std::unique(values_.begin(), values_.end(), same), values_.end());
}

const ValueFacts* Evidence::find(Value value) const {
  const auto at = std::lower_bound(values_.begin(), values_.end(), value,
                                   [](const ValueFacts& v, Value x) { return v.value < x; });
  return at != values_.end() && at->value == value ? &*at : nullptr;
}

void Evidence::gather_reads() {
  const auto& ops = history_.operations;
  for (uint32_t n = 0; n < ops.size(); ++n) {
    const Operation& o = ops[n];
    const bool in_order = o.kind == Kind::poll;  // a member of a share group gets only some of the records
    if ((!in_order && o.kind != Kind::acquire) || o.outcome != Outcome::ok) continue;
    const bool committed = o.isolation == Isolation::read_committed;
    for (const Item* i = history_.begin_of(o); i != history_.end_of(o); ++i) {
      if (i->offset < 0) continue;
      PartitionEvidence& p = partitions_[i->partition];
      if (in_order) p.highest_read = std::max(p.highest_read, i->offset);
      if (in_order && committed) p.highest_read_committed = std::max(p.highest_read_committed, i->offset);
      sightings_.push_back({i->offset, i->value, i->partition, n, in_order ? i->epoch : -1});
      auto* v = const_cast<ValueFacts*>(find(i->value));
      if (v == nullptr) continue;
      if (v->read_by == kNoOperation) v->read_by = n;
      if (committed && v->read_committed_by == kNoOperation) v->read_committed_by = n;
    }
  }
  for (const Sighting& s : sightings_) {
    auto* v = const_cast<ValueFacts*>(find(s.value));
    if (v == nullptr) continue;
    if (v->offset == kUnknown) {
      v->offset = s.offset;
      v->partition = s.partition;
    } else if (v->offset != s.offset || v->partition != s.partition) {
      v->several_places = true;
    }
  }
  std::ranges::sort(sightings_, [](const Sighting& a, const Sighting& b) {
    return std::tie(a.partition, a.offset, a.value, a.operation) <
           std::tie(b.partition, b.offset, b.value, b.operation);
  });
}

void Evidence::gather_transactions() {
  const auto& ops = history_.operations;
  for (uint32_t n = 0; n < ops.size(); ++n) {
    const Operation& o = ops[n];
    if (o.txn == kUnknown) continue;
    TxnFacts& t = txns_[o.txn];
    switch (o.kind) {
      case Kind::send:
        t.sends.push_back(n);
        break;
      case Kind::poll:
        t.polls.push_back(n);
        break;
      case Kind::txn_commit:
        if (t.commit == Fate::certain) break;
        if (o.outcome == Outcome::ok) t.commit = Fate::certain;
        if (o.outcome == Outcome::info) t.commit = Fate::unknown;
        if (o.outcome == Outcome::ok) t.committed_at = o.returned;
        if (o.outcome != Outcome::fail) t.first_commit = std::min(t.first_commit, n);
        break;
      case Kind::txn_abort:
        // A successful abort after a commit of unknown outcome: the transaction did not commit.
        if (o.outcome == Outcome::ok && t.commit != Fate::certain) t.commit = Fate::impossible;
        break;
      default:
        break;
    }
  }
}

// A transaction is committed as a whole if a read_committed reader has read one of its records, or if a group had
// an offset that only this transaction has written.
void Evidence::gather_seen_commits() {
  if (txns_.empty()) return;
  const auto seen = [this](int64_t txn, const Operation& by) {
    if (txn == kUnknown || txns_[txn].commit == Fate::impossible) return;
    TxnFacts& t = txns_[txn];
    t.commit = Fate::certain;
    t.committed_at = std::min(t.committed_at, by.returned);
  };
  for (const ValueFacts& v : values_) {
    if (v.read_committed_by != kNoOperation) seen(v.txn, operation(v.read_committed_by));
  }
  std::map<std::tuple<int32_t, uint32_t, int64_t>, int64_t> writers;  // by group, partition and offset
  for (const Operation& o : history_.operations) {
    if (o.kind != Kind::commit) continue;
    for (const Item& i : history_.items_of(o)) {
      int64_t& writer = writers.try_emplace({o.group, i.partition, i.offset}, o.txn).first->second;
      if (writer != o.txn) writer = kUnknown;
    }
  }
  for (const Operation& o : history_.operations) {
    if (o.kind != Kind::fetch_commit || o.outcome != Outcome::ok) continue;
    for (const Item& i : history_.items_of(o)) {
      const auto writer = writers.find({o.group, i.partition, i.offset});
      if (writer != writers.end() && i.offset != kUnknown) seen(writer->second, o);
    }
  }
}

Fate Evidence::committed(int64_t txn) const {
  if (txn == kUnknown) return Fate::certain;
  const auto at = txns_.find(txn);
  return at == txns_.end() ? Fate::unknown : at->second.commit;
}

void Evidence::gather_partitions() {
  for (const ValueFacts& v : values_) {
    const bool acked = v.outcome == Outcome::ok && committed(v.txn) == Fate::certain;
    if (acked && v.offset != kUnknown && !v.several_places) {
      partitions_[v.partition].must_be_visible.push_back(v.offset);
    }
  }
  for (PartitionEvidence& p : partitions_) std::sort(p.must_be_visible.begin(), p.must_be_visible.end());
}

}  // namespace millrace::check
