// A network with a gate, for a node that shares its process with other nodes: shutting the gate stops traffic
// as a broken switch or cable would. Connections stay open and keep what was sent; incoming bytes are not
// read; no new connections are made; neither side gets an error. When the gate opens, all of this traffic
// continues. If the node is killed, its connections close at once.
//
// It wraps any io::Network. Connections of listen_by_first_bytes() and connect() are traffic with other
// nodes; those of listen() are traffic with clients.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>

#include "io/network.h"

namespace millrace::server {

/// What a node can exchange traffic with.
enum class Reach : uint8_t { everyone, clients, nobody };

class GatedStream;

class GatedNetwork final : public io::Network {
 public:
  enum class Traffic : uint8_t { clients, nodes };

  /// Listeners and streams must be destroyed before this network. Its loops may have stopped by then.
  GatedNetwork(io::Network& inner, Reach reach);
  ~GatedNetwork() override;

  // Opens or shuts the gate. From any thread. Bytes already given to the kernel still arrive.
  void set(Reach reach);
  /// Permanent: closes connections without sending what is buffered, and refuses new ones.
  void cut();

  Result<std::unique_ptr<io::Listener>> listen(
      const io::Endpoint& endpoint, std::function<io::Loop&()> choose,
      std::function<void(io::Loop&, std::unique_ptr<io::Stream>)> accepted) override;
  Result<std::unique_ptr<io::Listener>> listen_by_first_bytes(
      const io::Endpoint& endpoint, size_t count, int64_t timeout_ms,
      std::function<io::Loop&(ByteView)> choose,
      std::function<void(io::Loop&, std::unique_ptr<io::Stream>)> accepted) override;
  /// While the gate is shut the attempt waits for it to open, at most `timeout_ms` (then timed_out).
  void connect(io::Loop& loop, const io::Endpoint& endpoint, int64_t timeout_ms,
               std::function<void(Result<std::unique_ptr<io::Stream>>)> done) override;

 private:
  friend class GatedStream;
  struct Attempt;
  struct Local;

  bool is_cut() const { return cut_.load(std::memory_order_acquire); }
  bool is_shut(Traffic traffic) const;
  Local& local(io::Loop& loop);
  std::unique_ptr<io::Stream> wrap(io::Loop& loop, Traffic traffic, std::unique_ptr<io::Stream> stream);
  void start(Local& at, const std::shared_ptr<Attempt>& attempt);
  void tell_loops();
  void apply(Local& at);

  io::Network& inner_;
  std::atomic<Reach> reach_;
  std::atomic<bool> cut_{false};
  std::mutex mutex_;  // guards the map; each Local is used only on its own loop
  std::map<io::Loop*, std::unique_ptr<Local>> locals_;
};

}  // namespace millrace::server
