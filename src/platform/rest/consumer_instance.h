// A consumer that a client of API v2 operates with HTTP requests. Its state is on the loop of its session.
//
// A record passes three stages: fetched, sent (in a response), and confirmed (by the next read, a commit, or a
// request that ends the consumption). Automatic commits cover only confirmed records, so the last response to
// a client that crashes is read again. So is a response that the network has lost.
#pragma once

#include "client/admin/groups/group_description.h"
#include "io/worker_pool.h"
#include "platform/http/routes.h"
#include "platform/rest/callers.h"

namespace millrace::rest {

using Offsets = std::map<client::TopicPartition, int64_t>;
using TopicPattern = std::function<bool(const std::string& topic)>;

/// The public functions are thread-safe and block, unless they say otherwise. Never call them on the loop.
class ConsumerInstance {
 public:
  struct Read {
    http::ExchangePtr exchange;
    std::shared_ptr<Caller> caller;  // for the registry
    int64_t wait_ms = 0;
    size_t bytes_max = 0;  // of keys and values; the first record is sent even if it is larger
  };

  /// `token` is the bearer token of `session`; each read replaces it, so that the instance can outlive a token.
  ConsumerInstance(std::unique_ptr<blocking::Session> session, std::shared_ptr<std::string> token,
                   io::WorkerPool& workers, std::string group, const InstanceConfig& config);
  ~ConsumerInstance();

  const InstanceConfig& config() const { return config_; }
  const std::string& group() const { return group_; }
  blocking::Session& session() { return *session_; }

  /// Subscribes to `topics`, or to those that match `pattern` now or later.
  Status subscribe(std::set<std::string> topics, TopicPattern pattern);
  /// Reads without joining the group. Partitions that are already assigned keep their position.
  Status assign(const std::set<client::TopicPartition>& partitions);
  /// Ends a subscription or an assignment. The error is that of the last automatic commit.
  Status unsubscribe();
  std::set<std::string> subscription();
  client::Partitions assignment();

  /// Does not block. An earlier read that still waits gets no records.
  void read(Read request);
  /// Changes nothing unless all partitions are assigned.
  Status seek(const Offsets& offsets);
  /// The first offsets at or after these times (or kEarliest, kLatest); the end if there is no such record.
  Result<Offsets> look_up(const Offsets& timestamps);
  /// Commits `offsets`; if it is empty, the positions after the records that were sent.
  Status commit(client::GroupOffsets offsets);

  /// Starts to leave the group, without confirming the last response. closed() reports the end.
  void abandon();
  /// These two do not block.
  bool closed() const { return closed_; }
  /// Monotonic time; INT64_MAX during a read.
  int64_t read_ended_ms() const { return read_ended_ms_; }

 private:
  struct Page;

  /// `f` is skipped if this instance is gone.
  template <class F>
  auto guarded(F f) {
    return [life = std::weak_ptr<void>(life_), run = std::move(f)](auto&&... arguments) mutable {
      if (!life.expired()) run(std::forward<decltype(arguments)>(arguments)...);
    };
  }

  void later(std::function<void()> f) { client_.loop().post(guarded(std::move(f))); }

  /// Closes the consumer, and starts one for the subscription or assignment that is set by then.
  void restart(client::Done<void> done);
  /// `done` gets the result of the last automatic commit.
  void close_consumer(client::Done<void> done);
  void start_consumer();
  void forget_records();
  void end_consumption(client::Done<void> done);
  void match_topics(client::Done<void> done);
  void watch_topics();

  client::Partitions assigned_partitions() const;
  Offsets sent_offsets() const;
  /// The partitions must be assigned.
  void move_to(const Offsets& offsets);
  /// The caller is back, so it has the last response, unless that was lost: then its records are sent again.
  void confirm_last_response();
  void commit_periodically();
  void commit_confirmed(client::Done<void> done);
  void send_commit(const client::GroupOffsets& offsets, client::Done<void> done);

  void continue_read();
  void polled(Result<std::vector<client::FetchedBatch>> batches);
  void encode_page();
  void send_page(Page& page);
  void end_read(Result<std::string> body);

  const std::unique_ptr<blocking::Session> session_;
  client::Client& client_;
  const std::shared_ptr<std::string> token_;
  io::WorkerPool& workers_;
  const std::string group_;
  const InstanceConfig config_;

  struct Wanted {
    std::set<std::string> topics{};
    TopicPattern pattern{};
    Offsets assigned{};                                 // with the offsets at which the next consumer starts
    std::set<client::TopicPartition> without_offset{};  // need a seek, because of auto.offset.reset=none
  } wanted_;
  std::unique_ptr<client::Consumer> consumer_;
  std::unique_ptr<client::Consumer> closing_;
  std::vector<client::Done<void>> after_close_;

  std::vector<client::FetchedBatch> fetched_;
  Offsets unconfirmed_;             // the first offsets of the last response
  Offsets committed_;               // by the last automatic commit
  bool revoked_ = false;            // the consumer's positions are void until the next assignment
  bool lost_sent_records_ = false;  // the partitions of the last response were taken away

  http::DeliveryReport delivery_;  // of the last response
  int doubtful_in_a_row_ = 0;

  std::optional<Read> read_;
  io::TimerId read_timer_ = 0;  // 0 once the read has waited long enough
  bool polling_ = false;
  bool encoding_ = false;
  bool page_outdated_ = false;  // read_ or fetched_ has changed during the encoding
  std::atomic<int64_t> read_ended_ms_{0};
  std::atomic<bool> closed_{false};
  std::shared_ptr<void> life_ = std::make_shared<char>();
};

}  // namespace millrace::rest
