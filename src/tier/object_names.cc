#include "tier/object_names.h"

#include <fmt/format.h>

#include "base/binary/byte_reader.h"
#include "base/strings/hex.h"
#include "base/strings/text.h"

namespace millrace::tier {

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

std::string object_key(std::string_view folder, int64_t sequence, LeaderEpoch epoch, uint64_t random,
                       std::string_view suffix) {
  return fmt::format("{}{:08x}-{:016x}{}", sequence_prefix(folder, sequence), epoch.v, random, suffix);
}

std::optional<ObjectName> object_name_of(std::string_view folder, std::string_view key) {
  uint8_t sequence[6], epoch[4], random[8];
  const bool fits = take_prefix(key, folder) && decode_hex(take_until(key, '-'), sequence) &&
                    decode_hex(take_until(key, '-'), epoch) && decode_hex(take_until(key, '.'), random);
  if (!fits) return std::nullopt;
  return ObjectName{static_cast<int64_t>(big_endian(sequence)),
                    LeaderEpoch(static_cast<int32_t>(big_endian(epoch)))};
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
  return fmt::format("{}{:012x}-{:012x}.point", points_folder(cluster), name.number, name.time_ms);
}

std::optional<PointName> point_name_of(const Uuid& cluster, std::string_view key) {
  uint8_t number[6], time[6];
  const bool fits = take_prefix(key, points_folder(cluster)) && decode_hex(take_until(key, '-'), number) &&
                    decode_hex(take_until(key, '.'), time) && key == "point";
  if (!fits) return std::nullopt;
  return PointName{static_cast<int64_t>(big_endian(number)), static_cast<int64_t>(big_endian(time))};
}

}  // namespace millrace::tier
