// A unix socket in a directory, through which other processes of the same user send commands to this one: one
// line per request, one text as the answer. One thread serves the requests one after the other.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <thread>

#include "base/result.h"

namespace millrace::server {

class ControlSocket {
 public:
  /// Returns the answer to a line. Called on the socket's thread.
  using Handler = std::function<std::string(std::string_view line)>;

  /// Listens in `directory`; replaces a socket file left there by a process that has ended. `line_max` limits
  /// a request's length, `timeout_ms` the time for receiving it and for sending the answer. Errors:
  /// already_exists (another process listens there), io_error.
  static Result<std::unique_ptr<ControlSocket>> listen(const std::string& directory, size_t line_max,
                                                       int timeout_ms, Handler handler);
  ~ControlSocket();
  ControlSocket(const ControlSocket&) = delete;
  ControlSocket& operator=(const ControlSocket&) = delete;

 private:
  ControlSocket() = default;
  void serve();
  void answer(int connection) const;

  std::string path_;  // of the socket; may be longer than a socket address can hold
  size_t line_max_ = 0;
  int timeout_ms_ = 0;
  Handler handler_;
  int listening_ = -1;
  int wake_ = -1;  // eventfd; readable: the thread must end
  std::thread thread_;
};

/// Sends `line` to the process that listens in `directory` and returns its answer: at most `answer_max`
/// bytes, within `timeout_ms`. Errors: not_found (no process listens there), timed_out, limit_exceeded,
/// io_error.
Result<std::string> ask_control_socket(const std::string& directory, std::string_view line, size_t answer_max,
                                       int timeout_ms);

}  // namespace millrace::server
