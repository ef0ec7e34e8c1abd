#include "platform/streams/state/logged_store.h"

namespace millrace::streams {
namespace {

class LoggedKeyValueStore final : public KeyValueStore, public LoggedStore {
 public:
  using LoggedStore::LoggedStore;

  StateStore& interface() override { return *this; }
  bool on_flush(std::function<void(const StoreEntry&)> listener) override {
    return listen(std::move(listener));
  }

  [[gnu::flatten]] std::optional<StoredValue> get(ByteView key) override { return entries_.get(key); }
  [[gnu::flatten]] void put(ByteView key, std::optional<ByteView> value, int64_t timestamp) override {
    write(key, value, timestamp);
  }
  [[gnu::flatten]] void prefetch(std::span<const Probe> probes) override {
    entries_.prefetch(probes, [](const Probe& probe) { return probe.key; });
  }
  void restore(ByteView key, std::optional<ByteView> value, int64_t timestamp) override {
    entries_.put(key, value, timestamp, false);
  }

  void scan(ByteView from, std::optional<ByteView> to, StoreVisitor visit) override {
    entries_.scan(from, to, ScanOrder::ascending, visit);
  }
  void scan_prefix(ByteView prefix, StoreVisitor visit) override {
    std::string end(as_text(prefix));
    while (end.ends_with('\xff')) end.pop_back();
    if (end.empty()) return scan(prefix, std::nullopt, visit);
    end.back() = static_cast<char>(end.back() + 1);
    scan(prefix, as_bytes(end), visit);
  }

 private:
  void publish(const StoreEntry& entry) override {
    log(entry.key, entry);
    notify(entry);
  }
};

}  // namespace

std::unique_ptr<LoggedStore> make_key_value_store(const StoreSetting& setting) {
  return std::make_unique<LoggedKeyValueStore>(setting);
}

}  // namespace millrace::streams
