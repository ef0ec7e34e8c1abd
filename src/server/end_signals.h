// Receives the signals that end a process that runs brokers: SIGTERM, SIGINT, and SIGHUP (the terminal
// closed) unless that is ignored (nohup). Create it before any other thread: all threads inherit the blocked
// signals, which then stay pending until came() or wait() takes them.
#pragma once

#include <chrono>
#include <csignal>
#include <ctime>
#include <optional>

namespace millrace::server {

class EndSignals {
 public:
  /// The process sends this to itself to interrupt wait(). It is ignored by default, and no socket of ours causes it.
  static constexpr int kWake = SIGURG;
  /// With `reloads`, came() leaves SIGHUP and kWake pending, and only wait() returns them.
  enum class Hangup { ends, reloads };

  explicit EndSignals(Hangup meaning = Hangup::ends) {
    sigemptyset(&signals_);
    sigaddset(&signals_, SIGTERM);
    sigaddset(&signals_, SIGINT);
    struct sigaction hangup{};
    if (meaning == Hangup::ends && sigaction(SIGHUP, nullptr, &hangup) == 0 && hangup.sa_handler != SIG_IGN)
      sigaddset(&signals_, SIGHUP);
    awaited_ = signals_;
    if (meaning == Hangup::reloads) {
      sigaddset(&awaited_, SIGHUP);
      sigaddset(&awaited_, kWake);
    }
    pthread_sigmask(SIG_BLOCK, &awaited_, nullptr);
    std::signal(SIGPIPE, SIG_IGN);
  }

  /// Returns whether a signal is pending, and consumes that signal.
  bool came() const {
    const timespec at_once{};
    return sigtimedwait(&signals_, nullptr, &at_once) > 0;
  }
  /// Returns the number of the next signal, or -1 if none came within `timeout`.
  int wait(std::optional<std::chrono::milliseconds> timeout = std::nullopt) const {
    if (timeout) {
      const timespec span{timeout->count() / 1'000, timeout->count() % 1'000 * 1'000'000};
      return sigtimedwait(&awaited_, nullptr, &span);
    }
    int number = 0;
    sigwait(&awaited_, &number);
    return number;
  }

 private:
  sigset_t signals_{};  // those that end the process
  sigset_t awaited_{};
};

}  // namespace millrace::server
