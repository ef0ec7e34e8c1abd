#include "platform/connect/store/journal.h"

#include <filesystem>

#include "io/posix_disk.h"
#include "platform/connect/store/offset_file.h"
#include "platform/service/state_topic.h"

namespace millrace::connect {
namespace {

constexpr io::PosixDiskOptions kSmallDisk{.descriptors_max = 8};

class TopicJournal final : public Journal {
 public:
  TopicJournal(blocking::Session& session, service::StateTopicOptions options, Trace trace, Fold fold)
      : fold_(std::move(fold)),
        timeout_ms_(session.timeout_ms()),
        topic_(session, std::move(options), std::move(trace),
               {.apply = [this](const client::FetchedBatch& batch) { apply(batch); },
                .publish = fold_.publish,
                .reset = fold_.reset}) {}

  Status append(std::span<const Entry> entries) override {
    TRY(prepare());
    std::vector<service::StateTopic::Entry> records;
    for (const Entry& entry : entries) records.emplace_back(entry.key, entry.value);
    const Status appended = topic_.append(records);
    if (!appended.ok()) prepared_ = false;
    return appended;
  }
  Status sync() override { return topic_.sync(timeout_ms_); }
  Status prepare() override {
    if (prepared_) return {};
    if (topic_.is_deleted()) return Error(ErrorCode::invalid_config, loss());
    Result<bool> safe = topic_.is_safe();
    if (safe.code() == ErrorCode::unknown_topic_or_partition) {
      TRY(topic_.create());
      safe = true;
    }
    TRY(safe);
    if (!*safe)
      return Error(
          ErrorCode::invalid_config,
          fmt::format("topic {} could lose records: it needs cleanup.policy=compact, and the topic for "
                      "configs needs exactly one partition",
                      topic_.name()));
    prepared_ = true;
    return {};
  }
  std::string loading_reason() const override { return topic_.loading_reason(); }
  std::string loss() const override {
    if (!topic_.is_deleted()) return "";
    return fmt::format(
        "topic {} was deleted; restore it, or restart the workers to continue without its records",
        topic_.name());
  }
  void stop() override { topic_.stop(); }

 private:
  void apply(const client::FetchedBatch& batch) {
    for (const client::FetchedRecord& r : batch.records) {
      const auto value = r.value ? std::optional(as_text(*r.value)) : std::nullopt;
      if (!r.key || !fold_.apply(as_text(*r.key), value, r.offset))
        topic_.skip(r.offset, "its format is unknown");
    }
  }

  const Fold fold_;
  const int64_t timeout_ms_;
  std::atomic<bool> prepared_{false};
  service::StateTopic topic_;
};

class LocalJournal final : public Journal {
 public:
  LocalJournal(std::string path, OffsetFile content, Fold fold)
      : path_(std::move(path)), fold_(std::move(fold)), content_(std::move(content)) {
    for (const auto& [key, value] : content_) fold_.apply(key, value, next_offset_++);
    fold_.publish();
  }

  Status append(std::span<const Entry> entries) override {
    const std::lock_guard lock(mutex_);
    if (!path_.empty()) {
      for (const Entry& entry : entries) {
        content_.erase(entry.key);
        if (entry.value) content_[entry.key] = *entry.value;
      }
      TRY(io::PosixDisk(kSmallDisk).replace_file(path_, encode_offset_file(content_)));
    }
    for (const Entry& entry : entries) fold_.apply(entry.key, entry.value, next_offset_++);
    fold_.publish();
    return {};
  }
  Status sync() override { return {}; }

 private:
  const std::string path_;  // empty: in memory only
  const Fold fold_;
  std::mutex mutex_;  // guards the members below
  OffsetFile content_;
  int64_t next_offset_ = 0;
};

}  // namespace

OpenJournal topic_journal(blocking::Session& session, InternalTopic topic, bool ordered, Trace trace) {
  const service::StateTopicOptions options{
      .name = std::move(topic.name),
      .replication_factor = topic.replication_factor,
      .required = {{"cleanup.policy", "compact"}},
      .keyed_partitions = ordered ? std::nullopt : std::optional(topic.partitions)};
  return [&session, options, trace = std::move(trace)](Journal::Fold fold) -> std::unique_ptr<Journal> {
    return std::make_unique<TopicJournal>(session, options, trace, std::move(fold));
  };
}

OpenJournal memory_journal() {
  return [](Journal::Fold fold) -> std::unique_ptr<Journal> {
    return std::make_unique<LocalJournal>("", OffsetFile(), std::move(fold));
  };
}

Result<OpenJournal> file_journal(std::string path) {
  constexpr size_t kFileBytesMax = 256 << 20;
  std::error_code ignored;  // the path stays relative
  if (const auto whole = std::filesystem::absolute(path, ignored); !whole.empty()) path = whole;
  const Result<Bytes> bytes = io::PosixDisk(kSmallDisk).read_file(path, kFileBytesMax);
  if (!bytes.ok() && bytes.code() != ErrorCode::not_found) return bytes.error();
  Result<OffsetFile> content = bytes.ok() ? decode_offset_file(*bytes) : OffsetFile();
  if (!content.ok()) return Error(ErrorCode::corrupt, fmt::format("{}: {}", path, content.error().message));
  return OpenJournal([path, content = std::move(*content)](Journal::Fold fold) -> std::unique_ptr<Journal> {
    return std::make_unique<LocalJournal>(path, content, std::move(fold));
  });
}

}  // namespace millrace::connect
