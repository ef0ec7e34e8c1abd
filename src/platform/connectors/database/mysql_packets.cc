// libmariadb's own reader of the binary log stops at events of MySQL 8, and mysql_net_read_packet() has no
// non-blocking form. But mysql_read_query_result() has one, and calls a method that plug-ins may replace.
#include "platform/connectors/database/mysql_packets.h"

#include <algorithm>

#include <fcntl.h>
#include <mariadb/mysql.h>
#include <poll.h>
#include <sys/socket.h>

#include "io/shared_library.h"
#include "platform/connectors/database/drivers.h"

namespace millrace::connectors::database {
namespace {

class LibraryPackets final : public MysqlPackets {
 public:
  LibraryPackets(std::unique_ptr<Connection> session, const connect::Context& context)
      : session_(std::move(session)), handle_(static_cast<MYSQL*>(session_->handle())), context_(context) {}

  ~LibraryPackets() override {
    if (original_ == nullptr) return;
    // A call of the library cannot be abandoned, so it is made to fail.
    ::shutdown(socket_, SHUT_RDWR);
    my_bool failed = 0;
    while (awaited_ != 0) awaited_ = my_.read_query_result_cont(&failed, handle_, MYSQL_WAIT_TIMEOUT);
    handle_->methods = original_;
  }

  Status send(uint8_t command, ByteView argument) {
    TRY(my_.library.status());
    if (handle_->methods->db_command(handle_, static_cast<enum_server_command>(command),
                                     as_text(argument).data(), argument.size(), 1, nullptr) != 0)
      return last_error();
    socket_ = my_.get_socket(handle_);
    // With TLS the library would block in the socket (tests/findings/libmariadb-tls-blocks.sh).
    ::fcntl(socket_, F_SETFL, ::fcntl(socket_, F_GETFL) | O_NONBLOCK);
    hook_ = {.methods = *handle_->methods, .read_packet = my_.net_read_packet, .size = 0};
    hook_.methods.db_read_query_result = [](MYSQL* handle) {
      const Hook& hook = *reinterpret_cast<const Hook*>(handle->methods);
      hook.size = hook.read_packet(handle);
      return hook.size == packet_error ? 1 : 0;
    };
    original_ = std::exchange(handle_->methods, &hook_.methods);
    return {};
  }

  Result<ByteView> next(int64_t wait_ms) override {
    my_bool failed = 0;
    if (awaited_ == 0) awaited_ = my_.read_query_result_start(&failed, handle_);
    while (awaited_ != 0) {
      if (context_.stopping()) return connect::unavailable("the task is stopping");
      const int slice_ms = static_cast<int>(std::min<int64_t>(wait_ms, kStopCheckMs));
      const short events = (awaited_ & MYSQL_WAIT_WRITE) != 0 ? POLLOUT : POLLIN;
      pollfd watched{.fd = socket_, .events = events, .revents = 0};
      if (::poll(&watched, 1, slice_ms) > 0)
        awaited_ =
            my_.read_query_result_cont(&failed, handle_, awaited_ & (MYSQL_WAIT_READ | MYSQL_WAIT_WRITE));
      else if (wait_ms <= slice_ms)
        return ByteView();
      else
        wait_ms -= slice_ms;
    }
    if (failed == 0) return ByteView(handle_->net.read_pos, hook_.size);
    socket_ = my_.get_socket(handle_);  // the library may have closed it
    return last_error();
  }

 private:
  struct Library {
    io::SharedLibrary library{"libmariadb.so.3", "libmariadb3"};
    MILLRACE_IMPORT(mysql_, read_query_result_start);
    MILLRACE_IMPORT(mysql_, read_query_result_cont);
    MILLRACE_IMPORT(mysql_, net_read_packet);
    MILLRACE_IMPORT(mysql_, get_socket);
  };
  struct Hook {
    st_mariadb_methods methods;  // first: the library knows only this member's address
    decltype(&::mysql_net_read_packet) read_packet;
    mutable unsigned long size;
  };

  Error last_error() const {
    const unsigned number = handle_->net.last_errno;
    std::string message = fmt::format("{} (error {})", handle_->net.last_error, number);
    // The server's error for a missing part of the log is also that for a replaced reader, and for its own shutdown.
    if (message.contains("same server_"))
      return connect::unavailable(
          "another reader of the binary log has the same server id, so change or remove "
          "database.server.id: " +
          message);
    if (number == 1236 && !message.contains("nknown error"))
      return Error(ErrorCode::offset_out_of_range, std::move(message));
    if (std::ranges::contains(std::initializer_list<unsigned>{1045, 1227}, number))
      return Error(ErrorCode::permission_denied, std::move(message));
    return connect::unavailable(std::move(message));
  }

  Library my_;
  std::unique_ptr<Connection> session_;
  MYSQL* handle_;
  const connect::Context& context_;
  Hook hook_{};
  decltype(MYSQL::methods) original_ = nullptr;
  int socket_ = -1;
  int awaited_ = 0;  // by the suspended call; 0 if there is none
};

}  // namespace

Result<std::unique_ptr<MysqlPackets>> MysqlPackets::request(std::unique_ptr<Connection> session,
                                                            uint8_t command, ByteView argument,
                                                            const connect::Context& context) {
  ASSERT(session->handle() != nullptr);
  auto packets = std::make_unique<LibraryPackets>(std::move(session), context);
  TRY(packets->send(command, argument));
  return std::unique_ptr<MysqlPackets>(std::move(packets));
}

}  // namespace millrace::connectors::database
