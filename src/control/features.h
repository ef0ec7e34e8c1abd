// The features of the cluster (KIP-584): the levels that this version of Millrace supports, the current
// levels, and whether brokers support them. Clients adapt their protocol to the current levels, so a level is
// offered only if it is really served.
#pragma once

#include <map>
#include <string>

#include "meta/image.h"

namespace millrace::control {

using FeatureRanges = std::map<std::string, meta::FeatureRange>;

/// The levels that a controller of this version supports, by feature name.
const FeatureRanges& supported_features();

/// The feature's level in `image`, or its default level if none is recorded. If that level is outside the
/// range in `supported`, returns the lowest level of the range. 0: the feature is off.
int16_t feature_level(const meta::Image& image, const FeatureRanges& supported, const std::string& name);
/// Whether the level of the feature is at least 1.
inline bool is_enabled(const meta::Image& image, const std::string& name) {
  return feature_level(image, supported_features(), name) > 0;
}

/// Why a broker that supports `ranges` cannot be in the cluster; empty if it can. Features without a range
/// are not checked, except millrace.version.
std::string misfit_of_features(const meta::Image& image, const FeatureRanges& supported,
                               const FeatureRanges& ranges);

}  // namespace millrace::control
