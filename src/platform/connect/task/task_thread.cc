#include "platform/connect/task/task_thread.h"

#include "base/strings/json_string.h"
#include "platform/blocking/without_exceptions.h"
#include "platform/connect/store/skip_counts.h"
#include "platform/connect/task/run.h"

namespace millrace::connect {
namespace {

std::string reason_of(const ConnectorConfig& config, const Error& error) {
  return config.secrets.remove_from(error.message.empty() ? std::string(error_name(error.code))
                                                          : error.message);
}

}  // namespace

TaskThread::TaskThread(const WorkerParts& worker, int32_t task, StoredConnector connector, bool trusted,
                       std::function<void()> changed, const Status& admission)
    : worker_(worker),
      task_(task),
      connector_(std::move(connector)),
      trusted_(trusted),
      changed_(std::move(changed)) {
  std::string failure = admission.ok() ? "" : admission.error().message;
  try {
    if (admission.ok()) thread_ = std::thread([this] { run(); });
  } catch (const std::system_error& refused) {
    failure = fmt::format("the worker cannot start a thread for this task: {}", refused.what());
  }
  if (thread_.joinable()) return;
  signals_.set_state(State::failed, "", failure);
  ended_ = true;
}

TaskThread::~TaskThread() {
  for (stop(); !ended_; stop()) std::this_thread::sleep_for(std::chrono::milliseconds(5));
  if (thread_.joinable()) thread_.join();
}

void TaskThread::run() {
  const Status worked = blocking::without_exceptions([this] { return work(); });
  if (!worked.ok() && !signals_.stopping()) signals_.set_state(State::failed, "", worked.error().message);
  signals_.waiting = signals_.retrying = signals_.lacks_brokers = signals_.lacks_input = false;
  std::unique_lock lock(mutex_);
  std::unique_ptr<blocking::Session> session = std::move(session_);
  lock.unlock();
  session.reset();
  ended_ = true;
  changed_();
}

void TaskThread::stop() {
  signals_.set_stopping();
  const int64_t now_ms = worker_.session.mono_ms();
  const std::lock_guard lock(mutex_);
  if (!cancel_ms_) cancel_ms_ = now_ms + worker_.config.stop_timeout_ms;
  if (session_ && now_ms >= *cancel_ms_) session_->cancel();
}

Status TaskThread::work() {
  ConnectorConfig config = ConnectorConfig::read(worker_.config, *connector_.properties, trusted_);
  TRY(try_plugins(worker_, config, false));
  TRY(config.status());
  if (task_ == 0 && !config.ignored_keys.empty())
    worker_.trace.warn("connector {}: these keys have no effect: {}", config.name,
                       json_quoted(fmt::to_string(fmt::join(config.ignored_keys, ", "))));
  const std::string client_id =
      fmt::format("connector-{}-{}-{}", config.is_sink() ? "consumer" : "producer", config.name, task_);
  TRY_ASSIGN(std::unique_ptr<blocking::Session> opened, WorkerParts::connect_as(config, client_id));
  blocking::Session& session = *opened;
  {
    const std::lock_guard lock(mutex_);
    session_ = std::move(opened);
  }
  while (!signals_.stopping()) {
    const Status ran = blocking::without_exceptions([&] { return run_once(config, session); });
    if (ran.ok() || signals_.stopping()) continue;
    if (!is_transient(ran.error())) {
      const std::string reason = reason_of(config, ran.error());
      worker_.trace.error("task {}-{} has failed: {}", config.name, task_, reason);
      return Error(ran.code(), reason);
    }
    wait_after(config, ran.error());
  }
  return {};
}

Status TaskThread::run_once(const ConnectorConfig& config, blocking::Session& session) {
  TaskContext context(worker_, config, task_, signals_);
  Status stepped;
  Pipeline pipeline(context, [&](const std::string&, const Error& error) { stepped = error; });
  TRY(stepped);
  const std::unique_ptr<Run> run = config.is_sink()
                                       ? make_sink_run(context, pipeline, session)
                                       : make_source_run(context, pipeline, session, connector_.version);
  // A step may succeed only because it had nothing to do, so one success does not end the waiting.
  constexpr int64_t kRecoveredMs = 2'000;
  int64_t tried_ms = context.mono_ms();
  uint64_t records = signals_.records;
  while (!signals_.stopping() && !context.schemas().full()) {
    signals_.begin_step();
    stepped = run->step();
    signals_.end_step();
    signals_.retrying = false;
    keep_skip_count(config.name);
    if (stepped.ok()) {
      const bool has_lasted = context.mono_ms() - tried_ms >= kRecoveredMs;
      if (has_lasted) pause_ms_ = 0;
      if ((has_lasted || signals_.records != records) && signals_.waiting.exchange(false)) {
        context.trace().info("works again");
        signals_.set_activity(context.last_activity());
      }
      continue;
    }
    if (!is_transient(stepped.error()) || !run->can_continue()) break;
    wait_after(config, stepped.error());
    tried_ms = context.mono_ms();
    records = signals_.records;
  }
  run->finish();
  return stepped;
}

void TaskThread::keep_skip_count(const std::string& connector) {
  SkipCounts counts(worker_.offsets, connector);
  if (stored_skips_ == 0) signals_.skipped_before = counts.find(task_);
  const uint64_t skipped = signals_.skipped;
  // After a failure, the next step tries again.
  if (skipped != stored_skips_ && counts.store(task_, signals_.skipped_before + skipped).ok())
    stored_skips_ = skipped;
}

void TaskThread::wait_after(const ConnectorConfig& config, const Error& error) {
  constexpr int64_t kFirstPauseMs = 100;
  constexpr int64_t kPauseMsMax = 30'000;  // a sink must poll in time for a rebalance
  const std::string activity = "waiting to try again: " + reason_of(config, error);
  if (!signals_.waiting.exchange(true) && !signals_.stopping())
    worker_.trace.warn("task {}-{} is {}", config.name, task_, activity);
  signals_.set_activity(activity);
  changed_();
  const int64_t longest_ms =
      std::clamp(config.common_options().number("errors.retry.delay.max.ms"), kFirstPauseMs, kPauseMsMax);
  pause_ms_ = std::clamp(2 * pause_ms_, kFirstPauseMs, longest_ms);
  signals_.sleep(pause_ms_);
}

}  // namespace millrace::connect
