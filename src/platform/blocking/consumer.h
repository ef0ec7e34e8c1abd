// client::Consumer, which documents the calls, for code on its own thread. One thread at a time may use it.
// It has its own connections; heartbeats and prefetching continue between calls. Calls that wait can also fail
// with `cancelled`.
#pragma once

#include <deque>

#include "client/consumer.h"
#include "platform/blocking/session.h"

namespace millrace::blocking {

/// See client::RebalanceListener. The functions are optional. They run inside poll(), on the caller's thread, and
/// may use the consumer except for poll() and close(). If any is set, a rebalance waits for the next poll().
struct RebalanceListener {
  using Function = std::function<void(const client::Partitions&)>;
  Function on_assigned{};
  Function on_revoked{};
  Function on_lost{};
};

class Consumer {
 public:
  using Offsets = std::map<client::TopicPartition, int64_t>;

  Consumer(Session& session, client::ConsumerOptions options);
  /// Without close(), the group notices the member's end only at its session timeout.
  ~Consumer();

  void assign(const Offsets& offsets);
  /// Call it once, instead of assign(). The group and its topics must not be empty (asserted).
  void subscribe(client::GroupOptions group, RebalanceListener listener = {});
  /// May return no batch before `wait_ms` is over. After an error only close() is useful.
  Result<std::vector<client::FetchedBatch>> poll(int64_t wait_ms, size_t records_max = SIZE_MAX);
  /// Ends a poll() that is waiting now. From any thread.
  void wake();

  Status seek(const client::TopicPartition& where, int64_t offset);
  void pause(const client::Partitions& which);
  void resume(const client::Partitions& which);
  client::Partitions partitions();
  Offsets positions();
  Offsets gaps();

  /// For Producer::send_offsets(). Exactly-once processing must end its transaction in on_revoked and abort it in
  /// on_lost. Empty without subscribe().
  client::GroupIdentity identity();

  /// Marks offsets for commit() and for the automatic commits.
  void done_with(const Offsets& next_offsets);
  Status commit();
  /// Commits exactly these offsets to `group`; as a member, if that is the subscribed group.
  Status commit(const std::string& group, const Offsets& next_offsets);
  /// Commits these offsets with their metadata to the subscribed group, and only as its member. Error, among
  /// others: unknown_member_id.
  Status commit_as_member(const Offsets& next_offsets, const client::OffsetMetadata& metadata);
  /// Commits if ConsumerOptions::commit is set, and leaves the group. Does not call the listener. Call it once.
  /// Cannot be cancelled; takes at most 13 s.
  Status close();

 private:
  struct Notice {
    RebalanceListener::Function function;
    client::Partitions partitions;
    std::function<void()> ready;
  };

  Session& session_;
  // Used on the loop only.
  std::unique_ptr<client::Client> client_;
  std::unique_ptr<client::Consumer> consumer_;
  std::deque<Notice> notices_;
};

}  // namespace millrace::blocking
