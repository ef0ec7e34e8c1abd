#include "broker/mirror/settings_copy.h"

#include "client/admin/cluster/cluster_settings.h"
#include "group/consumer/regex.h"
#include "meta/mirrored_settings.h"

namespace millrace::broker {

void SettingsCopy::run(const meta::MirrorRef& mirror, const SourceMirrors& of_source, const Done& done) {
  const Done finish = [done](const Status& copied) {
    if (copied) return done({});
    done(Error(
        copied.code(),
        "quotas and settings cannot be copied (`millrace mirror alter --no-settings` leaves them out): " +
            text_of_error(copied.error())));
  };
  const Result<SourceMirrors::Clusters> upstream = of_source.upstream_of_settings(state_.broker.cluster_id());
  if (!upstream) return finish(upstream.error());
  const Result<group::Regex> groups = group::Regex::compile(mirror->groups);
  if (!groups) return finish(groups.error());
  const auto read = [this, mirror, clusters = *upstream, finish](const Result<client::FoundSettings>& found) {
    if (!found) return finish(found.error());
    meta::SettingsPlan plan = meta::plan_settings(image(), mirror->settings, found->values);
    notes_ = std::move(plan.notes);
    meta::Mirror wanted = *mirror;
    wanted.settings = std::move(plan.wanted);
    wanted.upstream_of_settings = clusters;
    apply(std::move(wanted), *mirror, finish);
  };
  client::read_cluster_settings(
      source_.client(), [wanted = *groups](const std::string& group) { return wanted.matches(group); },
      guarded(read));
}

void SettingsCopy::apply(meta::Mirror wanted, const meta::Mirror& before, const Done& done) {
  constexpr size_t kSettingsMax = 50'000;
  if (wanted.settings.size() > kSettingsMax)
    return done(Error(ErrorCode::policy_violation, fmt::format("there are more than {}", kSettingsMax)));
  if (wanted == before) return done({});
  // The controller may have rejected a part of them, which only the next pass shows.
  change({.mirror = {{name_, std::move(wanted)}}}, [done](const Status& changed) {
    done(changed ? Error(ErrorCode::invalid_update_version, "they have just changed") : changed);
  });
}

}  // namespace millrace::broker
