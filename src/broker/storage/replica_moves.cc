#include "broker/storage/replica_moves.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace millrace::broker {
namespace {

constexpr uint64_t kMoveStepBytes = uint64_t{4} << 20;
constexpr int64_t kMoveRetryMs = 1'000;    // without a role, or after an exchange that failed
constexpr int64_t kExchangeStepMs = 2;     // while a sync is running
constexpr int64_t kExchangeMaxMs = 1'000;  // producers wait no longer than this

}  // namespace

struct ReplicaMoves::Request {
  PartitionRef partition;
  size_t directory = 0;
};

// The pool uses it during a step, the control loop between steps.
struct ReplicaMoves::Move {
  PartitionRef partition;
  size_t directory = 0;
  std::string path;                          // of that directory
  std::string from;                          // the directory that it leaves
  std::unique_ptr<partition::LogCopy> copy;  // null until the first step
  bool running = false;
  bool ending = false;          // it has succeeded or failed, or was given up
  std::optional<Request> next;  // begins when this move has ended
  bool held = false;            // appends wait for the exchange
  int64_t held_since_ms = -1;   // when the exchange was first tried; -1: not yet

  void release() {
    if (std::exchange(held, false)) partition->gate().release_appends();
    held_since_ms = -1;
  }
  Result<bool> outcome = false;
  uint64_t copied = 0;  // by the last step
};

// Two moves of one partition never overlap. Until a move has ended it is unknown where the log will be, and the
// second would take the first one's directory for a leftover.
void ReplicaMoves::move(const PartitionRef& partition, size_t directory) {
  const auto earlier = std::ranges::find_if(
      moves_, [&](const std::shared_ptr<Move>& m) { return m->partition->name() == partition->name(); });
  if (earlier != moves_.end()) {
    const std::shared_ptr<Move> m = *earlier;
    if (!m->ending && m->partition == partition && m->directory == directory) return;
    m->ending = true;
    m->next = Request{partition, directory};
    if (!m->running) end(m);
    return;
  }
  const std::string path = env_.host->data_directories().home_at(directory).path;
  if (stopping_ || partition->directory() == path) return;
  auto m = std::make_shared<Move>();
  m->partition = partition;
  m->directory = directory;
  m->path = path;
  m->from = partition->directory();
  moves_.push_back(std::move(m));
  env_.trace.info("{} moves from {} to {}", partition->name().text(), partition->directory(), path);
  begin_more();
}

void ReplicaMoves::resume(const std::function<PartitionRef(const log::TopicPartition&)>& hosted) {
  std::vector<std::string> void_copies;
  for (FoundPartitions::FutureCopy& c : env_.host->found().take_future_copies()) {
    if (const PartitionRef partition = hosted(c.key)) move(partition, c.directory);
    void_copies.push_back(std::move(c.path));
  }
  if (void_copies.empty()) return;
  env_.disk->run(
      *env_.loop,
      [disk = env_.disk, trace = env_.trace, void_copies] {
        for (const std::string& path : void_copies) {
          if (const Status gone = disk->remove_tree(path); !gone.ok())
            trace.warn("{}: {}", path, gone.error().message);
        }
      },
      [] {});
}

std::vector<ReplicaMoves::Copy> ReplicaMoves::copies() const {
  std::vector<Copy> all;
  for (const auto& m : moves_) {
    if (!m->ending) {
      all.push_back(
          {m->partition, m->path, m->copy ? m->copy->bytes() : 0, m->copy ? m->copy->end() : Offset(0)});
    } else if (m->next) {
      const std::string path = env_.host->data_directories().home_at(m->next->directory).path;
      if (path != m->next->partition->directory()) all.push_back({m->next->partition, path});
    }
  }
  return all;
}

void ReplicaMoves::begin_more() {
  if (stopping_) return;
  const size_t most = std::min(moves_.size(), env_.host->data_directories().states().size());
  for (size_t i = 0; i < most; ++i) {
    const std::shared_ptr<Move> m = moves_[i];
    if (m->copy || m->ending) continue;
    m->copy = std::make_unique<partition::LogCopy>(*env_.disk, *env_.clock, env_.trace, m->partition,
                                                   env_.host->data_directories().home_at(m->directory),
                                                   env_.random->uuid());
    step(m);
  }
}

void ReplicaMoves::step(const std::shared_ptr<Move>& m) {
  m->running = true;
  env_.disk->run(
      *env_.loop,
      [m] {
        const uint64_t before = m->copy->bytes();
        m->outcome = m->copy->copy(kMoveStepBytes);
        m->copied = m->copy->bytes() - std::min(before, m->copy->bytes());
      },
      [this, m] {
        m->running = false;
        on_step(m);
      });
}

void ReplicaMoves::on_step(const std::shared_ptr<Move>& m) {
  if (m->ending || stopping_) return end(m);
  if (m->outcome.code() == ErrorCode::not_leader_or_follower) return later(m, kMoveRetryMs);
  if (!m->outcome.ok()) {
    env_.trace.warn("{} stays in {}: {}", m->partition->name().text(), m->partition->directory(),
                    m->outcome.error().message);
    return end(m);
  }
  if (*m->outcome) return exchange(m);
  const int64_t now_ms = env_.clock->now().mono_ms;
  const int64_t rate = std::max<int64_t>(env_.bytes_per_second_max(), 1);
  const double cost_ms = static_cast<double>(m->copied) * 1000.0 / static_cast<double>(rate);
  throttled_until_ms_ =
      std::max(throttled_until_ms_, now_ms) + static_cast<int64_t>(std::min(cost_ms, 3.6e6));
  later(m, throttled_until_ms_ - now_ms);
}

// Waits at most a second at a time, so that a cancelled move ends soon.
void ReplicaMoves::later(const std::shared_ptr<Move>& m, int64_t delay_ms) {
  if (delay_ms <= 0) return step(m);
  m->running = true;
  env_.loop->call_after(std::min(delay_ms, kMoveRetryMs), [this, m, left = delay_ms - kMoveRetryMs] {
    m->running = false;
    if (m->ending || stopping_) return end(m);
    later(m, left);
  });
}

void ReplicaMoves::exchange(const std::shared_ptr<Move>& m) {
  if (m->ending || stopping_) return end(m);
  const int64_t now_ms = env_.clock->now().mono_ms;
  if (env_.busy() || exchanging_) {
    m->release();
    return later(m, kExchangeStepMs);
  }
  if (m->held_since_ms < 0) {
    m->held_since_ms = now_ms;
    m->held = m->partition->gate().hold_appends(false);
  }
  exchanging_ = m;
  m->running = true;
  env_.disk->run(
      *env_.loop, [m] { m->outcome = m->copy->replace(); },
      [this, m] {
        m->running = false;
        on_exchange(m);
      });
}

void ReplicaMoves::on_exchange(const std::shared_ptr<Move>& m) {
  const bool done = m->outcome.ok() && *m->outcome;
  const bool again = m->outcome.ok() && !done && !m->ending && !stopping_ &&
                     env_.clock->now().mono_ms - m->held_since_ms < kExchangeMaxMs;
  exchanging_ = nullptr;
  if (again) {
    m->running = true;
    env_.loop->call_after(kExchangeStepMs, [this, m] {
      m->running = false;
      exchange(m);
    });
  } else {
    m->release();
  }
  env_.on_exchanged();
  if (again) return;
  if (!done) return m->outcome.ok() && !m->ending && !stopping_ ? later(m, kMoveRetryMs) : on_step(m);
  env_.trace.info("{} is now in {}", m->partition->name().text(), m->path);
  env_.host->placement().moved(m->from, m->path);
  env_.on_moved(m->partition);
  m->running = m->ending = true;
  env_.disk->run(
      *env_.loop, [m] { m->copy->clean_up(); },
      [this, m] {
        m->running = false;
        m->copy = nullptr;
        end(m);
      });
}

void ReplicaMoves::end(const std::shared_ptr<Move>& m) {
  m->release();
  if (m->copy && !stopping_) {
    // At a stop the copy stays, so that the next start begins the move again.
    m->running = m->ending = true;
    env_.disk->run(
        *env_.loop, [m] { m->copy->abandon(); },
        [this, m] {
          m->copy = nullptr;
          end(m);
        });
    return;
  }
  m->copy = nullptr;
  std::erase(moves_, m);
  if (m->next) move(m->next->partition, m->next->directory);
  begin_more();
  maybe_stopped();
}

void ReplicaMoves::stop(std::function<void()> done) {
  stopping_ = true;
  on_stopped_ = std::move(done);
  for (const auto& m : std::vector(moves_)) {
    if (!m->running) end(m);
  }
  maybe_stopped();
}

void ReplicaMoves::maybe_stopped() {
  if (stopping_ && moves_.empty() && on_stopped_) std::exchange(on_stopped_, nullptr)();
}

}  // namespace millrace::broker
