// One connection of the simulated network. Each of its two ends has the bytes not yet sent, the bytes
// received but not yet read, and the stream that its owner holds. Bytes travel between the ends as packets of
// SimNetwork.
#pragma once

#include <array>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "sim/world/network.h"

namespace millrace::sim {

class Connection final : public std::enable_shared_from_this<Connection> {
 public:
  /// How many bytes of one end may be in flight or unread at the other end.
  static constexpr size_t kWindow = size_t{256} << 10;

  struct End {
    SimHost* host = nullptr;
    uint64_t life = 0;  // which of the host's successive processes owns this end
    io::Loop* loop = nullptr;
    io::Endpoint at;
    io::StreamHandler* handler = nullptr;

    Bytes unsent;  // given to send(); [0, sent_from) was sent
    size_t sent_from = 0;
    size_t on_the_way = 0;  // sent, and not yet reported as read by the other end
    /// Received bytes: [0, used) are consumed, [used, offered) were shown to the handler but not consumed,
    /// and the rest are new.
    Bytes arrived;
    size_t used = 0;
    size_t offered = 0;
    size_t unreported = 0;   // read, and not yet reported to the other end
    uint64_t next_sent = 0;  // sequence number of the next packet to send
    uint64_t next_due = 0;   // sequence number of the next packet to process
    std::map<uint64_t, SimNetwork::Packet> early;
    std::optional<size_t> cut_after;  // the connection breaks after so many more bytes
    Status why;

    bool open = false;  // can send and receive
    bool paused = false;
    bool closing = false;      // the owner called close(); the end closes when everything is sent
    bool fin_arrived = false;  // the other end sends nothing more
    bool peer_closed = false;  // the FIN has arrived and all bytes before it were read
    bool offer_posted = false;
    bool again = false;  // also show the unconsumed bytes to the handler again
    bool flush_posted = false;
    bool reported = false;
  };

  Connection(SimNetwork& network, uint64_t number) : network_(network), number_(number) {}

  End& end(size_t i) { return ends_[i]; }
  uint64_t number() const { return number_; }
  bool is_open() const { return ends_[0].open && ends_[1].open; }

  void arrive(SimNetwork::Packet packet);
  /// The connection breaks between the hosts. `ends`: bit mask of the ends that detect it now.
  void cut(size_t ends);
  /// The process at end `i` has ended. With `tell`, the other end gets a FIN or a reset.
  void orphan(size_t i, bool tell);

  // -- called by the streams
  void send(size_t i, const Payload& payload);
  size_t unsent_bytes(size_t i) const { return ends_[i].unsent.size() - ends_[i].sent_from; }
  void pause_reading(size_t i) { ends_[i].paused = true; }
  void resume_reading(size_t i);
  void close(size_t i, bool flush);
  void set_handler(size_t i, io::StreamHandler* handler);
  void abandon(size_t i);

  // -- connecting
  /// The callback of connect(); empty once it has been called.
  std::function<void(Result<std::unique_ptr<io::Stream>>)> connected;
  io::TimerId connect_timer = 0;
  void connect_failed(Error why);

 private:
  bool can_read(const End& e) const {
    return e.handler != nullptr && e.open && !e.paused && !e.closing && !e.peer_closed;
  }
  void process(SimNetwork::Packet packet);
  void on_syn();
  void on_syn_ack();
  void on_data(size_t i, Bytes bytes);
  void begin_accepting();
  void accept();
  void transmit(size_t i);
  void flush_soon(size_t i);
  void offer_soon(size_t i, bool again);
  void offer(size_t i);
  void on_fin(size_t i);
  /// Closes this end. Its owner's on_closed() runs in a later event.
  void finish(size_t i, Status why);
  void report(size_t i);
  void packet(size_t from, PacketKind kind, Bytes bytes = {}, size_t window = 0);

  SimNetwork& network_;
  const uint64_t number_;
  std::array<End, 2> ends_;
  std::shared_ptr<SimHost::Port> accepting_;  // until the accepted stream is handed over
};

}  // namespace millrace::sim
