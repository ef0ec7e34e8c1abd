#include "broker/tiering/store_peers.h"

#include <fmt/format.h>

#include "tier/object_names.h"

namespace millrace::broker {
namespace {

// The object is gone if the store was set back to an older copy, and only the other brokers would notice that.
constexpr int64_t kStepsUntilRewrite = 60;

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
  if (is_busy_ || self == nullptr) return;
  const bool must_write = !has_seen(image, self_) || ++steps_since_write_ >= kStepsUntilRewrite;
  if (!must_write && !is_needed_) return;
  is_busy_ = true;
  folder_ = tier::brokers_folder(image.cluster_id());
  own_key_ = tier::broker_key(image.cluster_id(), self_, self->epoch, self->incarnation);
  if (!must_write) return list("");
  store_.put(own_key_, Payload(to_bytes("This broker of a Millrace cluster uses this store.\n")), loop_,
             [this](const Status& written) {
               if (written) steps_since_write_ = 0;
               written && (is_needed_ || !seen_.contains(own_key_)) ? list("") : finish(written);
             });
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
    if (!has_seen(image, id)) return look_again(image, id);
  }
  // Fenced brokers count here: when they return, they delete the records that this one has uploaded.
  std::optional<BrokerId> unseen;
  bool has_seen_another = false;
  image.brokers().for_each([&](BrokerId id, const meta::BrokerRef&) {
    if (id == self_ || has_seen_another) return;
    has_seen_another = has_seen(image, id);
    unseen = id;
  });
  return has_seen_another || !unseen ? Status() : look_again(image, *unseen);
}

Status StorePeers::look_again(const meta::Image& image, BrokerId unseen) {
  is_needed_ = true;
  TRY(status_);
  if (!has_seen(image, self_))
    return Error(ErrorCode::timed_out,
                 fmt::format("broker {} still waits for the first answer of the object store", self_.v));
  return Error(
      ErrorCode::invalid_config,
      fmt::format("broker {} has not written to the object store of broker {} since its start. Check that "
                  "remote.log.storage.url names the same bucket or shared folder on all brokers, "
                  "and that they can reach it. If that broker is gone for good, decommission it",
                  unseen.v, self_.v));
}

Status StorePeers::check_live(const meta::Image& image) {
  return check(image, unfenced_brokers(image));
}

bool StorePeers::is_first_of_live(const meta::Image& image) const {
  const std::vector<BrokerId> live = unfenced_brokers(image);
  return !live.empty() && live.front() == self_;
}

}  // namespace millrace::broker
