// UpdateFeatures (57), versions 0-2: the levels of the cluster's features (KIP-584), all or nothing.
//   0 whether a downgrade is allowed | 1 upgrade type, validate only | 2 no results per feature
#include "broker/handlers/security_change.h"
#include "wire/messages/update_features.h"

namespace millrace::broker {
namespace {

void reply_features(Call& call, const control::UpdateFeatures& asked,
                    const Result<control::UpdateFeaturesReply>& r) {
  wire::UpdateFeaturesResponse response;
  const control::Outcome whole = r.ok() ? r->outcome : control::Outcome::of(r.error());
  put_outcome(whole, response);
  if (r.ok() && call.version() < 2) {
    for (const control::NamedOutcome& f : r->features) {
      response.results.emplace_back().feature = f.name;
      put_outcome(f.outcome, response.results.back());
    }
  }
  if (!asked.validate_only) {
    for (const control::FeatureUpdate& u : asked.updates)
      call.audit("feature " + u.name + "=" + std::to_string(u.level), whole.error);
  }
  call.reply(response);
}

}  // namespace

void handle(Call call, wire::UpdateFeaturesRequest& request) {
  control::UpdateFeatures ask;
  ask.validate_only = call.version() >= 1 && request.validate_only;
  for (auto& u : request.feature_updates) {
    control::FeatureUpdate& update = ask.updates.emplace_back();
    update.name = std::move(u.feature);
    update.level = u.max_version_level;
    if (call.version() == 0) {
      update.type =
          u.allow_downgrade ? control::FeatureUpgrade::safe_downgrade : control::FeatureUpgrade::upgrade;
    } else {
      update.type = static_cast<control::FeatureUpgrade>(u.upgrade_type);
    }
  }
  if (const Status allowed = check_cluster_permission(call, Operation::alter); !allowed.ok())
    return reply_features(call, ask, allowed.error());
  const SharedCall shared = share(std::move(call));
  shared->broker().environment().control_loop->post([shared, ask] {
    shared->broker().controller().update_features(ask, [shared, ask](Result<control::UpdateFeaturesReply> r) {
      shared->loop().post([shared, ask, r] { reply_features(*shared, ask, r); });
    });
  });
}

}  // namespace millrace::broker
