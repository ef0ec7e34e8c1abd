#include "platform/blocking/producer.h"

namespace millrace::blocking {

Producer::Producer(Session& session, client::ProducerOptions options, size_t queued_bytes_max)
    : session_(session),
      queued_bytes_max_(queued_bytes_max),
      client_(session.new_client()),
      producer_(std::make_unique<client::Producer>(*client_, std::move(options))) {}

Producer::~Producer() {
  session_.on_loop([this] {
    producer_.reset();
    client_.reset();
  });
}

Result<client::Delivery> Producer::send(const client::ProducerRecord& record) {
  return session_.wait<client::Delivery>([&](auto done) {
    producer_->send(record, std::move(done));
    producer_->send_all();
  });
}

Deliveries Producer::send(const std::vector<client::ProducerRecord>& records) {
  Result<Deliveries> sent = session_.wait<Deliveries>([&](auto done) {
    send_on_loop(records, std::move(done));
    producer_->send_all();
  });
  return sent.ok() ? std::move(*sent) : Deliveries(records.size(), sent.error());
}

Status Producer::enqueue(std::vector<client::ProducerRecord>&& records,
                         std::function<void(Deliveries)> done) {
  if (queued_bytes_ >= queued_bytes_max_)
    return Error(ErrorCode::limit_exceeded, "too many records are waiting for the brokers");
  size_t bytes = 0;
  for (const client::ProducerRecord& r : records) {
    bytes += sizeof(r) + (r.key ? r.key->size() : 0) + (r.value ? r.value->size() : 0);
    for (const auto& [key, value] : r.headers) bytes += key.size() + (value ? value->size() : 0);
  }
  queued_bytes_ += bytes;
  client_->loop().post([this, bytes, records = std::move(records), done = std::move(done)] {
    send_on_loop(records, [this, bytes, done](Deliveries outcomes) {
      queued_bytes_ -= bytes;
      done(std::move(outcomes));
    });
  });
  return {};
}

void Producer::send_on_loop(const std::vector<client::ProducerRecord>& records,
                            std::function<void(Deliveries)> done) {
  if (records.empty()) return done({});
  struct Pending {
    Deliveries outcomes;
    size_t missing = 0;
    std::function<void(Deliveries)> report;
  };
  const auto pending = std::make_shared<Pending>(
      Pending{Deliveries(records.size(), client::Delivery{}), records.size(), std::move(done)});
  for (size_t i = 0; i < records.size(); ++i) {
    producer_->send(records[i], [pending, i](Result<client::Delivery> outcome) {
      pending->outcomes[i] = std::move(outcome);
      if (--pending->missing == 0) pending->report(std::move(pending->outcomes));
    });
  }
}

Status Producer::flush() {
  return session_.wait<void>([this](client::Done<void> done) { producer_->flush([done] { done({}); }); });
}

Status Producer::send_offsets(const client::GroupIdentity& group,
                              const std::map<client::TopicPartition, int64_t>& offsets) {
  return session_.wait<void>([&](auto done) { producer_->send_offsets(group, offsets, std::move(done)); });
}

Status Producer::init_transactions() {
  return session_.wait<void>([this](auto done) { producer_->init_transactions(std::move(done)); });
}

Status Producer::commit_transaction() {
  return session_.wait<void>([this](auto done) { producer_->commit_transaction(std::move(done)); });
}

Status Producer::abort_transaction() {
  return session_.wait<void>([this](auto done) { producer_->abort_transaction(std::move(done)); });
}

}  // namespace millrace::blocking
