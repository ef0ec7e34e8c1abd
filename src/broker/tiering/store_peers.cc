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

void StorePeers::step(const Uuid& cluster) {
  if (is_busy_ || !std::exchange(is_needed_, false)) return;
  is_busy_ = true;
  folder_ = tier::brokers_folder(cluster);
  const std::string own = folder_ + std::to_string(self_.v);
  if (seen_.contains(own)) return list("");
  store_.put(own, Payload(to_bytes("This broker of a Millrace cluster uses this store.\n")), loop_,
             [this](const Status& written) { written ? list("") : finish(written); });
}

void StorePeers::list(const std::string& after) {
  constexpr size_t kSeenMax = 100'000;
  store_.list(folder_, after, loop_, [this](const Result<io::ObjectListing>& listing) {
    if (!listing) return finish(listing.error());
    for (const auto& object : listing->objects) seen_.insert(object.key);
    listing->next.empty() || seen_.size() > kSeenMax ? finish({}) : list(listing->next);
  });
}

void StorePeers::finish(Status status) {
  is_busy_ = false;
  is_needed_ = !status;
  status_ = std::move(status);
}

Status StorePeers::check(const std::vector<BrokerId>& brokers) {
  for (const BrokerId id : brokers) {
    if (seen_.contains(folder_ + std::to_string(id.v))) continue;
    is_needed_ = true;
    TRY(status_);
    if (!seen_.contains(folder_ + std::to_string(self_.v)))
      return Error(ErrorCode::timed_out,
                   fmt::format("broker {} still waits for the first answer of the object store", self_.v));
    return Error(ErrorCode::invalid_config,
                 fmt::format("broker {} has not written to the object store of broker {}. Check that "
                             "remote.log.storage.url names the same bucket or shared folder on all brokers, "
                             "and that they can reach it",
                             id.v, self_.v));
  }
  return {};
}

Status StorePeers::check_live(const meta::Image& image) {
  return check(unfenced_brokers(image));
}

bool StorePeers::is_first_of_live(const meta::Image& image) const {
  const std::vector<BrokerId> live = unfenced_brokers(image);
  return !live.empty() && live.front() == self_;
}

}  // namespace millrace::broker
