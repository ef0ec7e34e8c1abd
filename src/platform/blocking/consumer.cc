#include "platform/blocking/consumer.h"

namespace millrace::blocking {

Consumer::Consumer(Session& session, client::ConsumerOptions options)
    : session_(session),
      client_(session.new_client()),
      consumer_(std::make_unique<client::Consumer>(*client_, options)) {}

Consumer::~Consumer() {
  session_.on_loop([this] {
    consumer_.reset();
    client_.reset();
  });
}

void Consumer::subscribe(client::GroupOptions group, RebalanceListener listener) {
  const auto queueing = [this](const RebalanceListener::Function& function) {
    return [this, function](const client::Partitions& which, std::function<void()> ready = nullptr) {
      // A loss replaces a revocation that has not been reported: it is too late to commit.
      std::erase_if(notices_, [](const Notice& n) { return n.ready != nullptr; });
      notices_.push_back({function, which, std::move(ready)});
      consumer_->wake();
    };
  };
  client::RebalanceListener queued;
  if (listener.on_assigned || listener.on_revoked || listener.on_lost)
    queued = {queueing(listener.on_assigned), queueing(listener.on_revoked), queueing(listener.on_lost)};
  session_.on_loop([&] { consumer_->subscribe(std::move(group), std::move(queued)); });
}

Result<std::vector<client::FetchedBatch>> Consumer::poll(int64_t wait_ms, size_t records_max) {
  using Batches = std::vector<client::FetchedBatch>;
  TRY_ASSIGN(Batches polled, session_.wait<Batches>([&](client::Done<Batches> done) {
    consumer_->wake();  // a cancelled poll may still be waiting
    if (!notices_.empty()) return done(Batches());
    consumer_->poll_batches(wait_ms, records_max, std::move(done));
  }));
  if (!polled.empty()) return polled;
  std::deque<Notice> due;
  session_.on_loop([&] { due.swap(notices_); });
  for (const Notice& notice : due) {
    if (notice.function) notice.function(notice.partitions);
    if (notice.ready) session_.on_loop(notice.ready);
  }
  return polled;
}

void Consumer::wake() {
  session_.on_loop([&] { consumer_->wake(); });
}

void Consumer::assign(const Offsets& offsets) {
  session_.on_loop([&] { consumer_->assign(offsets); });
}

void Consumer::pause(const client::Partitions& which) {
  session_.on_loop([&] { consumer_->pause(which); });
}

void Consumer::resume(const client::Partitions& which) {
  session_.on_loop([&] { consumer_->resume(which); });
}

void Consumer::done_with(const Offsets& next_offsets) {
  session_.on_loop([&] { consumer_->done_with(next_offsets); });
}

Status Consumer::seek(const client::TopicPartition& where, int64_t offset) {
  Status out;
  session_.on_loop([&] { out = consumer_->seek(where, offset); });
  return out;
}

client::Partitions Consumer::partitions() {
  client::Partitions out;
  session_.on_loop([&] { out = consumer_->partitions(); });
  return out;
}

Consumer::Offsets Consumer::positions() {
  Offsets out;
  session_.on_loop([&] { out = consumer_->positions(); });
  return out;
}

Consumer::Offsets Consumer::gaps() {
  Offsets out;
  session_.on_loop([&] { out = consumer_->gaps(); });
  return out;
}

client::GroupIdentity Consumer::identity() {
  client::GroupIdentity out;
  session_.on_loop([&] {
    if (consumer_->member() != nullptr) out = consumer_->member()->identity();
  });
  return out;
}

Status Consumer::commit() {
  return session_.wait<void>([this](auto done) { consumer_->commit(std::move(done)); });
}

Status Consumer::commit(const std::string& group, const Offsets& next_offsets) {
  client::GroupIdentity as = identity();
  if (as.group != group) as = {group, "", -1, std::nullopt};
  return client::status_of_commit(session_.wait<std::map<client::TopicPartition, ErrorCode>>([&](auto done) {
    client::commit_offsets(*client_, as, next_offsets, 0, std::move(done), client::Purpose::general);
  }));
}

Status Consumer::commit_as_member(const Offsets& next_offsets, const client::OffsetMetadata& metadata) {
  const client::GroupIdentity as = identity();
  // A group without members would accept such a commit.
  if (as.generation < 0)
    return Error(ErrorCode::unknown_member_id, "the consumer is not a member of its group");
  return client::status_of_commit(session_.wait<std::map<client::TopicPartition, ErrorCode>>([&](auto done) {
    client::commit_offsets(*client_, as, next_offsets, 0, std::move(done), client::Purpose::general,
                           metadata);
  }));
}

Status Consumer::close() {
  return session_.wait<void>([this](auto done) { consumer_->close(std::move(done)); }, false);
}

}  // namespace millrace::blocking
