#include "platform/connect/verify/complete_topics.h"

#include "base/strings/json_string.h"

namespace millrace::connect {
namespace {

constexpr const char* kCompleteTopicsOwner = "millrace-complete-topics";

std::string partition_of_topic(const std::string& topic) {
  return fmt::format(R"({{"topic":{}}})", json_quoted(topic));
}

}  // namespace

Result<std::map<std::string, std::string>> CompleteTopics::entries_of(const TopicOffsets& starts) {
  std::map<std::string, std::string> entries;
  for (const auto& [where, start] : starts) {
    if (start > 0) entries[where.topic] += fmt::format(" {}:{}", where.partition, start);
  }
  for (auto& [name, entry] : entries) {
    TRY_ASSIGN(const client::ClusterView view, session_.metadata(std::vector{name}));
    const client::TopicInfo* topic = view.topic(name);
    entry = fmt::format(R"({{"starts":"{}{}"}})", topic != nullptr ? topic->id.to_string() : "", entry);
  }
  return entries;
}

Status CompleteTopics::confirm(const TopicOffsets& starts) {
  TRY_ASSIGN(const auto entries, entries_of(starts));
  ConnectorOffsets::Changes changes;
  for (const auto& [topic, entry] : entries) changes[partition_of_topic(topic)] = entry;
  return ConnectorOffsets(kCompleteTopicsOwner, store_, nullptr).write(changes);
}

Result<std::set<std::string>> CompleteTopics::find_doubtful(const TopicOffsets& starts) {
  TRY_ASSIGN(const auto entries, entries_of(starts));
  TRY(store_.journal().sync());
  std::set<std::string> doubtful;
  for (const auto& [topic, entry] : entries) {
    if (store_.find(kCompleteTopicsOwner, partition_of_topic(topic)) != entry) doubtful.insert(topic);
  }
  return doubtful;
}

}  // namespace millrace::connect
