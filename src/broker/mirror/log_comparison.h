// After `reverse`, finds out whether the source continues the logs of a topic. Their leaders have already found that they end at the
// offsets of the switch, so they no longer change.
//
// Offsets and leader epochs prove nothing here: a cluster that returns with an older disk can repeat both.
#pragma once

#include "broker/mirror/mirror_part.h"
#include "wire/messages/fetch.h"

namespace millrace::broker {

class LogComparison : public MirrorPart {
 public:
  struct Topic {
    std::string name;
    meta::MirroredTopicRef state;
    int64_t expired_before_ms =
        0;  ///< the source's retention may delete the records with an earlier timestamp
  };
  /// By local topic id: why the topic cannot become a copy, or an empty text. After an error, the comparison should be repeated.
  using Differences = std::map<Uuid, Result<std::string>>;

  /// `source` must outlive this object.
  LogComparison(LoopState& state, client::Client& source, std::vector<Topic> topics)
      : MirrorPart(state), source_(source), topics_(std::move(topics)) {}

  void run(std::function<void(const Differences&)> done);

 private:
  struct Job {
    const Topic& topic;
    int32_t partition;
    Next next;
  };

  void read_own_end(const Job& job);
  void compare_last_batch(const Job& job, Bytes own_batch, int64_t own_start);
  void compare_start(const Job& job, int64_t own_start);
  void find_unexpired(const Job& job, int64_t own_start);
  void fetch_from_source(const Job& job, int64_t offset,
                         std::function<void(const Result<wire::FetchResponse>&)> done);
  /// Ends the job, and keeps the first difference or error of its topic.
  void differ(const Job& job, const Result<std::string>& difference);

  client::Client& source_;
  const std::vector<Topic> topics_;
  Differences differences_;
};

}  // namespace millrace::broker
