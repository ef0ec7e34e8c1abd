// Random interleavings of EndTxn, retries, timeouts, InitProducerId and failovers: the real coordinator and
// the log's real rules for producers, with messages that are lost, repeated and delayed. In the end each
// transaction must be readable completely or not at all, as its producer was told, and none may be open.
//
// One case is left out, because version 1 of the protocol cannot detect it: an EndTxn of that version which
// arrives after its producer has begun the next transaction.
//
// MILLRACE_INTERLEAVINGS sets the number of runs for each version.
#include <cstdlib>
#include <deque>
#include <iostream>

#include "sim/world/dice.h"
#include "support/catch.h"
#include "txn_rig.h"

namespace millrace::txn {
namespace {

enum class Mistake { none, markers_before_commit, late_markers_accepted, verification_survives_marker };

struct Tally {
  size_t committed = 0, aborted = 0, failovers = 0, refused_markers = 0, refused_batches = 0;
};

class Interleaving {
 public:
  Interleaving(uint64_t seed, bool version2, Mistake mistake, Tally& tally)
      : dice_(seed), version2_(version2), mistake_(mistake), tally_(tally) {}

  /// The violation, or an empty string.
  std::string run() {
    if (dice_.percent(20)) host_.load("x", {fresh_, kLastEpoch - 3});
    after(0, [this] { init(clients_[0]); });
    after(dice_.between(0, 2 * kFaultsMs), [this] { init(clients_[1]); });
    for (int i = 0; i < 6; ++i) after(dice_.between(0, kFaultsMs), [this] { fault(); });
    for (const int64_t end_ms = calm_ms_ + 10'000;;) {
      const int64_t due_ms = host_.machine->next_deadline_mono_ms();
      const int64_t next_ms = std::min(due_ms, events_.empty() ? kNoDeadline : events_.begin()->first);
      if (next_ms > end_ms) return verdict();
      host_.pass(std::max<int64_t>(next_ms - host_.now.mono_ms, 0));
      if (next_ms == due_ms) {
        step([&](Output& out) { host_.machine->tick(host_.now, out); });
      } else {
        events_.extract(events_.begin()).mapped()();
      }
    }
  }

 private:
  static constexpr int64_t kFaultsMs = 1'000;
  static constexpr int64_t kAnswerMs = 30;
  static constexpr size_t kPartitions = 3;
  using Action = std::function<void()>;
  using Reply = std::function<void(const Response&)>;
  using Serve = std::function<void(const Reply&)>;

  struct Attempt {
    size_t records = 0;
    bool may_commit = false;
    bool must_commit = false;
  };
  struct Client {
    Producer producer;
    std::array<int32_t, kPartitions> sequences{};
    size_t attempt = 0;  // in attempts_; also the value of its records
  };

  // --- time and network ---

  bool calm() const { return host_.now.mono_ms > calm_ms_; }
  void after(int64_t ms, Action action) { events_.emplace(host_.now.mono_ms + ms, std::move(action)); }
  void transmit(Action action) {
    if (!calm() && dice_.percent(2)) return;
    after(dice_.between(0, !calm() && dice_.percent(7) ? 150 : 2), std::move(action));
  }
  void call(const Serve& serve, Reply reply) {
    const Reply once = [pending = std::make_shared<Reply>(std::move(reply))](const Response& r) {
      if (*pending) std::exchange(*pending, nullptr)(r);
    };
    transmit([=, this] { serve([=, this](const Response& r) { transmit([=] { once(r); }); }); });
    after(kAnswerMs, [=] { once({ErrorCode::request_timed_out}); });
  }
  void retry(const Serve& serve, const Reply& reply) {
    if (calm()) return;
    call(serve, [=, this](const Response& r) { is_retriable(r.error) ? retry(serve, reply) : reply(r); });
  }

  void fault() {
    if (dice_.percent(20)) {
      Leader& leader = leaders_[dice_.index(kPartitions)];
      ++leader.epoch;
      leader.guard = {};
    } else if (dice_.percent(20)) {
      host_.refuses = true;
      after(20, [this] { host_.refuses = false; });
    } else {
      fail_over();
    }
  }

  // The new coordinator has only some of the uncommitted records. Its clock may be ahead, so that the
  // transaction times out at once.
  void fail_over() {
    committed_ += dice_.index(host_.records.size() - committed_ + 1);
    host_.records.resize(committed_);
    if (dice_.percent(30)) host_.now.wall_ms += 400;
    host_.load();
    ++tally_.failovers;
  }

  // --- the coordinator's broker ---

  void step(const std::function<void(Output&)>& act) {
    Output out;
    act(out);
    host_.append(out);
    if (!calm() && !out.messages.empty() && dice_.percent(15))
      after(dice_.between(0, 8), [this] { fail_over(); });
    if (mistake_ == Mistake::markers_before_commit) {
      for (const WriteMarkers& m : std::exchange(out.messages, {})) send(m);
    }
    commit_ms_ = std::max(commit_ms_, host_.now.mono_ms + (out.records.empty() ? 0 : dice_.between(0, 8)));
    events_.emplace(commit_ms_, [this, out, epoch = host_.epoch, end = host_.records.size()] {
      if (epoch != host_.epoch) return;
      committed_ = end;
      for (const Output::Reply& r : out.replies) std::exchange(replies_[r.token.v], nullptr)(r.response);
      for (const WriteMarkers& m : out.messages) send(m);
    });
  }

  Serve coordinator(const decltype(Request::what)& what) {
    return [=, this](const Reply& reply) {
      replies_.push_back(reply);
      step([&](Output& out) {
        host_.machine->handle(Token(replies_.size() - 1), Request{"x", what, ++fresh_}, {}, host_.now, out);
      });
    };
  }

  void send(const WriteMarkers& m) {
    const auto written = std::make_shared<MarkersWritten>(MarkersWritten{m.id});
    const auto left = std::make_shared<size_t>(m.partitions.size());
    for (const TopicPartition& p : m.partitions) {
      Leader* leader = &leaders_[static_cast<size_t>(p.partition)];
      log::TxnMarker marker{{m.producer.id, m.producer.epoch, m.commit, host_.epoch}, m.raises_epoch};
      if (!m.raises_epoch) marker = {marker.content, false, host_.now.mono_ms, leader->epoch};
      if (mistake_ == Mistake::late_markers_accepted) marker = {marker.content};
      const Serve append = [=, this](const Reply& reply) {
        const ErrorCode error = leader->mark(marker);
        tally_.refused_markers += error != ErrorCode::none;
        reply({error});
      };
      call(append, [=, this](const Response& r) {
        if (!marker_is_done(r.error)) written->failed.insert(p);
        if (--*left == 0 && marker.content.coordinator_epoch == host_.epoch)
          step([&](Output& out) { host_.machine->on_event(*written, host_.now, out); });
      });
    }
  }

  // --- a partition's broker ---

  static Partitions only(size_t number) { return {{"t", static_cast<int32_t>(number)}}; }

  bool coordinator_includes(size_t number) const {
    return decode_value(*host_.records.back().value)->partitions.contains(*only(number).begin());
  }

  Serve produce(size_t number, Producer producer, int32_t sequence, size_t value) {
    return [=, this](const Reply& reply) {
      Leader* leader = &leaders_[number];
      const std::optional<log::Verification> verification = leader->begin(producer);
      if (!verification) return reply({leader->produce(producer, sequence, value)});
      const Reply verified = [=, this](const Response& r) {
        if (r.error != ErrorCode::none) return reply(r);
        if (!r.missing.empty()) return reply({ErrorCode::invalid_txn_state});
        const auto current =
            mistake_ == Mistake::verification_survives_marker ? leader->begin(producer) : verification;
        if (current) leader->guard.confirm(*current, version2_);
        const ErrorCode error = leader->produce(producer, sequence, value);
        if (leader->open.contains(producer.id) && !coordinator_includes(number)) unknown_opened_ = true;
        tally_.refused_batches += error != ErrorCode::none;
        reply({error});
      };
      call(version2_ ? coordinator(Add{producer, only(number), true})
                     : coordinator(Verify{producer, only(number)}),
           [=, this](const Response& r) {
             after(dice_.percent(15) ? dice_.between(0, 40) : 0, [=] { verified(r); });  // a busy leader
           });
    };
  }

  // --- producers; one that is fenced starts again, and fences the other ---

  void init(Client& c) {
    retry(coordinator(Init{static_cast<int32_t>(dice_.between(40, 400)), c.producer}),
          [this, &c](const Response& r) {
            c = {r.producer};
            if (r.error == ErrorCode::none) return begin(c);
            after(dice_.between(0, 500), [this, &c] { init(c); });
          });
  }

  void begin(Client& c) {
    c.attempt = attempts_.size();
    attempts_.push_back({2 + dice_.index(2)});
    write(c, attempts_.back().records);
  }

  void write(Client& c, size_t left) {
    if (left == 0) return finish(c, dice_.percent(70), true);
    const size_t number = dice_.index(kPartitions);
    const Reply added = [=, this, &c](const Response& add) {
      if (add.error != ErrorCode::none) return init(c);
      const Serve batch = produce(number, c.producer, c.sequences[number]++, c.attempt);
      if (dice_.percent(10)) {  // gives up while the batch is on its way
        call(batch, [](const Response&) {});
        return after(dice_.between(0, 6), [this, &c] { finish(c, false, false); });
      }
      retry(batch, [=, this, &c](const Response& r) {
        r.error == ErrorCode::none ? write(c, left - 1) : finish(c, false, false);
      });
    };
    version2_ ? added({}) : retry(coordinator(Add{c.producer, only(number)}), added);
  }

  // `settled`: all batches were acknowledged. If not, a producer of version 1 needs a new epoch (KIP-360).
  void finish(Client& c, bool commit, bool settled) {
    const size_t number = c.attempt;
    attempts_[number].may_commit = commit;
    const Serve end = [=, this, &c,
                       serve = coordinator(End{c.producer, commit, version2_})](const Reply& reply) {
      if (version2_ || c.attempt == number) serve(reply);
    };
    retry(end, [=, this, &c](const Response& r) {
      attempts_[number].must_commit = commit && r.error == ErrorCode::none;
      if (commit && r.error == ErrorCode::invalid_txn_state) return finish(c, false, false);
      if (r.error != ErrorCode::none || (!version2_ && !settled)) return init(c);
      if (version2_) c = {r.producer};
      begin(c);
    });
  }

  std::string verdict() {
    if (unknown_opened_) return "a partition has opened a transaction that the coordinator does not know";
    std::vector<size_t> read(attempts_.size());
    for (const Leader& leader : leaders_) {
      if (leader.producers.first_unstable_offset(leader.end)) return "a transaction hangs";
      for (const size_t value : leader.committed) ++read[value];
    }
    for (size_t i = 0; i < read.size(); ++i) {
      if (read[i] != 0 && read[i] != attempts_[i].records) return "a reader sees half a transaction";
      if (read[i] != 0 && !attempts_[i].may_commit) return "a reader sees an aborted transaction";
      if (read[i] == 0 && attempts_[i].must_commit) return "a committed transaction is lost";
      ++(read[i] != 0 ? tally_.committed : tally_.aborted);
    }
    return "";
  }

  sim::Dice dice_;
  const bool version2_;
  const Mistake mistake_;
  Tally& tally_;
  Host host_;
  const int64_t calm_ms_ = host_.now.mono_ms + kFaultsMs;  // then the producers stop, and the network heals
  std::multimap<int64_t, Action> events_;
  std::deque<Reply> replies_;  // by token
  size_t committed_ = 0;       // records of the coordinator's log
  int64_t commit_ms_ = 0;
  bool unknown_opened_ = false;
  ProducerId fresh_{0};
  std::array<Leader, kPartitions> leaders_;
  std::array<Client, 2> clients_;
  std::vector<Attempt> attempts_;
};

TEST_CASE("interleavings: no reader sees half a transaction") {
  const char* wanted = std::getenv("MILLRACE_INTERLEAVINGS");
  const uint64_t runs = wanted != nullptr ? std::strtoull(wanted, nullptr, 10) : 100;
  const int version = GENERATE(1, 2);
  Tally t;
  for (uint64_t seed = 1; seed <= runs; ++seed) {
    CAPTURE(version, seed);
    REQUIRE(Interleaving(seed, version == 2, Mistake::none, t).run() == "");
  }
  CHECK(std::min(t.committed, t.aborted) > runs);
  CHECK(std::min(t.refused_markers, t.refused_batches) > 0);
  if (wanted == nullptr) return;
  std::cout << "version " << version << ": " << t.committed << " committed, " << t.aborted << " aborted, "
            << t.failovers << " failovers; refused: " << t.refused_markers << " markers, "
            << t.refused_batches << " verified batches\n";
}

TEST_CASE("interleavings: deliberate mistakes are found") {
  const auto found = [](bool version2, Mistake mistake) {
    Tally tally;
    for (uint64_t seed = 1; seed <= 1'000; ++seed) {
      if (!Interleaving(seed, version2, mistake, tally).run().empty()) return true;
    }
    return false;
  };
  for (const bool version2 : {false, true}) {
    CHECK(found(version2, Mistake::markers_before_commit));
    CHECK(found(version2, Mistake::late_markers_accepted));
  }
  CHECK(found(false, Mistake::verification_survives_marker));  // in version 2 the new epoch fences the batch
}

}  // namespace
}  // namespace millrace::txn
