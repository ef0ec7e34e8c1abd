#include "platform/rest/sender.h"

namespace millrace::rest {
namespace {

bool has_partitions_for(const client::TopicInfo& topic, const Shipment& shipment) {
  return std::ranges::all_of(shipment.records, [&](const client::ProducerRecord& r) {
    return !r.partition || topic.partition(*r.partition) != nullptr;
  });
}

}  // namespace

size_t memory_of(const client::ProducerRecord& record) {
  size_t bytes =
      sizeof record + (record.key ? record.key->size() : 0) + (record.value ? record.value->size() : 0);
  for (const auto& header : record.headers)
    bytes += sizeof header + header.first.size() + (header.second ? header.second->size() : 0);
  return bytes;
}

void Sender::send(Shipment shipment) {
  if (shipment.records.empty()) return shipment.done(Deliveries());
  const std::string topic = shipment.topic;
  const bool first = !waiting_.contains(topic);
  const client::TopicInfo* known = client_.view().topic(topic);
  // A shipment must not overtake those that wait for the metadata of its topic.
  if (first && known != nullptr && has_partitions_for(*known, shipment)) return dispatch(std::move(shipment));
  waiting_[topic].push_back(std::move(shipment));
  if (first) look_up(topic);
}

// with_topic() can ask for the creation itself, but then waits its whole timeout if brokers create no topics.
void Sender::look_up(const std::string& topic) {
  client_.refresh(std::vector{topic}, true, 0,
                  [this, life = std::weak_ptr<void>(life_), topic](Status asked) {
                    if (life.expired()) return;
                    if (!asked.ok()) return looked_up(topic, asked.error());
                    client_.with_topic(topic, false, 0, [this, life, topic](Result<client::TopicInfo> info) {
                      if (!life.expired()) looked_up(topic, info);
                    });
                  });
}

void Sender::looked_up(const std::string& topic, const Result<client::TopicInfo>& info) {
  const auto waited = waiting_.extract(topic);
  for (Shipment& shipment : waited.mapped()) {
    if (!info.ok()) {
      shipment.done(info.error());
    } else {
      dispatch(std::move(shipment));
    }
  }
}

void Sender::dispatch(Shipment shipment) {
  std::vector<client::ProducerRecord> records = std::move(shipment.records);
  const auto flight = flights_.insert(
      flights_.end(),
      {std::move(shipment), Deliveries(records.size(), client::Delivery{}), records.size(), {}});
  flight->finish = [this, flight] {
    flight->shipment.lease.reset();
    flight->shipment.done(std::move(flight->deliveries));
    flights_.erase(flight);
  };
  const int64_t now_ms = client_.wall_ms();
  for (size_t i = 0; i < records.size(); ++i) {
    records[i].topic = flight->shipment.topic;
    if (records[i].timestamp_ms < 0) records[i].timestamp_ms = now_ms;
    // A callback of two words needs no allocation.
    producer_.send(std::move(records[i]), [flight, i](Result<client::Delivery> delivery) {
      flight->deliveries[i] = std::move(delivery);
      if (--flight->outstanding == 0) std::exchange(flight->finish, nullptr)();
    });
  }
}

}  // namespace millrace::rest
