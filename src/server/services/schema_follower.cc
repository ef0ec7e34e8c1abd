#include "server/services/schema_follower.h"

#include <pthread.h>

#include <future>

#include "broker/request/broker_requests.h"
#include "broker/request/loop_state.h"
#include "client/aborted_filter.h"
#include "record/batch_iterator.h"
#include "wire/messages/fetch.h"
#include "wire/messages/list_offsets.h"

namespace millrace::server {

// Folds the topic into a Store. Blocks; used only by the follower's thread.
class SchemaFollower::Reader {
 public:
  explicit Reader(SchemaFollower& owner) : owner_(owner) {}

  const registry::Store& store() const { return store_; }
  /// Whether store() has changed since the last call.
  bool take_changed() { return std::exchange(changed_, false); }

  /// Reads everything that was committed before this call. The end comes from ListOffsets, because a new
  /// leader's Fetch responses can have an outdated high watermark. Like the registry, it waits for open
  /// transactions and skips aborted ones.
  Status catch_up() {
    TRY_ASSIGN(const Location now, locate());
    if (std::exchange(at_, now).topic != now.topic) start_over();
    // The first registration creates the topic, and CreateTopics waits until all brokers know of it.
    if (at_.topic.is_zero()) return {};
    TRY_ASSIGN(const int64_t end, list_offset(kLatest));
    if (next_offset_ > end) start_over();  // after an unclean leader election
    if (!next_offset_) {
      TRY_ASSIGN(next_offset_, list_offset(kEarliest));
    }
    while (*next_offset_ < end) {
      const int64_t from = *next_offset_;
      Result<Fetched> batches = fetch(from);
      if (batches.code() == ErrorCode::offset_out_of_range) start_over();
      if (!batches.ok()) return batches.error();
      TRY(fold(*batches));
      if (*next_offset_ == from) return ErrorCode::offset_not_available;
    }
    return {};
  }

 private:
  static constexpr int64_t kLatest = -1;
  static constexpr int64_t kEarliest = -2;
  static constexpr int16_t kListOffsetsVersion = 7;
  static constexpr int16_t kFetchVersion = 13;
  static constexpr int8_t kReadCommitted = 1;
  static constexpr int32_t kFetchBytes = 4 << 20;
  static constexpr int32_t kTimeoutMs = 3000;
  static constexpr std::chrono::milliseconds kStopCheck{50};

  struct Location {
    Uuid topic{};  // zero if there is none
    BrokerId leader = kNoBroker;
  };
  struct Fetched {
    Bytes batches{};
    client::AbortedFilter filter;
  };
  template <class T>
  using Reply = std::function<void(Result<T>)>;

  void start_over() {
    next_offset_.reset();
    store_ = {};
    changed_ = true;
  }

  // Runs `work` on the loop and waits for its reply. `work` can outlive this object.
  template <class T>
  Result<T> on_loop(std::function<void(broker::LoopState&, Reply<T>)> work) {
    const auto promise = std::make_shared<std::promise<Result<T>>>();
    std::future<Result<T>> result = promise->get_future();
    owner_.loop_.post([state = owner_.state_, work, promise] {
      work(state(), [promise](Result<T> value) { promise->set_value(std::move(value)); });
    });
    while (!owner_.stopping_) {
      if (result.wait_for(kStopCheck) == std::future_status::ready) return result.get();
    }
    return ErrorCode::cancelled;
  }

  template <class T, class Request>
  Result<T> ask_leader(int16_t version, const Request& request,
                       Result<T> (*extract)(const typename Request::Response&)) {
    return on_loop<T>([=, leader = at_.leader](broker::LoopState& state, const Reply<T>& reply) {
      broker::requests_of(state).send(leader, version, request, kTimeoutMs,
                                      [=](const Result<typename Request::Response>& response) {
                                        reply(response.ok() ? extract(*response) : response.error());
                                      });
    });
  }

  Result<Location> locate() {
    return on_loop<Location>([name = owner_.topic_](broker::LoopState& state, const Reply<Location>& reply) {
      const meta::Topic* topic = state.view ? state.view->image->topic(name) : nullptr;
      if (topic == nullptr || topic->partitions.empty()) return reply(Location());
      reply(Location{topic->id, topic->partitions[0].leader});
    });
  }

  Result<int64_t> list_offset(int64_t which) {
    wire::ListOffsetsRequest request;
    request.replica_id = -1;
    request.topics.emplace_back().name = owner_.topic_;
    request.topics[0].partitions.emplace_back().timestamp = which;
    return ask_leader(kListOffsetsVersion, request, offset_in);
  }

  static Result<int64_t> offset_in(const wire::ListOffsetsResponse& response) {
    if (response.topics.empty() || response.topics[0].partitions.empty()) return ErrorCode::corrupt;
    const auto& partition = response.topics[0].partitions[0];
    if (partition.error_code != 0) return error_from_wire(partition.error_code);
    return partition.offset;
  }

  Result<Fetched> fetch(int64_t from) {
    wire::FetchRequest request;
    request.isolation_level = kReadCommitted;
    request.min_bytes = 1;
    request.max_wait_ms = kTimeoutMs / 2;
    request.topics.emplace_back().topic_id = at_.topic;
    auto& partition = request.topics[0].partitions.emplace_back();
    partition.fetch_offset = from;
    partition.partition_max_bytes = kFetchBytes;
    return ask_leader(kFetchVersion, request, batches_in);
  }

  static Result<Fetched> batches_in(const wire::FetchResponse& response) {
    if (response.responses.empty() || response.responses[0].partitions.empty())
      return ErrorCode::offset_not_available;
    const auto& partition = response.responses[0].partitions[0];
    if (partition.error_code != 0) return error_from_wire(partition.error_code);
    return Fetched{to_bytes(partition.records.view), client::AbortedFilter(partition)};
  }

  Status fold(Fetched& fetched) {
    for (record::BatchIterator iterator(fetched.batches);;) {
      TRY_ASSIGN(const std::optional<record::BatchView> batch, iterator.next());
      if (!batch) return {};
      if (!fetched.filter.is_aborted(*batch) && !batch->is_control()) TRY(fold_batch(*batch));
      next_offset_ = batch->last_offset().v + 1;
    }
  }

  Status fold_batch(const record::BatchView& batch) {
    TRY_ASSIGN(const auto opened, record::OpenedBatch::open(batch, codecs_, record::kInflatedMaxDefault));
    record::Record entry;
    for (record::RecordReader reader = opened.reader();;) {
      TRY_ASSIGN(const bool more, reader.next(entry));
      if (!more) return {};
      const int64_t offset = opened.offset_of(entry).v;
      if (!entry.key || offset < *next_offset_) continue;
      const Result<registry::Record> decoded = decoder_.decode(
          offset, as_text(*entry.key), entry.value ? std::optional(as_text(*entry.value)) : std::nullopt);
      if (decoded.ok()) store_.apply(*decoded, as_text(*entry.key));  // the registry reports the others
      changed_ = true;
    }
  }

  SchemaFollower& owner_;
  Location at_;
  std::optional<int64_t> next_offset_;  // absent: read the topic from its start
  record::Codecs codecs_;
  registry::RecordDecoder decoder_;
  registry::Store store_;
  bool changed_ = false;
};

/// Does nothing if `thread` runs already. False if the process can have no more threads.
template <class Work>
static bool try_to_start(std::thread& thread, Work work) {
  try {
    if (!thread.joinable()) thread = std::thread(std::move(work));
    return true;
  } catch (const std::system_error&) {
    return false;
  }
}

void SchemaFollower::prepare() {
  const std::lock_guard lock(mutex_);
  if (!snapshot_) snapshot_ = std::make_shared<const SchemaSnapshot>();
  // Without the thread no schema is known. Batches are then rejected, and the next check tries again.
  if (!stopping_) try_to_start(thread_, [this] { run(); });
}

void SchemaFollower::stop() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_one();
  if (thread_.joinable()) thread_.join();
  for (auto& [home, checker] : checkers_) {
    checker.changed.notify_one();
    if (checker.thread.joinable()) checker.thread.join();
  }
}

Status SchemaFollower::check(const broker::SchemaPolicy& policy, const record::OpenedBatch& batch, bool fresh,
                             std::vector<record::RecordError>& errors) {
  prepare();
  std::unique_lock lock(mutex_);
  const std::shared_ptr<const SchemaSnapshot> snapshot = snapshot_;
  lock.unlock();
  std::set<SchemaKey> wanted;
  const Status status = snapshot->check(policy, batch, fresh, errors, wanted);
  if (status.code() == ErrorCode::not_found) {
    lock.lock();
    if (wanted_.size() < kWantedSchemasMax) wanted_.merge(wanted);
    lock.unlock();
  }
  return status;
}

void SchemaFollower::check_off_loop(broker::BatchChecks checks, bool fresh, io::Loop& home,
                                    std::function<void()> done) {
  std::unique_lock lock(mutex_);
  if (stopping_) return;
  Checker& checker = checkers_[&home];
  ASSERT(!checker.task);
  checker.task = [this, batches = std::move(checks), fresh, &home,
                  then = std::move(done)](record::Codecs& codecs) {
    check_all(batches, fresh, codecs);
    home.post(then);
  };
  if (try_to_start(checker.thread, [this, &checker] { run_checker(checker); }))
    return checker.changed.notify_one();
  const auto task = std::exchange(checker.task, nullptr);
  lock.unlock();
  record::Codecs codecs;
  task(codecs);
}

void SchemaFollower::run_checker(Checker& checker) {
  (void)::pthread_setname_np(::pthread_self(), "schema-check");
  record::Codecs codecs;
  while (true) {
    std::unique_lock lock(mutex_);
    checker.changed.wait(lock, [&] { return stopping_ || checker.task; });
    if (stopping_) return;
    const auto task = std::exchange(checker.task, nullptr);
    lock.unlock();
    task(codecs);
  }
}

void SchemaFollower::check_all(const broker::BatchChecks& checks, bool fresh, record::Codecs& codecs) {
  // The time for one batch is limited, but a connection can send thousands, and the others wait for all.
  constexpr std::chrono::seconds kConnectionTimeMax{1};
  std::map<uint64_t, std::chrono::nanoseconds> spent;
  for (const std::shared_ptr<broker::BatchCheck>& one : checks) {
    if (stopping_) return;
    if (spent[one->connection] > kConnectionTimeMax) {
      one->result = Error(ErrorCode::not_enough_replicas,
                          "the schema validation of earlier batches took too long; send the batch again");
      continue;
    }
    const auto begun = std::chrono::steady_clock::now();
    const auto opened =
        record::OpenedBatch::open(*record::BatchView::parse(one->batch), codecs, one->inflated_max);
    one->result = opened.ok() ? check(*one->policy, *opened, fresh, one->errors)
                              : Error(ErrorCode::invalid_record, opened.error().message);
    spent[one->connection] += std::chrono::steady_clock::now() - begun;
  }
}

void SchemaFollower::refresh(io::Loop& home, std::function<void(Status)> done) {
  const std::lock_guard lock(mutex_);
  if (!stopping_ && !try_to_start(thread_, [this] { run(); }))
    return home.post(
        std::bind_front(std::move(done), Error(ErrorCode::limit_exceeded, "cannot start a thread")));
  waiters_.emplace_back(&home, std::move(done));
  changed_.notify_one();
}

void SchemaFollower::run() {
  (void)::pthread_setname_np(::pthread_self(), "schema-table");
  constexpr std::chrono::seconds kPollInterval{1};  // finds deletions; registrations are read on demand
  Reader reader(*this);
  registry::Store complete;  // as of the last successful catch_up()
  ErrorCode reported = ErrorCode::none;
  std::unique_lock lock(mutex_);
  while (!stopping_) {
    const auto waiters = std::exchange(waiters_, {});
    const std::set<SchemaKey> wanted = std::exchange(wanted_, {});
    const std::shared_ptr<const SchemaSnapshot> previous = snapshot_;
    lock.unlock();

    Status status = reader.catch_up();
    if (!status.ok()) {
      status = Error(status.code(),
                     fmt::format("Cannot read the topic {}: {}", topic_, error_name(status.code())));
      if (!waiters.empty() && !stopping_ && std::exchange(reported, status.code()) != status.code())
        trace_.warn("{}; records with unknown schemas get a retriable error", status.error().message);
    } else {
      reported = ErrorCode::none;
    }
    const bool changed = status.ok() && reader.take_changed();
    if (changed) complete = reader.store();
    auto next = changed || !wanted.empty()
                    ? std::make_shared<const SchemaSnapshot>(complete, *previous, wanted)
                    : previous;

    lock.lock();
    snapshot_ = std::move(next);
    for (const auto& waiter : waiters) waiter.first->post([done = waiter.second, status] { done(status); });
    changed_.wait_for(lock, kPollInterval, [this] { return stopping_ || !waiters_.empty(); });
  }
}

}  // namespace millrace::server
