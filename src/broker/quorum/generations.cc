#include "broker/quorum/generations.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "broker/storage/data_directories.h"
#include "ledger/quorum_recovery.h"

namespace millrace::broker {
namespace {

using ledger::kGenerationMs;

// A node that ran on empty directories for a while has a second series, and may return to the first.
constexpr ptrdiff_t kSeriesPerNode = 3;
constexpr size_t kSeriesMax = 3'000;

Error old_copy(const std::string& directory, int64_t behind, const std::string& witness) {
  return Error(
      ErrorCode::inconsistent_cluster_id,
      fmt::format("{} is an old copy or a clone: {} shows that this node has run on since, for about {} s, "
                  "so records and votes may be missing here. Start the node with its current "
                  "directories, or with empty ones. If you have restored a backup on purpose, run `millrace "
                  "disk accept-backup` (docs/operating/recovery.md)",
                  directory, witness, behind * kGenerationMs / 1'000));
}

}  // namespace

// The first directory is written last, so the others may be one ahead of it. A directory that was offline
// for a while is compared with the last number that it got.
Result<std::optional<ledger::GenerationFile>> read_generation(io::Disk& disk,
                                                              const std::vector<std::string>& log_dirs) {
  std::optional<ledger::GenerationFile> first;
  if (!log_dirs.empty()) first = ledger::read_generation_file(disk, log_dirs.front());
  for (size_t i = 1; first && i < log_dirs.size(); ++i) {
    const std::optional<ledger::GenerationFile> other = ledger::read_generation_file(disk, log_dirs[i]);
    if (!other || other->own.series != first->own.series) continue;
    const int64_t number = other->own.number;
    if (number > first->own.number + 1)
      return old_copy(log_dirs.front(), number - first->own.number, log_dirs[i]);
    for (const auto& [id, written] : first->directories) {
      if (id == other->directory && number < written)
        return old_copy(log_dirs[i], written - number, log_dirs.front());
    }
  }
  return first;
}

// A new series begins at the time of day, so that the series with the lowest number is usually the oldest.
void Generations::adopt(std::optional<ledger::GenerationFile> stored, const Uuid& process) {
  process_ = process;
  if (stored) {
    file_ = std::move(*stored);
  } else {
    const int64_t number = std::max<int64_t>(env_.clock->now().wall_ms, 0) / kGenerationMs;
    file_.own = {config_.node_id, env_.random->uuid(), {}, number};
  }
}

std::vector<ledger::Generation> Generations::known() const {
  std::vector<ledger::Generation> all = file_.others;
  if (file_.own.process == process_) {
    all.push_back(file_.own);
  } else {
    // A clone on which a backup was accepted must not end the original before it has been admitted itself.
    std::erase_if(all, [this](const ledger::Generation& g) { return g.node == config_.node_id; });
  }
  return all;
}

Status Generations::learn(BrokerId from, std::span<const ledger::Generation> known) {
  for (const ledger::Generation& g : known) {
    if (g.series != file_.own.series) {
      learn_one(g);
    } else if (g.process != process_ && g.number > file_.own.number) {
      return old_copy(config_.log_dirs.front(), g.number - file_.own.number, fmt::format("node {}", from.v));
    }
  }
  return {};
}

void Generations::learn_one(const ledger::Generation& news) {
  std::vector<ledger::Generation>& others = file_.others;
  auto slot = std::ranges::find(others, news.series, &ledger::Generation::series);
  if (slot == others.end() &&
      std::ranges::count(others, news.node, &ledger::Generation::node) >= kSeriesPerNode) {
    slot = std::ranges::min_element(others, {}, [&news](const ledger::Generation& g) {
      return g.node == news.node ? g.number : INT64_MAX;
    });
  }
  if (slot == others.end()) {
    if (others.size() == kSeriesMax) return;
    slot = others.emplace(others.end());
  }
  if (news.number <= slot->number) return;
  restart_seen_ = restart_seen_ || news.process != slot->process;
  *slot = news;
}

// Without a leader the number stays: a copy that cannot reach the others must not catch up with the original.
void Generations::step(bool has_leader, bool has_others, std::function<void()> advanced) {
  const int64_t now_ms = env_.clock->now().mono_ms;
  // A node that is alone only begins its series, so that its backups are recognised when others have joined.
  const bool compared = has_others || directories_.size() > 1 || file_.own.process.is_zero();
  const bool advances = has_leader && now_ms >= due_ms_ && compared;
  if (writing_ || (!advances && !restart_seen_) || directories_.state(0).failed()) return;
  writing_ = true;
  restart_seen_ = false;
  const auto next = std::make_shared<ledger::GenerationFile>(file_);
  next->directory = directories_.metadata_directory().id();
  std::vector<std::pair<std::string, Uuid>> further;
  if (advances) {
    due_ms_ = now_ms + kGenerationMs;
    next->own.process = process_;
    ++next->own.number;
    for (size_t i = 1; i < directories_.size(); ++i) {
      if (!directories_.state(i).failed())
        further.emplace_back(config_.log_dirs[i], directories_.files(i)->id());
    }
  }
  // A write that fails (a full disk) is repeated with the next number. Other errors take the directory offline.
  const auto written = std::make_shared<bool>(false);
  const auto write = [&disk = *env_.disk, next, written, further, first = config_.log_dirs.front()] {
    for (const auto& [path, id] : further) {
      const Bytes content = ledger::encode(ledger::GenerationFile{next->own, id});
      if (!disk.replace_file(io::join_path(path, kGenerationFile), content).ok()) continue;
      std::erase_if(next->directories, [written_id = id](const auto& d) { return d.first == written_id; });
      next->directories.emplace_back(id, next->own.number);
    }
    *written = disk.replace_file(io::join_path(first, kGenerationFile), ledger::encode(*next)).ok();
  };
  env_.disk->run(*env_.control_loop, write, [this, next, written, advances, advanced = std::move(advanced)] {
    writing_ = false;
    if (!*written || !advances) return;
    file_.own = next->own;
    file_.directories = next->directories;
    advanced();
  });
}

}  // namespace millrace::broker
