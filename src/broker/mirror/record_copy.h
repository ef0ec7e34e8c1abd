// Copies the records of one mirror into the partitions that this broker leads. It fetches as a read_uncommitted consumer, by topic id
// and with the epoch of its last batch, so the source shows any other history. The copy is never truncated: its topic is stopped instead.
#pragma once

#include "broker/mirror/mirror_part.h"
#include "broker/mirror/source_batches.h"
#include "broker/mirror/source_session.h"

namespace millrace::broker {

class RecordCopy : public MirrorPart {
 public:
  RecordCopy(LoopState& state, std::string name)
      : MirrorPart(state), name_(std::move(name)), source_(state) {}

  /// Call it several times a second.
  void tick(meta::MirrorRef mirror);
  /// Fills in the partitions that this broker leads, and the first of their problems.
  void report(const meta::MirroredTopic& topic, MirroredTopicStatus& out) const;
  bool was_rejected() const { return source_.was_rejected(); }

 private:
  using Key = SourceSession::Key;
  using Answer = wire::FetchResponse::PartitionData;

  /// The fetches from one broker of the source.
  struct Fetcher {
    int32_t broker = -1;
    SourceSession session{};
    bool is_busy = false;
    Now asked{};  // when the last successful request was sent
    int64_t idle_until_ms = 0;
  };
  /// One partition in one local leader epoch.
  struct Copy {
    Key key;
    PartitionRef partition;
    LeaderEpoch epoch;
    CopyPosition position;
    int64_t began_ms = 0;  // this and the next three times are wall times
    meta::MirroredTopicRef topic{};

    Fetcher* fetcher = nullptr;  // null while it waits
    bool is_answered = false;    // since it got its fetcher
    int32_t source_epoch = -1;
    Offset first{0};  // where an empty copy begins
    Offset source_end = kNoOffset;
    bool is_source_stable = false;  // no transaction was open at `source_end`

    int64_t followed_ms = 0;  // it has all that the source had then
    int64_t target_ms = 0;    // becomes `followed_ms` at `target`
    Offset target{0};
    int64_t first_fetch_ms = 0;  // if it was empty then: no earlier tombstone matters
    Offset awaited{0};           // must be committed before `window_bytes` starts again
    size_t window_bytes = 0;

    bool is_at_switch = false;                  // after `reverse`: it can be compared with the source
    std::optional<int32_t> aborted{};           // set by the seal
    std::optional<int64_t> damaged_since_ms{};  // a monotonic time
    std::string problem{};
    bool must_stop = false;  // because of `problem`
  };

  void follow_view();
  void seal(Copy& copy);
  static bool has_damage_that_matters(const Copy& copy);
  void stop_damaged();
  void report_stops();
  void move_starts();

  void wait(Copy& copy, int64_t ms, std::string problem = "");
  void detach(Copy& copy);
  void attach_due();
  void attach(Copy& copy);
  static void read_position(Copy& copy);
  std::optional<replica::LocalLog> log_with_horizon(const Copy& copy);
  void check_switch(Copy& copy);
  void put_position(Copy& copy);
  void refresh();

  void fetch(Fetcher& fetcher);
  void on_fetched(Fetcher& fetcher, Now asked, const Result<wire::FetchResponse>& response);
  void on_answer(Copy& copy, const Answer& answer, Now asked);
  Status append(Copy& copy, ByteView records);
  void ask_for_starts(const std::vector<Key>& keys);
  void stop(Copy& copy, std::string why);
  bool had_unclean_election(const Copy& copy) const;
  bool may_lack_tombstones(const Copy& copy) const;
  bool is_at_end(const Copy& copy) const;
  int64_t followed_ms(const Copy& copy) const;

  const std::string name_;
  meta::MirrorRef mirror_;
  std::weak_ptr<const View> seen_;
  std::map<Key, Copy> copies_;
  std::map<int32_t, Fetcher> fetchers_;  // never erased
  std::map<Key, int64_t> waiting_;       // until this monotonic time
  std::set<Key> to_seal_, to_stop_;
  std::map<Key, Offset> new_starts_;
  std::set<std::string> outdated_topics_;
  int64_t next_refresh_ms_ = 0;
  int64_t next_damage_check_ms_ = 0;
  int64_t throttled_until_us_ = 0;
  bool has_metadata_ = false;
  bool has_short_wait_ = false;
  bool is_stopping_ = false;
  bool is_moving_starts_ = false;
  std::string source_problem_;
  MirrorSource source_;
};

}  // namespace millrace::broker
