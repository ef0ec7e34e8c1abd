// What the parts of a mirror share: the local cluster, and a client of the source. They all run on one data loop.
#pragma once

#include "broker/request/handler_context.h"
#include "broker/request/loop_state.h"
#include "client/client.h"
#include "control/broker_requests.h"
#include "wire/messages/mirror.h"

namespace millrace::broker {

using MirrorStatus = wire::MirrorResponse::MirrorStatus;
using MirroredTopicStatus = wire::MirrorResponse::TopicStatus;
using MirroredPartitionStatus = wire::MirrorResponse::PartitionStatus;

inline constexpr int64_t kMirrorCallMs = 10'000;
inline constexpr char kMissedTombstones[] =
    "the copy has been behind for longer than delete.retention.ms, so compaction in the source may have "
    "removed tombstones or transaction markers that it needs";

/// The message of an error, or else its name.
std::string text_of_error(const Error& error);

class MirrorPart {
 public:
  using Next = std::function<void()>;
  using Done = std::function<void(Status)>;

  explicit MirrorPart(LoopState& state) : state_(state) {}
  MirrorPart(const MirrorPart&) = delete;
  MirrorPart& operator=(const MirrorPart&) = delete;

  io::Loop& loop() const { return *state_.loop; }

 protected:
  const BrokerEnvironment& env() const { return state_.broker.environment(); }
  const meta::Image& image() const { return *state_.view->image; }
  Now now() const { return env().clock->now(); }

  /// A callback that does nothing once this part is destroyed.
  template <class F>
  auto guarded(F f) const {
    return [life = std::weak_ptr(life_), f = std::move(f)](auto&&... arguments) {
      if (!life.expired()) f(std::forward<decltype(arguments)>(arguments)...);
    };
  }
  /// Runs `job` for each number below `count`, several at a time, and then `done`. A job calls its second argument when it has ended.
  void run_all(size_t count, std::function<void(size_t, Next)> job, Next done);
  /// Asks the controller. After a success, image() has the change.
  void change(control::ChangeMirror request, Done done);
  /// The topics that belong or belonged to this mirror, by name.
  std::map<std::string, meta::MirroredTopicRef> topics_of(const std::string& mirror) const;

  LoopState& state_;

 private:
  std::shared_ptr<void> life_ = std::make_shared<char>();
};

/// The mirrors that a source has itself, and their topics, by name. Each copy names the clusters that it has passed through, as the path
/// of a route does in BGP. A cluster takes nothing that names itself, because what is deleted there would come back.
struct SourceMirrors {
  using Clusters = std::set<std::string>;

  std::string source_cluster;
  std::map<std::string, meta::Mirror> mirrors{};
  std::map<std::string, meta::MirroredTopic> topics{};

  /// The source, and the clusters from which it is copying this topic.
  Clusters upstream_of_topic(const std::string& name) const;
  /// The source, and the clusters whose ACLs it is copying. Fails if `own_cluster` is one of them.
  Result<Clusters> upstream_of_acls(const std::string& own_cluster) const;
  /// The same for quotas and other settings.
  Result<Clusters> upstream_of_settings(const std::string& own_cluster) const;
};

/// A client that rejects the brokers of any other cluster than the mirror's source.
class MirrorSource : public MirrorPart {
 public:
  using MirrorPart::MirrorPart;

  /// Requests the metadata of `topics`, or of all. Not while another call is running.
  void refresh(const meta::Mirror& mirror, std::optional<std::vector<std::string>> topics, Done done);
  /// Only after refresh() has succeeded. The error is unsupported_version if the source is not a Millrace cluster.
  void read_mirrors(std::function<void(const Result<SourceMirrors>&)> done);
  /// Only after refresh() has succeeded.
  client::Client& client() const { return *client_; }
  /// Whether a login was rejected. The owner should start again, because the file of secrets may have a new password or token by now.
  bool was_rejected() const { return was_rejected_; }

 private:
  Status open(const meta::Mirror& mirror, const Result<SourceAccess>& access);

  std::shared_ptr<io::Network> network_;
  std::unique_ptr<client::Client> client_;
  bool was_rejected_ = false;
};

}  // namespace millrace::broker
