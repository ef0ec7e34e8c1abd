#include "client/admin/cluster/features.h"

#include <algorithm>

#include "client/admin/cluster/cluster_state.h"
#include "client/admin/mirrors/mirrors.h"
#include "wire/messages/api_versions.h"
#include "wire/messages/update_features.h"

namespace millrace::client {

Result<std::map<std::string, FeatureLevels>> describe_features(Session& session) {
  TRY_ASSIGN(auto brokers, read_brokers(session));
  std::erase_if(brokers, [](const auto& entry) { return !entry.second.alive; });
  std::map<std::string, FeatureLevels> out;
  std::map<std::string, std::map<int32_t, int64_t>> supported;  // 0 if the broker does not know the feature
  for (const auto& [id, broker] : brokers) {
    wire::ApiVersionsRequest request;
    request.client_software_name = "millrace";
    request.client_software_version = session.client().options().software_version;
    TRY_ASSIGN(const auto answer, session.call(Target::broker(id), std::move(request)));
    for (const auto& f : answer.supported_features) {
      supported[f.name][id] = f.max_version;
      out[f.name].highest = std::max<int64_t>(out[f.name].highest, f.max_version);
    }
    for (const auto& f : answer.finalized_features) out[f.name].in_force = f.max_version_level;
  }
  for (auto& [name, levels] : out) {
    for (const auto& [id, broker] : brokers) {
      if (supported[name][id] < levels.highest) levels.older_brokers.push_back(id);
    }
  }
  return out;
}

Status upgrade_feature(Session& session, std::string_view feature, int16_t level, bool validate_only) {
  wire::UpdateFeaturesRequest request;
  request.feature_updates.emplace_back().feature = feature;
  request.feature_updates.back().max_version_level = level;
  request.validate_only = validate_only;
  TRY_ASSIGN(const auto answer, session.call(Target::controller(), std::move(request)));
  return status_of_result(answer);
}

Result<bool> is_millrace(Session& session) {
  const Result<wire::MirrorResponse> answer = ask_mirror(session, MirrorAction::describe, {});
  if (answer.code() == ErrorCode::unsupported_version) return false;
  if (answer.code() != ErrorCode::cluster_authorization_failed) TRY(answer);
  return true;
}

}  // namespace millrace::client
