// A node's table of schemas: a thread that reads the registry's topic and publishes snapshots for the event
// loops. The thread starts when the first topic validates schemas. It reads with the broker's own requests
// (broker/request/broker_requests.h), so it needs no address, login or ACL. Each loop that calls check_off_loop() gets a
// further thread for that.
#pragma once

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <thread>

#include "base/monitoring/trace.h"
#include "server/services/schema_check.h"

namespace millrace::broker {
struct LoopState;
}

namespace millrace::server {

class SchemaFollower final : public broker::SchemaTable {
 public:
  /// `state` returns the state of the data loop `loop`, and is called only there.
  SchemaFollower(std::string topic, io::Loop& loop, std::function<broker::LoopState&()> state, Trace trace)
      : topic_(std::move(topic)), loop_(loop), state_(std::move(state)), trace_(std::move(trace)) {}
  ~SchemaFollower() override { stop(); }
  /// Joins the threads. Call it before the loops stop.
  void stop();

  void prepare() override;
  Status check(const broker::SchemaPolicy& policy, const record::OpenedBatch& batch, bool fresh,
               std::vector<record::RecordError>& errors) override;
  void check_off_loop(broker::BatchChecks checks, bool fresh, io::Loop& home,
                      std::function<void()> done) override;
  void refresh(io::Loop& home, std::function<void(Status)> done) override;

 private:
  class Reader;
  struct Checker {
    std::function<void(record::Codecs&)> task;
    std::condition_variable changed;
    std::thread thread;
  };

  void run();
  void run_checker(Checker& checker);
  void check_all(const broker::BatchChecks& checks, bool fresh, record::Codecs& codecs);

  const std::string topic_;
  io::Loop& loop_;
  const std::function<broker::LoopState&()> state_;
  const Trace trace_;
  std::atomic<bool> stopping_{false};
  std::mutex mutex_;  // for the members below
  std::condition_variable changed_;
  std::shared_ptr<const SchemaSnapshot> snapshot_;  // null until prepare()
  std::set<SchemaKey> wanted_;
  std::vector<std::pair<io::Loop*, std::function<void(Status)>>> waiters_;  // at most one for each loop
  std::map<io::Loop*, Checker> checkers_;                                   // none is added after stop()
  std::thread thread_;
};

}  // namespace millrace::server
