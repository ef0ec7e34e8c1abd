#include "control/features.h"

#include <fmt/format.h>

#include <set>

#include "control/controller.h"
#include "control/draft.h"

namespace millrace::control {
namespace {

constexpr std::string_view kMetadataVersion = "metadata.version";

// The level of a feature that no operator has set, in new clusters and in those of older versions. A later
// level must not become a default if brokers of different versions can be in one cluster.
int16_t default_level(std::string_view name) {
  if (name == "transaction.version") return 2;
  return name == "group.version" || name == "share.version" || name == "streams.version" ? 1 : 0;
}

bool within(const meta::FeatureRange& range, int16_t level) {
  return level >= range.min_level && level <= range.max_level;
}

// A broker that does not list millrace.version is older than this feature, and supports its first level only.
FeatureRanges with_format_feature(FeatureRanges ranges) {
  ranges.try_emplace(std::string(meta::kFormatFeature),
                     meta::FeatureRange{meta::kFormatFirst, meta::kFormatFirst});
  return ranges;
}

Outcome check_update(const meta::Image& image, const FeatureRanges& supported, const FeatureUpdate& update) {
  const auto bad = [&update](std::string why) {
    return Outcome{
        ErrorCode::invalid_update_version,
        fmt::format("Invalid update version {} for feature {}. {}", update.level, update.name, why)};
  };
  const auto known = supported.find(update.name);
  if (known == supported.end()) return bad("The controller does not support this feature.");
  if (update.type != FeatureUpgrade::upgrade && update.type != FeatureUpgrade::safe_downgrade &&
      update.type != FeatureUpgrade::unsafe_downgrade) {
    return bad(fmt::format("The upgrade type {} is unknown.", static_cast<int>(update.type)));
  }
  if (update.level < 0) return bad("A feature level must not be negative.");
  if (!within(known->second, update.level)) {
    return bad(fmt::format("The controller supports levels {} to {}.", known->second.min_level,
                           known->second.max_level));
  }
  const int16_t now = feature_level(image, supported, update.name);
  if (update.level == now) return {};
  if (update.type == FeatureUpgrade::upgrade && update.level < now) {
    return bad(
        "Can't downgrade the version of this feature without setting the upgrade type to either safe or "
        "unsafe downgrade.");
  }
  if (update.type != FeatureUpgrade::upgrade && update.level > now) {
    return bad("Can't upgrade the version of this feature with a downgrade type.");
  }
  if ((update.name == kMetadataVersion || update.name == meta::kFormatFeature) && update.level < now) {
    return bad(update.name +
               " cannot be lowered: the log may hold records that an older version does not know.");
  }
  std::string who;
  image.brokers().for_each([&](BrokerId id, const meta::BrokerRef& b) {
    const FeatureRanges ranges = with_format_feature(b->features);
    const auto range = ranges.find(update.name);
    if (who.empty() && range != ranges.end() && !within(range->second, update.level)) {
      who = fmt::format("Broker {} supports levels {} to {}.", id.v, range->second.min_level,
                        range->second.max_level);
    }
  });
  return who.empty() ? Outcome{} : bad(std::move(who));
}

}  // namespace

const FeatureRanges& supported_features() {
  static const FeatureRanges kSupported = {
      {"eligible.leader.replicas.version", {1, 1}},  // always on
      {"group.version", {0, 1}},                     // KIP-848
      {"kraft.version", {1, 1}},                     // voters can be added and removed
      {std::string(kMetadataVersion), {30, 33}},     // Kafka 4.3 to 4.4; tools derive the release from it
      {std::string(meta::kFormatFeature), {meta::kFormatFirst, meta::kFormatLatest}},
      {"share.version", {0, 2}},        // KIP-932; dead letter topics (2) also work at 1
      {"streams.version", {0, 1}},      // KIP-1071
      {"transaction.version", {0, 2}},  // KIP-890
  };
  return kSupported;
}

// A recorded level that is no longer supported, written by an older version, is ignored.
int16_t feature_level(const meta::Image& image, const FeatureRanges& supported, const std::string& name) {
  const int16_t* found = image.features().find(name);
  const int16_t recorded = found != nullptr ? *found : default_level(name);
  const auto range = supported.find(name);
  if (range == supported.end()) return recorded;
  return within(range->second, recorded) ? recorded : range->second.min_level;
}

std::string misfit_of_features(const meta::Image& image, const FeatureRanges& supported,
                               const FeatureRanges& ranges) {
  for (const auto& [name, range] : with_format_feature(ranges)) {
    if (name.empty() || range.min_level < 0 || range.max_level < range.min_level) {
      return fmt::format("The levels of feature {} are not a range", name);
    }
    const int16_t level = feature_level(image, supported, name);
    if (!within(range, level)) {
      return fmt::format("Feature {} is at level {}; the broker supports {} to {}", name, level,
                         range.min_level, range.max_level);
    }
  }
  return "";
}

Decision<UpdateFeaturesReply> Controller::handle(const UpdateFeatures& request, Now) {
  Decision<UpdateFeaturesReply> decision;
  UpdateFeaturesReply& reply = decision.reply;
  Draft draft(image_);
  std::set<std::string_view> seen;
  if (request.updates.size() > limits_.features_per_broker) {
    reply.outcome = {ErrorCode::invalid_request, "Too many features in one request"};
    return decision;
  }
  for (const FeatureUpdate& u : request.updates) {
    Outcome fine = seen.insert(u.name).second ? check_update(image_, features_, u)
                                              : Outcome{ErrorCode::invalid_request,
                                                        fmt::format("Feature {} is named twice", u.name)};
    if (fine.ok() && u.level != feature_level(image_, features_, u.name)) {
      draft.add(meta::FeatureLevelRecord{u.name, u.level});
    }
    if (!fine.ok() && reply.outcome.ok()) reply.outcome = fine;
    reply.features.push_back({u.name, std::move(fine)});
  }
  if (reply.outcome.ok() && !request.validate_only) decision.records = draft.take();
  return decision;
}

}  // namespace millrace::control
