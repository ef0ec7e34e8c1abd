#include "sim/cluster/known_generations.h"

#include <algorithm>
#include <optional>

#include "broker/quorum/generations.h"

namespace millrace::sim {

namespace {

std::optional<ledger::GenerationFile> generation_of(const Inode& device) {
  const auto file = device.durable_children().find(std::string(broker::kGenerationFile));
  if (file == device.durable_children().end()) return std::nullopt;
  Result<ledger::GenerationFile> decoded = ledger::decode_generation_file(file->second->content().durable());
  return decoded.ok() ? std::optional(std::move(*decoded)) : std::nullopt;
}

}  // namespace

bool is_known_as_old(const SimNode& node, const std::vector<std::shared_ptr<Inode>>& copy,
                     const std::vector<std::unique_ptr<SimNode>>& nodes, int32_t voters) {
  const auto old = generation_of(*copy.front());
  const auto now = generation_of(node.disk().top(0));
  if (!old || !now) return false;
  for (size_t i = 1; i < copy.size(); ++i) {
    const auto other = generation_of(*copy[i]);
    if (!other || other->own.series != old->own.series) return false;
    const auto is_later = [&](const auto& d) {
      return d.first == other->directory && d.second > other->own.number;
    };
    if (std::ranges::none_of(now->directories, is_later)) return false;
  }
  return std::all_of(nodes.begin(), nodes.begin() + voters, [&](const std::unique_ptr<SimNode>& voter) {
    if (voter.get() == &node) return true;
    const auto theirs = generation_of(voter->disk().top(0));
    return theirs && std::ranges::any_of(theirs->others, [&](const ledger::Generation& g) {
             return g.series == old->own.series && g.number > old->own.number;
           });
  });
}

}  // namespace millrace::sim
