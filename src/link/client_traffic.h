// What one connection has recently sent and received, in all and for each topic. Used on the connection's loop.
//
// Counts belong to windows of five seconds, and a rate covers the present window and the one before. All connections
// have the same windows, so their rates can be added up.
#pragma once

#include <atomic>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/uuid.h"

namespace millrace::link {

class ClientTraffic {
 public:
  static constexpr int64_t kWindowMs = 5'000;
  static constexpr int64_t kTopicKeptMs = 300'000;  // after the last records
  /// Each connection can count kOwnTopics by itself. Further ones, up to kTopicsMax, come from a supply that many share.
  static constexpr size_t kOwnTopics = 4;
  static constexpr size_t kTopicsMax = 2'000;
  using Supply = std::shared_ptr<std::atomic<int64_t>>;

  struct Count {
    uint64_t present = 0;
    uint64_t before = 0;
  };
  struct Topic {
    Uuid id;  // zero: the topics beyond the limits
    Count produced_bytes{};
    Count produced_records{};
    Count fetched_bytes{};
    int64_t used_ms = 0;
    bool produces = false;
    bool fetches = false;
  };

  ClientTraffic(Supply supply, int64_t mono_ms)
      : supply_(std::move(supply)), opened_ms_(mono_ms), request_ms_(mono_ms) {}
  ClientTraffic(const ClientTraffic&) = delete;
  ClientTraffic& operator=(const ClientTraffic&) = delete;
  ~ClientTraffic() { supply_->fetch_add(supplied(), std::memory_order_relaxed); }

  void on_request(std::string_view client_id, int64_t mono_ms) {
    if (mono_ms >= window_ms_ + kWindowMs) begin_window(mono_ms);
    if (client_id != client_id_) rename(client_id);
    ++requests_.present;
    request_ms_ = mono_ms;
  }
  /// These two count at the time of the last request.
  void on_produced(const Uuid& topic, size_t bytes, size_t records) {
    Topic& counts = of(topic);
    counts.produced_bytes.present += bytes;
    counts.produced_records.present += records;
    counts.produces = true;
  }
  void on_fetched(const Uuid& topic, size_t bytes) {
    Topic& counts = of(topic);
    counts.fetched_bytes.present += bytes;
    counts.fetches = true;
  }

  /// Of the last request, as bounded_text().
  const std::string& client_id() const { return client_id_; }
  int64_t opened_ms() const { return opened_ms_; }
  int64_t request_ms() const { return request_ms_; }
  const Count& requests() const { return requests_; }
  /// Can include topics that are no longer recent().
  std::span<const Topic> topics() const { return topics_; }
  static bool recent(const Topic& topic, int64_t mono_ms) { return mono_ms - topic.used_ms < kTopicKeptMs; }
  /// Per second, for a count of this object.
  double rate(const Count& count, int64_t mono_ms) const;

 private:
  Topic& of(const Uuid& topic) {
    if (last_ >= topics_.size() || topics_[last_].id != topic) find_or_add(topic);
    topics_[last_].used_ms = request_ms_;
    return topics_[last_];
  }
  void find_or_add(const Uuid& topic);
  void begin_window(int64_t mono_ms);
  void rename(std::string_view client_id);
  int64_t supplied() const {
    return topics_.size() > kOwnTopics ? static_cast<int64_t>(topics_.size() - kOwnTopics) : 0;
  }

  const Supply supply_;
  const int64_t opened_ms_;
  int64_t request_ms_;
  int64_t window_ms_ = 0;  // when the present window began
  std::string client_id_;
  Count requests_;
  std::vector<Topic> topics_;  // sorted by id
  size_t last_ = 0;
};

}  // namespace millrace::link
