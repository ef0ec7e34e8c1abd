// A connection with several requests in flight, which are answered in order. Each request occupies a slot,
// which has its own prepared frame.
//
// Closed loop: each answer starts the next request. Open loop: the caller calls offer() when a request is
// due. If all slots are taken the request is queued, and its latency still counts from the due time.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <vector>

#include "cli/perf/channel.h"
#include "cli/perf/frames.h"

namespace millrace::cli::perf {

/// Makes the requests of one connection and checks the answers.
class Calls {
 public:
  virtual ~Calls() = default;
  /// A complete frame for one slot.
  virtual Bytes make_frame() = 0;
  /// Called before each send: writes the fields that change. `due_ns` is when the request should have been
  /// sent.
  virtual void prepare(Bytes& frame, int64_t due_ns) = 0;
  /// False: there are no answers (acks=0).
  virtual bool answered() const { return true; }
  /// Checks an answer, given without its size field. Errors: corrupt.
  virtual Result<Verdict> judge(ByteView answer) = 0;
  /// The number of records, and of bytes, in one request.
  virtual uint64_t records() const = 0;
  virtual uint64_t bytes() const = 0;
};

class CallChannel final : public Channel {
 public:
  CallChannel(const SocketPtr& socket, std::unique_ptr<Calls> calls, size_t in_flight, bool closed_loop,
              Tally& tally);

  /// Closed loop: starts the first request of every slot.
  void begin();
  /// Open loop: a request is due.
  void offer(int64_t due_ns);

  Status flush() override;
  bool wants_write() const override { return unsent_ > 0; }
  void stop() override { stopped_ = true; }
  bool quiet() const override { return under_way_ == 0; }

 private:
  struct Slot {
    Bytes frame;
    int64_t due_ns = 0;
  };
  static constexpr size_t kAnswerBytesMax = size_t{1} << 20;
  static constexpr size_t kSendsPerTurn = 64;

  void start(int64_t due_ns);
  Status receive() override;
  Status answer(ByteView frame, int64_t now);
  void finished(int64_t now);

  std::unique_ptr<Calls> calls_;
  const bool closed_loop_;
  Tally& tally_;
  std::vector<Slot> slots_;  // a ring: [first_, first_ + under_way_) wait for answers
  size_t first_ = 0;
  size_t under_way_ = 0;
  size_t unsent_ = 0;         // how many of the newest requests are not completely sent
  size_t sent_of_front_ = 0;  // bytes already sent of the oldest such request
  std::deque<int64_t> due_;
  Bytes buffer_;
  size_t begin_ = 0;
  size_t end_ = 0;
  int32_t next_id_ = 0;
  bool stopped_ = false;
};

}  // namespace millrace::cli::perf
