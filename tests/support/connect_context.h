// The context of a Connect plug-in that runs without a worker.
#pragma once

#include "platform/connect/api/plugin.h"

namespace millrace::connect {

struct TestContext final : SourceContext, SinkContext {
  const std::string& connector() const override { return name; }
  int32_t task() const override { return 0; }
  int32_t task_count() const override { return 1; }
  Schemas& schemas() override { return pool; }
  const Trace& trace() const override { return log; }
  int64_t wall_ms() const override { return now_ms; }
  void set_activity(std::string_view words) override { activity = words; }
  const std::atomic<bool>& stopping() const override { return stop; }
  void sleep(int64_t ms) override { now_ms += ms; }
  Result<std::string> allowed_path(std::string_view path) const override { return std::string(path); }
  service::Budget& memory() override { return budget; }
  std::optional<std::string> offset(std::string_view partition) const override {
    const auto found = offsets.find(std::string(partition));
    return found == offsets.end() ? std::nullopt : std::optional(found->second);
  }
  std::vector<SourceOffset> stored_offsets() const override {
    std::vector<SourceOffset> all;
    for (const auto& [partition, value] : offsets) all.push_back({partition, value});
    return all;
  }
  Status store(std::span<const SourceOffset> changes) override {
    for (const SourceOffset& change : changes) {
      offsets[change.partition] = change.offset;
      if (change.offset.empty()) offsets.erase(change.partition);
    }
    return {};
  }
  Result<std::vector<Message>> read_topic(const std::string&, int64_t) override {
    return std::vector<Message>();
  }
  Status report(const Report&) override { return {}; }
  Status reject(const Record&, Error why) override { return why; }
  Status skip(const Record&, Error) override { return {}; }
  void request_commit() override {}
  Status commit_note(const client::TopicPartition&, int64_t, std::string) override { return {}; }
  void set_note(const client::TopicPartition&, std::string) override {}
  std::string note(const client::TopicPartition&) const override { return ""; }
  Result<connect::RecordMatch> match_record(const client::TopicPartition&, int64_t,
                                            std::optional<connect::Fingerprint>) override {
    return connect::RecordMatch::same;
  }
  Status await_dead_letters() override { return {}; }

  std::string name = "test";
  Schemas pool;
  Trace log;
  int64_t now_ms = 1'700'000'000'000;
  std::string activity;
  std::atomic<bool> stop{false};
  service::Budget budget{64 << 20};
  std::map<std::string, std::string> offsets;
};

}  // namespace millrace::connect
