// Passes the records of HTTP requests to a producer, and reports once per request. Runs on the client's loop.
#pragma once

#include <chrono>
#include <list>

#include "client/producer.h"
#include "platform/service/budget.h"

namespace millrace::rest {

/// Limits the memory_of() all records of one request. A schema's defaults can make them larger than their JSON.
inline constexpr size_t kShipmentBytesMax = 128 << 20;
/// Limits the CPU time for converting them. A schema can make even a short record expensive.
inline constexpr std::chrono::seconds kConversionTimeMax{5};

/// An estimate of the memory that a record needs until its result is sent.
size_t memory_of(const client::ProducerRecord& record);

using Deliveries = std::vector<Result<client::Delivery>>;

/// Records for one topic.
struct Shipment {
  std::string topic{};
  std::vector<client::ProducerRecord> records{};
  service::Budget::Lease lease{};
  /// Gets one result for each record, or the reason why none was sent.
  client::Done<Deliveries> done{};
};

class Sender {
 public:
  Sender(client::Client& client, client::ProducerOptions options)
      : client_(client), producer_(client, std::move(options)) {}

  /// The shipments for one topic keep their order. The broker may create the topic.
  void send(Shipment shipment);

 private:
  struct Flight {
    Shipment shipment;
    Deliveries deliveries;
    size_t outstanding = 0;
    std::function<void()> finish;
  };

  void look_up(const std::string& topic);
  void looked_up(const std::string& topic, const Result<client::TopicInfo>& info);
  void dispatch(Shipment shipment);

  client::Client& client_;
  std::map<std::string, std::vector<Shipment>> waiting_;  // for the metadata of their topic
  std::list<Flight> flights_;
  client::Producer producer_;
  std::shared_ptr<void> life_ = std::make_shared<char>();
};

}  // namespace millrace::rest
