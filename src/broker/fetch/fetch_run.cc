#include "broker/fetch/fetch_run.h"

#include <algorithm>
#include <vector>

#include "broker/fetch/cold_reads.h"
#include "broker/fetch/fetch_entries.h"
#include "broker/fetch/fetch_look.h"
#include "broker/fetch/fetch_response.h"

namespace millrace::broker {
namespace {

constexpr int64_t kBudgetStepMs = 20;   // a cold read without budget is tried again after this time
constexpr int64_t kWaitStepMs = 5'000;  // how often a waiting fetch checks that its client is connected
// A new high watermark waits this long for records with which it can go to a follower. That saves every second round trip.
constexpr int64_t kWatermarkLingerMs = 20;

/// A fetch in a session.
class SessionFetch {
 public:
  virtual ~SessionFetch() = default;
  /// False if the fetch has been answered.
  virtual bool on_due(FetchSession::Kept& kept) = 0;
};

/// Notified by the partitions of a session, for as long as the session lasts. Passes the changes on
/// to the waiting fetch, if there is one.
class SessionWaiter final : public partition::DataWaiter {
 public:
  SessionWaiter(io::Loop& loop, std::weak_ptr<FetchSession> session)
      : loop_(loop), session_(std::move(session)) {}

  io::Loop& loop() override { return loop_; }
  void on_data(uint64_t tag) override;
  void wakes(std::weak_ptr<SessionFetch> fetch) { fetch_ = std::move(fetch); }

 private:
  io::Loop& loop_;
  const std::weak_ptr<FetchSession> session_;
  std::weak_ptr<SessionFetch> fetch_;
};

class FetchRun final : public partition::DataWaiter,
                       public SessionFetch,
                       public ParkedFetch,
                       public std::enable_shared_from_this<FetchRun> {
 public:
  FetchRun(FetchState fetch, int64_t deadline_ms) : fetch_(std::move(fetch)), deadline_ms_(deadline_ms) {}

  io::Loop& loop() override { return fetch_.call.loop(); }

  void start(const wire::FetchRequest& request) {
    if (fetch_.session && !fetch_.session->waiter)
      fetch_.session->waiter = std::make_shared<SessionWaiter>(loop(), fetch_.session);
    add_entries(fetch_, request);
    if (fetch_.session) static_cast<SessionWaiter&>(*fetch_.session->waiter).wakes(weak_from_this());
    look_at_all(fetch_);
    advance();
  }

  void answer_now() override {
    if (answered_ || reading_) return;
    look_at_all(fetch_);
    answer();
  }

  void on_data(uint64_t tag) override {
    if (answered_) return;
    FetchEntry& e = fetch_.entries[tag];
    e.partition->rearm(e.watch);
    on_change(e);
  }

  bool on_due(FetchSession::Kept& kept) override {
    if (answered_) return false;
    const size_t at = kept.second.entry;
    if (at >= fetch_.entries.size() || fetch_.entries[at].key != kept.first) {
      on_change(add_session_entry(fetch_, kept));
    } else {
      if (fetch_.entries[at].partition) fetch_.session->watch(kept, fetch_.entries[at].partition);
      on_change(fetch_.entries[at]);
    }
    return true;
  }

 private:
  void on_change(FetchEntry& e) {
    if (reading_) return;  // all partitions are looked at again afterwards
    if (advancing_ && fetch_.replica < 0 && !fetch_.session && fetch_.ready_bytes > fetch_.bytes_min)
      return;  // likewise
    look_again(fetch_, e);
    if (std::exchange(advancing_, true)) return;
    // One produce request or sync changes many partitions, which should share a response.
    loop().at_end_of_tick([self = shared_from_this()] {
      self->advancing_ = false;
      if (self->answered_ || self->reading_) return;
      if (self->is_due()) look_at_all(self->fetch_);
      self->advance();
    });
  }

  /// A follower waits for new offsets, too, and a consumer only for records.
  bool tells_news() const { return fetch_.session && fetch_.session->of_replica; }

  bool is_due() const { return satisfied() || fetch_.call.now().mono_ms >= deadline_ms_; }

  /// After every look: answers, reads what is cold, or waits.
  void advance() {
    if (answered_ || reading_ || open_logs() || read_cold()) return;
    if (is_due()) {
      answer();
      return;
    }
    if (!watching_) {
      watching_ = true;
      for (size_t i = 0; !fetch_.session && i < fetch_.entries.size(); ++i) {
        FetchEntry& e = fetch_.entries[i];
        if (!e.partition || e.refused) continue;
        e.watch = fetch_.replica >= 0 ? e.partition->as_leader().watch_as_replica(shared_from_this(), i)
                                      : e.partition->watch(shared_from_this(), i);
      }
      if (fetch_.replica >= 0) fetch_.call.loop_state().parked_replicas[connection_id_] = weak_from_this();
      if (!fetch_.session) {
        look_at_all(fetch_);  // for what changed before the watch
        return advance();
      }
    }
    if (tells_news() && std::ranges::any_of(fetch_.entries, has_news)) {
      const int64_t latest_ms = fetch_.call.now().mono_ms + kWatermarkLingerMs;
      if (latest_ms < deadline_ms_ && timer_ != 0) loop().cancel(std::exchange(timer_, 0));
      deadline_ms_ = std::min(deadline_ms_, latest_ms);
    }
    if (timer_ == 0) arm_timer();
  }

  /// Opens on the pool the logs at rest that a look needs. False if there are none.
  bool open_logs() {
    struct Opening {
      size_t entry = 0;
      PartitionRef partition;
      Status outcome;
    };
    auto openings = std::make_shared<std::vector<Opening>>();
    for (size_t i = 0; i < fetch_.entries.size(); ++i) {
      if (std::exchange(fetch_.entries[i].at_rest, false))
        openings->push_back({i, fetch_.entries[i].partition, {}});
    }
    if (openings->empty()) return false;
    reading_ = true;
    fetch_.call.broker().environment().disk->run_in(
        io::Lane::read, loop(),
        [openings] {
          for (Opening& o : *openings) o.outcome = o.partition->open();
        },
        [self = shared_from_this(), openings] {
          self->reading_ = false;
          for (const Opening& o : *openings) {
            if (o.outcome.ok()) continue;
            self->fetch_.entries[o.entry].error = o.outcome.code();
            self->fetch_.entries[o.entry].settled = true;
          }
          look_at_all(self->fetch_);
          self->advance();
        });
    return true;
  }

  static bool awaits_store(const FetchEntry& e) { return e.is_remote && e.cold_limit > 0; }

  /// Takes the tiered records that have been downloaded. Other partitions do not wait for the rest. False if the budget is too small.
  bool read_remote() {
    if (!store_waiter_) {
      store_waiter_ = std::make_shared<tier::Waiter>(tier::Waiter{loop(), [weak = weak_from_this()] {
                                                                    if (const auto self = weak.lock())
                                                                      self->advance();
                                                                  }});
      const int64_t wait_ms =
          fetch_.call.broker().config().setting_int(*fetch_.image, "remote.fetch.max.wait.ms");
      deadline_ms_ = std::max(deadline_ms_, fetch_.call.now().mono_ms + wait_ms);
    }
    ColdReads reads = ColdReads::take_from_store(fetch_, is_due(), store_waiter_);
    if (!reads.empty()) {
      cold_bytes_ += reads.deliver(fetch_);
      look_at_all(fetch_);
    }
    return !reads.lacks_budget();
  }

  /// Starts the reads from the medium, as far as the request and the budget allow. False if there are none.
  bool read_cold() {
    if (cold_bytes_ > 0 && fetch_.replica < 0) return false;
    const bool remote_lacks_budget = std::ranges::any_of(fetch_.entries, awaits_store) && !read_remote();
    const bool would_answer = is_due();
    ColdReads planned = ColdReads::plan_on_disk(fetch_, would_answer);
    if (planned.empty()) {
      if (!(planned.lacks_budget() || remote_lacks_budget) || would_answer) return false;
      if (timer_ != 0) loop().cancel(timer_);
      timer_ = loop().call_after(kBudgetStepMs, [self = shared_from_this()] {
        self->timer_ = 0;
        self->advance();
      });
      return true;
    }
    reading_ = true;
    const auto reads = std::make_shared<ColdReads>(std::move(planned));
    fetch_.call.broker().environment().disk->run_in(
        io::Lane::read, loop(), [reads] { reads->run(); },
        [self = shared_from_this(), reads] {
          self->reading_ = false;
          self->cold_bytes_ += reads->deliver(self->fetch_);
          look_at_all(self->fetch_);
          self->advance();
        });
    return true;
  }

  bool satisfied() const {
    const bool nothing_asked = fetch_.session ? fetch_.session->partitions.empty() : fetch_.entries.empty();
    if (nothing_asked || fetch_.ready_bytes >= std::max<size_t>(fetch_.bytes_min, store_waiter_ ? 1 : 0) ||
        cold_bytes_ > 0)
      return true;
    return std::ranges::any_of(fetch_.entries, [this](const FetchEntry& e) {
      if (e.error != ErrorCode::none || e.diverging || e.preferred != kNoBroker) return true;
      return tells_news() && has_news(e) && !may_linger(e);
    });
  }

  /// Whether the only news is a high watermark for which no consumer of the follower waits (KIP-392).
  bool may_linger(const FetchEntry& e) const {
    if (e.found.bytes > 0 || e.told_error || !e.told_high_watermark ||
        e.told_log_start != e.offsets.log_start.v)
      return false;
    // A successor below min.insync.replicas could not advance its high watermark, and would hide committed records.
    const meta::Partition* state = fetch_.call.view().image->partition(e.key.topic_id, PartitionId(e.index));
    if (state == nullptr || state->isr.size() <= e.partition->config()->min_insync_replicas) return false;
    if (!followers_serve_) followers_serve_ = follows_racks(fetch_);
    return !*followers_serve_;
  }

  void arm_timer() {
    const int64_t left = std::max<int64_t>(deadline_ms_ - fetch_.call.now().mono_ms, 0);
    timer_ = loop().call_after(std::min(left, kWaitStepMs), [self = shared_from_this()] {
      self->timer_ = 0;
      if (self->answered_) return;
      if (!self->fetch_.call.connected()) {
        self->forget();
      } else if (self->fetch_.call.now().mono_ms >= self->deadline_ms_) {
        if (self->reading_) return;  // answered after the read
        look_at_all(self->fetch_);
        self->advance();
      } else {
        self->arm_timer();
      }
    });
  }

  void forget() {
    answered_ = true;
    if (watching_ && fetch_.replica >= 0) fetch_.call.loop_state().parked_replicas.erase(connection_id_);
    if (timer_ != 0) loop().cancel(timer_);
    for (FetchEntry& e : fetch_.entries) {
      if (e.watch != 0) e.partition->unwatch(e.watch);
    }
  }

  void answer() {
    forget();
    respond(fetch_);
  }

  FetchState fetch_;
  const uint64_t connection_id_ = fetch_.call.connection().id;
  int64_t deadline_ms_;
  mutable std::optional<bool> followers_serve_;  // looked up when it is needed
  size_t cold_bytes_ = 0;
  tier::WaiterRef store_waiter_;  // null until a partition needs the object store
  io::TimerId timer_ = 0;
  bool answered_ = false;
  bool watching_ = false;
  bool advancing_ = false;  // at the end of this tick
  bool reading_ = false;    // a job on the pool is running
};

void SessionWaiter::on_data(uint64_t tag) {
  const std::shared_ptr<FetchSession> session = session_.lock();
  FetchSession::Kept* kept = session ? session->note_change(tag) : nullptr;
  if (kept == nullptr) return;
  const std::shared_ptr<SessionFetch> fetch = fetch_.lock();
  // Consumers abandon sessions, whose watches would pile up in the partition. The next fetch watches it again.
  if (!(fetch && fetch->on_due(*kept)) && !session->of_replica) FetchSession::unwatch(kept->second);
}

}  // namespace

void run_fetch(Call call, const wire::FetchRequest& request, int32_t replica, FetchSessions::Opened opened) {
  const size_t bytes_max = std::min<size_t>(static_cast<size_t>(std::max(request.max_bytes, 0)),
                                            call.broker().config().fetch_bytes_max);
  const int64_t deadline_ms = call.now().mono_ms + std::max(request.max_wait_ms, 0);
  FetchState fetch{.call = std::move(call),
                   .replica = replica,
                   .replica_epoch = BrokerEpoch(request.replica_state.replica_epoch),
                   .session = std::move(opened.session),
                   .incremental = opened.incremental,
                   .isolation = replica >= 0                   ? partition::Isolation::replica
                                : request.isolation_level == 1 ? partition::Isolation::read_committed
                                                               : partition::Isolation::read_uncommitted,
                   .bytes_max = bytes_max,
                   .bytes_min = std::min(static_cast<size_t>(std::max(request.min_bytes, 0)), bytes_max)};
  std::make_shared<FetchRun>(std::move(fetch), deadline_ms)->start(request);
}

}  // namespace millrace::broker
