// One run of the load generator: connections ("channels") served by one epoll on the caller's thread, with a
// warm-up, a measured window and an orderly end.
//
// Open loop: request i is due at start + i / rate, whatever the broker does. Requests go to the channels in
// turn. Latency counts from the due time, so a stall of the broker adds to the latency of every request that
// was due during the stall. Closed loop: each answer starts the next request.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "cli/perf/call_channel.h"
#include "cli/perf/fetch_channel.h"
#include "cli/perf/process_cost.h"
#include "io/descriptor.h"

namespace millrace::cli::perf {

class LoadClient;

struct LoadOptions {
  double warmup_s = 3;
  double seconds = 10;
  /// If not 0, the run has no warm-up and ends after this many answered calls (or fetches, if the load only
  /// fetches). If 0, the run ends after `seconds`.
  uint64_t requests_max = 0;
  /// If true, the run ends when the fetches have read everything.
  bool until_ends = false;
  double rate = 0;    // requests per second; 0: closed loop
  bool spin = false;  // never sleep, so that latencies exclude the generator's wake-up time
  std::vector<int32_t> broker_pids;
};

struct LoadSample {
  double at_s = 0;  // since the window began
  uint64_t requests = 0;
  uint64_t bytes = 0;
  uint64_t fetched_bytes = 0;
};

struct BrokerCost {
  int32_t pid = 0;
  ProcessCost used;  // in the window
};

struct LoadOutcome {
  double seconds = 0;  // of the window
  Tally calls;
  Tally fetches;
  std::vector<LoadSample> samples;  // one per second
  std::vector<BrokerCost> brokers;
  ProcessCost generator;
  double load_average = 0;  // of the machine, at the end
};

class LoadRun {
 public:
  explicit LoadRun(LoadOptions options);
  ~LoadRun();

  Tally& calls_tally() { return calls_tally_; }
  Tally& fetches_tally() { return fetches_tally_; }
  void add(std::unique_ptr<CallChannel> channel) { calls_.push_back(std::move(channel)); }
  void add(std::unique_ptr<FetchChannel> channel) { fetches_.push_back(std::move(channel)); }
  void add(std::unique_ptr<LoadClient> client);
  /// For `until_ends`: the number of records that a share group has to read.
  void expect_records(uint64_t records) { expected_records_ = records; }

  /// `on_second` gets every sample when it is taken, also during the warm-up (negative at_s). If it returns
  /// false, the run is cancelled. Errors: the error of a channel; cancelled; timed_out (requests were never
  /// answered).
  Result<LoadOutcome> run(const std::function<bool(const LoadSample&)>& on_second);

 private:
  static constexpr int64_t kDrainNs = 30'000'000'000;
  struct Watched {
    Channel* channel = nullptr;
    uint32_t events = 0;
  };

  Status watch_all();
  Status watch(size_t index);
  /// Sends the clients' requests that are due. Returns when the next delayed one is due.
  Result<int64_t> flush_clients();
  Status wait_and_serve(int64_t until_ns);
  void offer_due(int64_t now);
  bool over(int64_t now) const;
  Status begin_window(int64_t now);
  LoadSample sample(int64_t now);

  const LoadOptions options_;
  const io::Descriptor epoll_;
  std::vector<std::unique_ptr<CallChannel>> calls_;
  std::vector<std::unique_ptr<FetchChannel>> fetches_;
  std::vector<std::unique_ptr<LoadClient>> clients_;
  std::vector<Watched> watched_;  // calls_, fetches_, then the channels of clients_
  uint64_t expected_records_ = 0;
  Tally calls_tally_;
  Tally fetches_tally_;
  LoadSample before_;  // totals at the last sample

  int64_t began_ns_ = 0;
  uint64_t offered_ = 0;
  size_t next_channel_ = 0;
  int64_t window_ns_ = 0;  // when the measured window began; 0: not yet
  std::vector<ProcessCost> costs_before_;
  ProcessCost own_before_;
};

}  // namespace millrace::cli::perf
