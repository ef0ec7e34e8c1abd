// Receives the signals that end a process that runs brokers: SIGTERM, SIGINT, and SIGHUP (the terminal
// closed) unless that is ignored (nohup). Create it before any other thread: all threads inherit the blocked
// signals, which then stay pending until came() or wait() takes them.
#pragma once

#include <csignal>
#include <ctime>

namespace millrace::server {

class EndSignals {
 public:
  EndSignals() {
    sigemptyset(&signals_);
    sigaddset(&signals_, SIGTERM);
    sigaddset(&signals_, SIGINT);
    struct sigaction hangup{};
    if (sigaction(SIGHUP, nullptr, &hangup) == 0 && hangup.sa_handler != SIG_IGN)
      sigaddset(&signals_, SIGHUP);
    pthread_sigmask(SIG_BLOCK, &signals_, nullptr);
    std::signal(SIGPIPE, SIG_IGN);
  }

  /// Returns whether a signal is pending, and consumes that signal.
  bool came() const {
    const timespec at_once{};
    return sigtimedwait(&signals_, nullptr, &at_once) > 0;
  }
  void wait() const {
    int number = 0;
    sigwait(&signals_, &number);
  }

 private:
  sigset_t signals_{};
};

}  // namespace millrace::server
