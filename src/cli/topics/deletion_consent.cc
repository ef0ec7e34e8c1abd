#include "cli/topics/deletion_consent.h"

#include <fmt/format.h>

#include <ranges>

#include "cli/output/terminal.h"
#include "cli/units.h"
#include "client/admin/topics/retention.h"
#include "client/admin/topics/service_topics.h"
#include "meta/retention_defaults.h"

namespace millrace::cli {
namespace {

using client::ChangesByTopic;

/// The changes that new defaults of the brokers mean for the topics that do not set these keys themselves.
Result<ChangesByTopic> inherited_changes(Session& session, const client::ConfigChanges& changes) {
  client::ConfigChanges of_topics;
  for (const auto& [key, value] : changes) {
    const auto known = std::ranges::find(meta::kRetentionKeys, key, &meta::RetentionKey::name);
    if (known == std::end(meta::kRetentionKeys) || known->topic_key.empty()) continue;
    if (!value)
      TRY(confirm(false,
                  fmt::format("without {}, the brokers' files decide which records are deleted", key)));
    of_topics.emplace_back(known->topic_key, value);
  }
  ChangesByTopic by_topic;
  if (of_topics.empty()) return by_topic;
  TRY_ASSIGN(const client::ClusterView view, session.metadata(std::nullopt));
  const auto names = view.topics() | std::views::keys | std::ranges::to<std::vector>();
  TRY_ASSIGN(auto own, client::own_configs(session, names));
  for (const std::string& name : names) {
    std::ranges::copy_if(of_topics, std::back_inserter(by_topic[name]),
                         [&](const auto& change) { return !own[name].contains(change.first); });
  }
  return by_topic;
}

}  // namespace

Status DeletionConsent::check(Session& session, const std::string& topic, std::string_view what) const {
  if (!destroys_service_state && !topic.empty()) TRY(client::check_not_service_topic(session, topic));
  return confirm(yes, what);
}

Status DeletionConsent::check_settings(Session& session, const client::ConfigResource& resource,
                                       const client::ConfigChanges& changes, bool dry_run) const {
  if (!resource.group.empty() || (!dry_run && check(session, resource.topic, "").ok())) return {};
  ChangesByTopic by_topic{{resource.topic, changes}};
  if (resource.topic.empty()) {
    TRY_ASSIGN(by_topic, inherited_changes(session, changes));
  }
  const auto tell = [&](const std::string& topic, const std::string& effect) {
    if (!dry_run) return check(session, topic, effect);
    complain(effect);
    return Status();
  };
  const auto deleted = client::offsets_deleted_by(session, by_topic);
  // A missing topic is reported by the change itself.
  if (deleted.code() == ErrorCode::unknown_topic_or_partition && !resource.topic.empty()) return {};
  if (!deleted.ok()) return tell(resource.topic, "this may delete records, which cannot be counted now");
  for (const auto& [topic, count] : *deleted) {
    const std::string place = resource.topic.empty() ? fmt::format("in the topic {}, ", topic) : "";
    const Status told = tell(topic, place + "this deletes up to " + counted(count, "record"));
    if (!dry_run) return told;  // one consent covers all topics
  }
  return {};
}

}  // namespace millrace::cli
