#include "servers.h"

#include <fmt/format.h>

#include <algorithm>

namespace millrace::sim {

Servers::Servers(Site& site, Setup setup)
    : site_(site), setup_(std::move(setup)), dice_(site.seed, "servers"), machines_(setup_.machines) {}

Server& Servers::launch(const std::string& name, std::shared_ptr<StateFiles> files,
                        streams::TopologyPtr topology, streams::ApplicationOptions options) {
  const std::string host = fmt::format("{}.{}", name, all_.size());
  Server& server = *all_.emplace_back(std::make_unique<Server>());
  server.process = std::make_shared<Process>(site_, host);
  server.files = std::move(files);
  server.stop = server.process->new_wakeup();
  options.endpoint = name;
  if (setup_.static_members) options.instance_id = name;
  const Trace trace(setup_.sink, host, TraceLevel::info);
  server.process->start(
      setup_.bootstrap, [this, &server, topology, options, trace](blocking::Session& session) {
        const auto application =
            streams::Application::start(session, *server.files, topology, options, setup_.events, trace);
        ASSERT(application.ok());
        server.application = application->get();
        while (!server.stopping) server.stop->wait(60'000);
        server.application = nullptr;
      });
  return server;
}

const char* Servers::start(size_t machine) {
  if (has_process(machine)) return "runs already";
  Machine& m = machines_[machine];
  const char* what = "with its state";
  if (m.files) m.backups.push_back(m.files->copy());
  if (!m.files || dice_.percent(15)) {
    m.files = std::make_shared<StateFiles>(setup_.checkpoint_records);
    what = "without state";
  } else if (dice_.percent(30)) {
    m.files = m.backups[dice_.index(m.backups.size())]->copy();
    what = "with a copy of its state";
  }
  streams::ApplicationOptions options = setup_.options;
  options.definition = "original";
  m.server = &launch(fmt::format("s{}", machine), m.files, setup_.topology, options);
  return what;
}

Server& Servers::start_stranger(streams::TopologyPtr topology) {
  streams::ApplicationOptions options = setup_.options;
  options.definition = "other";
  return launch("stranger", std::make_shared<StateFiles>(setup_.checkpoint_records), std::move(topology),
                options);
}

void Servers::stop(Server& server) {
  server.stopping = true;
  server.stop->notify();
}

void Servers::stop(size_t machine) {
  Machine& m = machines_[machine];
  if (m.server == nullptr) return;
  m.stopping = std::exchange(m.server, nullptr);
  stop(*m.stopping);
}

// A fiber cannot be removed in the middle of a call. So the process loses its network and its files, and then stops
// in the usual way, without any effect.
void Servers::crash(size_t machine, bool silently) {
  Machine& m = machines_[machine];
  if (!has_process(machine)) return;
  Server& server = *(m.server != nullptr ? m.server : m.stopping);
  m.server = m.stopping = nullptr;
  m.files = m.files->copy();
  server.crashed = true;
  if (!silently) server.process->host().kill();
  server.process->host().off();
  server.process->resume();
  stop(server);
}

bool Servers::has_process(size_t machine) const {
  const Machine& m = machines_[machine];
  return m.server != nullptr || (m.stopping != nullptr && !m.stopping->process->ended());
}

bool Servers::finish() {
  for (const auto& server : all_) {
    server->process->resume();
    stop(*server);
  }
  const auto ended = [this] {
    return std::ranges::all_of(all_, [](const auto& s) { return s->process->ended(); });
  };
  for (int waits = 0; waits < 300 && !ended(); ++waits) site_.sleep(100);
  // The network never answers a connect that was under way in a crash. A fiber that waits cannot be destroyed.
  bool all_stopped = true;
  for (auto& server : all_) {
    if (server->process->ended()) continue;
    all_stopped = all_stopped && server->crashed;
    (void)server.release();
  }
  return all_stopped;
}

}  // namespace millrace::sim
