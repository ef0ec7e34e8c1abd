#include "platform/connect/verify/verifications.h"

#include <nlohmann/json.hpp>

#include "io/posix_random.h"
#include "platform/blocking/without_exceptions.h"

namespace millrace::connect {
namespace {

constexpr size_t kVerificationsMax = 2;
constexpr const char* kReportPartition = R"({"subject":"report"})";
/// A verification stores its progress each second, except while one statement of the database runs.
constexpr int64_t kAbandonedMs = 600'000;
constexpr int64_t kSilentMs = 15'000;

std::string report_owner(const std::string& connector) {
  return "millrace-verify/" + connector;
}

serde::Json json_of_difference(const Difference& difference, bool is_sink) {
  constexpr size_t kKeyBytesMax = 200, kColumnsMax = 5;
  using enum Difference::Kind;
  const Difference::Kind kind = difference.kind;
  const bool is_missing = kind == (is_sink ? only_in_topic : only_in_table);
  serde::Json out{{"table", status_text(difference.table.substr(0, kKeyBytesMax))},
                  {"key", status_text(difference.key.substr(0, kKeyBytesMax))},
                  {"problem", kind == values      ? "different"
                              : kind == duplicate ? "duplicate"
                              : is_missing        ? "missing"
                                                  : "extra"}};
  for (size_t i = 0; i < std::min(difference.columns.size(), kColumnsMax); ++i)
    out["columns"].push_back(status_text(difference.columns[i].substr(0, 64)));
  return out;
}

void add_result(const VerifyResult& result, const ConnectorConfig& config, serde::Json& report) {
  const ComparisonCounts& counts = result.counts;
  report["state"] = counts.different > 0 ? "DIFFERENT" : result.is_equal() ? "EQUAL" : "INCONCLUSIVE";
  report["keys"] = {
      {"equal", counts.equal},     {"different", counts.different},     {"changing", counts.changing},
      {"expired", counts.expired}, {"without_key", counts.without_key}, {"repaired", result.repaired}};
  report["differences"] = report["notes"] = serde::Json::array();
  for (const Difference& difference : result.differences)
    report["differences"].push_back(json_of_difference(difference, config.is_sink()));
  constexpr size_t kNotesMax = 50, kNoteBytesMax = 1000;
  for (const std::string& note : result.notes) {
    if (report["notes"].size() < kNotesMax)
      report["notes"].push_back(status_text(config.secrets.remove_from(note).substr(0, kNoteBytesMax)));
  }
}

}  // namespace

Result<serde::Json> Verifications::start(ConnectorConfig config, const VerifyOptions& options) {
  TRY(check_verifiable(config));
  TRY_ASSIGN(auto session, WorkerParts::connect_as(config, "connector-verify-" + config.name));
  const std::lock_guard lock(mutex_);
  TRY(worker_.offsets.journal().sync());
  // The worker of a silent one has probably been killed. If not, its next report ends it.
  const serde::Json earlier = report(config.name);
  if (serde::string_member(earlier, "state") == "RUNNING" &&
      serde::integer_member(earlier, "updated_ms").value_or(0) > worker_.session.wall_ms() - kSilentMs)
    return Error(
        ErrorCode::already_exists,
        fmt::format("Connector {0} is being verified. `millrace connect verify {0} --cancel` ends that.",
                    config.name));
  for (Job& job : jobs_) {
    if (job.ended) job.thread.join();
  }
  jobs_.remove_if([](const Job& job) { return !job.thread.joinable(); });
  if (stopped_ || jobs_.size() >= kVerificationsMax)
    return unavailable(fmt::format("A worker runs at most {} verifications at once.", kVerificationsMax));

  serde::Json first{{"id", io::PosixRandom().uuid().to_string()},
                    {"state", "RUNNING"},
                    {"repair", options.repair},
                    {"started_ms", worker_.session.wall_ms()},
                    {"updated_ms", worker_.session.wall_ms()}};
  TRY(store(config.name, first));
  Job& job = jobs_.emplace_back();
  job.session = std::move(session);
  const std::string name = config.name;
  const Status started = blocking::without_exceptions([&] {
    job.thread =
        std::thread([this, &job, own = std::move(config), options, first] { run(job, own, options, first); });
    return Status();
  });
  if (started.ok()) return first;
  (void)remove(name);  // the error of the thread matters more
  return started.error();
}

void Verifications::run(Job& job, const ConnectorConfig& config, const VerifyOptions& options,
                        serde::Json state) {
  const auto update = [&](serde::Json& json) -> Status {
    const std::lock_guard lock(report_mutex_);
    TRY(worker_.offsets.journal().sync());
    if (serde::string_member(report(config.name), "id") != serde::string_member(state, "id"))
      return Error(ErrorCode::cancelled, "the verification was cancelled");
    json["updated_ms"] = worker_.session.wall_ms();
    return store(config.name, json);
  };
  const Status verified = blocking::without_exceptions([&]() -> Status {
    TRY_ASSIGN(
        const VerifyResult result,
        verify(worker_, config, *job.session, options, job.signals, [&](const VerifyProgress& progress) {
          serde::Json json = state;
          json["progress"] = {{"phase", progress.phase}, {"done", progress.done}, {"total", progress.total}};
          return update(json);
        }));
    add_result(result, config, state);
    return {};
  });
  if (!verified.ok()) {
    state["state"] = "FAILED";
    state["error"] = job.signals.stopping()
                         ? "the worker was stopped"
                         : status_text(config.secrets.remove_from(verified.error().message));
  }
  const Status stored = blocking::without_exceptions([&] { return update(state); });
  worker_.trace.info("the verification of {} has ended: {}", config.name,
                     stored.ok() ? state["state"].get<std::string>() : stored.error().message);
  job.ended = true;
}

serde::Json Verifications::report(const std::string& connector) const {
  Result<serde::Json> json =
      serde::parse_json(worker_.offsets.find(report_owner(connector), kReportPartition).value_or("null"));
  if (!json.ok() || !json->is_object()) return {};
  if (serde::string_member(*json, "state") == "RUNNING" &&
      serde::integer_member(*json, "updated_ms").value_or(0) < worker_.session.wall_ms() - kAbandonedMs)
    json->update({{"state", "FAILED"}, {"error", "its worker has stopped reporting"}});
  return std::move(*json);
}

Status Verifications::store(const std::string& connector, const serde::Json& report) {
  return ConnectorOffsets(report_owner(connector), worker_.offsets, nullptr)
      .write({{kReportPartition, report.is_null() ? std::nullopt : std::optional(serde::dump_json(report))}});
}

Status Verifications::remove(const std::string& connector) {
  const std::lock_guard lock(report_mutex_);
  TRY(worker_.offsets.journal().sync());
  return report(connector).is_null() ? Status() : store(connector, {});
}

void Verifications::stop() {
  const std::lock_guard lock(mutex_);
  stopped_ = true;
  for (Job& job : jobs_) {
    job.signals.set_stopping();
    if (job.session) job.session->cancel();
  }
  for (Job& job : jobs_) {
    if (job.thread.joinable()) job.thread.join();
  }
  jobs_.clear();
}

}  // namespace millrace::connect
