// The configuration of one share group that the leaders of its partitions use.
#pragma once

#include <string>

#include "meta/group_config.h"
#include "partition/offsets.h"
#include "share/share_partition.h"

namespace millrace::meta {
class Image;
}

namespace millrace::broker {

struct BrokerConfig;

/// The configured values, and the same values in the types that other modules take.
struct ShareSettings : meta::ShareGroupConfig {
  share::DeliveryLimits limits{};
  bool can_delay = false;  // all coordinators can store share::DelayState
  partition::Isolation isolation = partition::Isolation::read_uncommitted;
};

/// The group's own values, else those of the broker.
ShareSettings share_settings(const BrokerConfig& config, const meta::Image& image, const std::string& group);

}  // namespace millrace::broker
