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
#include "io/network.h"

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

/// Connects a socket. `congestion`: the congestion control algorithm, empty for the machine's default.
/// Errors: closed, timed_out, invalid_argument (the machine has no such algorithm), io_error.
Result<int> connect_socket(const io::Endpoint& endpoint, const std::string& congestion, int timeout_ms);
/// The name of the socket's congestion control algorithm.
std::string congestion_of(int socket);

class Channel {
 public:
  explicit Channel(int socket) : socket_(socket) {}
  virtual ~Channel();
  Channel(const Channel&) = delete;
  Channel& operator=(const Channel&) = delete;

  int socket() const { return socket_; }
  /// Called when the socket can be read, or written if `writable`. Errors end the run: closed, corrupt,
  /// io_error.
  virtual Status on_ready(bool readable, bool writable) = 0;
  /// Sends what is queued. Errors as on_ready().
  virtual Status flush() = 0;
  /// Whether something is queued that the socket has not accepted yet.
  virtual bool wants_write() const = 0;
  /// Starts no more requests.
  virtual void stop() = 0;
  /// Whether no request is in flight.
  virtual bool quiet() const = 0;

 protected:
  /// Returns the number of bytes sent; 0 if the socket's buffer is full.
  Result<size_t> send_some(ByteView bytes);
  /// Returns the number of bytes received; 0 if there are none now. `discard`: the kernel drops the bytes
  /// instead of copying them. Errors: closed (by the peer), io_error.
  Result<size_t> receive_some(MutableByteView room, bool discard = false);

 private:
  const int socket_;
};

}  // namespace millrace::cli::perf
