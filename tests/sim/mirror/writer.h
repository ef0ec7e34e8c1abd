// A client that keeps writing to the topics "plain" and "keyed". A transaction also commits an offset for the group "g".
#pragma once

#include "client/producer.h"
#include "two_clusters.h"

namespace millrace::sim {

class Writer {
 public:
  enum class Kind : uint8_t { idempotent, transactional, only_plain };

  Writer(TwoClusters::Cluster& cluster, Kind kind, Dice dice)
      : client_(cluster.new_client()), kind_(kind), dice_(dice) {
    later(&Writer::begin);
  }

  bool is_stopping = false;
  bool has_stopped = false;
  std::map<std::pair<int32_t, int64_t>, std::string>
      acknowledged;  ///< the values in "plain", by partition and offset

 private:
  void later(void (Writer::*step)()) {
    client_->loop().call_after(dice_.skewed(20, 600), [this, step] { (this->*step)(); });
  }

  void begin() {
    producer_.emplace(*client_,
                      client::ProducerOptions{.idempotent = true,
                                              .delivery_timeout_ms = 10'000,
                                              .request_timeout_ms = 3'000,
                                              .create_topics = false,
                                              .transactional_id = kind_ == Kind::transactional ? "t" : "",
                                              .transaction_timeout_ms = 10'000});
    if (kind_ != Kind::transactional) return write();
    producer_->init_transactions(
        [this](const Status& ready) { later(ready ? &Writer::write : &Writer::begin); });
  }

  void write() {
    has_stopped = is_stopping;
    if (has_stopped) return;
    for (int64_t left = dice_.between(1, 6); left > 0; --left) {
      const std::string value = std::to_string(dice_.next());
      client::ProducerRecord record;
      const bool is_plain = kind_ == Kind::only_plain || dice_.percent(50);
      record.topic = is_plain ? "plain" : "keyed";
      record.key = to_bytes(std::to_string(dice_.below(10)));
      if (is_plain || dice_.percent(80)) record.value = to_bytes(value);
      producer_->send(record, [this, value, is_plain](const Result<client::Delivery>& stored) {
        if (stored && is_plain && stored->offset >= 0)
          acknowledged[{stored->partition, stored->offset}] = value;
      });
    }
    producer_->flush(
        [this] { later(kind_ == Kind::transactional ? &Writer::end_transaction : &Writer::write); });
  }

  void end_transaction() {
    const auto ended = [this](const Status& status) { later(status ? &Writer::write : &Writer::begin); };
    if (dice_.percent(30) || acknowledged.empty()) return producer_->abort_transaction(ended);
    const auto [partition, offset] = acknowledged.rbegin()->first;
    producer_->send_offsets(
        {"g", "", -1, {}}, {{{"plain", partition}, offset + 1}},
        [this, ended](const Status& sent) { sent ? producer_->commit_transaction(ended) : ended(sent); });
  }

  const std::unique_ptr<client::Client> client_;
  const Kind kind_;
  Dice dice_;
  std::optional<client::Producer> producer_;
};

}  // namespace millrace::sim
