// How a Consumer finds its start offsets and prefetches records.
#include <algorithm>

#include "client/aborted_filter.h"
#include "client/consumer.h"
#include "record/batch_iterator.h"

namespace millrace::client {
namespace {

constexpr int64_t kFetchSlackMs = 30'000;  // on top of the wait that the request asks for
constexpr int64_t kLookUpTimeoutMs = 30'000;
constexpr int32_t kPartitionBytesLimit = 256 << 20;  // no batch is larger

bool is_final(ErrorCode code) {
  return code == ErrorCode::topic_authorization_failed || code == ErrorCode::group_authorization_failed ||
         code == ErrorCode::unsupported_version || code == ErrorCode::invalid_topic_exception;
}

Error partition_error(const TopicPartition& where, ErrorCode code) {
  return {code, to_string(where) + ": " + std::string(error_name(code))};
}

}  // namespace

void Consumer::note_error(Partition& p, ErrorCode code) const {
  if (p.error == ErrorCode::none) p.error_since_ms = client_.now_ms();
  p.error = code;
  if (code != ErrorCode::none) p.end_offset = -1;  // another leader may have more records
}

std::optional<Consumer::Trouble> Consumer::trouble() const {
  std::optional<Trouble> out;
  for (const auto& [where, p] : partitions_) {
    const int64_t for_ms = client_.now_ms() - p.error_since_ms;
    if (p.error != ErrorCode::none && (!out || for_ms > out->for_ms)) out = {where, p.error, for_ms};
  }
  return out;
}

void Consumer::pump_later(int64_t delay_ms) {
  if (pumping_later_) return;
  pumping_later_ = true;
  client_.loop().call_after(delay_ms, [this, life = std::weak_ptr<void>(life_)] {
    if (life.expired()) return;
    pumping_later_ = false;
    pump();
  });
}

void Consumer::look_for_leader(const std::string& topic) {
  const bool first_time = !looking_.contains(topic);
  bool& looking = looking_[topic];
  if (looking) return;
  looking = true;
  client_.forget_topic(topic);
  client_.with_topic(topic, false, kLookUpTimeoutMs,
                     [this, life = std::weak_ptr<void>(life_), topic, first_time](Result<TopicInfo> info) {
                       if (life.expired()) return;
                       looking_[topic] = false;
                       if (!info.ok() && !is_retriable(info.code())) return fail(std::move(info).error());
                       if (info.code() == ErrorCode::unknown_topic_or_partition)
                         return fail(std::move(info).error());
                       pump_later(first_time ? 0 : kPauseAfterErrorMs);
                     });
}

void Consumer::pump() {
  if (closed_ || failed_) return;
  size_t buffered = 0;
  bool reader_starves = true;
  for (const auto& [where, p] : partitions_) {
    buffered += p.ready_bytes;
    if (p.awaited && !p.ready.empty()) reader_starves = false;
  }
  Partitions need_committed;
  Partitions need_offset;
  const int64_t now = client_.now_ms();
  std::map<int32_t, std::vector<TopicPartition>> by_leader;
  bool waiting = false;
  std::set<std::string> leaderless;
  for (auto& [where, p] : partitions_) {
    if (p.busy || p.revoked || (options_.stops_at_gaps && p.reset_to >= 0)) continue;
    if (p.not_before_ms > now) {
      waiting = true;
      continue;
    }
    if (p.look_up) {
      (p.look_up == kCommitted ? need_committed : need_offset).push_back(where);
      continue;
    }
    if (p.paused || p.ready_bytes >= (options_.on_fetched ? 1 : options_.buffered_bytes_max / 2)) continue;
    if (buffered >= options_.buffered_bytes_max && !(p.awaited && reader_starves)) continue;
    const TopicInfo* topic = client_.view().topic(where.topic);
    if (topic != nullptr && !options_.same_topic_id.is_zero() && topic->id != options_.same_topic_id)
      return fail(Error(ErrorCode::unknown_topic_id, "topic " + where.topic + " was created again"));
    if (topic != nullptr && topic->partition(where.partition) == nullptr) {
      return fail(Error(ErrorCode::unknown_topic_or_partition, "there is no partition " + to_string(where)));
    }
    const PartitionInfo* info = topic == nullptr ? nullptr : topic->partition(where.partition);
    if (info == nullptr || info->leader < 0) {
      note_error(p, ErrorCode::leader_not_available);
      leaderless.insert(where.topic);
      continue;
    }
    if (leaders_busy_[info->leader]) continue;
    by_leader[info->leader].push_back(where);
  }
  for (auto& [leader, asked] : by_leader) fetch_from(leader, std::move(asked));
  if (!need_committed.empty()) look_up_committed(need_committed);
  if (!need_offset.empty()) look_up_offsets(need_offset);
  for (const std::string& topic : leaderless) look_for_leader(topic);
  if (waiting) pump_later(kPauseAfterErrorMs);
}

Consumer::Versions Consumer::begin_request(const Partitions& asked) {
  Versions out;
  for (const TopicPartition& where : asked) {
    Partition& p = partitions_[where];
    p.busy = true;
    out[where] = p.version;
  }
  return out;
}

std::set<TopicPartition> Consumer::end_request(const Versions& asked) {
  std::set<TopicPartition> out;
  for (const auto& [where, version] : asked) {
    const auto found = partitions_.find(where);
    if (found == partitions_.end() || found->second.version != version) continue;
    found->second.busy = false;
    out.insert(where);
  }
  return out;
}

void Consumer::look_up_committed(const Partitions& asked) {
  const auto done = [this, life = std::weak_ptr<void>(life_), versions = begin_request(asked)](
                        Result<std::map<TopicPartition, CommittedOffset>> found) {
    if (life.expired()) return;
    for (const TopicPartition& where : end_request(versions)) {
      if (!found.ok()) return fail(std::move(found).error());
      Partition& p = partitions_[where];
      const CommittedOffset& at = (*found)[where];
      note_error(p, at.error);
      if (at.error != ErrorCode::none) {
        if (!is_retriable(at.error)) return fail(partition_error(where, at.error));
        p.not_before_ms = client_.now_ms() + kPauseAfterErrorMs;
      } else if (at.offset >= 0) {
        set_position(p, at.offset);
        p.committed = at.offset;
      } else if (options_.start == StartAt::fail) {
        return fail(Error(ErrorCode::offset_out_of_range,
                          "the group has committed no offset for " + to_string(where)));
      } else {
        set_position(p, options_.start == StartAt::beginning ? kEarliest : kLatest);
        // So that the partition's next owner continues from here, not from the end at that time.
        p.commit_start = options_.start == StartAt::end;
      }
    }
    pump();
  };
  fetch_committed(client_, member_->identity().group, std::set<TopicPartition>(asked.begin(), asked.end()), 0,
                  done, options_.read_committed);
}

void Consumer::look_up_offsets(const Partitions& asked) {
  std::map<TopicPartition, int64_t> timestamps;
  for (const TopicPartition& where : asked) timestamps[where] = *partitions_[where].look_up;
  const auto done = [this, life = std::weak_ptr<void>(life_),
                     versions = begin_request(asked)](Result<std::map<TopicPartition, OffsetAt>> found) {
    if (life.expired()) return;
    for (const TopicPartition& where : end_request(versions)) {
      Partition& p = partitions_[where];
      const ErrorCode code = found.ok() ? (*found)[where].error : found.code();
      if (code == ErrorCode::none && p.fetch_offset >= 0 && options_.stops_at_gaps) {
        p.reset_to = (*found)[where].offset;
      } else if (code == ErrorCode::none) {
        if (p.fetch_offset >= 0) p.reset_to = (*found)[where].offset;
        p.begun_at = p.fetch_offset = (*found)[where].offset;
        if (std::exchange(p.commit_start, false)) p.done_with = p.fetch_offset;
      } else if (p.fetch_offset < 0) {
        return fail(found.ok() ? partition_error(where, code) : found.error());
      } else {
        p.not_before_ms = client_.now_ms() + kPauseAfterErrorMs;  // the next fetch is out of range again
      }
      p.look_up.reset();
    }
    pump();
  };
  list_offsets(client_, std::move(timestamps), options_.read_committed, 0, done);
}

// A waiting fetch delays the partitions that it leaves out. So it waits only as long as the reader has been idle.
int32_t Consumer::fetch_wait_ms(const Partitions& asked) const {
  if (!options_.on_fetched) return options_.fetch_wait_ms;
  for (const TopicPartition& where : asked) {
    if (partitions_.at(where).end_offset < 0) return 0;
  }
  const bool leaves_out = std::ranges::any_of(
      partitions_, [](const auto& entry) { return !entry.second.ready.empty() || entry.second.look_up; });
  if (!leaves_out) return options_.fetch_wait_ms;
  return static_cast<int32_t>(std::min<int64_t>(client_.now_ms() - active_ms_ + 2, options_.fetch_wait_ms));
}

void Consumer::fetch_from(int32_t leader, Partitions asked) {
  // The leader fills the response in the order of the request.
  std::ranges::sort(asked, [this](const TopicPartition& a, const TopicPartition& b) {
    return std::tie(partitions_[a].taken_ms, a) < std::tie(partitions_[b].taken_ms, b);
  });
  wire::FetchRequest request;
  request.max_wait_ms = fetch_wait_ms(asked);
  request.min_bytes = 1;
  request.max_bytes = options_.fetch_bytes_max;
  request.isolation_level = options_.read_committed ? 1 : 0;
  CallOptions options;
  options.request_timeout_ms = options_.fetch_wait_ms + kFetchSlackMs;
  options.timeout_ms = options.request_timeout_ms;
  options.once = true;  // after a failure the leader is looked up again
  // A fetch from another leader may have failed at once, just now, and removed the topic from the view.
  std::set<std::string> forgotten;
  std::erase_if(asked, [this, &forgotten](const TopicPartition& where) {
    const TopicInfo* topic = client_.view().topic(where.topic);
    if (topic != nullptr && topic->partition(where.partition) != nullptr) return false;
    forgotten.insert(where.topic);
    return true;
  });
  for (const std::string& topic : forgotten) look_for_leader(topic);
  if (asked.empty()) return;
  std::vector<std::pair<Uuid, std::string>> names;
  for (const TopicPartition& where : asked) {
    const TopicInfo* topic = client_.view().topic(where.topic);
    if (request.topics.empty() || request.topics.back().topic != where.topic) {
      auto& t = request.topics.emplace_back();
      t.topic = where.topic;
      t.topic_id = topic->id;
      names.emplace_back(topic->id, where.topic);
      if (t.topic_id.is_zero()) options.version_max = kLastFetchByName;
    }
    Partition& p = partitions_[where];
    p.fetched_from = leader;
    auto& f = request.topics.back().partitions.emplace_back();
    f.partition = where.partition;
    f.fetch_offset = p.fetch_offset;
    f.partition_max_bytes = p.bytes_max;
    f.current_leader_epoch = topic->partition(where.partition)->leader_epoch;
  }
  leaders_busy_[leader] = true;
  client_.call<wire::FetchRequest>(Target::broker(leader, Purpose::fetch), std::move(request), options,
                                   nullptr,
                                   [this, life = std::weak_ptr<void>(life_), leader, names = std::move(names),
                                    versions = begin_request(asked)](Result<wire::FetchResponse> response) {
                                     if (life.expired()) return;
                                     leaders_busy_[leader] = false;
                                     fetched(leader, end_request(versions), names, std::move(response));
                                   });
}

void Consumer::fetched(int32_t leader, const std::set<TopicPartition>& asked,
                       const std::vector<std::pair<Uuid, std::string>>& names,
                       Result<wire::FetchResponse> response) {
  if (closed_ || failed_) return;
  const ErrorCode code = response.ok() ? error_from_wire(response->error_code) : response.code();
  if (code != ErrorCode::none) {
    if (is_final(code))
      return fail(response.ok() ? Error(code, "Fetch was refused") : std::move(response).error());
    for (const TopicPartition& where : asked) {
      partitions_[where].not_before_ms = client_.now_ms() + kPauseAfterErrorMs;
      note_error(partitions_[where], code);
      look_for_leader(where.topic);
    }
    return pump_later(kPauseAfterErrorMs);
  }
  for (const auto& topic : response->responses) {
    // Since version 13 the response has only the topic id.
    const auto by_id =
        std::ranges::find_if(names, [&topic](const auto& n) { return n.first == topic.topic_id; });
    const std::string name = topic.topic.empty() && by_id != names.end() ? by_id->second : topic.topic;
    for (const auto& data : topic.partitions) {
      const TopicPartition where{name, data.partition_index};
      if (!asked.contains(where)) continue;
      if (Status taken = take(where, topic.topic_id, partitions_.at(where), data); !taken.ok())
        return fail(std::move(taken).error());
    }
  }
  if (options_.on_fetched && std::exchange(advanced_, false)) {
    active_ms_ = client_.now_ms();
    // A partition that was left out may have got records before those that have just arrived.
    for (auto& [where, p] : partitions_) {
      if (p.fetched_from == leader && p.fetch_offset >= p.end_offset && !asked.contains(where))
        p.end_offset = -1;
    }
    options_.on_fetched();
  }
  const std::weak_ptr<void> life = life_;
  answer_poll();
  if (!life.expired()) pump();
}

Status Consumer::take(const TopicPartition& where, Uuid topic_id, Partition& p,
                      const wire::FetchResponse::PartitionData& data) {
  const ErrorCode code = error_from_wire(data.error_code);
  note_error(p, code);
  if (code == ErrorCode::none) {
    const int64_t end =
        std::max<int64_t>(0, options_.read_committed ? data.last_stable_offset : data.high_watermark);
    if (std::exchange(p.end_offset, end) != end && options_.on_fetched) advanced_ = true;
    const Status read = read_batches(where, topic_id, p, data);
    if (!read.ok()) return Error(read.code(), to_string(where) + ": " + read.error().message);
  } else if (code == ErrorCode::offset_out_of_range) {
    if (options_.start == StartAt::fail)
      return Error(code, "offset " + std::to_string(p.fetch_offset) + " is not in " + to_string(where));
    p.look_up = options_.start == StartAt::beginning ? kEarliest : kLatest;
  } else if (is_final(code)) {
    return partition_error(where, code);
  } else {
    p.not_before_ms = client_.now_ms() + kPauseAfterErrorMs;
    look_for_leader(where.topic);
  }
  return {};
}

Status Consumer::read_batches(const TopicPartition& where, Uuid topic_id, Partition& p,
                              const wire::FetchResponse::PartitionData& data) {
  AbortedFilter filter(data);
  record::BatchIterator batches(data.records.view);
  while (true) {
    TRY_ASSIGN(std::optional<record::BatchView> batch, batches.next());
    if (!batch) break;
    if (!batch->crc_matches()) {
      return Error(ErrorCode::corrupt_message,
                   "the batch at offset " + std::to_string(batch->base_offset().v) + " has a wrong checksum");
    }
    const bool aborted = options_.read_committed && filter.is_aborted(*batch);
    if (batch->next_offset().v <= p.fetch_offset) continue;
    if (!batch->is_control() && !aborted) {
      TRY_ASSIGN(FetchedBatch read, FetchedBatch::read(where, *batch, p.fetch_offset, codecs_,
                                                       options_.inflated_bytes_max, options_.views_max));
      if (!read.records.empty()) {
        const uint64_t connections = client_.fetch_connections();
        read.topic_id = topic_id;
        read.after_reconnect = std::exchange(p.connections, connections) != connections;
        p.ready_bytes += read.storage_bytes;
        p.ready.push_back(std::move(read));
      }
    }
    advanced_ = true;
    p.fetch_offset = batch->next_offset().v;
    if (p.ready_bytes >= options_.buffered_bytes_max) break;  // the rest is fetched again
  }
  if (batches.position() == 0 && batches.torn_bytes() > 0) {
    // Not even one batch fitted: fetch more bytes next time.
    if (p.bytes_max >= kPartitionBytesLimit) {
      return Error(ErrorCode::limit_exceeded,
                   "a batch of " + std::to_string(batches.torn_batch_size()) + " bytes");
    }
    p.bytes_max *= 2;
  }
  return {};
}

}  // namespace millrace::client
