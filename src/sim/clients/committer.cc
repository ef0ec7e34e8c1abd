#include "sim/clients/committer.h"

#include <algorithm>

#include "check/refusal.h"
#include "client/offsets.h"
#include "sim/clients/group_offsets.h"
#include "wire/messages/delete_groups.h"
#include "wire/messages/offset_commit.h"
#include "wire/messages/offset_delete.h"

namespace millrace::sim {

namespace {

constexpr int16_t kToolCommitWithRetention = 4;
constexpr int64_t kToolTimeoutMs = 4'000;
constexpr int64_t kDefaultRetentionMs = 60'000;  // offsets.retention.minutes, see broker_settings()

}  // namespace

void SimCommitter::next() {
  busy_ = false;
  later(dice_.skewed(20, 800), [this] { act(); });
}

void SimCommitter::act() {
  if (!world_.consuming || world_.topics.empty()) return next();
  busy_ = true;
  const std::string group = "tool" + std::to_string(dice_.below(2));
  const std::string expiring = name_ + "-expires";
  const uint64_t chosen = world_.producing ? dice_.below(20) : 19;
  if (chosen < 7) return commit(group, false);
  if (chosen < 9 && world_.knobs.clocks_agree()) return commit(expiring, true);
  if (chosen < 10) return delete_offsets(group);
  if (chosen < 11) return delete_group(group);
  read(dice_.percent(30) ? expiring : group);
}

std::vector<SimCommitter::Place> SimCommitter::draw_places() {
  std::vector<Place> places;
  for (int64_t n = dice_.between(1, 3); n > 0; --n) {
    Place place;
    (void)pick_partition(world_, dice_, place.topic, place.partition);
    if (!std::ranges::contains(places, place)) places.push_back(place);
  }
  std::sort(places.begin(), places.end());
  return places;
}

Recorder::Id SimCommitter::begin_write(const std::string& group, const std::vector<Place>& places,
                                       bool deletes, int64_t expires_us) {
  check::Operation o;
  o.kind = check::Kind::commit;
  o.client = world_.recorder.client(name_);
  o.group = world_.recorder.group(group);
  o.expires = expires_us;
  std::vector<check::Item> items;
  for (const Place& place : places) {
    check::Item& item = items.emplace_back();
    item.partition = world_.recorder.partition(place.topic, place.partition);
    if (!deletes) item.offset = world_.recorder.next_value();
  }
  return world_.recorder.invoke(o, std::move(items));
}

void SimCommitter::end_write(Recorder::Id operation, const std::vector<ErrorCode>& codes) {
  const auto all = [&codes](auto fits) { return !codes.empty() && std::ranges::all_of(codes, fits); };
  check::Outcome outcome = check::Outcome::info;
  if (all([](ErrorCode code) { return code == ErrorCode::none; })) outcome = check::Outcome::ok;
  if (all(check::says_nothing_committed)) outcome = check::Outcome::fail;
  world_.recorder.finish(operation, outcome);
  world_.count("commits of tools: " + std::string(check::word(outcome)));
}

template <class Request>
void SimCommitter::call(const std::string& group, Request request, int16_t version_max,
                        std::function<void(const Result<typename Request::Response>&)> done) {
  client::CallOptions options;
  options.timeout_ms = options.request_timeout_ms = kToolTimeoutMs;
  options.repeat_after_loss = false;
  options.version_max = version_max;
  const client::Target coordinator = client::Target::coordinator(group);
  client().call<Request>(coordinator, std::move(request), options, nullptr,
                         [this, done = std::move(done)](const Result<typename Request::Response>& response) {
                           done(response);
                           next();
                         });
}

void SimCommitter::commit(const std::string& group, bool expires) {
  const std::vector<Place> places = draw_places();
  wire::OffsetCommitRequest request;
  request.group_id = group;
  // The retention is the one in the commit (versions 2 to 4), or that of the brokers.
  const bool named = expires && dice_.percent(80);
  if (named) request.retention_time_ms = dice_.skewed(500, 10'000);
  int64_t expires_us = INT64_MAX;
  if (world_.knobs.clocks_agree()) {
    // Brokers count in whole milliseconds.
    expires_us =
        (world_.scheduler.now_us() / 1'000 + (named ? request.retention_time_ms : kDefaultRetentionMs)) *
        1'000;
  }
  const Recorder::Id operation = begin_write(group, places, false, expires_us);
  for (size_t i = 0; i < places.size(); ++i) {
    if (request.topics.empty() || request.topics.back().name != places[i].topic)
      request.topics.emplace_back().name = places[i].topic;
    auto& p = request.topics.back().partitions.emplace_back();
    p.partition_index = places[i].partition;
    p.committed_offset = world_.recorder.items(operation)[i].offset;
    in_doubt_[{group, places[i]}] = p.committed_offset;
  }
  call<wire::OffsetCommitRequest>(
      group, std::move(request), named ? kToolCommitWithRetention : kLastOffsetsByName,
      [this, group, operation, places, expires, expires_us](const auto& response) {
        std::vector<ErrorCode> codes;
        if (response.ok()) {
          for (const auto& topic : response->topics) {
            for (const auto& p : topic.partitions) codes.push_back(error_from_wire(p.error_code));
          }
        }
        for (const ErrorCode code : codes) client().invalidate(client::Target::coordinator(group), code);
        end_write(operation, codes);
        const check::Outcome outcome = world_.recorder.operation(operation).outcome;
        for (const Place& place : places) {
          if (outcome != check::Outcome::info) in_doubt_.erase({group, place});
          if (expires && outcome == check::Outcome::ok) expires_us_[place] = expires_us;
        }
      });
}

void SimCommitter::read(const std::string& group) {
  std::set<Place> asked;
  for (const auto& [topic, partitions] : world_.topics) {
    for (int32_t i = 0; i < partitions; ++i) asked.insert({topic, i});
  }
  check::Operation o;
  o.kind = check::Kind::fetch_commit;
  o.client = world_.recorder.client(name_);
  o.group = world_.recorder.group(group);
  const Recorder::Id operation = world_.recorder.invoke(o);
  client::fetch_committed(
      client(), group, asked, kToolTimeoutMs, [this, group, operation](const auto& found) {
        std::vector<check::Item> items;
        if (found.ok()) {
          for (const auto& [place, committed] : *found) {
            if (committed.error != ErrorCode::none) continue;
            check::Item& item = items.emplace_back();
            item.partition = world_.recorder.partition(place.topic, place.partition);
            item.offset = committed.offset;
            const auto doubted = in_doubt_.find({group, place});
            if (doubted != in_doubt_.end() && doubted->second == committed.offset)
              world_.meet(rare("doubtful-commit-read"));
            const auto expired = expires_us_.find(place);
            if (committed.offset < 0 && group.starts_with(name_) && expired != expires_us_.end() &&
                expired->second <= world_.scheduler.now_us()) {
              world_.meet(rare("offset-expired"));
              expires_us_.erase(expired);
            }
          }
        }
        const check::Outcome outcome = items.empty() ? check::Outcome::info : check::Outcome::ok;
        world_.recorder.finish(operation, outcome, std::move(items));
        next();
      });
}

void SimCommitter::delete_offsets(const std::string& group) {
  const std::vector<Place> places = draw_places();
  wire::OffsetDeleteRequest request;
  request.group_id = group;
  for (const Place& place : places) {
    if (request.topics.empty() || request.topics.back().name != place.topic)
      request.topics.emplace_back().name = place.topic;
    request.topics.back().partitions.push_back({place.partition});
  }
  const Recorder::Id operation = begin_write(group, places, true, INT64_MAX);
  call<wire::OffsetDeleteRequest>(group, std::move(request), INT16_MAX,
                                  [this, group, operation](const auto& response) {
                                    std::vector<ErrorCode> codes;
                                    if (response.ok()) {
                                      codes.push_back(error_from_wire(response->error_code));
                                      client().invalidate(client::Target::coordinator(group), codes.front());
                                      for (const auto& topic : response->topics) {
                                        for (const auto& p : topic.partitions)
                                          codes.push_back(error_from_wire(p.error_code));
                                      }
                                    }
                                    end_write(operation, codes);
                                    if (world_.recorder.operation(operation).outcome == check::Outcome::ok)
                                      world_.meet(rare("offsets-deleted"));
                                  });
}

void SimCommitter::delete_group(const std::string& group) {
  std::vector<Place> places;
  for (const auto& [topic, partitions] : world_.topics) {
    // The request can be so late that it also deletes the offsets of partitions that are added meanwhile.
    for (int32_t i = 0; i < std::max(partitions, World::kPartitionsMax); ++i) places.push_back({topic, i});
  }
  wire::DeleteGroupsRequest request;
  request.groups_names.push_back(group);
  const Recorder::Id operation = begin_write(group, places, true, INT64_MAX);
  call<wire::DeleteGroupsRequest>(group, std::move(request), INT16_MAX,
                                  [this, group, operation](const auto& response) {
                                    std::vector<ErrorCode> codes;
                                    if (response.ok()) {
                                      for (const auto& result : response->results)
                                        codes.push_back(error_from_wire(result.error_code));
                                    }
                                    for (const ErrorCode code : codes)
                                      client().invalidate(client::Target::coordinator(group), code);
                                    end_write(operation, codes);
                                    if (world_.recorder.operation(operation).outcome == check::Outcome::ok)
                                      world_.meet(rare("group-deleted"));
                                  });
}

}  // namespace millrace::sim
