#include "server/daemon.h"

#include <fmt/core.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <filesystem>

#include "io/posix_host.h"
#include "server/config/config.h"
#include "server/config/image_variables.h"
#include "server/end_signals.h"
#include "server/node.h"
#include "server/process_exit.h"
#include "server/service_notify.h"
#include "server/services/services.h"
#include "server/spdlog_sink.h"

namespace millrace::server {
namespace {

Status reload_node(Node& node, const DaemonOptions& options) {
  TRY_ASSIGN(const ServerConfig config, load_daemon_config(options));
  return node.reload_tls(config);
}

void wake_main_thread() {
  (void)::kill(::getpid(), EndSignals::kWake);
}

/// Errors: those of `on_wake`.
Status serve_until_signal(Node& node, const DaemonOptions& options, const EndSignals& signals,
                          ServiceNotifier& service, const Trace& trace,
                          const std::function<Status()>& on_wake) {
  for (;;) {
    const int number = signals.wait(service.interval());
    if (number == SIGINT) return {};
    if (number == SIGTERM) {
      node.await_safe_stop([&] {
        service.poll();
        return signals.wait(std::chrono::milliseconds(0)) == SIGINT;
      });
      return {};
    }
    if (number == EndSignals::kWake) TRY(on_wake());
    if (number == SIGHUP) {
      service.reloading();
      const Status reloaded = reload_node(node, options);
      if (reloaded.ok()) {
        trace.info("reloaded the TLS settings; other keys of the file need a restart");
      } else {
        trace.error("reload failed: {}", reloaded.error().message);
      }
      service.reloaded(reloaded);
    }
    service.poll();
  }
}

int run_service_alone(const ServerConfig& config, TraceSink* sink, const Trace& trace,
                      const EndSignals& signals) {
  for (const ConfigNote& note : config.notes()) trace.warn("{}", note.message);
  Services services;
  const ServiceHost host{.sink = sink, .on_cluster_replaced = wake_main_thread};
  Status serving = services.start(config, host);
  while (serving.ok()) {
    const int number = signals.wait();
    if (number == SIGINT || number == SIGTERM) return 0;
    if (number == SIGHUP) trace.info("SIGHUP is ignored: changed keys need a restart");
    serving = services.restart_if_cluster_replaced(config, host);
  }
  return complain(serving.error());
}

/// Whether this user may neither write to the directory nor create it.
bool is_forbidden(std::filesystem::path directory) {
  while (::access(directory.c_str(), W_OK | X_OK) != 0) {
    if (errno != ENOENT || !directory.has_relative_path()) return errno == EACCES;
    directory = directory.parent_path();
  }
  return false;
}

/// For the two usual reasons why a first start fails.
Error with_advice(const Error& error, const std::string& first_directory) {
  if (exit_code_of(error) != kExitFailed || !is_forbidden(first_directory)) return error;
  return Error(error.code,
               fmt::format("this user may not write to the data directory {}. Choose another with --set "
                           "log.dirs=DIR, or try Millrace with `millrace dev`",
                           first_directory));
}

}  // namespace

Result<ServerConfig> load_daemon_config(const DaemonOptions& options) {
  ConfigInputs inputs;
  std::string text;
  if (!options.config_file.empty()) {
    TRY_ASSIGN(text, read_config_file(options.config_file));
    inputs.file_name = options.config_file;
    inputs.file_text = text;
  }
  inputs.environment = process_environment();
  inputs.settings = options.settings;
  inputs.settings_are_visible = true;
  inputs.service = options.service != nullptr ? options.service : implied_service(inputs);
  if (inputs.service != options.service) inputs.file_text = {};  // the image's file is that of a broker
  TRY_ASSIGN(ServerConfig config, load_config(inputs));
  TRY(check_services(config));
  return config;
}

int run_daemon(const DaemonOptions& options) {
  const EndSignals signals(EndSignals::Hangup::reloads);
  io::raise_descriptor_limit();
  io::keep_freed_memory();
  Result<ServerConfig> config = load_daemon_config(options);
  if (!config.ok()) {
    fmt::print(stderr, "millrace: {}\n", config.error().message);
    return kExitConfig;
  }
  const std::unique_ptr<TraceSink> sink = make_spdlog_sink();
  const Trace trace(sink.get(), "server", config->log_level);
  if (!config->is_node()) return run_service_alone(*config, sink.get(), trace, signals);
  const ServerConfig for_services = config->service_roles.empty() ? ServerConfig() : *config;
  const std::string first_directory = config->log_dirs.empty() ? "" : config->log_dirs.front();
  std::atomic<bool> storage_lost{false};
  Node node(std::move(*config), sink.get(),
            [&storage_lost] {
              storage_lost = true;
              (void)::kill(::getpid(), SIGTERM);
            },
            {.is_daemon = true});
  ServiceNotifier service(node);
  const Status started = node.start([&] {
    service.poll();
    return signals.came();
  });
  if (!started.ok()) {
    if (started.code() == ErrorCode::cancelled) return storage_lost ? kExitStorage : 0;
    return complain(with_advice(started.error(), first_directory));
  }
  Services services;
  const ServiceHost host{.sink = sink.get(), .node = &node, .on_cluster_replaced = wake_main_thread};
  Status serving = services.start(for_services, host);
  if (serving.ok()) {
    service.ready();
    serving = serve_until_signal(node, options, signals, service, trace,
                                 [&] { return services.restart_if_cluster_replaced(for_services, host); });
  }
  service.stopping();
  services.stop();
  const Status stopped = node.stop();
  if (storage_lost) return kExitStorage;
  if (!serving.ok()) return complain(serving.error());
  return stopped.ok() ? 0 : kExitFailed;
}

}  // namespace millrace::server
