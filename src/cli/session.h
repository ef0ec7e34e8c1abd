// The session of a command: configured by the command line, and cancelled by Ctrl-C.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "cli/interrupts.h"
#include "platform/blocking/session.h"

namespace millrace::cli {

struct ConnectionOptions {
  std::string bootstrap{};  // empty: the addresses in `command_config`, else localhost:9092
  int64_t timeout_ms = 30'000;
  std::string command_config{};  // path of a client properties file; empty: no TLS and no login
};

/// The content of `command_config`, with the bootstrap list and the client id that apply.
/// Errors: invalid_argument, and those of io::read_local_file().
Result<client::ClientProperties> read_client_properties(const ConnectionOptions& options);
/// A key of `command_config` that only the command line knows, such as connect.url; empty if it is not set.
/// References to secrets are not resolved. Errors: those of io::read_local_file() and parse_properties().
Result<std::string> client_property(const ConnectionOptions& options, std::string_view key);

class Session final : public blocking::Session {
 public:
  /// Does not connect yet. Errors: invalid_argument, and those of read_client_properties().
  static Result<std::unique_ptr<Session>> open(const ConnectionOptions& options);

  Interrupts& interrupts() { return *interrupts_; }

 private:
  /// `signals` exists before the loop's thread starts, so that the thread inherits the blocked signals.
  Session(std::unique_ptr<Interrupts> signals, blocking::SessionSetup setup)
      : blocking::Session(std::move(setup)), interrupts_(std::move(signals)) {}
  bool cancelled() override { return interrupts_->arrived(); }

  const std::unique_ptr<Interrupts> interrupts_;
};

}  // namespace millrace::cli
