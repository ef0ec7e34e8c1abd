#include "platform/rest/consumer_instance.h"

#include <fmt/format.h>

#include "base/strings/json_string.h"
#include "platform/rest/errors.h"
#include "platform/rest/json_reader.h"
#include "wire/messages/offset_commit.h"

namespace millrace::rest {
namespace {

constexpr size_t kPollRecordsMax = 10'000;
constexpr int64_t kPollWaitMs = 10'000;
constexpr int64_t kHeartbeatMs = 1'000;
constexpr int16_t kLastCommitByName = 9;  // later versions have only topic ids
constexpr size_t kPageBytes = 16 << 20;   // a response ends with the record that exceeds this

Error mixed_modes() {
  return problem(Problem::illegal_state,
                 "Illegal state: a subscription and an assignment exclude each other");
}

client::GroupOffsets without_metadata(const Offsets& offsets) {
  client::GroupOffsets out;
  for (const auto& [where, offset] : offsets) out[where].offset = offset;
  return out;
}

}  // namespace

/// The response to a read. A worker makes it, because a record's schema may have to be fetched.
struct ConsumerInstance::Page {
  std::vector<client::FetchedBatch> batches;  // encode() removes the records that it adds to the body
  std::string body = "[";
  Offsets first_offsets{};
  Status stopped_by{};  // a record that could not be converted

  /// `elsewhere` is the caller if its address is not the one for which the records were fetched.
  void encode(EmbeddedFormat format, registry::Client& schemas, size_t bytes_max, Caller* elsewhere) {
    JsonReader reader;
    size_t bytes = 0;
    for (client::FetchedBatch& batch : batches) {
      if (elsewhere != nullptr) stopped_by = elsewhere->check(security::Operation::read, batch.where.topic);
      if (!stopped_by.ok()) return;
      const std::string head = "{\"topic\":" + json_quoted(batch.where.topic) + ",\"key\":";
      for (; !batch.records.empty(); batch.records = batch.records.subspan(1)) {
        const client::FetchedRecord& r = batch.records.front();
        bytes += (r.key ? r.key->size() : 0) + (r.value ? r.value->size() : 0);
        const size_t before = body.size();
        // The first record is sent whatever its size, or the consumer could never pass it.
        if (before > 1 && (bytes > bytes_max || before > kPageBytes)) return;
        body.append(before > 1 ? "," : "").append(head);
        Status done = append_embedded(format, r, serde::RecordPart::key, reader, schemas, body);
        body += ",\"value\":";
        if (done.ok()) done = append_embedded(format, r, serde::RecordPart::value, reader, schemas, body);
        if (!done.ok()) {
          body.resize(before);
          stopped_by = problem(
              Problem::kafka, fmt::format("cannot read offset {} of {} as {}: {}", r.offset,
                                          to_string(batch.where), format_name(format), done.error().message));
          return;
        }
        fmt::format_to(std::back_inserter(body), R"(,"partition":{},"offset":{}}})", batch.where.partition,
                       r.offset);
        first_offsets.try_emplace(batch.where, r.offset);
      }
    }
  }
};

ConsumerInstance::ConsumerInstance(std::unique_ptr<blocking::Session> session,
                                   std::shared_ptr<std::string> token, io::WorkerPool& workers,
                                   std::string group, const InstanceConfig& config)
    : session_(std::move(session)),
      client_(session_->client()),
      token_(std::move(token)),
      workers_(workers),
      group_(std::move(group)),
      config_(config) {
  session_->on_loop([this] {
    commit_periodically();
    watch_topics();
  });
}

ConsumerInstance::~ConsumerInstance() {
  session_->on_loop([this] {
    life_.reset();
    end_read(problem(Problem::instance_not_found, "Consumer instance not found."));
    consumer_.reset();
    closing_.reset();
  });
}

Status ConsumerInstance::subscribe(std::set<std::string> topics, TopicPattern pattern) {
  return session_->wait<void>([&](const client::Done<void>& done) {
    if (!wanted_.assigned.empty()) return done(mixed_modes());
    wanted_.pattern = std::move(pattern);
    confirm_last_response();
    if (wanted_.pattern) return match_topics(done);
    if (topics == wanted_.topics) return done({});
    wanted_.topics = std::move(topics);
    restart(done);
  });
}

void ConsumerInstance::match_topics(client::Done<void> done) {
  if (!wanted_.pattern) return done({});
  client_.refresh(std::nullopt, false, 0, guarded([this, done](const Status& refreshed) {
                    if (!refreshed.ok() || !wanted_.pattern) return done(refreshed);
                    std::set<std::string> matching;
                    for (const auto& [name, topic] : client_.view().topics()) {
                      if (!topic.internal && wanted_.pattern(name)) matching.insert(name);
                    }
                    if (std::exchange(wanted_.topics, matching) == matching) return done({});
                    restart(done);
                  }));
}

void ConsumerInstance::watch_topics() {
  client_.loop().call_after(config_.metadata_max_age_ms,
                            guarded([this] { match_topics([this](const Status&) { watch_topics(); }); }));
}

Status ConsumerInstance::assign(const std::set<client::TopicPartition>& partitions) {
  TRY_ASSIGN(client::GroupOffsets stored, client::committed_of(*session_, group_));
  Offsets resets;
  for (const auto& where : partitions)
    resets[where] =
        config_.consumer.start == client::StartAt::beginning ? client::kEarliest : client::kLatest;
  TRY_ASSIGN(const Offsets defaults, look_up(resets));
  return session_->wait<void>([&](const client::Done<void>& done) {
    if (wanted_.pattern || !wanted_.topics.empty()) return done(mixed_modes());
    confirm_last_response();
    // A partition that stays assigned keeps its position; a new one starts at its committed offset, else by
    // auto.offset.reset.
    Offsets current = sent_offsets();
    for (const auto& start : wanted_.assigned) {
      if (!wanted_.without_offset.contains(start.first)) current.insert(start);
    }
    Wanted next;
    for (const auto& [where, fallback] : defaults) {
      const int64_t known = current.contains(where) ? current.at(where) : stored[where].offset;
      next.assigned[where] = known >= 0 ? known : fallback;
      if (known < 0 && config_.consumer.start == client::StartAt::fail) next.without_offset.insert(where);
    }
    wanted_ = std::move(next);
    restart(done);
  });
}

Status ConsumerInstance::unsubscribe() {
  return session_->wait<void>([this](const client::Done<void>& done) {
    confirm_last_response();
    end_consumption(done);
  });
}

void ConsumerInstance::abandon() {
  session_->on_loop([this] { end_consumption([this](const Status&) { closed_ = true; }); });
}

void ConsumerInstance::end_consumption(client::Done<void> done) {
  wanted_ = Wanted();
  close_consumer(std::move(done));
}

std::set<std::string> ConsumerInstance::subscription() {
  std::set<std::string> out;
  session_->on_loop([&] { out = wanted_.topics; });
  return out;
}

client::Partitions ConsumerInstance::assignment() {
  client::Partitions out;
  session_->on_loop([&] { out = assigned_partitions(); });
  return out;
}

client::Partitions ConsumerInstance::assigned_partitions() const {
  if (wanted_.assigned.empty() && consumer_) return consumer_->partitions();
  client::Partitions out;
  for (const auto& [where, offset] : wanted_.assigned) out.push_back(where);
  return out;
}

void ConsumerInstance::restart(client::Done<void> done) {
  close_consumer([this, done](const Status&) {
    start_consumer();
    done({});
  });
}

void ConsumerInstance::close_consumer(client::Done<void> done) {
  if (!consumer_ && !closing_) return done({});
  after_close_.push_back(std::move(done));
  if (closing_) return;
  // Both steps are posted: this function can run inside a callback of the consumer.
  const auto finish = [this](const Status& committed) {
    closing_.reset();
    revoked_ = false;
    if (read_) start_consumer();
    for (const auto& waiter : std::exchange(after_close_, {})) waiter(committed);
  };
  commit_confirmed([this, finish](const Status& committed) {
    later([this, finish, committed] {
      closing_->close(
          [this, finish, committed](const Status&) { later([finish, committed] { finish(committed); }); });
    });
  });
  closing_ = std::move(consumer_);
  polling_ = false;
  forget_records();
}

void ConsumerInstance::start_consumer() {
  const bool can_start =
      !wanted_.topics.empty() || (!wanted_.assigned.empty() && wanted_.without_offset.empty());
  if (consumer_ || closing_ || !can_start) return;
  client::ConsumerOptions options = config_.consumer;
  options.commit = false;  // the consumer would commit only as a member of the group
  consumer_ = std::make_unique<client::Consumer>(client_, options);
  if (wanted_.topics.empty()) {
    consumer_->assign(wanted_.assigned);
    return continue_read();
  }
  client::GroupOptions membership;
  membership.group = group_;
  membership.topics.assign(wanted_.topics.begin(), wanted_.topics.end());
  membership.metadata_max_age_ms = config_.metadata_max_age_ms;
  membership.heartbeat_interval_ms = kHeartbeatMs;
  client::RebalanceListener listener;
  // Rebalances are eager, so they take all partitions.
  listener.on_lost = [this](const client::Partitions&, const std::function<void()>& ready) {
    forget_records();
    ready();
  };
  listener.on_revoked = [this](const client::Partitions&, const std::function<void()>& ready) {
    commit_confirmed([this, ready](const Status&) { later(ready); });
    forget_records();
    revoked_ = true;
  };
  listener.on_assigned = [this](const client::Partitions&) { revoked_ = false; };
  consumer_->subscribe(std::move(membership), std::move(listener));
  continue_read();
}

void ConsumerInstance::forget_records() {
  if (!unconfirmed_.empty()) lost_sent_records_ = true;
  fetched_.clear();
  unconfirmed_.clear();
  committed_.clear();
  page_outdated_ = true;
}

Result<Offsets> ConsumerInstance::look_up(const Offsets& timestamps) {
  TRY_ASSIGN(const client::PartitionOffsets found, client::offsets_of_existing(*session_, timestamps));
  Offsets out;
  Offsets too_late;
  for (const auto& [where, timestamp] : timestamps) {
    if (!found.contains(where))
      return problem(Problem::partition_not_found, "Partition not found: " + to_string(where));
    const client::OffsetAt& at = found.at(where);
    if (at.error != ErrorCode::none) return at.error;
    if (at.offset < 0 && timestamp >= 0) {
      too_late[where] = client::kLatest;
    } else {
      out[where] = at.offset;
    }
  }
  // A time after the last record means the end of the partition.
  if (too_late.empty()) return out;
  TRY_ASSIGN(Offsets ends, look_up(too_late));
  out.merge(ends);
  return out;
}

Status ConsumerInstance::seek(const Offsets& offsets) {
  return session_->wait<void>([&](const client::Done<void>& done) {
    const client::Partitions owned = assigned_partitions();
    for (const auto& [where, offset] : offsets) {
      if (revoked_ || !std::binary_search(owned.begin(), owned.end(), where))
        return done(
            problem(Problem::illegal_state, "Illegal state: " + to_string(where) + " is not assigned"));
    }
    move_to(offsets);
    done({});
  });
}

void ConsumerInstance::move_to(const Offsets& offsets) {
  for (const auto& [where, offset] : offsets) {
    if (consumer_) (void)consumer_->seek(where, offset);
    if (!wanted_.assigned.empty()) wanted_.assigned[where] = offset;
    wanted_.without_offset.erase(where);
    unconfirmed_.erase(where);
  }
  std::erase_if(fetched_, [&](const client::FetchedBatch& batch) { return offsets.contains(batch.where); });
  page_outdated_ = true;
}

void ConsumerInstance::confirm_last_response() {
  const Offsets first_offsets = std::exchange(unconfirmed_, {});
  if (first_offsets.empty()) return;
  const http::Delivery delivery = *delivery_;
  if (delivery == http::Delivery::assumed) doubtful_in_a_row_ = 0;
  // Only the first doubt counts: behind a load balancer that resets every connection, reads would never advance.
  const bool is_first_doubt = delivery == http::Delivery::doubtful && doubtful_in_a_row_++ == 0;
  if (is_first_doubt || delivery == http::Delivery::missing) move_to(first_offsets);
}

// The consumer's position is ahead of the caller by the records that are fetched but not sent.
Offsets ConsumerInstance::sent_offsets() const {
  Offsets out;
  if (!consumer_ || revoked_) return out;
  for (const client::FetchedBatch& batch : fetched_)
    out.try_emplace(batch.where, batch.records.front().offset);
  out.merge(consumer_->positions());
  return out;
}

Status ConsumerInstance::commit(client::GroupOffsets offsets) {
  return session_->wait<void>([&](const client::Done<void>& done) {
    if (offsets.empty() && std::exchange(lost_sent_records_, false))
      return done(problem(Problem::kafka,
                          "the partitions were revoked before the commit; their records are read again"));
    if (offsets.empty()) {
      confirm_last_response();
      offsets = without_metadata(sent_offsets());
    }
    for (const auto& [where, offset] : offsets) unconfirmed_.erase(where);
    send_commit(offsets, done);
  });
}

void ConsumerInstance::commit_periodically() {
  client_.loop().call_after(config_.consumer.commit_interval_ms, guarded([this] {
                              commit_confirmed([this](const Status&) { commit_periodically(); });
                            }));
}

void ConsumerInstance::commit_confirmed(client::Done<void> done) {
  // The last response may have been lost, so only the next read confirms its records. merge() keeps these entries.
  Offsets offsets = unconfirmed_;
  offsets.merge(sent_offsets());
  if (!config_.consumer.commit || offsets == committed_) return done({});
  send_commit(without_metadata(offsets), [this, offsets, done](const Status& result) {
    if (result.ok() && consumer_ && !revoked_) committed_ = offsets;
    done(result);
  });
}

void ConsumerInstance::send_commit(const client::GroupOffsets& offsets, client::Done<void> done) {
  if (offsets.empty()) return done({});
  client::GroupIdentity identity;
  identity.group = group_;
  if (consumer_ && consumer_->member() != nullptr) identity = consumer_->member()->identity();
  Offsets numbers;
  for (const auto& [where, entry] : offsets) numbers[where] = entry.offset;
  wire::OffsetCommitRequest request;
  client::fill_offset_commit(request, identity, numbers, {});
  for (auto& topic : request.topics) {
    for (auto& p : topic.partitions)
      p.committed_metadata = offsets.at({topic.name, p.partition_index}).metadata;
  }
  // A handler's thread waits for the result, so a misspelled topic must fail at once.
  const auto error_to_retry = [](const wire::OffsetCommitResponse& response) {
    const ErrorCode code = client::first_partition_error(response);
    return code == ErrorCode::unknown_topic_or_partition ? ErrorCode::none : code;
  };
  client_.call<wire::OffsetCommitRequest>(
      client::Target::coordinator(group_), std::move(request), {.version_max = kLastCommitByName},
      error_to_retry, guarded([done](const Result<wire::OffsetCommitResponse>& response) {
        done(response.ok() ? Status(client::first_partition_error(*response)) : Status(response.error()));
      }));
}

void ConsumerInstance::read(Read request) {
  later([this, request] {
    end_read(std::string("[]"));
    read_ = request;
    read_ended_ms_ = INT64_MAX;
    // A bearer token expires. The next login at a broker uses that of the latest read.
    *token_ = request.exchange->request().credentials.secret;
    if (!wanted_.without_offset.empty())
      return end_read(problem(Problem::kafka,
                              "the group has no offset for " + to_string(*wanted_.without_offset.begin())));
    if (wanted_.topics.empty() && !wanted_.pattern && wanted_.assigned.empty())
      return end_read(problem(Problem::illegal_state,
                              "Illegal state: the consumer has no subscription and no assignment"));
    confirm_last_response();
    lost_sent_records_ = false;
    read_timer_ = client_.loop().call_after(request.wait_ms, [this] {
      read_timer_ = 0;
      continue_read();
    });
    start_consumer();
    continue_read();
  });
}

void ConsumerInstance::continue_read() {
  if (!read_ || encoding_) return;
  if (!fetched_.empty()) return encode_page();
  if (read_timer_ == 0) return end_read(std::string("[]"));
  if (!consumer_ || std::exchange(polling_, true)) return;
  consumer_->poll_batches(kPollWaitMs, kPollRecordsMax, [this, source = consumer_.get()](auto batches) {
    if (source == consumer_.get()) polled(std::move(batches));
  });
}

void ConsumerInstance::polled(Result<std::vector<client::FetchedBatch>> batches) {
  polling_ = false;
  if (batches.ok()) {
    fetched_ = std::move(*batches);
    return later([this] { continue_read(); });
  }
  if (!read_) return;  // the next poll fails again
  end_read(batches.error());
  // A consumer that has failed cannot be used any more. The next read starts another.
  for (const auto& [where, offset] : sent_offsets()) {
    if (!wanted_.assigned.empty()) wanted_.assigned[where] = offset;
  }
  close_consumer([](const Status&) {});
}

void ConsumerInstance::encode_page() {
  encoding_ = true;
  page_outdated_ = false;
  const auto page = std::make_shared<Page>(Page{fetched_});
  const auto& login = client_.options().login;
  const bool has_moved =
      read_->caller->restricted() &&
      login->config().forwarded_for != read_->exchange->request().credentials.forwarded_for;
  std::function<void()> work = [page, has_moved, format = config_.format, request = *read_,
                                loop = &client_.loop(), send = guarded([this, page] { send_page(*page); })] {
    page->encode(format, request.caller->schemas(), request.bytes_max,
                 has_moved ? request.caller.get() : nullptr);
    loop->post(send);
  };
  workers_.offer(work);  // fails only if the proxy is stopping
}

void ConsumerInstance::send_page(Page& page) {
  encoding_ = false;
  // A seek, a rebalance or another read came while the worker encoded.
  if (page_outdated_) return continue_read();
  if (read_->exchange->is_closed()) return end_read(std::string());  // the next read gets these records
  if (page.first_offsets.empty()) return end_read(page.stopped_by.error());
  fetched_ = std::move(page.batches);
  std::erase_if(fetched_, [](const client::FetchedBatch& batch) { return batch.records.empty(); });
  unconfirmed_ = std::move(page.first_offsets);
  delivery_ = read_->exchange->watch_delivery();
  end_read(std::move(page.body += ']'));
}

void ConsumerInstance::end_read(Result<std::string> body) {
  if (!read_) return;
  if (read_timer_ != 0) client_.loop().cancel(std::exchange(read_timer_, 0));
  read_->exchange->respond(body.ok() ? http::Response{200, std::move(*body), media_type_of(config_.format)}
                                     : response_of(body.error(), Version::v2));
  read_.reset();
  page_outdated_ = true;
  read_ended_ms_ = client_.now_ms();
}

}  // namespace millrace::rest
