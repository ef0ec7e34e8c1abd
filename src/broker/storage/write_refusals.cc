#include "broker/storage/write_refusals.h"

#include <fmt/format.h>

#include <algorithm>

namespace millrace::broker {

std::string WriteRefusals::Refusal::text() const {
  std::string out;
  if (too_few > 0) {
    out = fmt::format("{} of its partitions refuse acks=all, with {} of {} needed replicas in sync", too_few,
                      in_sync, needed);
  }
  if (without_room > 0) {
    out += fmt::format("{}{} of its partitions refuse writes, as their data directory is nearly full",
                       out.empty() ? "" : "; ", without_room);
  }
  return out;
}

WriteRefusals::Refusal WriteRefusals::refusal_of(const View& view, const meta::Topic& topic) const {
  Refusal r;
  r.topic = topic.name;
  const HostedTopic* hosted = view.hosted_topic(topic.id);
  const size_t count = hosted == nullptr ? 0 : std::min(hosted->partitions.size(), topic.partitions.size());
  for (size_t i = 0; i < count; ++i) {
    const PartitionRef& p = hosted->partitions[i];
    const meta::Partition& state = topic.partitions[i];
    if (!p || state.leader != self_) continue;
    if (full_.contains(p->directory())) ++r.without_room;
    const size_t needed = p->config()->min_insync_replicas;
    if (state.isr.size() >= std::min(needed, state.replicas.size())) continue;
    if (r.too_few++ == 0 || state.isr.size() < r.in_sync) {
      r.in_sync = state.isr.size();
      r.needed = needed;
    }
  }
  return r;
}

bool WriteRefusals::note_full(std::set<std::string> directories) {
  if (directories == full_) return false;
  full_ = std::move(directories);
  return true;
}

void WriteRefusals::look(const View& view, const std::vector<Uuid>& topics) {
  size_t lines = 0;
  for (const Uuid& id : topics) {
    const meta::Topic* topic = view.image->topic(id);
    Refusal now = topic == nullptr ? Refusal() : refusal_of(view, *topic);
    const bool refuses = now.too_few + now.without_room > 0;
    const auto before = refusing_.find(id);
    const bool refused = before != refusing_.end();
    // The loss of a broker can affect thousands of topics.
    if (refuses != refused && topic != nullptr && ++lines <= kNamedMax) {
      if (refuses) {
        trace_.warn("topic {}: {}", now.topic, now.text());
      } else {
        trace_.info("topic {} accepts writes again", now.topic);
      }
    }
    if (refuses) {
      refusing_[id] = std::move(now);
    } else if (refused) {
      refusing_.erase(before);
    }
  }
  if (lines > kNamedMax) trace_.info("the same applies to {} other topics", lines - kNamedMax);
}

void WriteRefusals::look_at_all(const View& view) {
  std::vector<Uuid> all;
  view.hosted.for_each([&](const Uuid& id, const std::shared_ptr<const HostedTopic>&) { all.push_back(id); });
  look(view, all);
}

std::string WriteRefusals::text() const {
  std::string out;
  size_t named = 0;
  for (const auto& [id, r] : refusing_) {
    if (named++ == kNamedMax) {
      out += fmt::format("; and {} other topics", refusing_.size() - kNamedMax);
      break;
    }
    out += fmt::format("{}{}: {}", out.empty() ? "" : "; ", r.topic, r.text());
  }
  return out;
}

}  // namespace millrace::broker
