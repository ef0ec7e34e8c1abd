#include "platform/sql/functions/collectors.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <unordered_map>
#include <unordered_set>

#include "base/binary/endian.h"
#include "base/saturating.h"
#include "platform/sql/expression/values.h"

namespace millrace::sql {
namespace {

/// One step of SplitMix64.
uint64_t scramble(uint64_t bits) {
  bits += 0x9e3779b97f4a7c15;
  bits = (bits ^ bits >> 30) * 0xbf58476d1ce4e5b9;
  bits = (bits ^ bits >> 27) * 0x94d049bb133111eb;
  return bits ^ bits >> 31;
}

struct SameValue {
  size_t operator()(Value value) const { return stable_hash(value); }
  bool operator()(Value a, Value b) const { return equal_values(a, b); }
};

class ListCollector final : public Collector {
 public:
  ListCollector(size_t limit, bool distinct, Value state) : limit_(limit), distinct_(distinct) {
    for (const Value item : items_or_none(state)) add(item);
  }

  void add(Value value) override {
    if (items_.size() >= limit_ || (distinct_ && seen_.contains(value))) return;
    items_.push_back(memory_.clone(value));
    if (distinct_) seen_.insert(items_.back());
  }

  void undo(Value value) override {
    const auto last =
        std::find_if(items_.rbegin(), items_.rend(), [&](Value item) { return equal_values(item, value); });
    if (last != items_.rend()) items_.erase(std::prev(last.base()));
  }

  Value state(Arena&) const override { return Value::array(items_); }

 private:
  const size_t limit_;
  const bool distinct_;
  Arena memory_;
  std::vector<Value> items_;
  std::unordered_set<Value, SameValue, SameValue> seen_;
};

class HistogramCollector final : public Collector {
 public:
  explicit HistogramCollector(std::span<const Value> entries) {
    for (size_t i = 0; i < entries.size(); i += 2) {
      if (!entries[i + 1].is_null()) count(entries[i], entries[i + 1].as_integer());
    }
  }

  void add(Value value) override { count(value, 1); }
  void undo(Value value) override { count(value, -1); }

  Value state(Arena& arena) const override {
    const std::span<Value> entries = arena.values(2 * places_.size());
    size_t size = 0;
    for (const auto& [key, number] : counts_) {
      if (number <= 0) continue;
      entries[size++] = key;
      entries[size++] = Value::integer(number);
    }
    return Value::map(entries.first(size));
  }

 private:
  void count(Value key, int64_t weight) {
    if (const auto found = places_.find(key); found != places_.end()) {
      int64_t& number = counts_[found->second].second;
      number = saturating_add(number, weight);
      if (number <= 0) places_.erase(found);
    } else if (weight > 0) {
      counts_.emplace_back(memory_.clone(key), weight);
      places_.emplace(counts_.back().first, counts_.size() - 1);
    }
  }

  Arena memory_;
  std::vector<std::pair<Value, int64_t>> counts_;                   // in the order of their arrival
  std::unordered_map<Value, size_t, SameValue, SameValue> places_;  // of the positive counts
};

class HashCollector final : public Collector {
 public:
  HashCollector(size_t limit, ByteView stored) : limit_(limit) {
    for (; stored.size() >= sizeof(uint64_t); stored = stored.subspan(sizeof(uint64_t)))
      sorted_.push_back(load_be<uint64_t>(stored.data()));
  }

  void add(Value value) override {
    const uint64_t hash = stable_hash(value);
    if (sorted_.size() >= limit_ && hash > sorted_.back()) return;
    if (!std::ranges::binary_search(sorted_, hash)) added_.insert(hash);
  }

  Value state(Arena& arena) const override {
    std::vector<uint64_t> all = sorted_;
    const auto first_added = all.insert(all.end(), added_.begin(), added_.end());
    std::sort(first_added, all.end());
    std::inplace_merge(all.begin(), first_added, all.end());
    const MutableByteView bytes = arena.allocate(std::min(all.size(), limit_) * sizeof(uint64_t));
    for (size_t i = 0; i < bytes.size() / sizeof(uint64_t); ++i)
      store_be(&bytes[i * sizeof(uint64_t)], all[i]);
    return Value::bytes(bytes);
  }

 private:
  const size_t limit_;
  std::vector<uint64_t> sorted_;
  std::unordered_set<uint64_t> added_;
};

}  // namespace

std::unique_ptr<Collector> collect_list(const Binding& binding, Value state) {
  return std::make_unique<ListCollector>(binding.limit, false, state);
}

std::unique_ptr<Collector> collect_set(const Binding& binding, Value state) {
  return std::make_unique<ListCollector>(binding.limit, true, state);
}

std::unique_ptr<Collector> collect_histogram(const Binding&, Value state) {
  return std::make_unique<HistogramCollector>(items_or_none(state));
}

std::unique_ptr<Collector> collect_hashes(const Binding& binding, Value state) {
  return std::make_unique<HashCollector>(binding.limit, state.is_null() ? ByteView() : state.as_bytes());
}

uint64_t stable_hash(Value value) {
  using serde::Kind;
  const Kind kind = value.is_wide_decimal() ? Kind::bytes : value.kind();
  uint64_t hash = 0;
  if (kind == Kind::null) return hash;
  if (kind == Kind::boolean) hash = value.as_boolean() ? 1 : 0;
  if (kind == Kind::integer) hash = static_cast<uint64_t>(value.as_integer());
  if (kind == Kind::decimal) hash = static_cast<uint64_t>(value.unscaled());
  // All NaNs are equal here, and adding 0.0 turns -0 into 0.
  if (kind == Kind::real)
    hash = std::isnan(value.as_real()) ? UINT64_MAX : std::bit_cast<uint64_t>(value.as_real() + 0.0);
  if (kind == Kind::string || kind == Kind::bytes) {
    for (const uint8_t byte : value.as_bytes()) hash = scramble(hash) ^ byte;
  } else if (kind == Kind::array || kind == Kind::record) {
    for (const Value item : value.items()) hash = scramble(hash ^ 0x5555'5555'5555'5555) + stable_hash(item);
  } else if (kind == Kind::map) {
    // A sum, so that the order of the entries does not matter.
    for (size_t i = 0; i < value.items().size(); i += 2)
      hash += stable_hash(Value::record(value.items().subspan(i, 2)));
  }
  return scramble(hash);
}

}  // namespace millrace::sql
