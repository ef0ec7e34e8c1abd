// The order of a java.util.HashMap, for output that must have the bytes that a Java program writes.
#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>
#include <numeric>
#include <vector>

namespace millrace::serde {

/// The indexes of `keys` in the order in which a `new HashMap(capacity)` returns them. `hash_of` is their hashCode().
std::vector<size_t> hash_map_order(const auto& keys, size_t capacity, auto hash_of) {
  size_t buckets = std::bit_ceil(capacity);
  while (keys.size() * 4 > buckets * 3) buckets *= 2;
  std::vector<size_t> order(keys.size());
  std::iota(order.begin(), order.end(), 0);
  std::ranges::stable_sort(order, {}, [&](size_t index) {
    const auto hash = static_cast<uint32_t>(hash_of(keys[index]));
    return (hash ^ hash >> 16) % buckets;
  });
  return order;
}

/// The same for the `name` of each field in a `new HashMap()`, which Confluent's converter has for the properties of
/// a JSON Schema. Names that are not ASCII can get another order than in Java.
std::vector<size_t> property_order(const auto& fields) {
  constexpr size_t kDefaultCapacity = 16;
  return hash_map_order(fields, kDefaultCapacity, [](const auto& field) {
    uint32_t hash = 0;
    for (const char byte : field.name) hash = 31 * hash + static_cast<uint8_t>(byte);
    return hash;
  });
}

}  // namespace millrace::serde
