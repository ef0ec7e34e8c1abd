// Requests in progress. Each has a thread, because it may wait for brokers, other servers or a slow client; with
// a fixed pool, servers that forward queries to each other could deadlock.
#pragma once

#include <atomic>
#include <condition_variable>
#include <list>
#include <mutex>
#include <thread>
#include "base/result.h"
#include "platform/http/routes.h"

namespace millrace::sql {

/// Thread-safe.
class Job {
 public:
  Job(http::ExchangePtr served, bool spare) : exchange_(std::move(served)), spare_(spare) {}

  http::Exchange& exchange() const { return *exchange_; }
  /// It has one of the places beyond the limits, which are for administrators.
  bool spare() const { return spare_; }
  /// Asks the job to end. The first reason counts.
  void stop(Status reason = {});
  const std::atomic<bool>& stopped() const { return stopped_; }
  Status stop_reason();
  /// False if the job was stopped before the time was over.
  bool pause(int64_t ms);
  /// Sends a piece of a streamed response, and waits while the client is behind. False if the job was stopped.
  bool write(std::string piece);
  /// Waits for the next piece of a streamed request and appends it. False after the last, or if stopped.
  bool read(std::string& out);

 private:
  /// The exchange's callbacks share it, because they can outlive the job.
  struct Signals {
    std::mutex mutex;
    std::condition_variable changed;
    bool writable = false;
    std::optional<std::pair<std::string, bool>> piece;
  };

  const http::ExchangePtr exchange_;
  const bool spare_;
  const std::shared_ptr<Signals> signals_ = std::make_shared<Signals>();
  std::atomic<bool> stopped_{false};
  Status reason_;  // guarded by the mutex of `signals_`
};

/// A push query, a pull query on a stream, or PRINT.
struct TransientQuery {
  std::string id{};
  std::string statement{};
  std::string user{};
  int64_t cache_bytes = 0;
};

struct JobLimits {
  int64_t requests = 0;
  int64_t queries = 0;
  int64_t cache_bytes = 0;  ///< of all queries
  /// A user gets more of each only while holding less than is free. So one user can have half.
  bool shared_by_users = false;
};

/// The error for a request that finds no room.
Error too_many_requests();

/// Thread-safe.
class Jobs {
 public:
  explicit Jobs(const JobLimits& limits) : limits_(limits) {}
  ~Jobs() { join(); }

  /// Runs `work`, or responds that there is no room. The job is stopped when the exchange closes.
  /// `urgent`: the request can list or end queries, and may take a spare place.
  void start(const http::ExchangePtr& exchange, std::function<void(Job&)> work, bool urgent = false);
  /// Lists the job as a query until it ends. Error: too many push queries.
  Status declare(const Job& job, TransientQuery query);
  std::vector<TransientQuery> queries() const;
  void stop_query(const std::string& id);
  /// Stops all jobs and accepts no more.
  void stop();
  /// Calls stop() and waits.
  void join();

 private:
  struct Entry {
    std::shared_ptr<Job> job;  // null once it has ended
    std::string user{};
    std::optional<TransientQuery> query{};
    std::thread thread{};

    bool runs_query() const { return query && !job->stopped(); }
  };

  /// `held` gives what an entry has of the limit.
  bool has_room_locked(const std::string& user, int64_t wanted, int64_t limit,
                       int64_t (*held)(const Entry&)) const;

  const JobLimits limits_;
  mutable std::mutex mutex_;
  std::list<Entry> entries_;
  bool stopping_ = false;
};

}  // namespace millrace::sql
