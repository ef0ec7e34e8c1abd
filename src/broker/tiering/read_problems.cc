#include "broker/tiering/read_problems.h"

#include <fmt/format.h>

#include <algorithm>

#include "tier/object_names.h"

namespace millrace::broker {
namespace {

constexpr int64_t kReadProblemShownMs = 30'000;
constexpr size_t kReadProblemsMax = 1'000;

constexpr auto kTimeOfProblem = [](const auto& entry) { return entry.second.at_ms; };

}  // namespace

void ReadProblems::add(std::string_view key, std::string message, int64_t now_ms) {
  const std::optional<tier::ObjectOwner> owner = tier::owner_of(key);
  if (!owner) return;
  problems_[{owner->topic, owner->partition}] = {std::move(message), now_ms};
  if (problems_.size() > kReadProblemsMax)
    problems_.erase(std::ranges::min_element(problems_, {}, kTimeOfProblem));
}

void ReadProblems::expire(int64_t now_ms) {
  std::erase_if(problems_,
                [&](const auto& entry) { return now_ms - entry.second.at_ms >= kReadProblemShownMs; });
}

std::string ReadProblems::latest() const {
  return problems_.empty() ? "" : std::ranges::max_element(problems_, {}, kTimeOfProblem)->second.message;
}

std::vector<std::string> ReadProblems::of_topic(const meta::Image& image, const std::string& name) const {
  std::vector<std::string> found;
  const meta::Topic* topic = image.topic(name);
  if (topic == nullptr || problems_.empty()) return found;
  for (PartitionId partition(0); partition.v < std::ssize(topic->partitions); ++partition.v) {
    const auto look_in_folder = [&](const Uuid& owner) {
      if (const auto problem = problems_.find({owner, partition}); problem != problems_.end())
        found.push_back(fmt::format("{}-{}: {}", name, partition.v, problem->second.message));
    };
    look_in_folder(topic->id);
    if (const meta::TierRef state = image.tier(topic->id, partition))
      std::ranges::for_each(state->borrowed.topics, look_in_folder);
  }
  return found;
}

}  // namespace millrace::broker
