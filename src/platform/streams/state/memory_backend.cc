#include <map>

#include "platform/streams/state/state_backend.h"

namespace millrace::streams {
namespace {

using MemoryPairs = std::map<std::string, std::string, std::less<>>;

class MemoryCursor final : public BackendCursor {
 public:
  explicit MemoryCursor(const MemoryPairs& pairs) : pairs_(pairs) {}

  void start(ByteView from, ByteView to, ScanOrder order) override {
    begin_ = pairs_.lower_bound(as_text(from));
    end_ = pairs_.lower_bound(as_text(to));
    order_ = order;
  }
  std::optional<Pair> next() override {
    if (begin_ == end_) return std::nullopt;
    const auto at = order_ == ScanOrder::ascending ? begin_++ : --end_;
    return Pair{as_bytes(at->first), as_bytes(at->second)};
  }

 private:
  const MemoryPairs& pairs_;
  MemoryPairs::const_iterator begin_;
  MemoryPairs::const_iterator end_;
  ScanOrder order_ = ScanOrder::ascending;
};

/// Nothing can fail within a batch, so each write is applied at once.
class MemoryBackend final : public StateBackend {
 public:
  std::optional<ByteView> get(ByteView key) override {
    const auto at = pairs_.find(as_text(key));
    if (at == pairs_.end()) return std::nullopt;
    return as_bytes(at->second);
  }
  std::unique_ptr<BackendCursor> cursor() override { return std::make_unique<MemoryCursor>(pairs_); }

  void put(ByteView key, std::optional<ByteView> value) override {
    if (value)
      pairs_[std::string(as_text(key))] = as_text(*value);
    else
      pairs_.erase(std::string(as_text(key)));
  }
  void erase(ByteView from, ByteView to) override {
    pairs_.erase(pairs_.lower_bound(as_text(from)), pairs_.lower_bound(as_text(to)));
  }
  void commit() override {}
  void clear() override { pairs_.clear(); }

 private:
  MemoryPairs pairs_;
};

}  // namespace

std::shared_ptr<StateBackend> make_memory_backend() {
  return std::make_shared<MemoryBackend>();
}

}  // namespace millrace::streams
