#include "platform/rest/consumer_instances.h"

#include "platform/rest/errors.h"

namespace millrace::rest {

ConsumerInstances::~ConsumerInstances() {
  constexpr int64_t kLeaveMs = 1'000;
  constexpr int64_t kCheckMs = 5;
  while (!slots_.empty()) abandon(slots_.begin());
  const int64_t deadline_ms = root_.mono_ms() + kLeaveMs;
  while (!leaving_.empty() && root_.mono_ms() < deadline_ms && root_.pause(kCheckMs).ok()) drop_closed();
}

Status ConsumerInstances::add(const InstanceName& name, Ptr instance) {
  const std::lock_guard lock(mutex_);
  if (slots_.contains(name))
    return problem(Problem::instance_exists, "The group already has a consumer instance of this name.");
  if (std::ssize(slots_) + std::ssize(leaving_) >= config_.instances_max)
    return problem(Problem::overloaded, "too many consumer instances (consumer.instances.max)");
  const int64_t own =
      std::ranges::count_if(slots_, [&](const auto& s) { return s.first.principal == name.principal; });
  if (name.principal != security::kAnonymous && own >= config_.instances_max - std::ssize(slots_))
    return problem(Problem::overloaded,
                   "this user has reached its share of the consumer instances (consumer.instances.max)");
  slots_[name] = {std::move(instance), root_.mono_ms()};
  return {};
}

Result<ConsumerInstances::Ptr> ConsumerInstances::find(const InstanceName& name) {
  const std::lock_guard lock(mutex_);
  const auto slot = slots_.find(name);
  if (slot == slots_.end()) return problem(Problem::instance_not_found, "Consumer instance not found.");
  slot->second.used_ms = root_.mono_ms();
  return slot->second.instance;
}

void ConsumerInstances::remove(const InstanceName& name) {
  const std::lock_guard lock(mutex_);
  if (const auto slot = slots_.find(name); slot != slots_.end()) abandon(slot);
  drop_closed();
}

void ConsumerInstances::expire() {
  const std::lock_guard lock(mutex_);
  const int64_t limit_ms = root_.mono_ms() - config_.instance_idle_ms;
  for (auto slot = slots_.begin(); slot != slots_.end();) {
    const auto& [instance, used_ms] = slot->second;
    const bool idle = instance.use_count() == 1 && std::max(used_ms, instance->read_ended_ms()) < limit_ms;
    slot = idle ? abandon(slot) : std::next(slot);
  }
  drop_closed();
}

void ConsumerInstances::cancel() {
  const std::lock_guard lock(mutex_);
  for (auto& [name, slot] : slots_) slot.instance->session().cancel();
}

ConsumerInstances::Slots::iterator ConsumerInstances::abandon(Slots::iterator slot) {
  leaving_.emplace_back(std::move(slot->second.instance))->abandon();
  return slots_.erase(slot);
}

void ConsumerInstances::drop_closed() {
  std::erase_if(leaving_, [](const Ptr& instance) { return instance->closed(); });
}

}  // namespace millrace::rest
