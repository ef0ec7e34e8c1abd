#include "sim/clients/observer.h"

#include <type_traits>

#include "client/offsets.h"

namespace millrace::sim {

namespace {

constexpr int64_t kObserverTimeoutMs = 3'000;

}  // namespace

void SimObserver::next() {
  later(dice_.skewed(50, 1'000), [this] { look(); });
}

void SimObserver::look() {
  if (!world_.consuming || world_.topics.empty()) return next();
  under_way_ = group_.empty() ? 1 : 2;
  look_at_ends();
  if (!group_.empty()) look_at_commits();
}

// Records the offsets in the answer as the result of the operation.
template <class At>
void SimObserver::told(Recorder::Id operation, const Result<std::map<client::TopicPartition, At>>& found) {
  std::vector<check::Item> items;
  if (found.ok()) {
    for (const auto& [where, at] : *found) {
      if (at.error != ErrorCode::none) continue;
      check::Item& item = items.emplace_back();
      item.partition = world_.recorder.partition(where.topic, where.partition);
      item.offset = at.offset;
      if constexpr (std::is_same_v<At, client::OffsetAt>) item.epoch = at.leader_epoch;
    }
  }
  const check::Outcome outcome = items.empty() ? check::Outcome::info : check::Outcome::ok;
  world_.recorder.finish(operation, outcome, std::move(items));
  if (--under_way_ == 0) next();
}

void SimObserver::look_at_ends() {
  std::map<client::TopicPartition, int64_t> asked;
  for (const auto& [topic, partitions] : world_.topics) {
    for (int32_t i = 0; i < partitions; ++i) asked[{topic, i}] = client::kLatest;
  }
  check::Operation o;
  o.kind = check::Kind::list_end;
  o.client = world_.recorder.client(name_);
  const Recorder::Id operation = world_.recorder.invoke(o);
  client::list_offsets(client(), std::move(asked), false, kObserverTimeoutMs,
                       [this, operation](const auto& found) { told(operation, found); });
}

void SimObserver::look_at_commits() {
  std::set<client::TopicPartition> asked;
  for (const auto& [topic, partitions] : world_.topics) {
    for (int32_t i = 0; i < partitions; ++i) asked.insert({topic, i});
  }
  check::Operation o;
  o.kind = check::Kind::fetch_commit;
  o.client = world_.recorder.client(name_ + "-commits");
  o.group = world_.recorder.group(group_);
  const Recorder::Id operation = world_.recorder.invoke(o);
  client::fetch_committed(client(), group_, asked, kObserverTimeoutMs,
                          [this, operation](const auto& found) { told(operation, found); });
}

}  // namespace millrace::sim
