#include "tier/object_names.h"

#include <fmt/format.h>

#include "base/binary/byte_reader.h"
#include "base/strings/hex.h"
#include "base/strings/text.h"

namespace millrace::tier {
namespace {

std::optional<meta::TimelineId> parse_timeline(std::string_view digits) {
  uint8_t id[8];
  return decode_hex(digits, id) ? std::optional(meta::TimelineId(big_endian(id))) : std::nullopt;
}

}  // namespace

std::string cluster_folder(const Uuid& cluster) {
  return hex_of(cluster.bytes) + "/";
}

std::optional<Uuid> cluster_of(std::string_view folder) {
  Uuid id;
  return decode_hex(take_until(folder, '/'), id.bytes) ? std::optional(id) : std::nullopt;
}

std::string brokers_folder(const Uuid& cluster) {
  return cluster_folder(cluster) + "brokers/";
}

std::string broker_prefix(const Uuid& cluster, BrokerId id) {
  return fmt::format("{}{}-", brokers_folder(cluster), id.v);
}

std::string broker_key(const Uuid& cluster, BrokerId id, uint64_t random) {
  return fmt::format("{}{:016x}", broker_prefix(cluster, id), random);
}

std::string partition_folder(const Uuid& cluster, const Uuid& topic, PartitionId partition) {
  return fmt::format("{}t/{}/{}/", cluster_folder(cluster), hex_of(topic.bytes), partition.v);
}

std::string sequence_prefix(std::string_view folder, int64_t sequence) {
  return fmt::format("{}{:012x}-", folder, sequence);
}

std::string object_key(std::string_view folder, int64_t sequence, meta::TimelineId timeline, uint64_t random,
                       std::string_view suffix) {
  return fmt::format("{}{}-{:016x}{}", sequence_prefix(folder, sequence),
                     timeline == meta::kRootTimeline ? "00000000" : timeline_text(timeline), random, suffix);
}

std::optional<ObjectName> object_name_of(std::string_view folder, std::string_view key) {
  uint8_t sequence[6], of_root[4], random[8];
  if (!take_prefix(key, folder) || !decode_hex(take_until(key, '-'), sequence)) return std::nullopt;
  const std::string_view digits = take_until(key, '-');
  const auto timeline = decode_hex(digits, of_root) ? meta::kRootTimeline : parse_timeline(digits);
  if (!timeline || !decode_hex(take_until(key, '.'), random)) return std::nullopt;
  return ObjectName{static_cast<int64_t>(big_endian(sequence)), *timeline};
}

std::optional<ObjectOwner> owner_of(std::string_view key) {
  Uuid topic;
  if (!cluster_of(take_until(key, '/')) || !take_prefix(key, "t/") ||
      !decode_hex(take_until(key, '/'), topic.bytes))
    return std::nullopt;
  const std::optional<int32_t> partition = parse_integer<int32_t>(take_until(key, '/'), 0, INT32_MAX);
  if (!partition) return std::nullopt;
  return ObjectOwner{topic, PartitionId(*partition)};
}

std::string points_folder(const Uuid& cluster) {
  return cluster_folder(cluster) + "points/";
}

std::string point_key(const Uuid& cluster, PointName name) {
  return fmt::format("{}{:012x}-{:012x}{}.point", points_folder(cluster), name.number, name.time_ms,
                     name.timeline == meta::kRootTimeline ? "" : "-" + timeline_text(name.timeline));
}

std::optional<PointName> point_name_of(const Uuid& cluster, std::string_view key) {
  uint8_t number[6], time[6];
  if (!take_prefix(key, points_folder(cluster))) return std::nullopt;
  std::string_view name = take_until(key, '.');
  if (key != "point" || !decode_hex(take_until(name, '-'), number) ||
      !decode_hex(take_until(name, '-'), time))
    return std::nullopt;
  const auto timeline = name.empty() ? meta::kRootTimeline : parse_timeline(name);
  if (!timeline) return std::nullopt;
  return PointName{static_cast<int64_t>(big_endian(number)), static_cast<int64_t>(big_endian(time)),
                   *timeline};
}

std::string timeline_text(meta::TimelineId id) {
  return fmt::format("{:016x}", id.v);
}

std::string timelines_folder(const Uuid& cluster) {
  return cluster_folder(cluster) + "timelines/";
}

std::string timeline_key(const Uuid& cluster, meta::TimelineId id, std::string_view suffix) {
  return fmt::format("{}{}{}", timelines_folder(cluster), timeline_text(id), suffix);
}

std::optional<meta::TimelineId> timeline_of(const Uuid& cluster, std::string_view key,
                                            std::string_view suffix) {
  if (!take_prefix(key, timelines_folder(cluster)) || !key.ends_with(suffix)) return std::nullopt;
  key.remove_suffix(suffix.size());
  return parse_timeline(key);
}

}  // namespace millrace::tier
