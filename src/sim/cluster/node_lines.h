// Receives the log lines of one node, prints them if wanted, and counts the rare states (rare_states.h) that
// they report. States are recognised by substrings of the broker's messages. If a message is reworded, its
// state is no longer counted, and long runs fail because that state seems never to occur.
#pragma once

#include <string>
#include <utility>

#include "base/monitoring/trace.h"
#include "sim/clients/client_process.h"

namespace millrace::sim {

class NodeLines final : public TraceSink {
 public:
  /// `told`: also print the lines.
  NodeLines(World& world, std::string node, bool told) : world_(world), node_(std::move(node)), told_(told) {}
  void write(TraceLevel, std::string_view component, std::string_view message) override;

 private:
  World& world_;
  const std::string node_;
  const bool told_;
};

}  // namespace millrace::sim
