#include "cli/perf/perf_commands.h"

#include <fmt/format.h>

#include "cli/perf/call_kinds.h"
#include "cli/perf/load_setup.h"
#include "cli/perf/login.h"
#include "cli/perf/report.h"
#include "cli/units.h"

namespace millrace::cli::perf {

Result<ExitCode> execute(const PerfLoad& options, const CommandContext& context) {
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  LoadOptions how = options.run;
  how.until_ends = options.fetch.until_end;
  LoadRun load(std::move(how));
  TRY_ASSIGN(const LoadScene scene, set_up(options, *session, load));
  const auto on_second = [&](const LoadSample& s) {
    progress(fmt::format("{}{:.0f} s: {} requests/s, {:.1f} MB/s in, {:.1f} MB/s out",
                         s.at_s < 0 ? "warming up, " : "", s.at_s, s.requests,
                         static_cast<double>(s.bytes) / 1e6, static_cast<double>(s.fetched_bytes) / 1e6));
    return !session->interrupts().arrived();
  };
  const Result<LoadOutcome> outcome = load.run(on_second);
  progress("");
  if (!outcome.ok()) return outcome.error();
  const Json report = report_json(options, scene, *outcome);
  TRY(give_report(report, report_text(report), options.json_file, context.output));
  // If requests were refused, the result does not measure the intended load.
  const uint64_t errors = outcome->calls.error_count() + outcome->fetches.error_count();
  if (errors > 0) {
    complain(fmt::format("{} had errors", counted(errors, "response")));
    return ExitCode::refused;
  }
  return ExitCode::ok;
}

Status execute(const PerfConnections& options, const CommandContext& context) {
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  TRY_ASSIGN(const auto view, session->metadata(std::vector<std::string>{}));
  if (view.brokers().empty()) return Error(ErrorCode::not_found, "the cluster's metadata lists no broker");
  const io::Endpoint endpoint = view.brokers().begin()->second.endpoint;
  TRY_ASSIGN(const auto before, costs_of(options.broker_pids));
  const int64_t began = now_ns();
  std::vector<std::unique_ptr<CallChannel>> held;
  Tally tally;
  for (size_t i = 0; i < options.count; ++i) {
    const auto socket = connect_and_log_in(*session, endpoint, "");
    if (!socket.ok()) return about(fmt::format("connection {}", i), socket.error());
    held.push_back(std::make_unique<CallChannel>(*socket, std::make_unique<VersionCalls>(), 1, true, tally));
    // Each connection sends one request, so that the broker treats it as a client.
    held.back()->begin();
    TRY(held.back()->flush());
    held.back()->stop();
  }
  for (const auto& c : held) {
    while (!c->quiet()) {
      TRY(c->on_ready(true));
      if (now_ns() - began > 120'000'000'000) return Error(ErrorCode::timed_out, "no answer");
    }
  }
  const double opened_s = static_cast<double>(now_ns() - began) / 1e9;
  TRY_ASSIGN(const auto opened, costs_of(options.broker_pids));
  TRY(session->pause(static_cast<int64_t>(options.hold_s * 1e3)));
  TRY_ASSIGN(const auto after, costs_of(options.broker_pids));
  Json report = Json::object();
  report["connections"] = options.count;
  report["opened_s"] = opened_s;
  report["held_s"] = options.hold_s;
  Json brokers = Json::array();
  std::string text = fmt::format("{} in {:.2f} s\n", counted(options.count, "connection"), opened_s);
  for (size_t i = 0; i < options.broker_pids.size(); ++i) {
    const double each =
        (static_cast<double>(opened[i].resident_bytes) - static_cast<double>(before[i].resident_bytes)) /
        static_cast<double>(options.count);
    const double cores =
        static_cast<double>(after[i].cpu_ns - opened[i].cpu_ns) / 1e9 / std::max(options.hold_s, 1e-9);
    Json b = Json::object();
    b["pid"] = options.broker_pids[i];
    b["rss_bytes_per_connection"] = each;
    b["idle_cores"] = cores;
    brokers.push_back(std::move(b));
    text +=
        fmt::format("process {}: {:.0f} resident bytes per connection, {:.4f} cores while they are open\n",
                    options.broker_pids[i], each, cores);
  }
  report["broker_processes"] = std::move(brokers);
  return give_report(report, text, "", context.output);
}

}  // namespace millrace::cli::perf
