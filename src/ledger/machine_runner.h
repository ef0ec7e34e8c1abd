// Runs a coordinator's state machine on one partition: passes it requests and events in order, appends the
// records that it produces, and holds back each response and message until all records before it are
// committed. It loads the state machine from the log. Everything runs on one loop.
//
// A Machine has these methods:
//   handle(Token, const Request&, const Context&, Now, Output&)   for each request type
//   on_event(const Event&, Now, Output&)                          for each event type, if there are any
//   apply(key, value, Now)                                        the only change of replicated state
//   tick(Now, Output&), next_deadline_mono_ms(), on_loaded(Now)   tick() handles expired deadlines
//   distrust(key)   optional. The record that was just loaded is older than an unclean election, so later ones may be lost.
//
// Output has `replies` {token, response}, `records` {key, optional value} and the flag `only_records`, which
// says that the call changed nothing except through its records. It may also have:
//   `messages`   a vector of requests to other brokers; see set_send()
//   `replaces_log`  set by tick(): the records hold the whole state. Earlier ones are deleted after the commit.
//   `producer`   optional {id, epoch}: the records belong to this producer's transaction. apply() then takes
//                the producer id as a fourth argument, and apply_marker(ProducerId, bool committed) follows.
//   `needs_barrier`  set by handle(): the reply must not come from a coordinator that has been replaced. If there
//                are no records, the runner adds a tombstone for Machine::barrier_key(), a key that never has a
//                value. A replaced leader cannot commit it. (A "read barrier", as in section 6.4 of the Raft thesis.)
//
// The state is limited (set_bytes_max()) if Context has `user`, an optional string. Records that do not fit
// into the user's share are refused with policy_violation; never if `user` is nullopt. The Machine may then have:
//   static extra_weight(key, value)                  bytes that a record takes beyond StoredBytes::weight()
//   make_room(user, is_own(key), Now, Output&)       adds tombstones to an Output that would be refused
//
// The records of an Output are applied before the machine's next call. All records of one iteration of the
// loop (a "tick") become one batch, unless they are transactional or exceed the maximum message size.
//
// If the partition refuses the records of an Output (too few replicas, no space), they are not applied, its
// replies become errors and its messages are dropped. Other requests are not affected. Without
// `only_records` the machine must undo its other changes in on_refused(const Output&, Now, Output&). The
// machine is discarded and loaded again if it has no such method, or if records that it has applied are lost.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <unordered_map>
#include <utility>
#include <vector>

#include "ledger/partition_reader.h"
#include "ledger/runner_base.h"

namespace millrace::ledger {

template <class Machine, class Token, class Output, class Context, class Response>
class MachineRunner final : public RunnerBase {
 public:
  using Answer = Result<Response>;
  using Done = std::function<void(Answer)>;
  using Make = std::function<std::unique_ptr<Machine>()>;
  using Inform = std::function<void(Machine&, Now)>;

  /// Passes events to one machine. They are dropped if that machine has been discarded.
  struct Events {
    std::weak_ptr<RunnerBase> runner;
    uint64_t life = 0;

    /// On the runner's loop.
    template <class Event>
    void deliver(const Event& event) const {
      if (const auto alive = runner.lock()) static_cast<MachineRunner&>(*alive).on_event(life, event);
    }
  };

  MachineRunner(Environment environment, std::shared_ptr<partition::Partition> log, Make make)
      : RunnerBase(std::move(environment), std::move(log)), make_(std::move(make)) {}

  /// Sets the function `send(message, Events)`, which gets each of the machine's messages after the commit.
  /// Call it before start().
  template <class Send>
  void set_send(Send send) {
    post_messages_ = [this, send](Output& out) {
      if (out.messages.empty()) return;
      after_commit([send, answers = events(), messages = std::move(out.messages)]() mutable {
        for (auto& message : messages) send(std::move(message), answers);
      });
    };
  }
  Events events() { return {weak_from_this(), life_}; }

  /// Sets a function that gives the machine data that is not in its log, such as the metadata image. The
  /// function is called at once for the current machine, and for each new machine before loading. Replaces
  /// the previous function.
  void inform(Inform tell) {
    inform_ = std::move(tell);
    if (!machine_) return;
    (void)settle();
    inform_(*machine_, env_.clock->now());
    advance();
  }

  /// Processes one request; `done` is called once.
  template <class Request>
  void submit(const Request& request, const Context& context, Done done) {
    // Another broker may lead by now and may have committed changes that this machine lacks, so even a
    // read-only request could get an outdated answer.
    if (partition().in_doubt(env_.clock->now())) return done(ErrorCode::not_coordinator);
    if (waiting_.size() + opening_ >= kOutstandingMax) return done(ErrorCode::coordinator_not_available);
    // `done` is always moved: a copy that is destroyed here might be the last owner of another loop's request.
    if (until_loaded_ && until_loaded_->size() < kOutstandingMax && !active()) {
      until_loaded_->push_back([this, request, context, done = std::move(done)]() mutable {
        submit(request, context, std::move(done));
      });
      return;
    }
    if (!must_open()) return accept(request, context, std::move(done));
    when_open([this, request, context, done = std::move(done)](ErrorCode error) mutable {
      if (error != ErrorCode::none) return done(error);
      accept(request, context, std::move(done));
    });
  }

  const Machine* machine() const { return machine_.get(); }

 private:
  static constexpr bool kTransactional = requires(Output out) { out.producer; };
  static constexpr bool kPrunes = requires(Output out) { out.replaces_log; };
  static constexpr bool kLimited = requires(Context context) { context.user; };
  /// A user whose share is full can add no keys, but the existing ones may grow to this many times the free bytes.
  static constexpr size_t kGrowthFactor = 2;

  struct Held {
    Offset committed_at;
    Token token;
    Response response;
  };
  struct Step {
    Now now;
    bool of_timer = false;
    Output out{};
    std::string user{};  // empty: each record counts for the same user as its predecessor
  };
  using Waiting = std::unordered_map<Token, Done>;

  // --- calls of the machine ---

  template <class Request>
  void accept(const Request& request, const Context& context, Done done) {
    if (!settle()) return done(inactive_code());
    const Token token = add_waiting(std::move(done));
    Step step{env_.clock->now()};
    machine_->handle(token, request, context, step.now, step.out);
    if constexpr (kLimited) {
      step.user = context.user.value_or("");
      if (context.user && !admit(step)) {
        refuse(step, ErrorCode::policy_violation);
        return advance();
      }
    }
    if constexpr (requires { step.out.needs_barrier; }) {
      // Records that are collected but not appended yet are a barrier, too.
      if (step.out.needs_barrier && step.out.records.empty() && seen_ != kUnwritten && may_have_successor()) {
        step.out.records.push_back({Machine::barrier_key(), std::nullopt});
        step.out.only_records = true;
      }
    }
    absorb(std::move(step));
  }

  template <class Event>
  void on_event(uint64_t life, const Event& event) {
    const auto run = [this, life](const Event& e) {
      if (life != life_ || !settle()) return;
      Step step{env_.clock->now()};
      machine_->on_event(e, step.now, step.out);
      absorb(std::move(step));
    };
    if (!must_open()) return run(event);
    when_open([run, event](ErrorCode) { run(event); });
  }

  void run_tick() override {
    if (!settle()) return;
    Step step{env_.clock->now(), true};
    machine_->tick(step.now, step.out);
    if constexpr (kPrunes) end_before_tick_ = partition().usage().offsets.log_end;
    absorb(std::move(step));
  }

  void make_machine() override {
    machine_ = make_();
    if (inform_) inform_(*machine_, env_.clock->now());
  }
  void apply(ByteView key, std::optional<ByteView> value, Now now, [[maybe_unused]] ProducerId producer,
             [[maybe_unused]] std::string_view user) override {
    if constexpr (kLimited) stored_.apply(key, weight_of(key, value), user, producer);
    if constexpr (kTransactional) {
      machine_->apply(key, value, now, producer);
    } else {
      machine_->apply(key, value, now);
    }
  }
  void apply_marker([[maybe_unused]] ProducerId producer, [[maybe_unused]] bool committed) override {
    stored_.apply_marker(producer, committed);
    if constexpr (kTransactional) machine_->apply_marker(producer, committed);
  }
  void distrust([[maybe_unused]] ByteView key) override {
    if constexpr (requires { machine_->distrust(key); }) machine_->distrust(key);
  }
  void on_loaded() override { machine_->on_loaded(env_.clock->now()); }
  int64_t next_deadline_mono_ms() const override { return machine_->next_deadline_mono_ms(); }

  // --- the limit ---

  static size_t weight_of(ByteView key, std::optional<ByteView> value) {
    if (!value) return 0;
    size_t weight = StoredBytes::weight(key, *value);
    if constexpr (requires { &Machine::extra_weight; }) weight += Machine::extra_weight(key, *value);
    return weight;
  }
  std::string_view user_of(const Step& step, ByteView key) const {
    return step.user.empty() ? stored_.user_of(key) : step.user;
  }

  bool admit(Step& step) {
    if (step.out.records.empty()) return true;
    const std::string_view user = user_of(step, step.out.records.front().key);
    if (fits(step.out, user)) return true;
    if constexpr (requires { &Machine::make_room; }) {
      machine_->make_room(
          user, [&](ByteView key) { return stored_.user_of(key) == user; }, step.now, step.out);
      if (fits(step.out, user)) return true;
    }
    note_limit_refusal(user);
    return false;
  }

  bool fits(const Output& out, std::string_view user) const {
    size_t added = 0;
    for (const auto& r : out.records) added += weight_of(r.key, view_of(r.value));
    if (stored_.budget().admits(user, added, bytes_max_)) return true;
    bool replaces = true;
    if constexpr (kTransactional) replaces = !out.producer;
    size_t freed = 0;
    bool adds_key = false;
    std::set<std::string_view> seen;
    for (const auto& r : out.records) {
      const UserBudget::Charge* old = stored_.find(r.key);
      if (old != nullptr && replaces && seen.insert(as_text(r.key)).second) freed += old->bytes();
      adds_key = adds_key || (old == nullptr && r.value);
    }
    return added <= freed ||
           stored_.budget().admits(user, added - freed, bytes_max_, adds_key ? 1 : kGrowthFactor);
  }

  // --- records ---

  static std::optional<ByteView> view_of(const std::optional<Bytes>& value) {
    return value ? std::optional<ByteView>(*value) : std::nullopt;
  }
  // Calls `use(key, value, headers)`.
  template <class Record, class Use>
  auto with_headers(const Step& step, const Record& r, Use use) const {
    const std::string_view user = r.value ? user_of(step, r.key) : std::string_view();
    const record::Header header{as_bytes(kUserHeader), as_bytes(user)};
    return use(ByteView(r.key), view_of(r.value), std::span(&header, user.empty() ? 0u : 1u));
  }
  template <class Record>
  size_t size_of(const Step& step, const Record& r) const {
    return with_headers(step, r, &record::BatchBuilder::record_size_max);
  }
  template <class Record>
  void add_to_batch(const Step& step, const Record& r) {
    with_headers(step, r, [&](auto... parts) { batch_->append(step.now.wall_ms, parts...); });
  }

  void absorb(Step&& step) {
    record::BatchOptions options;
    if constexpr (kTransactional) {
      if (const auto& p = step.out.producer)
        options = {.producer_id = p->id, .producer_epoch = p->epoch, .transactional = true};
    }
    size_t bytes = 0;
    for (const auto& r : step.out.records) bytes += size_of(step, r);
    if (bytes == 0) {
      hold(step.out);
    } else if (!options.transactional && collect(bytes)) {
      for (const auto& r : step.out.records) add_to_batch(step, r);
      unapplied_ = std::move(step);
      return;
    } else if (write_collected()) {
      write_alone(step, options);
    }
    advance();
  }

  // Brings the machine up to date before its next call. Returns active(). Records that are applied before
  // their append cannot be refused alone, so they are appended first if a refusal is likely.
  bool settle() {
    while (unapplied_) {
      if (partition().gate().refusal_likely()) {
        flush();
      } else {
        seen_ = kUnwritten;
        apply_unapplied();
      }
    }
    return active();
  }

  void apply_unapplied() {
    for (const auto& r : unapplied_->out.records)
      apply(r.key, view_of(r.value), unapplied_->now, kNoProducerId, user_of(*unapplied_, r.key));
    hold(unapplied_->out);
    unapplied_.reset();
  }

  void flush() override {
    if (batch_ && write_collected()) advance();
  }

  // Returns active().
  bool write_collected() {
    if (!batch_) return true;
    const ErrorCode error = write_batch();
    if (error == ErrorCode::none) {
      for (auto it = held_.rbegin(); it != held_.rend() && it->committed_at == kUnwritten; ++it)
        it->committed_at = seen_;
      if (unapplied_) apply_unapplied();
    } else if (unapplied_ && seen_ != kUnwritten) {
      refuse(*std::exchange(unapplied_, std::nullopt), error);
    } else {
      fail(error);
    }
    return active();
  }

  void write_alone(Step& step, const record::BatchOptions& options) {
    const size_t bytes_max = partition().config()->validation.max_message_bytes;
    const auto& records = step.out.records;
    for (auto from = records.begin(), end = from; from != records.end();) {
      batch_.emplace(options);
      for (; end != records.end() && (end == from || batch_->size() + size_of(step, *end) <= bytes_max);
           ++end)
        add_to_batch(step, *end);
      if (const ErrorCode error = write_batch(); error != ErrorCode::none) return refuse(step, error);
      for (; from != end; ++from)
        apply(from->key, view_of(from->value), step.now, options.producer_id, user_of(step, from->key));
    }
    hold(step.out);
  }

  void refuse(const Step& step, ErrorCode error) {
    if (!active() || !was_refused(error)) return fail(error);
    if (!step.out.only_records) {
      if constexpr (requires { &Machine::on_refused; }) {
        Output undone;
        machine_->on_refused(step.out, step.now, undone);
        ASSERT(undone.records.empty());
        hold(undone);
      } else {
        return fail(error);
      }
    }
    if (step.of_timer) pause_ticks();
    for (const auto& reply : step.out.replies) {
      if (const Done done = take_waiting(reply.token)) done(coordinator_code(error));
    }
  }

  // --- responses ---

  Token add_waiting(Done done) {
    const Token token(++last_token_);
    if (spare_.empty()) {
      waiting_.emplace(token, std::move(done));
    } else {
      spare_.key() = token;
      spare_.mapped() = std::move(done);
      waiting_.insert(std::move(spare_));
    }
    return token;
  }

  // Null if the request is already answered.
  Done take_waiting(Token token) {
    spare_ = waiting_.extract(token);
    return spare_.empty() ? Done() : std::exchange(spare_.mapped(), nullptr);
  }

  void hold(Output& out) {
    for (auto& reply : out.replies) {
      held_.push_back({seen_, reply.token, std::move(reply.response)});
    }
    if (post_messages_) post_messages_(out);
    if constexpr (kPrunes) {
      if (out.replaces_log) prune_after_commit(end_before_tick_);
    }
  }

  void release() override {
    while (!held_.empty() && is_committed(held_.front().committed_at)) {
      Held h = std::move(held_.front());
      held_.pop_front();
      if (const Done done = take_waiting(h.token)) done(std::move(h.response));
    }
  }

  void abandon(ErrorCode why) override {
    unapplied_.reset();
    std::vector<Done> in_doubt;
    for (const Held& h : std::exchange(held_, {})) {
      if (Done done = take_waiting(h.token)) in_doubt.push_back(std::move(done));
    }
    const Waiting others = std::exchange(waiting_, {});
    for (const Done& done : in_doubt) done(ErrorCode::coordinator_not_available);
    for (const auto& [token, done] : others) done(why);
  }

  const Make make_;
  Inform inform_;
  std::function<void(Output&)> post_messages_;
  std::unique_ptr<Machine> machine_;
  std::optional<Step> unapplied_;  // its records are the last ones in batch_
  Waiting waiting_;
  typename Waiting::node_type spare_;  // reused, which saves an allocation for each request
  std::deque<Held> held_;
  uint64_t last_token_ = 0;
  Offset end_before_tick_{0};  // the records of the last tick() are at or after this offset
};

}  // namespace millrace::ledger
