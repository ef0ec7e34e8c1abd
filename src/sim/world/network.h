// The simulator's network: in memory, with the faults of real networks. It carries byte streams between the
// hosts of a simulation, in virtual time. Deterministic from its seed.
//
// A host is one machine with one process: it has a name, listens and connects (io::Network), and may be
// paused, killed or switched off. Bytes from one host to another use a directed link: they take a while, stay
// in order per connection, and wait while the link is blocked, because TCP repeats what is lost. So a network
// partition alone closes no open connection; it only delays the bytes.
//
//   kill        the process is gone, the machine answers: open connections are reset, new ones are refused
//   switch off  the machine does not answer; once it is on again, it answers with resets
//   pause       the kernel still works: connections are accepted, bytes arrive until the buffers are full
//   cut         one connection ends in both directions, after any byte that was in flight
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "io/network.h"
#include "sim/world/dice.h"
#include "sim/world/scheduler.h"

namespace millrace::sim {

class SimHost;
class Connection;

enum class PacketKind : uint8_t { syn, syn_ack, refusal, data, window, fin, reset };

struct NetworkCounters {
  uint64_t connections = 0, refused = 0, connects_timed_out = 0, resets = 0, cuts = 0, cuts_inside = 0,
           chunks = 0, bytes = 0, held = 0, windows_full = 0, half_open_made = 0, half_open_found = 0;
};

class SimNetwork {
 public:
  struct Link {
    int64_t latency_us_min = 50;
    int64_t latency_us_max = 400;
    bool blocked = false;
    int64_t clogged_until_us = 0;  // bytes sent before this time arrive after it
  };

  SimNetwork(Scheduler& scheduler, Dice dice);
  ~SimNetwork();
  SimNetwork(const SimNetwork&) = delete;
  SimNetwork& operator=(const SimNetwork&) = delete;

  /// Adds a machine. Its connections are accepted on `acceptor`, which must live as long as the machine.
  SimHost& add_host(const std::string& name, io::Loop& acceptor);

  /// From now on connections to `name` reach `to`; null: the host of that name again.
  void redirect(const std::string& name, SimHost* to) { redirected_[name] = to; }

  /// The link in one direction; both hosts exist. The link of a host to itself is never blocked.
  Link& link(const SimHost& from, const SimHost& to);
  void block(const SimHost& from, const SimHost& to);
  /// Also delivers the packets that waited, in order.
  void unblock(const SimHost& from, const SimHost& to);
  /// Like unblock(), with the hosts given by number.
  void unblock_numbers(size_t from, size_t to) { unblock(*hosts_[from], *hosts_[to]); }
  /// Ends the effect of clog() on all links.
  void unclog();
  /// Everything sent on this link within the next `for_us` arrives only after that time.
  void clog(const SimHost& from, const SimHost& to, int64_t for_us);
  /// Breaks one of the open connections, at once or after some further byte. Both ends detect it, or at first
  /// only one of them. False: no connection is open.
  bool cut_one();

  /// The number of open sockets of each host, by SimHost::number().
  std::vector<int64_t> open_sockets();

  NetworkCounters counters;
  /// The initial value of every link().
  Link usual;

 private:
  friend class SimHost;
  friend class Connection;
  /// End 0 of a connection is the side that connected; end 1 is the side that accepted.
  struct Packet {
    std::shared_ptr<Connection> connection;
    size_t to = 0;
    PacketKind kind = PacketKind::data;
    Bytes bytes;
    size_t window = 0;      // in a window packet: bytes that were read
    uint64_t sequence = 0;  // position among the packets sent to end `to`
  };

  Link& link_of(size_t from, size_t to);
  /// Sends a packet, not before `due_us`.
  void send(Packet packet, int64_t due_us = 0);
  void arrive(Packet packet);
  SimHost* find(const std::string& name);
  std::vector<std::shared_ptr<Connection>> living();

  Scheduler& scheduler_;
  Dice dice_;
  std::vector<std::unique_ptr<SimHost>> hosts_;
  std::map<std::string, SimHost*> redirected_;
  std::map<std::pair<size_t, size_t>, Link> links_;
  std::map<std::pair<size_t, size_t>, std::vector<Packet>> held_;  // packets that wait on blocked links
  std::map<uint64_t, std::weak_ptr<Connection>> connections_;      // by number, in order of creation
  uint64_t last_connection_ = 0;
};

/// The network as seen by the process on one machine.
class SimHost final : public io::Network {
 public:
  SimHost(SimNetwork& network, size_t number, std::string name, io::Loop& acceptor)
      : network_(network), number_(number), name_(std::move(name)), acceptor_(acceptor) {}

  const std::string& name() const { return name_; }
  size_t number() const { return number_; }

  /// The process ends. Its streams and listeners may still be destroyed, without effect.
  void kill();
  /// The machine loses power. on() switches it on again, without a process.
  void off();
  void on() { on_ = true; }

  // --- io::Network ---
  Result<std::unique_ptr<io::Listener>> listen(
      const io::Endpoint& endpoint, std::function<io::Loop&()> choose,
      std::function<void(io::Loop&, std::unique_ptr<io::Stream>)> accepted) override;
  Result<std::unique_ptr<io::Listener>> listen_by_first_bytes(
      const io::Endpoint& endpoint, size_t count, int64_t timeout_ms,
      std::function<io::Loop&(ByteView)> choose,
      std::function<void(io::Loop&, std::unique_ptr<io::Stream>)> accepted) override;
  void connect(io::Loop& loop, const io::Endpoint& endpoint, int64_t timeout_ms,
               std::function<void(Result<std::unique_ptr<io::Stream>>)> done) override;

 private:
  friend class SimNetwork;
  friend class Connection;
  class PortListener;
  struct Port {
    std::function<io::Loop&(ByteView)> choose;
    std::function<void(io::Loop&, std::unique_ptr<io::Stream>)> accepted;
    size_t first_bytes = 0;  // number of bytes needed to choose the loop
    int64_t timeout_ms = 0;
    bool closed = false;
  };

  Result<std::unique_ptr<io::Listener>> open_port(const io::Endpoint& endpoint, Port port);
  void drop_connections(bool tell);

  SimNetwork& network_;
  const size_t number_;
  const std::string name_;
  io::Loop& acceptor_;
  bool on_ = true;
  uint64_t life_ = 1;  // number of the current process; streams and listeners of earlier ones are dead
  uint16_t next_port_ = 40'000;
  std::map<uint16_t, std::shared_ptr<Port>> ports_;
};

}  // namespace millrace::sim
