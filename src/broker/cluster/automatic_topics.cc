#include "broker/cluster/automatic_topics.h"

#include "broker/cluster/controller_channel.h"
#include "broker/request/view_publisher.h"
#include "broker/storage/topic_settings.h"

namespace millrace::broker {
namespace {

constexpr size_t kBeingCreatedMax = 1'000;  // topics that are created automatically at a time

}  // namespace

AutomaticTopics::AutomaticTopics(const BrokerEnvironment& env, const BrokerConfig& config,
                                 const ViewPublisher& views, ControllerChannel& controller)
    : env_(env), config_(config), views_(views), controller_(controller) {}

void AutomaticTopics::create(const std::string& topic, const meta::ConfigValues& configs) {
  if (stopping_ || views_.image().topic(topic) != nullptr || being_created_.contains(topic)) return;
  if (being_created_.size() >= kBeingCreatedMax) return;  // clients will ask again
  being_created_.insert(topic);
  control::NewTopic wanted = automatic_topic(config_, views_.image(), topic);
  for (const auto& [key, value] : configs) wanted.configs.push_back({key, value});
  controller_.ask(control::CreateTopics{{std::move(wanted)}, false},
                  [this, topic](Result<control::CreateTopicsReply> r) {
                    being_created_.erase(topic);
                    if (r.ok() && r->topics.size() == 1 && r->topics.front().outcome.ok()) return;
                    if (r.ok() && r->topics.size() == 1 &&
                        r->topics.front().outcome.error == ErrorCode::topic_already_exists)
                      return;  // another broker was quicker
                    uint64_t held_back = 0;
                    if (!not_created_.admit(env_.clock->now().mono_ms, held_back)) return;
                    trace_.warn("{} could not be created: {} ({} similar lines suppressed)", topic,
                                r.ok() && !r->topics.empty() ? r->topics.front().outcome.message
                                                             : std::string("the controller does not answer"),
                                held_back);
                  });
}

}  // namespace millrace::broker
