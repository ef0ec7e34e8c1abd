#include "sim/clients/reader.h"

#include <fmt/format.h>

#include "client/aborted_filter.h"
#include "record/batch_iterator.h"
#include "record/record.h"
#include "sim/clients/sent_batch.h"

namespace millrace::sim {

namespace {

constexpr int16_t kLastFetchByName = 12;
constexpr int64_t kPauseAfterErrorMs = 100;
constexpr int64_t kPreferredForMs = 20'000;

}  // namespace

void SimReader::begin() {
  reset_ = true;
  committed_only_ = dice_.percent(50) || (ends_ && world_.knobs.coordinated.transactions);
  if (world_.knobs.racks && dice_.percent(80)) rack_ = rack_name(dice_.index(2));
  next();
}

void SimReader::drop() {
  // The positions belonged to the ended process.
  positions_.clear();
  not_before_ms_.clear();
  sessions_.clear();
  preferred_.clear();
}

bool SimReader::idle() const {
  if (!ends_) return true;
  for (const auto& [place, end] : *ends_) {
    const auto at = positions_.find(place);
    if (end > 0 && (at == positions_.end() || at->second < end)) return false;
  }
  return true;
}

std::string SimReader::progress_text() const {
  std::string text;
  if (!ends_) return text;
  for (const auto& [place, end] : *ends_) {
    const auto at = positions_.find(place);
    const int64_t position = at == positions_.end() ? 0 : at->second;
    if (position < end) text += fmt::format(" {}-{} at {} of {}", place.first, place.second, position, end);
  }
  return text;
}

void SimReader::next() {
  later(world_.consuming || ends_ ? dice_.skewed(1, 40) : 500, [this] { step(); });
}

void SimReader::step() {
  if ((!world_.consuming && !ends_) || world_.topics.empty()) return next();
  for (const auto& [topic, partitions] : world_.topics) {
    for (int32_t i = 0; i < partitions; ++i) positions_.try_emplace({topic, i}, 0);
  }
  if (!ends_ && dice_.per_million(3'000)) jump();
  // Groups the partitions by broker; each step fetches from one broker, in turn.
  std::map<int32_t, std::vector<Place>> by_leader;
  std::set<std::string> unknown;
  const int64_t now = clock_.now().mono_ms;
  for (const auto& [place, position] : positions_) {
    if (ends_ && position >= (*ends_)[place]) continue;
    const client::TopicInfo* topic = client().view().topic(place.first);
    const client::PartitionInfo* p = topic == nullptr ? nullptr : topic->partition(place.second);
    if (p == nullptr || p->leader < 0 || client().view().broker(p->leader) == nullptr) {
      unknown.insert(place.first);
    } else if (not_before_ms_[place] <= now) {
      by_leader[source_of(place, p->leader)].push_back(place);
    }
  }
  if (!unknown.empty()) {
    client().refresh(std::vector<std::string>(unknown.begin(), unknown.end()), false, 3'000,
                     [this](const Status&) { later(dice_.between(10, 100), [this] { next(); }); });
    // One request at a time: the known partitions wait.
    return;
  }
  if (by_leader.empty()) return next();
  auto chosen = by_leader.begin();
  std::advance(chosen, static_cast<std::ptrdiff_t>(turn_++ % by_leader.size()));
  fetch(chosen->first, chosen->second);
}

int32_t SimReader::source_of(const Place& place, int32_t leader) {
  const auto at = preferred_.find(place);
  if (at == preferred_.end()) return leader;
  if (at->second.until_ms > clock_.now().mono_ms && client().view().broker(at->second.broker) != nullptr)
    return at->second.broker;
  preferred_.erase(at);
  return leader;
}

// Goes back to earlier offsets: what was read once must be there again.
void SimReader::jump() {
  for (auto& [place, position] : positions_) position = dice_.between(0, position);
  reset_ = true;
  world_.count("reader went back");
}

void SimReader::fetch(int32_t broker, const std::vector<Place>& places) {
  wire::FetchRequest request;
  request.max_wait_ms = static_cast<int32_t>(dice_.between(10, 150));
  request.min_bytes = 1;
  request.isolation_level = committed_only_ ? 1 : 0;
  // The final reader takes large answers, to finish soon.
  const int32_t bytes_max = ends_ ? 1 << 20 : world_.knobs.workload.fetch_bytes;
  request.max_bytes = bytes_max;
  request.rack_id = rack_;
  client::CallOptions options;
  options.timeout_ms = 3'000;
  options.request_timeout_ms = 3'000;
  options.repeat_after_loss = false;
  bool by_id = world_.knobs.workload.by_topic_id;
  for (const Place& place : places) {
    const client::TopicInfo* topic = client().view().topic(place.first);
    by_id = by_id && topic != nullptr && !topic->id.is_zero();
  }
  if (!by_id) options.version_max = kLastFetchByName;
  Session& session = sessions_[broker];
  const auto add = [&](std::vector<wire::FetchRequest::FetchTopic>& topics, const Place& place) -> auto& {
    if (topics.empty() || topics.back().topic != place.first) {
      auto& t = topics.emplace_back();
      t.topic = place.first;
      if (const client::TopicInfo* topic = client().view().topic(place.first)) t.topic_id = topic->id;
    }
    return topics.back().partitions.emplace_back();
  };
  if (world_.knobs.workload.fetch_sessions) {
    request.session_id = session.id;
    request.session_epoch = session.id == 0 ? 0 : session.epoch;
  }
  std::map<Place, int64_t> now;
  for (const Place& place : places) {
    const int64_t position = positions_[place];
    now[place] = position;
    const auto told = session.known.find(place);
    if (session.id != 0 && told != session.known.end() && told->second == position) continue;
    auto& p = add(request.topics, place);
    p.partition = place.second;
    p.fetch_offset = position;
    p.partition_max_bytes = bytes_max;
  }
  if (session.id != 0) {
    for (const auto& [place, position] : session.known) {
      if (now.contains(place)) continue;
      auto& gone = request.forgotten_topics_data;
      if (gone.empty() || gone.back().topic != place.first) {
        auto& t = gone.emplace_back();
        t.topic = place.first;
        if (const client::TopicInfo* topic = client().view().topic(place.first)) t.topic_id = topic->id;
      }
      gone.back().partitions.push_back(place.second);
    }
  }
  session.known = std::move(now);
  check::Operation o;
  o.kind = check::Kind::poll;
  o.client = world_.recorder.client(name_);
  o.position_reset = std::exchange(reset_, false);
  o.isolation = committed_only_ ? check::Isolation::read_committed : check::Isolation::read_uncommitted;
  const Recorder::Id operation = world_.recorder.invoke(o);
  client().call<wire::FetchRequest>(client::Target::broker(broker, client::Purpose::fetch),
                                    std::move(request), options, nullptr,
                                    [this, broker, operation, places](Result<wire::FetchResponse> response) {
                                      answered(broker, operation, places, std::move(response));
                                    });
}

void SimReader::answered(int32_t broker, Recorder::Id operation, const std::vector<Place>& places,
                         Result<wire::FetchResponse> response) {
  Session& session = sessions_[broker];
  const auto start_over = [&] {
    session = Session();
    for (const Place& place : places) {
      preferred_.erase(place);
      client().invalidate(client::Target::leader(place.first, place.second),
                          ErrorCode::not_leader_or_follower);
    }
  };
  if (!response.ok() || response->error_code != 0) {
    if (response.ok()) {
      const ErrorCode code = error_from_wire(response->error_code);
      world_.count("fetch: " + std::string(error_name(code)));
      if (code == ErrorCode::fetch_session_id_not_found) world_.meet(rare("fetch-session-lost"));
    }
    start_over();
    world_.recorder.finish(operation, check::Outcome::info);
    return later(dice_.between(10, 200), [this] { next(); });
  }
  if (world_.knobs.workload.fetch_sessions) {
    if (session.id == 0 && response->session_id != 0) world_.count("fetch session begun");
    session.epoch = response->session_id == 0 ? 0 : session.id == 0 ? 1 : session.epoch + 1;
    session.id = response->session_id;
  }
  std::vector<check::Item> items;
  for (const auto& topic : response->responses) {
    std::string name = topic.topic;
    if (!topic.topic_id.is_zero()) {
      const client::TopicInfo* info = client().view().topic(topic.topic_id);
      if (info == nullptr) continue;
      name = info->name;
    }
    for (const auto& p : topic.partitions) {
      const Place place{name, p.partition_index};
      if (!session.known.contains(place)) {
        world_.fail(fmt::format("{} got {}-{} from broker {} without having asked", name_, place.first,
                                place.second, broker));
        return;
      }
      take(broker, place, p, items);
    }
  }
  world_.recorder.finish(operation, check::Outcome::ok, std::move(items));
  next();
}

void SimReader::take(int32_t broker, const Place& place, const wire::FetchResponse::PartitionData& data,
                     std::vector<check::Item>& items) {
  const ErrorCode code = error_from_wire(data.error_code);
  if (code != ErrorCode::none) {
    world_.count("fetch: " + std::string(error_name(code)));
    if (const int64_t begin = world_.offsets.deleted_to[place];
        code == ErrorCode::offset_out_of_range && positions_[place] < begin) {
      positions_[place] = begin;
      reset_ = true;
      world_.meet(rare("reader-overtaken"));
      return;
    }
    if (code == ErrorCode::offset_out_of_range) {
      world_.fail(fmt::format("{} read {}-{} up to {}, which broker {} now says to be out of range", name_,
                              place.first, place.second, positions_[place], broker));
    }
    if (code == ErrorCode::offset_moved_to_tiered_storage)
      world_.fail(fmt::format("{} got an error from broker {} that is only for followers", name_, broker));
    not_before_ms_[place] = clock_.now().mono_ms + kPauseAfterErrorMs;
    preferred_.erase(place);
    client().invalidate(client::Target::leader(place.first, place.second), code);
    return;
  }
  if (data.preferred_read_replica >= 0) {
    preferred_[place] = {data.preferred_read_replica, clock_.now().mono_ms + kPreferredForMs};
    return;
  }
  if (const auto at = preferred_.find(place);
      at != preferred_.end() && at->second.broker == broker && !data.records.view.empty())
    world_.meet(rare("read-from-follower"));
  int64_t& position = positions_[place];
  int64_t next = position;
  const uint32_t number = world_.recorder.partition(place.first, place.second);
  client::AbortedFilter filter(data);
  record::BatchIterator batches(data.records.view);
  while (true) {
    const Result<std::optional<record::BatchView>> batch = batches.next();
    if (!batch.ok()) {
      return world_.fail(fmt::format("{} was given what is no batch of {}-{} at {}: {}", name_, place.first,
                                     place.second, position, batch.error().message));
    }
    if (!*batch) break;
    const record::BatchView& b = **batch;
    if (!b.crc_matches()) {
      return world_.fail(fmt::format("{} was given a batch of {}-{} at {} with a wrong checksum", name_,
                                     place.first, place.second, b.base_offset().v));
    }
    const bool aborted = committed_only_ && filter.is_aborted(b);
    if (aborted) world_.meet(rare("aborted-skipped"));
    record::RecordReader reader(b.records(), b.record_count());
    record::Record r;
    while (true) {
      const Result<bool> more = reader.next(r);
      if (!more.ok() || !*more) break;
      const int64_t offset = b.base_offset().v + r.offset_delta;
      if (offset < position || b.is_control() || aborted) continue;
      if (offset > next) note_gap(place, next, offset);
      next = offset + 1;
      check::Item item;
      item.partition = number;
      item.offset = offset;
      item.epoch = b.leader_epoch().v;
      item.value = value_of(r);
      items.push_back(item);
    }
    position = std::max(position, b.next_offset().v);
  }
  int64_t& read = world_.offsets.read_to[place];
  read = std::max(read, position);
}

void SimReader::note_gap(const Place& place, int64_t from, int64_t to) {
  // Transactions leave gaps, too.
  if (!world_.compacted.names.contains(place.first) || world_.knobs.coordinated.transactions) return;
  world_.meet(rare("read-past-compacted"));
  for (const auto& [key, last] : world_.compacted.last_records[place]) {
    if (last.tombstone && last.offset >= from && last.offset < to) world_.meet(rare("tombstone-removed"));
  }
}

}  // namespace millrace::sim
