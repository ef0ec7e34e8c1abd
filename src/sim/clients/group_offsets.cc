#include "sim/clients/group_offsets.h"

#include "wire/messages/offset_fetch.h"

namespace millrace::sim {

Partitions all_partitions(const World& world) {
  Partitions all;
  for (const auto& [topic, partitions] : world.topics) {
    for (int32_t i = 0; i < partitions; ++i) all.insert({topic, i});
  }
  return all;
}

std::vector<check::Item> items_at(World& world, const Partitions& partitions, int64_t offset) {
  std::vector<check::Item> items;
  for (const client::TopicPartition& where : partitions)
    items.push_back({.partition = world.recorder.partition(where.topic, where.partition), .offset = offset});
  return items;
}

Recorder::Id invoke_commit(World& world, const std::string& client, const std::string& group,
                           const Partitions& partitions, int64_t offset) {
  check::Operation o = world.recorder.make(check::Kind::commit, client, group);
  // Brokers count in whole milliseconds.
  o.expires = world.scheduler.now_us() + world.knobs.offsets_retention_minutes() * 60'000'000 - 1'000;
  return world.recorder.invoke(o, items_at(world, partitions, offset));
}

void read_stable_offsets(World& world, client::Client& client, const std::string& group,
                         std::function<void(bool)> done) {
  wire::OffsetFetchRequest request;
  request.require_stable = true;
  auto& asked = request.groups.emplace_back();
  asked.group_id = group;
  for (const auto& [topic, partitions] : world.topics) {
    auto& t = asked.topics->emplace_back();
    t.name = topic;
    for (int32_t i = 0; i < partitions; ++i) t.partition_indexes.push_back(i);
  }
  const Recorder::Id operation = world.recorder.invoke(
      world.recorder.make(check::Kind::fetch_commit, client.options().client_id, group));
  client.call<wire::OffsetFetchRequest>(
      client::Target::coordinator(group), std::move(request),
      {.timeout_ms = 1'000, .version_max = kLastOffsetsByName},
      [](const wire::OffsetFetchResponse& r) { return error_from_wire(r.groups.at(0).error_code); },
      [&world, operation, done = std::move(done)](const Result<wire::OffsetFetchResponse>& r) {
        if (!r.ok() || r->groups[0].error_code != 0) {
          world.recorder.finish(operation, check::Outcome::info);
          return done(false);
        }
        std::vector<check::Item> items;
        bool all = true;
        for (const auto& topic : r->groups[0].topics) {
          for (const auto& p : topic.partitions) {
            const ErrorCode code = error_from_wire(p.error_code);
            if (code == ErrorCode::unstable_offset_commit) world.meet(rare("offset-unstable"));
            all = all && code == ErrorCode::none;
            if (code != ErrorCode::none) continue;
            items.push_back({.partition = world.recorder.partition(topic.name, p.partition_index),
                             .offset = p.committed_offset});
          }
        }
        world.recorder.finish(operation, check::Outcome::ok, std::move(items));
        done(all);
      });
}

}  // namespace millrace::sim
