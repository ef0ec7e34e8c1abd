// The servers of a run, which execute the query with the production runtime, and the faults that they suffer.
#pragma once

#include "platform/streams/runtime/application.h"
#include "process.h"
#include "program.h"
#include "state_files.h"

namespace millrace::sim {

/// One process, from its start to its end.
struct Server {
  std::shared_ptr<Process> process;
  std::shared_ptr<StateFiles> files;
  streams::Application* application = nullptr;  ///< while it runs
  std::unique_ptr<blocking::Wakeup> stop;
  bool stopping = false;
  bool crashed = false;
};

class Servers {
 public:
  struct Setup {
    size_t machines = 1;
    io::Endpoint bootstrap;
    streams::TopologyPtr topology;
    streams::ApplicationOptions options;
    streams::ApplicationEvents events;
    bool static_members = false;
    int64_t checkpoint_records = 1;
    TraceSink* sink = nullptr;
  };

  Servers(Site& site, Setup setup);

  /// Of the machines.
  size_t size() const { return machines_.size(); }
  /// Null while the machine has no process, or one that is stopping.
  Server* running(size_t machine) const { return machines_[machine].server; }
  /// Has no effect on a machine that has a process. Its state directory is sometimes lost, or an old copy. Returns
  /// what happened to it.
  const char* start(size_t machine);
  /// With other statements and an empty directory, beside the machines.
  Server& start_stranger(streams::TopologyPtr topology);
  /// Begins a clean stop. The machine has a process until has_process() is false.
  void stop(size_t machine);
  static void stop(Server& server);
  /// As kill -9, or as a power cut if `silently`.
  void crash(size_t machine, bool silently);
  bool has_process(size_t machine) const;
  /// Ends all processes and waits for them; on a fiber. False if one that was stopped does not end.
  bool finish();

 private:
  struct Machine {
    Server* server = nullptr;
    Server* stopping = nullptr;
    std::shared_ptr<StateFiles> files;
    std::vector<std::shared_ptr<StateFiles>> backups;
  };

  Server& launch(const std::string& name, std::shared_ptr<StateFiles> files, streams::TopologyPtr topology,
                 streams::ApplicationOptions options);

  Site& site_;
  const Setup setup_;
  Dice dice_;
  std::vector<Machine> machines_;
  std::vector<std::unique_ptr<Server>> all_;
};

}  // namespace millrace::sim
