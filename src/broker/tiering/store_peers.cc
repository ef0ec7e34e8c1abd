#include "broker/tiering/store_peers.h"

#include <fmt/format.h>

#include "broker/quorum/peers.h"
#include "tier/object_names.h"
#include "tier/store.h"

namespace millrace::broker {
namespace {

using Verdict = tier::FindReply::Verdict;

constexpr int64_t kStepsBetweenWrites = 60;
constexpr int64_t kStepsAfterFailedRemoval = 5;
constexpr int kFailedRemovalsUntilProblem = 3;
constexpr int64_t kFindRequestMs = 5'000;

std::vector<BrokerId> unfenced_brokers(const meta::Image& image) {
  std::vector<BrokerId> live;
  image.brokers().for_each([&](BrokerId id, const meta::BrokerRef& broker) {
    if (!broker->fenced) live.push_back(id);
  });
  return live;
}

bool supports_timelines(const meta::Broker& broker) {
  const auto levels = broker.features.find(std::string(meta::kFormatFeature));
  return levels != broker.features.end() && levels->second.max_level >= meta::kFormatTimelines;
}

}  // namespace

void StorePeers::step(const meta::Image& image) {
  forget_decommissioned(image);
  // A broker may have started on a copy that has the present object.
  const bool has_new_broker = image.next_broker_epoch() != next_epoch_at_write_;
  if (!is_writing_ && (has_new_broker || --steps_until_write_ <= 0)) write(image);
  // Nodes may not know the request below this format level.
  if (own_key_.empty() || image.format_level() < meta::kFormatTiering) return;
  for (const BrokerId id : unfenced_brokers(image)) {
    if (id != self_ && image.broker(id)->epoch < next_epoch_at_write_) ask(*image.broker(id));
  }
}

// An entry stays as long as a callback refers to it.
void StorePeers::forget_decommissioned(const meta::Image& image) {
  const auto is_gone = [&](const auto& entry) { return image.broker(entry.first) == nullptr; };
  std::erase_if(witnesses_, [&](const auto& entry) { return is_gone(entry) && !entry.second.is_asked; });
  std::erase_if(searches_, [&](const auto& entry) { return is_gone(entry) && !entry.second.is_running; });
  std::erase_if(first_met_, is_gone);
}

void StorePeers::write(const meta::Image& image) {
  is_writing_ = true;
  const std::string key = tier::broker_key(image.cluster_id(), self_, env_.random->next_u64());
  store_.put(key, Payload(to_bytes("This broker of a Millrace cluster uses this store.\n")),
             *env_.control_loop,
             [this, key, cluster = image.cluster_id(),
              next_epoch = image.next_broker_epoch()](const Status& written) {
               written_ = written;
               is_writing_ = written.ok();
               if (!written) return;
               own_key_ = key;
               next_epoch_at_write_ = next_epoch;
               steps_until_write_ = kStepsBetweenWrites;
               remove_earlier(tier::broker_prefix(cluster, self_), tier::brokers_folder(cluster));
             });
}

// What is not removed now is found again after the next write.
void StorePeers::remove_earlier(const std::string& prefix, const std::string& folder) {
  store_.list(folder, prefix, *env_.control_loop, [this, prefix](const Result<io::ObjectListing>& listing) {
    is_writing_ = false;
    if (!listing) return;
    std::vector<std::string> keys;
    for (const auto& object : listing->objects) {
      if (object.key.starts_with(prefix) && object.key != own_key_) keys.push_back(object.key);
    }
    // One of them may be the new object of a copy of this broker, which its peers must still find.
    env_.control_loop->call_after(kFindRequestMs, [this, keys]() mutable {
      tier::spawn(
          tier::remove_objects({*env_.control_loop, store_}, std::move(keys)), [this](const Status& removed) {
            failed_removals_ = removed ? 0 : std::min(failed_removals_ + 1, kFailedRemovalsUntilProblem);
            if (removed) return;
            removal_failure_ = removed.error().message;
            if (failed_removals_ < kFailedRemovalsUntilProblem) steps_until_write_ = kStepsAfterFailedRemoval;
          });
    });
  });
}

std::string StorePeers::removal_problem() const {
  return failed_removals_ < kFailedRemovalsUntilProblem
             ? ""
             : "unused objects are not deleted: " + removal_failure_;
}

// Each object is judged once. If it appeared in the other store later, someone would have copied it there.
void StorePeers::ask(const meta::Broker& broker) {
  Witness& witness = witnesses_[broker.id];
  if (witness.is_asked || witness.key == own_key_) return;
  witness.is_asked = true;
  const auto on_reply = [this, &witness, key = own_key_, id = broker.id,
                         incarnation = broker.incarnation](const Result<MutableByteView>& bytes) {
    witness.is_asked = false;
    if (key != own_key_) return;  // an earlier object may be removed already
    const Result<tier::FindReply> reply = bytes ? tier::FindReply::decode(*bytes) : bytes.error();
    witness.is_silent = !reply;
    if (!reply) return;
    if (reply->verdict == Verdict::unknown) {
      if (!reply->problem.empty()) witness.failure = reply->problem;
      return;
    }
    witness = {.incarnation = incarnation,
               .key = key,
               .has_found = reply->verdict != Verdict::missing,
               .knows_earlier_process = reply->verdict == Verdict::found_again};
    if (witness.has_found) first_met_.try_emplace(id, incarnation);
  };
  nodes_.ask(broker.id, ledger::kFindObjectApi, tier::FindRequest{self_, own_key_}.encode(), kFindRequestMs,
             on_reply);
}

tier::FindReply StorePeers::on_request(const meta::Image& image, const tier::FindRequest& request,
                                       bool is_copy) {
  const meta::Broker* asker = image.broker(request.asker);
  if (asker == nullptr || !request.key.starts_with(tier::broker_prefix(image.cluster_id(), asker->id)))
    return {};
  // A new broker has no marker yet, so it relies on ours. Only a write checks that, and a successful get does not.
  if (!written_) return {.problem = written_.error().message};
  if (asker->epoch >= next_epoch_at_write_) return {};
  Search& search = searches_[asker->id];
  if (search.is_running) return {};
  const std::optional<Status> result = search.key == request.key ? search.result : std::nullopt;
  if (result && result->ok()) {
    const auto first = first_met_.find(asker->id);
    const bool is_again = first != first_met_.end() && first->second != asker->incarnation && !is_copy &&
                          supports_timelines(*asker);
    return {is_again ? Verdict::found_again : Verdict::found};
  }
  if (result && result->code() == ErrorCode::not_found) return {Verdict::missing};
  search = {request.key, std::nullopt, true};
  store_.get(request.key, 0, 1, nullptr, *env_.control_loop, [&search](const Result<Slice>& found) {
    search.result = found ? Status() : Status(found.error());
    search.is_running = false;
  });
  return {.problem = result ? result->error().message : ""};
}

const StorePeers::Witness* StorePeers::witness_of(const meta::Image& image, BrokerId id) const {
  const auto found = witnesses_.find(id);
  const bool is_current =
      found != witnesses_.end() && found->second.incarnation == image.broker(id)->incarnation;
  return is_current ? &found->second : nullptr;
}

Status StorePeers::check(const meta::Image& image) const {
  if (own_key_.empty()) {
    TRY(written_);
    return Error(ErrorCode::timed_out,
                 fmt::format("broker {} still waits for the first answer of the object store", self_.v));
  }
  for (const BrokerId id : unfenced_brokers(image)) {
    const Witness* witness = witness_of(image, id);
    if (id != self_ && (witness == nullptr || !witness->has_found)) return unproven(image, id);
  }
  // Fenced brokers count here: when they return, they delete the records that this one has uploaded.
  std::optional<BrokerId> other;
  bool has_witness = false;
  image.brokers().for_each([&](BrokerId id, const meta::BrokerRef&) {
    if (id == self_) return;
    other = id;
    has_witness |= witnesses_.contains(id) && witnesses_.at(id).has_found;
  });
  return has_witness || !other ? Status() : unproven(image, *other);
}

bool StorePeers::has_rejoined(const meta::Image& image) const {
  return std::ranges::any_of(unfenced_brokers(image), [&](BrokerId id) {
    const Witness* witness = witness_of(image, id);
    return witness != nullptr && witness->knows_earlier_process;
  });
}

Error StorePeers::unproven(const meta::Image& image, BrokerId id) const {
  std::string text = fmt::format("broker {} has not found the object that broker {} has written to the store",
                                 id.v, self_.v);
  const Witness last = witnesses_.contains(id) ? witnesses_.at(id) : Witness();
  if (image.broker(id)->fenced) {
    text += ". Start that broker, or decommission it if it is gone for good";
  } else if (witness_of(image, id) != nullptr) {
    text +=
        ". Check that remote.log.storage.url names the same bucket or shared folder on all brokers, and not "
        "a copy of it";
  } else if (last.is_silent) {
    text += ": it does not answer";
  } else {
    text += ": " + (last.failure.empty() ? "it has not finished its search yet" : last.failure);
  }
  return Error(ErrorCode::invalid_config, text);
}

std::string StorePeers::problem(const meta::Image& image) const {
  if (!written_) return "the object store cannot be used: " + written_.error().message;
  for (const BrokerId id : unfenced_brokers(image)) {
    const Witness* witness = witness_of(image, id);
    // A broker that cannot search may be the one that should make the restore points, and then no other part would report it.
    const bool cannot_search = witnesses_.contains(id) && !witnesses_.at(id).failure.empty();
    if (witness != nullptr ? !witness->has_found : cannot_search) return unproven(image, id).message;
  }
  return "";
}

bool StorePeers::is_first_of_live(const meta::Image& image) const {
  const std::vector<BrokerId> live = unfenced_brokers(image);
  return !live.empty() && live.front() == self_;
}

}  // namespace millrace::broker
