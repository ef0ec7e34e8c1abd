// A simulated user of the object store. It branches the checked topics, restores them from restore points under other names, also
// branches its own copies, and deletes them again. sim/cluster/copy_rules.h judges the copies.
#pragma once

#include "sim/clients/client_process.h"

namespace millrace::sim {

class SimBrancher final : public ClientProcess {
 public:
  using ClientProcess::ClientProcess;
  bool idle() const override { return !busy_; }

 private:
  void begin() override { next(); }
  void drop() override { busy_ = false; }
  void next();
  void copy();
  template <class Request>
  void call(client::Target target, Request request);

  bool busy_ = false;
};

}  // namespace millrace::sim
