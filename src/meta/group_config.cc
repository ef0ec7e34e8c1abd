#include "meta/group_config.h"

#include <cmath>

#include "base/strings/text.h"
#include "meta/config_view.h"

namespace millrace::meta {
namespace {

/// Reads the keys of one group. All values were checked when they were set.
struct GroupKeys {
  const ConfigView& view;
  std::string_view group;

  EffectiveConfig effective(std::string_view key) const {
    const OptionDef* option = find_group_option(key);
    ASSERT(option != nullptr);
    EffectiveConfig config = view.group(group, *option);
    config.value = plain_config_value(*option, config.value.value_or(""));
    return config;
  }
  std::string text(std::string_view key) const { return *effective(key).value; }
  int32_t number(std::string_view key) const { return static_cast<int32_t>(*parse_config_int(text(key))); }
  bool flag(std::string_view key) const { return *parse_config_bool(text(key)); }
};

/// If `text` begins with a number and the letter `unit`, removes both and returns the number. Otherwise 0.
double take_duration_part(std::string_view& text, char unit) {
  const size_t end = text.find_first_not_of(unit == 'S' ? "0123456789." : "0123456789");
  if (end == std::string_view::npos || text[end] != unit) return 0;
  const std::optional<double> number = parse_real(text.substr(0, end));
  if (number) text.remove_prefix(end + 1);
  return number.value_or(0);
}

}  // namespace

MembershipConfig membership_config(const ConfigView& view, std::string_view group, std::string_view type) {
  const GroupKeys keys{view, group};
  const std::string prefix(type);
  const std::string heartbeat = prefix + ".heartbeat.interval.ms";
  return {.session_timeout_ms = keys.number(prefix + ".session.timeout.ms"),
          .heartbeat_interval_ms = keys.number(heartbeat),
          .heartbeat_interval_is_fixed = keys.effective(heartbeat).source == ConfigSource::dynamic_group,
          .assignment_interval_ms = keys.number(prefix + ".assignment.interval.ms"),
          .size_max = static_cast<size_t>(view.broker_number("group." + prefix + ".max.size"))};
}

Result<OffsetReset> parse_offset_reset(std::string_view text) {
  constexpr std::string_view kByDuration = "by_duration:";
  constexpr double kSecondsMax = 1e12;
  if (text == "latest") return OffsetReset{OffsetReset::Kind::latest, 0};
  if (text == "earliest") return OffsetReset{OffsetReset::Kind::earliest, 0};
  const Error invalid(ErrorCode::invalid_config, "must be latest, earliest or by_duration:PnDTnHnMn.nS");
  if (!text.starts_with(kByDuration)) return invalid;
  const std::string upper = upper_case(text.substr(kByDuration.size()));
  std::string_view rest = upper;
  if (!rest.starts_with('P') || rest.size() == 1 || rest.ends_with('T')) return invalid;
  rest.remove_prefix(1);
  double seconds = take_duration_part(rest, 'D') * 86'400;
  if (rest.starts_with('T')) {
    rest.remove_prefix(1);
    seconds += take_duration_part(rest, 'H') * 3'600;
    seconds += take_duration_part(rest, 'M') * 60;
    seconds += take_duration_part(rest, 'S');
  }
  if (!rest.empty() || seconds > kSecondsMax) return invalid;
  return OffsetReset{OffsetReset::Kind::by_duration, std::llround(seconds * 1'000)};
}

ShareGroupConfig share_group_config(const ConfigView& view, std::string_view group) {
  const GroupKeys keys{view, group};
  return {.record_lock_duration_ms = keys.number("share.record.lock.duration.ms"),
          .delivery_count_limit = keys.number("share.delivery.count.limit"),
          .record_locks_max = keys.number("share.partition.max.record.locks"),
          .offset_reset = *parse_offset_reset(keys.text("share.auto.offset.reset")),
          .read_committed = keys.text("share.isolation.level") == "read_committed",
          .renew_enabled = keys.flag("share.renew.acknowledge.enable"),
          .dead_letter_topic = keys.text("errors.deadletterqueue.topic.name"),
          .dead_letter_copies_record = keys.flag("errors.deadletterqueue.copy.record.enable"),
          .redelivery_delay_ms = keys.number("share.redelivery.delay.ms"),
          .redelivery_delay_max_ms = keys.number("share.redelivery.delay.max.ms")};
}

StreamsGroupConfig streams_group_config(const ConfigView& view, std::string_view group) {
  const GroupKeys keys{view, group};
  return {.standby_replicas = keys.number("streams.num.standby.replicas"),
          .initial_rebalance_delay_ms = keys.number("streams.initial.rebalance.delay.ms"),
          .rack_tags = keys.text("streams.rack.aware.assignment.tags")};
}

}  // namespace millrace::meta
