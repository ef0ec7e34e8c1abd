#include "broker/tiering/store_peers.h"

#include <fmt/format.h>

#include "tier/object_names.h"

namespace millrace::broker {
namespace {

constexpr int64_t kStepsOfRound = 60;
// A round may pass until the next object is written, and another one until it is listed.
constexpr int64_t kStepsUntilOverdue = 3 * kStepsOfRound;

std::string prefix_of(const meta::Image& image, const meta::Broker& broker) {
  return tier::broker_prefix(image.cluster_id(), broker.id, broker.epoch, broker.incarnation);
}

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
  const BrokerEpoch newest = image.next_broker_epoch() - 1;
  const std::string key = tier::broker_key(prefix_of(image, *self), newest, ++steps_ / kStepsOfRound);
  const bool must_write = key != own_key_ || !has_seen(image, self_);
  if (!must_write && !is_needed_) return;
  is_busy_ = true;
  folder_ = tier::brokers_folder(image.cluster_id());
  if (!must_write) return list("");
  store_.put(key, Payload(to_bytes("This broker of a Millrace cluster uses this store.\n")), loop_,
             [this, key](const Status& written) {
               if (!written) return finish(written);
               own_key_ = key;
               list("");
             });
}

void StorePeers::list(const std::string& after) {
  constexpr size_t kSeenMax = 100'000;
  store_.list(folder_, after, loop_, [this](const Result<io::ObjectListing>& listing) {
    if (!listing) return finish(listing.error());
    for (const auto& object : listing->objects) {
      // What is not removed now is found again in the next round.
      if (tier::is_earlier_broker_key(object.key, own_key_))
        store_.remove(object.key, loop_, [](const Status&) {});
      else
        seen_.try_emplace(object.key, steps_).first->second.last = steps_;
    }
    listing->next.empty() || seen_.size() > kSeenMax ? finish({}) : list(listing->next);
  });
}

void StorePeers::finish(Status status) {
  is_busy_ = false;
  is_needed_ = !status;
  if (status)
    std::erase_if(seen_, [this](const auto& seen) { return steps_ - seen.second.last > kStepsUntilOverdue; });
  status_ = std::move(status);
}

bool StorePeers::has_seen(const meta::Image& image, BrokerId id) const {
  const meta::Broker* broker = image.broker(id);
  const meta::Broker* self = image.broker(self_);
  if (broker == nullptr || self == nullptr) return false;
  const std::string prefix = prefix_of(image, *broker);
  for (auto seen = seen_.lower_bound(tier::broker_key(prefix, self->epoch, 0));
       seen != seen_.end() && seen->first.starts_with(prefix); ++seen) {
    if (broker->fenced || steps_ - seen->second.first <= kStepsUntilOverdue) return true;
  }
  return false;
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
  return Error(ErrorCode::invalid_config,
               fmt::format("broker {} has not written to the object store of broker {} lately. Check that "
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
