#include "broker/mirror/mirror_command.h"

#include "client/addresses.h"
#include "client/admin/mirrors/mirrors.h"
#include "group/consumer/regex.h"
#include "meta/mirrored_settings.h"

namespace millrace::broker {
namespace {

Error wrong_command(std::string why) {
  return Error(ErrorCode::invalid_request, std::move(why));
}

Error unusable_source(const Error& why) {
  return wrong_command("The source cannot be used: " + text_of_error(why));
}

// The name of secrets becomes part of a path.
bool is_plain_name(std::string_view name) {
  constexpr size_t kPlainNameMax = 100;
  return name.size() <= kPlainNameMax && std::ranges::all_of(name, [](unsigned char c) {
           return std::isalnum(c) != 0 || c == '-' || c == '_';
         });
}

meta::MirrorPhase phase_after(MirrorAction action) {
  switch (action) {
    case MirrorAction::pause:
      return meta::MirrorPhase::paused;
    case MirrorAction::promote:
      return meta::MirrorPhase::draining;
    case MirrorAction::failover:
      return meta::MirrorPhase::sealing;
    case MirrorAction::resync:
      return meta::MirrorPhase::resyncing;
    default:
      return meta::MirrorPhase::following;
  }
}

}  // namespace

void MirrorCommand::run(const Done& done) {
  const Result<control::ChangeMirror> planned = plan();
  if (!planned) return done(planned.error());
  const bool sets_source = creates() || (action() == MirrorAction::alter &&
                                         (asks_to_copy() || !(request_.source + request_.secrets).empty()));
  sets_source ? try_source(*planned, done) : submit(*planned, done);
}

Result<control::ChangeMirror> MirrorCommand::plan() const {
  TRY(meta::check_format_level(image().format_level(), meta::MirrorRecord::kLevel));
  if (request_.name.empty() || !is_plain_name(request_.name) || !is_plain_name(request_.secrets))
    return wrong_command("The names of mirrors and of secrets consist of letters, digits, '-' and '_'.");
  if (request_.copies_settings || !request_.transactional_ids.empty())
    TRY(meta::check_format_level(image().format_level(), meta::kFormatTimelines));
  const meta::MirrorRef* known =
      action() == MirrorAction::try_create ? nullptr : image().mirrors().find(request_.name);
  if (creates() && known != nullptr)
    return wrong_command(fmt::format("Mirror '{}' already exists in this cluster.", request_.name));
  if (!creates() && known == nullptr)
    return Error(ErrorCode::resource_not_found, fmt::format("There is no mirror '{}'.", request_.name));
  if (action() == MirrorAction::remove) return control::ChangeMirror{.mirror = {{request_.name}}};
  if (!creates() && action() != MirrorAction::alter) return plan_phases(**known);
  if (known != nullptr && asks_to_copy() && has_ended((*known)->phase))
    return wrong_command(
        fmt::format("The mirror copies nothing any more: it is {}.", name_of((*known)->phase)));
  const meta::Mirror fresh{.topics = ".*",
                           .groups = ".*",
                           .copies_acls = true,
                           .follows_start = !request_.keeps_deleted,
                           .copies_settings = is_format_new(),
                           .transactional_ids = is_format_new() ? ".*" : ""};
  TRY_ASSIGN(meta::Mirror mirror, with_settings(known == nullptr ? fresh : **known));
  return control::ChangeMirror{.mirror = {{request_.name, std::move(mirror)}}};
}

Result<meta::Mirror> MirrorCommand::with_settings(meta::Mirror mirror) const {
  if (!request_.source.empty()) mirror.bootstrap = request_.source;
  if (!request_.secrets.empty()) mirror.secrets = request_.secrets;
  if (!request_.topics.empty()) mirror.topics = request_.topics;
  if (!request_.groups.empty()) mirror.groups = request_.groups;
  if (!request_.transactional_ids.empty()) mirror.transactional_ids = request_.transactional_ids;
  mirror.copies_acls = (mirror.copies_acls || request_.copies_acls) && !request_.leaves_out_acls;
  mirror.copies_settings =
      (mirror.copies_settings || request_.copies_settings) && !request_.leaves_out_settings;
  if (request_.bytes_per_second >= 0) mirror.bytes_per_second = request_.bytes_per_second;
  if (const auto parsed = client::parse_bootstrap(mirror.bootstrap); !parsed)
    return wrong_command(parsed.error().message);
  TRY(group::Regex::compile(mirror.topics));
  TRY(group::Regex::compile(mirror.groups));
  TRY(group::Regex::compile(mirror.transactional_ids));
  return mirror;
}

Result<control::ChangeMirror> MirrorCommand::plan_phases(meta::Mirror mirror) const {
  using enum meta::MirrorPhase;
  const bool is_for_all = request_.topics.empty();
  const meta::MirrorPhase wanted = phase_after(action());
  TRY_ASSIGN(const group::Regex chosen, group::Regex::compile(is_for_all ? ".*" : request_.topics));
  TRY_ASSIGN(const group::Regex mirrored, group::Regex::compile(mirror.topics));
  control::ChangeMirror request;
  bool matches = is_for_all;
  for (const auto& [name, topic] : topics_of(request_.name)) {
    if (!chosen.matches(name)) continue;
    matches = true;
    if (image().mirrored(name) == nullptr || topic->phase == sealing) continue;
    if (is_for_all && (wanted == resyncing ? topic->phase != stopped
                                           : wanted == paused && !meta::may_become(topic->phase, paused)))
      continue;
    if (!meta::may_become(topic->phase, wanted))
      return wrong_command(fmt::format(
          "Topic '{}' is {}. {}", name, name_of(topic->phase),
          wanted == resyncing
              ? "Pause it first with `millrace mirror pause --topics`."
              : "Name it with --topics in `millrace mirror resume` to check it again, in `millrace mirror "
                "failover` to keep it as it is, or in `millrace mirror resync` to copy it again."));
    if (wanted == resyncing && (!copies_records(mirror.phase) || !mirrored.matches(name)))
      return wrong_command(
          fmt::format("Topic '{}' would not be copied again, because {}.", name,
                      !mirrored.matches(name) ? "the mirror's --topics no longer includes it"
                      : mirror.phase == paused
                          ? "the whole mirror is paused. Resume it, and pause only this topic with --topics"
                          : "the mirror has ended"));
    meta::MirroredTopic next = *topic;
    next.phase = wanted;
    next.problem.clear();
    next.accepts_compaction = next.accepts_compaction || request_.accepts_compaction;
    request.topics.push_back({name, std::move(next)});
  }
  if (!matches) return Error(ErrorCode::resource_not_found, "No topic of the mirror matches --topics.");
  if (wanted == resyncing && request.topics.empty()) return wrong_command("None of these topics is stopped.");
  if (!is_for_all || wanted == resyncing) return request;
  if (has_ended(mirror.phase)) {
    if (wanted == sealing || (wanted == draining && mirror.phase == promoted)) return request;
    return wrong_command(fmt::format("The mirror has ended: it is {}.", name_of(mirror.phase)));
  }
  mirror.phase = wanted == sealing ? failed_over : wanted;
  request.mirror = {request_.name, std::move(mirror)};
  return request;
}

void MirrorCommand::try_source(const control::ChangeMirror& planned, const Done& done) {
  const auto fail = [done](const Error& why) { done(unusable_source(why)); };
  const auto reached = [this, planned, done, fail](const Status& usable) {
    if (!usable) return fail(usable.error());
    control::ChangeMirror request = planned;
    request.mirror->state->source_cluster = source_.client().view().cluster_id();
    if (request.mirror->state->source_cluster == state_.broker.cluster_id())
      return fail(wrong_command("it has the id of this cluster"));
    creates() || asks_to_copy() ? ask_for_mirrors(request, done) : submit(std::move(request), done);
  };
  source_.refresh(
      *planned.mirror->state, std::vector<std::string>(), [this, reached, fail](const Status& refreshed) {
        refreshed ? client::check_mirror_source(source_.client(), guarded(reached)) : fail(refreshed.error());
      });
}

void MirrorCommand::ask_for_mirrors(const control::ChangeMirror& planned, const Done& done) {
  source_.read_mirrors([this, planned, done](const Result<SourceMirrors>& of_source) {
    if (of_source.code() == ErrorCode::unsupported_version) {
      return action() == MirrorAction::reverse ? done(wrong_command("The source is not a Millrace cluster."))
                                               : submit(planned, done);
    }
    // Such a user can copy topics, and the status says what it cannot copy.
    if (of_source.code() == ErrorCode::cluster_authorization_failed && action() != MirrorAction::reverse &&
        !asks_to_copy())
      return submit(planned, done);
    if (!of_source) return done(unusable_source(of_source.error()));
    control::ChangeMirror checked = planned;
    if (const Status avoided = avoid_circles(*checked.mirror->state, *of_source); !avoided)
      return done(unusable_source(avoided.error()));
    if (action() != MirrorAction::reverse) return submit(checked, done);
    Result<control::ChangeMirror> request = plan_reversal(checked, *of_source);
    request ? submit(std::move(*request), done) : done(wrong_command(request.error().message));
  });
}

// What already flows from this cluster to the source is left out, or rejected if the command has asked for it.
Status MirrorCommand::avoid_circles(meta::Mirror& mirror, const SourceMirrors& of_source) const {
  const auto decide = [this](const Result<SourceMirrors::Clusters>& found, bool is_asked, bool& copies,
                             SourceMirrors::Clusters& upstream) -> Status {
    if (is_asked) TRY(found);
    if (creates() && !found) copies = false;
    if (copies && found) upstream = *found;
    return {};
  };
  const std::string& own = state_.broker.cluster_id();
  TRY(decide(of_source.upstream_of_acls(own), request_.copies_acls, mirror.copies_acls,
             mirror.upstream_clusters));
  return decide(of_source.upstream_of_settings(own), request_.copies_settings, mirror.copies_settings,
                mirror.upstream_of_settings);
}

// The ids show that the source's topics are the copies of these very topics. The leaders then find out whether the logs still agree.
Result<control::ChangeMirror> MirrorCommand::plan_reversal(control::ChangeMirror planned,
                                                           const SourceMirrors& of_source) const {
  const auto found = of_source.mirrors.find(request_.name);
  if (found == of_source.mirrors.end() || found->second.source_cluster != state_.broker.cluster_id())
    return wrong_command(fmt::format(
        "The source has no mirror '{}' that has copied this cluster. It must still have that mirror.",
        request_.name));
  const meta::Mirror& theirs = found->second;
  meta::Mirror& mirror = *planned.mirror->state;
  mirror.topics = theirs.topics;
  mirror.groups = theirs.groups;
  // The source has got all ACLs of this cluster, so one that it lacks now has been revoked. That also holds after a later `alter --acls`.
  if (theirs.copies_acls && image().acls().size() <= meta::Mirror::kAclsMax)
    image().acls().for_each([&](const security::Acl& acl) { mirror.acls.insert(acl); });
  if (is_format_new()) {
    mirror.reversed_ms = now().wall_ms;
    if (!theirs.transactional_ids.empty()) mirror.transactional_ids = theirs.transactional_ids;
  }
  TRY_ASSIGN(mirror, with_settings(mirror));
  // The same holds for settings, as far as both filters include their groups.
  if (theirs.copies_settings && is_format_new()) {
    TRY_ASSIGN(const group::Regex their_groups, group::Regex::compile(theirs.groups));
    TRY_ASSIGN(const group::Regex own_groups, group::Regex::compile(mirror.groups));
    mirror.settings = meta::copyable_settings(image());
    std::erase_if(mirror.settings, [&](const auto& entry) {
      const ClusterSetting& setting = entry.first;
      return setting.owner == ClusterSetting::Owner::group &&
             !(their_groups.matches(setting.name) && own_groups.matches(setting.name));
    });
  }
  TRY_ASSIGN(const group::Regex wanted, group::Regex::compile(mirror.topics));
  for (const auto& [name, topic] : of_source.topics) {
    const meta::Topic* local = image().topic(topic.source_id);
    if (topic.mirror != request_.name || !has_ended(topic.phase) || topic.own_epochs.empty() ||
        local == nullptr || local->name != name || !meta::can_be_mirrored(name) || !wanted.matches(name))
      continue;
    if (const meta::MirroredTopicRef* other = image().mirrored_topics().find(name))
      return wrong_command(fmt::format(
          "Topic '{}' belongs to the mirror '{}' here. Delete that mirror first.", name, (*other)->mirror));
    planned.topics.push_back({name, meta::MirroredTopic{.mirror = request_.name,
                                                        .id = local->id,
                                                        .source_id = topic.id,
                                                        .settings = topic.settings,
                                                        .followed_ms = topic.followed_ms,
                                                        .ends = topic.ends,
                                                        .own_epochs = topic.own_epochs,
                                                        .initial_ends = topic.ends,
                                                        .upstream_clusters = {of_source.source_cluster}}});
  }
  if (planned.topics.empty())
    return wrong_command("None of these topics is promoted or failed over in the source.");
  return planned;
}

void MirrorCommand::submit(control::ChangeMirror planned, const Done& done) {
  constexpr int kCommandAttempts = 20;
  constexpr int64_t kCommandRetryMs = 50;
  if (action() == MirrorAction::try_create) return done({});
  change(std::move(planned), [this, done](const Status& changed) {
    // The agent may have added a topic just before the phase of the whole mirror changed. After that it cannot.
    const bool looks_again = changed && action() >= MirrorAction::pause && action() < MirrorAction::resync &&
                             !std::exchange(has_succeeded_, true);
    if (!looks_again &&
        (changed.code() != ErrorCode::invalid_update_version || ++attempts_ == kCommandAttempts))
      return done(changed);
    loop().call_after(looks_again ? 0 : kCommandRetryMs, guarded([this, done] { run(done); }));
  });
}

}  // namespace millrace::broker
