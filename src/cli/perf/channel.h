// One connection of the load generator: a non-blocking socket, watched with epoll. Base class of all kinds
// of connections.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "base/bytes.h"
#include "base/error.h"
#include "base/result.h"
#include "cli/perf/histogram.h"
#include "cli/perf/socket.h"

namespace millrace::cli::perf {

/// The totals of all connections of one kind (calls or fetches) since the measurement began.
struct Tally {
  uint64_t requests = 0;  // requests that were answered
  uint64_t records = 0;
  uint64_t bytes = 0;        // of batches, as stored in the log
  uint64_t empty = 0;        // fetches that returned no records
  uint64_t retries = 0;      // requests of transactions that were sent again after the back-off
  uint64_t redelivered = 0;  // records that a share group got again
  std::map<ErrorCode, uint64_t> errors;
  Histogram latency;     // of a request, from the time it was due
  Histogram end_to_end;  // from the time a record was due until it was read

  uint64_t error_count() const;
  void clear() { *this = Tally(); }
};

/// Monotonic nanoseconds.
int64_t now_ns();

class Channel {
 public:
  explicit Channel(const SocketPtr& socket) : socket_(socket) {}
  virtual ~Channel() = default;
  Channel(const Channel&) = delete;
  Channel& operator=(const Channel&) = delete;

  Socket& socket() const { return *socket_; }
  /// Called when the socket can be written, or read if `readable`. Errors end the run: closed, corrupt,
  /// io_error.
  Status on_ready(bool readable) {
    if (readable) TRY(receive());
    return flush();
  }
  /// Sends what is queued. Errors as on_ready().
  virtual Status flush() = 0;
  /// Whether something is queued that the socket has not accepted yet.
  virtual bool wants_write() const = 0;
  /// Starts no more requests.
  virtual void stop() = 0;
  /// Whether no request is in flight.
  virtual bool quiet() const = 0;

 private:
  virtual Status receive() = 0;

  const SocketPtr socket_;
};

}  // namespace millrace::cli::perf
