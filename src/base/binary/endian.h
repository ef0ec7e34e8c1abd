// Big-endian loads and stores. Kafka uses big-endian numbers on the network and in files.
#pragma once

#include <bit>
#include <cstdint>
#include <cstring>
#include <type_traits>

namespace millrace {

/// Converts a value between host and big-endian byte order.
template <class U>
constexpr U swapped_be(U u) {
  static_assert(std::is_unsigned_v<U>);
  return std::endian::native == std::endian::big ? u : std::byteswap(u);
}

template <class T>
T load_be(const uint8_t* p) {
  static_assert(std::is_integral_v<T>);
  std::make_unsigned_t<T> u;
  std::memcpy(&u, p, sizeof(u));
  return static_cast<T>(swapped_be(u));
}

template <class T>
void store_be(uint8_t* p, T value) {
  static_assert(std::is_integral_v<T>);
  const auto u = swapped_be(static_cast<std::make_unsigned_t<T>>(value));
  std::memcpy(p, &u, sizeof(u));
}

}  // namespace millrace
