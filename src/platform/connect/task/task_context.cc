#include "platform/connect/task/task_context.h"

#include <filesystem>

#include "base/strings/utf8.h"

namespace millrace::connect {

std::string status_text(std::string_view text) {
  constexpr size_t kStatusBytesMax = 8192;
  std::string out(text.substr(0, kStatusBytesMax));
  if (!is_utf8(as_bytes(out))) std::ranges::replace_if(out, [](unsigned char c) { return c > '~'; }, '?');
  return out;
}

ConnectorOffsets WorkerParts::offsets_of(const ConnectorConfig& connector, blocking::Session& client) const {
  InternalTopic own = config.offset_topic;
  own.name = connector.kind_options().text("offsets.storage.topic");
  const bool has_own = !config.standalone() && !own.name.empty() && own.name != config.offset_topic.name;
  return {
      connector.name, offsets,
      has_own ? std::make_unique<OffsetStore>(topic_journal(client, std::move(own), false, trace)) : nullptr};
}

Result<std::unique_ptr<blocking::Session>> WorkerParts::connect_as(const ConnectorConfig& connector,
                                                                   const std::string& client_id) {
  constexpr int64_t kCallTimeoutMs = 10'000;
  TRY_ASSIGN(client::ClientProperties brokers, connector.client.brokers(""));
  if (brokers.client_id.empty()) brokers.client_id = client_id;
  return blocking::Session::open(brokers, kCallTimeoutMs);
}

Result<size_t> TaskContext::partition_count(const std::string& topic) {
  TRY_ASSIGN(const auto session, WorkerParts::connect_as(config_, "connector-adminclient-" + config_.name));
  TRY_ASSIGN(const client::ClusterView view, session->metadata(std::vector{topic}));
  if (view.topic(topic) == nullptr) return unavailable("cannot find topic " + topic);
  return view.topic(topic)->partitions.size();
}

void TaskSignals::set_stopping() {
  const std::lock_guard lock(mutex_);
  stopping_ = true;
  changed_.notify_all();
}

void TaskSignals::sleep(int64_t ms) {
  std::unique_lock lock(mutex_);
  changed_.wait_for(lock, std::chrono::milliseconds(std::min<int64_t>(ms, INT32_MAX)),
                    [this] { return stopping_.load(); });
}

TaskStatus TaskSignals::status() const {
  constexpr std::chrono::seconds kBlocked(30);
  const std::lock_guard lock(mutex_);
  TaskStatus out = status_;
  out.skipped = static_cast<int64_t>(skipped + skipped_before);
  if (out.state != State::running) return out;
  out.waiting = waiting || retrying || lacks_brokers || lacks_input;
  if (!out.waiting && step_began_ && std::chrono::steady_clock::now() - *step_began_ > kBlocked) {
    out.waiting = true;
    out.activity = fmt::format("no progress for more than {} s: {}", kBlocked.count(), out.activity);
    out.lag.reset();  // it was measured before this step
  }
  return out;
}

void TaskSignals::begin_step() {
  const std::lock_guard lock(mutex_);
  step_began_ = std::chrono::steady_clock::now();
}

void TaskSignals::end_step() {
  const std::lock_guard lock(mutex_);
  step_began_.reset();
}

void TaskSignals::set_state(State state, std::string activity, std::string trace) {
  const std::lock_guard lock(mutex_);
  status_.state = state;
  status_.activity = status_text(activity);
  status_.trace = status_text(trace);
}

void TaskSignals::set_activity(std::string_view words) {
  const std::lock_guard lock(mutex_);
  if (status_.activity != words) status_.activity = status_text(words);
}

void TaskSignals::set_lag(std::optional<int64_t> behind) {
  const std::lock_guard lock(mutex_);
  status_.lag = behind;
}

void TaskSignals::use_topic(std::string_view topic) {
  constexpr size_t kTopicsMax = 10'000;
  const std::lock_guard lock(mutex_);
  if (!topics_.contains(topic) && topics_.size() < kTopicsMax) topics_.emplace(topic);
}

std::set<std::string, std::less<>> TaskSignals::take_topics() {
  const std::lock_guard lock(mutex_);
  return std::exchange(topics_, {});
}

TaskContext::TaskContext(const WorkerParts& worker, const ConnectorConfig& config, int32_t task,
                         TaskSignals& signals)
    : worker_(worker),
      config_(config),
      task_(task),
      task_count_(config.task_count()),
      signals_(signals),
      trace_(this, fmt::format("{}-{}", config.name, task), TraceLevel::debug) {}

void TaskContext::set_activity(std::string_view words) {
  own_words_ = words;
  describe(words);
}

void TaskContext::wait_to_retry(std::string_view words, int64_t ms) {
  signals_.retrying = true;
  if (on_retry) on_retry();
  Context::wait_to_retry(words, ms);
}

void TaskContext::describe(std::string_view words, bool instead) {
  activity_ = config_.secrets.remove_from(instead || own_words_.empty() ? std::string(words) : own_words_);
  if (!signals_.waiting)
    signals_.set_activity(activity_);  // else the status keeps the reason why the task waits
}

Result<std::string> TaskContext::allowed_path(std::string_view path) const {
  std::error_code ignored;  // the connector reports that it cannot open its file
  if (!config_.access.folders().empty())
    std::filesystem::create_directory(config_.access.folders().front(), ignored);
  return config_.access.allowed_path(path);
}

std::optional<std::string> TaskContext::offset(std::string_view partition) const {
  const Result<std::string> canonical = canonical_partition(partition);
  const auto found = canonical.ok() ? offsets.find(*canonical) : offsets.end();
  return found == offsets.end() ? std::nullopt : std::optional(found->second);
}

std::vector<SourceOffset> TaskContext::stored_offsets() const {
  std::vector<SourceOffset> all;
  for (const auto& [partition, position] : offsets) all.push_back({partition, position});
  return all;
}

void TaskContext::write(TraceLevel level, std::string_view component, std::string_view message) {
  const bool worker_debugs = worker_.trace.on(TraceLevel::debug);
  if (!worker_debugs && level < worker_.log_levels.of(config_.connector.plugin->info.class_name)) return;
  const std::string line = config_.secrets.remove_from(std::string(message));
  worker_.trace.line(worker_debugs ? level : std::max(level, TraceLevel::info), "task {}: {}",
                     fmt::make_format_args(component, line));
}

}  // namespace millrace::connect
