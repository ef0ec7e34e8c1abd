// The mirrors of one broker, and what operators see of them. They run on the last data loop, and have no timer while there is no mirror.
// docs/internals/mirrors.md has the design.
#pragma once

#include <list>
#include "broker/mirror/mirror_agent.h"
#include "broker/mirror/mirror_command.h"
#include "broker/mirror/record_copy.h"
#include "broker/mirror/source_read.h"

namespace millrace::broker {

/// A response without mirrors.
wire::MirrorResponse mirror_response_of(const Status& status);

class Mirrors : public MirrorPart {
 public:
  using Reply = std::function<void(wire::MirrorResponse)>;

  /// On the control loop, because it registers metrics.
  explicit Mirrors(LoopState& state);

  /// Call it when the metadata have a mirror. From any thread.
  void wake();
  void serve(const wire::MirrorRequest& request, const Reply& reply);
  void close();
  /// The first problem of each mirror, as of some seconds ago. On the control loop.
  std::vector<std::string> problems() const;

 private:
  struct Running {
    meta::MirrorRef began_with;
    int64_t began_ms = 0;
    std::unique_ptr<RecordCopy> records;
    std::unique_ptr<MirrorAgent> agent;       // on one broker
    std::shared_ptr<SourceRead> idle_read{};  // keeps its connections for the next request
  };
  struct Command {
    std::shared_ptr<MirrorPart> work;
    Reply reply;
  };

  void tick();
  void run(const std::string& name, const meta::MirrorRef& mirror);
  std::vector<BrokerId> live_brokers() const;
  void read_source(const wire::MirrorRequest& request, const Reply& reply);
  /// Keeps `work` until the returned function has been called with the response.
  Reply begin_command(std::shared_ptr<MirrorPart> work, const Reply& reply);
  /// Empty texts choose all mirrors and topics.
  wire::MirrorResponse report(const std::string& name, const std::string& topics = "") const;
  wire::MirrorResponse describe() const;
  void gather(const std::string& name, const std::string& topics, const Reply& reply);
  void publish();
  void register_metrics();

  std::map<std::string, Running> running_;
  std::list<Command> commands_;
  bool is_ticking_ = false;
  bool is_closed_ = false;
  int64_t next_publish_ms_ = 0;
  int64_t next_warning_ms_ = 0;

  const std::shared_ptr<wire::MirrorResponse>
      published_;  // for the metrics; only the control loop uses its content
};

}  // namespace millrace::broker
