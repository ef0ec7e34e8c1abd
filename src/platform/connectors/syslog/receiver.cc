#include "platform/connectors/syslog/receiver.h"

#include <linux/sock_diag.h>
#include <poll.h>

#include <list>

#include "io/posix_clock.h"
#include "io/posix_error.h"

namespace millrace::connectors::syslog {
namespace {

constexpr int kWaitMs = 200;
constexpr size_t kReadBytes = 64 << 10;  // no datagram is larger
// No further read begins after so much.
constexpr size_t kRoundBytes = 1 << 20;
constexpr size_t kRoundMessages = 1000;

class DatagramReceiver final : public Receiver {
 public:
  DatagramReceiver(net::SocketDescriptor socket, size_t bytes_max)
      : socket_(std::move(socket)), buffer_(std::min(bytes_max, kReadBytes)) {}

  void receive(serde::Arena& arena, std::vector<Received>& out) override {
    pollfd watched{socket_.get(), POLLIN, 0};
    ::poll(&watched, 1, kWaitMs);
    for (size_t bytes = 0; bytes < kRoundBytes && out.size() < kRoundMessages;) {
      net::Address from{.length = sizeof(sockaddr_storage)};
      const ssize_t got = ::recvfrom(socket_.get(), buffer_.data(), buffer_.size(), MSG_DONTWAIT | MSG_TRUNC,
                                     reinterpret_cast<sockaddr*>(&from.storage), &from.length);
      if (got < 0) return;
      const auto size = static_cast<size_t>(got);
      out.push_back({{arena.string(as_text(buffer_).substr(0, size)).as_string(), size > buffer_.size()},
                     arena.string(from.endpoint().host).as_string()});
      bytes += size;
    }
  }

  std::string state() const override { return fmt::format("{} datagrams dropped by the kernel", dropped()); }

  uint32_t dropped() const override {
    uint32_t counters[SK_MEMINFO_VARS] = {};
    socklen_t size = sizeof(counters);
    if (::getsockopt(socket_.get(), SOL_SOCKET, SO_MEMINFO, counters, &size) != 0) return 0;
    return counters[SK_MEMINFO_DROPS];
  }

 private:
  const net::SocketDescriptor socket_;
  Bytes buffer_;
};

class StreamReceiver final : public Receiver {
 public:
  StreamReceiver(net::SocketDescriptor socket, ReceiverConfig config)
      : socket_(std::move(socket)), config_(std::move(config)) {}

  void receive(serde::Arena& arena, std::vector<Received>& out) override {
    now_ms_ = io::PosixClock().mono_ns() / 1'000'000;
    round_bytes_ = 0;
    int wait_ms = kWaitMs;
    watched_.clear();
    for (const Sender& sender : senders_) {
      watched_.push_back({sender.channel.socket(), sender.channel.events(), 0});
      if (sender.channel.has_input()) wait_ms = 0;
    }
    const bool accepts = now_ms_ >= accept_ms_ && (!is_full() || has_idle_sender());
    watched_.push_back({accepts ? socket_.get() : -1, POLLIN, 0});
    ::poll(watched_.data(), watched_.size(), wait_ms);

    auto next = senders_.begin();
    for (size_t i = 0; i + 1 < watched_.size() && has_room(out); ++i) {
      const auto sender = next++;
      if (watched_[i].revents == 0 && !sender->channel.has_input()) continue;
      const size_t count = out.size();
      const bool is_open = read(*sender, arena, out);
      if (out.size() > count) sender->message_ms = now_ms_;
      if (!is_open) {
        senders_.erase(sender);
      } else if (out.size() > count || !has_room(out)) {
        senders_.splice(senders_.end(), senders_, sender);
      }
    }
    if (watched_.back().revents != 0) accept(arena, out);
  }

  std::string state() const override {
    return fmt::format("{} connections{}", senders_.size(),
                       is_full() ? ", more must wait (syslog.max.connections)" : "");
  }

 private:
  struct Sender {
    Channel channel;
    std::string address;
    Framer framer;
    int64_t message_ms;
    std::string rest{};  // the start of a frame
  };

  bool is_full() const { return senders_.size() >= config_.connections_max; }
  bool has_idle_sender() const { return now_ms_ - senders_.front().message_ms >= config_.idle_ms; }
  bool has_room(const std::vector<Received>& out) const {
    return round_bytes_ < kRoundBytes && out.size() < kRoundMessages;
  }

  void accept(serde::Arena& arena, std::vector<Received>& out) {
    // After a full round, a connection may seem idle only because it was not read.
    if (is_full() && has_idle_sender() && has_room(out)) {
      const size_t count = out.size();
      split(senders_.front(), "", true, arena, out);
      if (out.size() > count) out.back().frame.truncated = true;  // its sender has not ended it
      senders_.pop_front();
    }
    while (!is_full()) {
      net::Address from{.length = sizeof(sockaddr_storage)};
      net::SocketDescriptor socket(::accept4(socket_.get(), reinterpret_cast<sockaddr*>(&from.storage),
                                             &from.length, SOCK_NONBLOCK | SOCK_CLOEXEC));
      if (!socket && errno != EAGAIN) accept_ms_ = now_ms_ + kWaitMs;  // out of descriptors, for example
      if (!socket) return;
      senders_.push_back({Channel(std::move(socket), config_.tls, pool_), from.endpoint().host,
                          Framer(config_.message_bytes_max), now_ms_});
    }
  }

  /// False at the end of the connection. The TLS context logs failed handshakes.
  bool read(Sender& sender, serde::Arena& arena, std::vector<Received>& out) {
    while (true) {
      const Result<size_t> got = sender.channel.receive(buffer_);
      split(sender, as_text(buffer_).substr(0, got.ok() ? *got : 0), !got.ok(), arena, out);
      if (!got.ok() || *got < kReadBytes / 2 || !has_room(out)) return got.ok();
    }
  }

  void split(Sender& sender, std::string_view more, bool at_end, serde::Arena& arena,
             std::vector<Received>& out) {
    const MutableByteView joined = arena.allocate(sender.rest.size() + more.size());
    copy_short(copy_short(joined.data(), sender.rest.data(), sender.rest.size()), more.data(), more.size());
    round_bytes_ += joined.size();
    const std::string_view address = arena.string(sender.address).as_string();
    std::string_view input = as_text(joined);
    while (const std::optional<Frame> frame = sender.framer.next(input, at_end))
      out.push_back({*frame, address});
    sender.rest = input;
  }

  const net::SocketDescriptor socket_;
  const ReceiverConfig config_;
  net::BufferPool pool_{1 << 20};
  std::list<Sender> senders_;  // the one that was served last is at the end
  std::vector<pollfd> watched_;
  Bytes buffer_ = Bytes(kReadBytes);
  size_t round_bytes_ = 0;
  int64_t now_ms_ = 0;
  int64_t accept_ms_ = 0;
};

Result<net::SocketDescriptor> datagram_socket(const io::Endpoint& at) {
  constexpr int kBufferBytes = 8 << 20;  // the kernel lowers it to net.core.rmem_max
  TRY_ASSIGN(const std::vector<net::Address> addresses, net::look_up(at));
  const net::Address& address = addresses.front();
  net::SocketDescriptor socket(::socket(address.family(), SOCK_DGRAM | SOCK_CLOEXEC, 0));
  if (!socket || ::bind(socket.get(), address.get(), address.length) != 0)
    return io::posix_error(errno, "listen on", io::to_string(at));
  ::setsockopt(socket.get(), SOL_SOCKET, SO_RCVBUF, &kBufferBytes, sizeof(kBufferBytes));
  return socket;
}

}  // namespace

Result<std::unique_ptr<Receiver>> Receiver::listen(const ReceiverConfig& config) {
  constexpr int kBacklog = 1024;
  Result<net::SocketDescriptor> socket =
      config.udp ? datagram_socket(config.address) : net::open_listening_socket(config.address, kBacklog);
  if (!socket.ok()) return connect::unavailable(socket.error().message);
  if (config.udp) return {std::make_unique<DatagramReceiver>(std::move(*socket), config.message_bytes_max)};
  return {std::make_unique<StreamReceiver>(std::move(*socket), config)};
}

}  // namespace millrace::connectors::syslog
