#include "broker/tiering/store_peers.h"

#include <fmt/format.h>

#include "tier/object_names.h"

namespace millrace::broker {
namespace {

std::vector<BrokerId> unfenced_brokers(const meta::Image& image) {
  std::vector<BrokerId> live;
  image.brokers().for_each([&](BrokerId id, const meta::BrokerRef& broker) {
    if (!broker->fenced) live.push_back(id);
  });
  return live;
}

}  // namespace

void StorePeers::step(const meta::Image& image) {
  const meta::Broker* self = image.broker(self_);
  if (is_busy_ || self == nullptr || (!is_needed_ && has_seen(image, self_))) return;
  is_busy_ = true;
  folder_ = tier::brokers_folder(image.cluster_id());
  own_key_ = tier::broker_key(image.cluster_id(), self_, self->epoch, self->incarnation);
  if (seen_.contains(own_key_)) return list("");
  store_.put(own_key_, Payload(to_bytes("This broker of a Millrace cluster uses this store.\n")), loop_,
             [this](const Status& written) { written ? list("") : finish(written); });
}

void StorePeers::list(const std::string& after) {
  constexpr size_t kSeenMax = 100'000;
  store_.list(folder_, after, loop_, [this](const Result<io::ObjectListing>& listing) {
    if (!listing) return finish(listing.error());
    for (const auto& object : listing->objects) {
      // What is not removed now is found again after the next start.
      if (tier::is_earlier_broker_key(object.key, own_key_))
        store_.remove(object.key, loop_, [](const Status&) {});
      else
        seen_.insert(object.key);
    }
    listing->next.empty() || seen_.size() > kSeenMax ? finish({}) : list(listing->next);
  });
}

void StorePeers::finish(Status status) {
  is_busy_ = false;
  is_needed_ = !status;
  status_ = std::move(status);
}

bool StorePeers::has_seen(const meta::Image& image, BrokerId id) const {
  const meta::Broker* broker = image.broker(id);
  return broker != nullptr &&
         seen_.contains(tier::broker_key(image.cluster_id(), id, broker->epoch, broker->incarnation));
}

Status StorePeers::check(const meta::Image& image, const std::vector<BrokerId>& brokers) {
  for (const BrokerId id : brokers) {
    if (has_seen(image, id)) continue;
    is_needed_ = true;
    TRY(status_);
    if (!has_seen(image, self_))
      return Error(ErrorCode::timed_out,
                   fmt::format("broker {} still waits for the first answer of the object store", self_.v));
    return Error(
        ErrorCode::invalid_config,
        fmt::format("broker {} has not written to the object store of broker {} since its start. Check that "
                    "remote.log.storage.url names the same bucket or shared folder on all brokers, "
                    "and that they can reach it",
                    id.v, self_.v));
  }
  return {};
}

Status StorePeers::check_replicas(const meta::Image& image, const std::vector<BrokerId>& replicas) {
  TRY(check(image, replicas));
  if (replicas.size() > 1) return {};
  const std::vector<BrokerId> live = unfenced_brokers(image);
  const auto shares_store = [&](BrokerId id) { return id != self_ && has_seen(image, id); };
  return std::ranges::any_of(live, shares_store) ? Status() : check(image, live);
}

Status StorePeers::check_live(const meta::Image& image) {
  return check(image, unfenced_brokers(image));
}

bool StorePeers::is_first_of_live(const meta::Image& image) const {
  const std::vector<BrokerId> live = unfenced_brokers(image);
  return !live.empty() && live.front() == self_;
}

}  // namespace millrace::broker
