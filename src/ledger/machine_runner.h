// Runs a coordinator's state machine on one partition: passes it the requests in order, appends the records
// that it produces, and holds back each response until everything appended before it is committed. It loads
// the state machine from the log, and discards and reloads it when an append fails. Everything runs on one
// loop.
//
// A Machine has these methods:
//   handle(Token, const Request&, const Context&, Now, Output&)   for each request type
//   apply(key, value, Now)                                        the only change of replicated state
//   tick(Now, Output&), next_deadline_mono_ms(), on_loaded(Now)
//
// tick() handles expired deadlines. Output has `replies` {token, response}, `records` {key, optional value}
// and the flag `only_records`, which says that the request or tick changed nothing except through its
// records. Records that together exceed the maximum message size are written as several batches.
#pragma once

#include <algorithm>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/plants.h"
#include "base/trace.h"
#include "io/clock.h"
#include "io/disk.h"
#include "ledger/partition_reader.h"
#include "partition/partition.h"
#include "record/builder.h"

namespace millrace::ledger {

template <class Machine, class Token, class Output, class Context, class Response>
class MachineRunner final
    : public partition::CommitWaiter,
      public std::enable_shared_from_this<MachineRunner<Machine, Token, Output, Context, Response>> {
 public:
  using Done = std::function<void(Result<Response>)>;
  using Make = std::function<std::unique_ptr<Machine>()>;
  using Inform = std::function<void(Machine&, Now)>;

  struct Environment {
    io::Loop* loop = nullptr;
    io::Disk* disk = nullptr;
    const io::Clock* clock = nullptr;
    Trace trace;
  };
  static constexpr size_t kOutstandingMax = 100'000;
  static constexpr int64_t kRestartMs = 1'000;

  MachineRunner(Environment environment, std::shared_ptr<partition::Partition> partition, Make make)
      : env_(std::move(environment)), partition_(std::move(partition)), make_(std::move(make)) {}

  io::Loop& loop() override { return *env_.loop; }

  /// Sets a function that gives the machine data that is not in its log. The function is called at once for
  /// the current machine, and for each new machine before loading. Replaces the previous function. On the
  /// loop.
  void inform(Inform inform) {
    inform_ = std::move(inform);
    if (!machine_) return;
    inform_(*machine_, env_.clock->now());
    if (state_ == State::active) arm_tick();
  }

  /// Starts to load the machine. On the loop. Requests fail with coordinator_load_in_progress until it is
  /// loaded.
  void start() {
    state_ = State::loading;
    const uint64_t life = ++life_;
    machine_ = make_();
    if (inform_) inform_(*machine_, env_.clock->now());
    // The reader stops at the high watermark, but uncommitted records may still become part of the state:
    // wait until they are committed. A new leader gets its followers' fetches within milliseconds.
    const Result<partition::Offsets> offsets = partition_->offsets();
    if (offsets.ok() && offsets->high_watermark < offsets->log_end) {
      restart_later();
      loads_at_ = offsets->log_end;
      const auto tag = static_cast<uint64_t>(loads_at_.v);
      if (partition_->await_commit(loads_at_, this->shared_from_this(), tag)) {
        env_.loop->post([self = this->shared_from_this(), this, tag] { on_commit(tag, ErrorCode::none); });
      }
      return;
    }
    loads_at_ = kNoOffset;
    if (planted(Plant::serve_before_loaded)) state_ = State::active;
    auto reader = std::make_shared<PartitionReader>(*env_.disk, *env_.loop, partition_);
    reader->run(
        [self = this->shared_from_this(), this, life](const StoredRecord& r) {
          if (life == life_) machine_->apply(r.key, r.value, Now{env_.clock->now().mono_ms, r.timestamp_ms});
        },
        [self = this->shared_from_this(), this, life, begun_ns = env_.clock->mono_ns()](Status status,
                                                                                        uint64_t records) {
          if (life != life_) return;
          if (!status.ok()) {
            // Repeated every second while the partition cannot be read.
            uint64_t held_back = 0;
            if (complaints_.admit(env_.clock->now().mono_ms, held_back)) {
              const std::string& why = status.error().message;
              env_.trace.error("{}: loading failed: {}", partition_->name().text(),
                               why.empty() ? error_name(status.code()) : std::string_view(why));
            }
            restart_later();
            return;
          }
          if (records > 0) {
            env_.trace.info("{}: {} records loaded in {} ms", partition_->name().text(), records,
                            (env_.clock->mono_ns() - begun_ns) / 1'000'000);
          }
          state_ = State::active;
          machine_->on_loaded(env_.clock->now());
          arm_tick();
        });
  }

  /// Stops permanently (the partition moves or is deleted). Unanswered requests fail: see abandon().
  void stop(ErrorCode why) {
    state_ = State::stopped;
    ++life_;
    abandon(why);
  }

  /// Processes one request. On the loop; `done` is called once, on the loop.
  template <class Request>
  void submit(const Request& request, const Context& context, Done done) {
    // Another broker may lead by now and may have committed changes that this machine lacks, so even a
    // read-only request could get an outdated answer.
    if (partition_->in_doubt(env_.clock->now())) {
      done(Error(ErrorCode::not_coordinator));
      return;
    }
    if (waiting_.size() + opening_ >= kOutstandingMax) {
      done(Error(ErrorCode::coordinator_not_available, "too many requests wait for this coordinator"));
      return;
    }
    if (state_ == State::active && (partition_->needs_opening() || opening_ > 0)) {
      // The request may produce records, and appending them needs an open log: the log is opened on the
      // disk's pool, and requests stay in order.
      const auto then = [self = this->shared_from_this(), this, request, context, done](const Status& open) {
        --opening_;
        if (open.ok() || state_ != State::active) return accept(request, context, done);
        done(Error(coordinator_code(open.code())));
      };
      ++opening_;
      if (!partition_->gate().wake(*env_.loop, then)) return;
      --opening_;
    }
    accept(request, context, std::move(done));
  }

  bool active() const { return state_ == State::active; }
  const Machine* machine() const { return machine_.get(); }
  const partition::Partition& partition() const { return *partition_; }

  /// `tag`: the awaited offset.
  void on_commit(uint64_t tag, ErrorCode outcome) override {
    if (state_ == State::loading && outcome == ErrorCode::none &&
        loads_at_ == Offset(static_cast<int64_t>(tag)))
      start();
    if (state_ != State::active) return;
    if (outcome != ErrorCode::none) {
      fail(outcome);
      return;
    }
    committed_ = std::max(committed_, Offset(static_cast<int64_t>(tag)));
    release();
  }

 private:
  enum class State : uint8_t { loading, active, stopped };

  template <class Request>
  void accept(const Request& request, const Context& context, Done done) {
    if (state_ != State::active) {
      done(Error(state_ == State::stopped ? ErrorCode::not_coordinator
                                          : ErrorCode::coordinator_load_in_progress));
      return;
    }
    const Token token(++last_token_);
    waiting_.emplace(token, std::move(done));
    Output out;
    machine_->handle(token, request, context, env_.clock->now(), out);
    absorb(std::move(out));
  }

  struct Held {
    Offset committed_at;
    Token token;
    Response response;
  };

  /// Appends the output's records and queues its responses. False: the records were not appended.
  bool absorb(Output out) {
    if (!out.records.empty() && !append(out)) return false;
    for (auto& reply : out.replies) {
      if (planted(Plant::offsets_read_early) && out.records.empty()) {
        held_.push_front({committed_, reply.token, std::move(reply.response)});
      } else {
        held_.push_back({seen_, reply.token, std::move(reply.response)});
      }
    }
    release();
    arm_tick();
    return true;
  }

  bool append(const Output& out) {
    const size_t bytes_max = partition_->config()->validation.max_message_bytes;
    for (size_t from = 0; from < out.records.size();) {
      if (!append_batch(out, from, bytes_max)) return false;
    }
    return true;
  }

  /// Appends one batch of the records from `from` on, and sets `from` to the first record that did not fit.
  bool append_batch(const Output& out, size_t& from, size_t bytes_max) {
    const Now now = env_.clock->now();
    record::BatchBuilder builder;
    size_t end = from;
    for (; end < out.records.size(); ++end) {
      const record::OptionalBytes key = ByteView(out.records[end].key);
      const auto& stored = out.records[end].value;
      const record::OptionalBytes value = stored ? record::OptionalBytes(*stored) : std::nullopt;
      if (end > from && builder.size() + builder.record_size_max(key, value) > bytes_max) break;
      builder.append(now.wall_ms, key, value);
    }
    Bytes batch = builder.build();
    const Result<partition::Appended> appended =
        partition_->append(batch, true, *env_.loop, now, partition::Origin::broker);
    if (!appended.ok() && out.only_records && was_refused(appended.code())) {
      for (const auto& reply : out.replies) {
        const auto it = waiting_.find(reply.token);
        if (it == waiting_.end()) continue;
        const Done done = std::move(it->second);
        waiting_.erase(it);
        done(Error(coordinator_code(appended.code())));
      }
      return false;
    }
    if (!appended.ok()) {
      fail(appended.code());
      return false;
    }
    for (; from < end; ++from) {
      const auto& r = out.records[from];
      machine_->apply(r.key, r.value ? std::optional<ByteView>(*r.value) : std::nullopt, now);
    }
    seen_ = appended->last_offset + 1;
    return true;
  }

  // Sends the responses whose offsets are committed, and waits for the commit of the next one.
  void release() {
    while (!held_.empty()) {
      if (!is_committed(held_.front().committed_at)) return;
      Held h = std::move(held_.front());
      held_.pop_front();
      const auto it = waiting_.find(h.token);
      if (it == waiting_.end()) continue;  // already answered
      Done done = std::move(it->second);
      waiting_.erase(it);
      done(std::move(h.response));
    }
  }

  bool is_committed(Offset at) {
    if (at <= committed_ || planted(Plant::commit_answered_early)) return true;
    if (at <= awaited_) return false;
    if (partition_->await_commit(at, this->shared_from_this(), static_cast<uint64_t>(at.v))) {
      committed_ = std::max(committed_, at);
      return true;
    }
    awaited_ = at;
    return false;
  }

  void fail(ErrorCode why) {
    env_.trace.warn("{}: an append failed ({}); the coordinator is loaded again", partition_->name().text(),
                    error_name(why));
    restart_later();  // before abandon(), whose callbacks may submit new requests at once
    abandon(coordinator_code(why));
  }

  // Fails all unanswered requests with `why`, except that those waiting for a commit get
  // coordinator_not_available. Their records may still be committed, by this or another leader, and
  // not_coordinator would tell the client that nothing was committed.
  void abandon(ErrorCode why) {
    std::unordered_map<Token, Done> waiting = std::exchange(waiting_, {});
    std::vector<Done> in_doubt;
    for (const Held& h : std::exchange(held_, {})) {
      const auto it = waiting.find(h.token);
      if (it == waiting.end()) continue;
      in_doubt.push_back(std::move(it->second));
      waiting.erase(it);
    }
    seen_ = committed_ = awaited_ = Offset(0);
    for (const Done& done : in_doubt) done(Error(ErrorCode::coordinator_not_available));
    for (const auto& [token, done] : waiting) done(Error(why));
  }

  void restart_later() {
    state_ = State::loading;
    loads_at_ = kNoOffset;
    env_.loop->call_after(kRestartMs, [self = this->shared_from_this(), this, life = ++life_] {
      if (life == life_) start();
    });
  }

  /// Whether the error means that nothing was written and that the next append may succeed.
  static bool was_refused(ErrorCode code) {
    return code == ErrorCode::not_enough_replicas || code == ErrorCode::no_space ||
           code == ErrorCode::record_list_too_large;
  }

  // Maps an append error to the error for the client, as Kafka does. Errors that Kafka does not have become
  // retriable ones, because another coordinator, or this one after reloading, may succeed. Clients would
  // treat unknown_server_error as final.
  static ErrorCode coordinator_code(ErrorCode code) {
    switch (code) {
      case ErrorCode::unknown_topic_or_partition:
      case ErrorCode::not_enough_replicas:
      case ErrorCode::not_enough_replicas_after_append:
      case ErrorCode::request_timed_out:
      case ErrorCode::no_space:  // ends by itself when there is space again
        return ErrorCode::coordinator_not_available;
      case ErrorCode::record_list_too_large:
        return ErrorCode::invalid_commit_offset_size;
      default:
        return ErrorCode::not_coordinator;
    }
  }

  void arm_tick() {
    const int64_t due = machine_->next_deadline_mono_ms();
    const int64_t at = std::max(due, no_tick_before_ms_);
    if (due == kNoDeadline || (timer_ != 0 && at >= timer_at_)) return;
    if (timer_ != 0) env_.loop->cancel(timer_);
    timer_at_ = at;
    timer_ = env_.loop->call_after(std::max<int64_t>(at - env_.clock->now().mono_ms, 0),
                                   [self = this->shared_from_this(), this] { tick(); });
  }

  void tick() {
    timer_ = 0;
    if (state_ != State::active) return;
    if (partition_->needs_opening()) {
      const auto then = [self = this->shared_from_this(), this](const Status& open) {
        if (open.ok()) return tick();
        no_tick_before_ms_ = env_.clock->now().mono_ms + kRestartMs;
        if (state_ == State::active) arm_tick();
      };
      if (!partition_->gate().wake(*env_.loop, then)) return;
    }
    Output out;
    machine_->tick(env_.clock->now(), out);
    if (absorb(std::move(out)) || state_ != State::active) return;
    // The records were refused and nothing has changed: try again after a pause.
    no_tick_before_ms_ = env_.clock->now().mono_ms + kRestartMs;
    arm_tick();
  }

  const Environment env_;
  const std::shared_ptr<partition::Partition> partition_;
  const Make make_;
  Inform inform_;
  State state_ = State::loading;
  uint64_t life_ = 0;            // incremented at every restart: callbacks of earlier loads are ignored
  Offset loads_at_ = kNoOffset;  // loading starts when everything below is committed
  std::unique_ptr<Machine> machine_;
  std::unordered_map<Token, Done> waiting_;
  std::deque<Held> held_;
  size_t opening_ = 0;  // requests that wait until the log is open
  uint64_t last_token_ = 0;
  Offset seen_{0};       // after the last record appended
  Offset committed_{0};  // all records below this offset are known to be committed
  Offset awaited_{0};    // greatest offset whose commit is awaited
  io::TimerId timer_ = 0;
  int64_t timer_at_ = kNoDeadline;
  int64_t no_tick_before_ms_ = 0;
  TraceLimit complaints_{1, 60'000};
};

}  // namespace millrace::ledger
