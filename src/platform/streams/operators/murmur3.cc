#include "platform/streams/operators/murmur3.h"

#include "base/binary/endian.h"

namespace millrace::streams {

std::array<uint8_t, 16> murmur3(ByteView data, uint32_t seed) {
  constexpr uint64_t kFirst = 0x87c37b91114253d5, kSecond = 0x4cf5ad432745937f;
  const auto word_at = [&](size_t start) {  // little-endian, padded with zeros
    uint64_t word = 0;
    for (size_t i = 0; i < 8 && start + i < data.size(); ++i) word |= uint64_t{data[start + i]} << (8 * i);
    return word;
  };
  const auto avalanche = [](uint64_t x) {
    x = (x ^ (x >> 33)) * 0xff51afd7ed558ccd;
    x = (x ^ (x >> 33)) * 0xc4ceb9fe1a85ec53;
    return x ^ (x >> 33);
  };
  uint64_t a = seed, b = seed;
  for (size_t at = 0; at < data.size(); at += 16) {
    const bool whole_block = at + 16 <= data.size();
    a ^= std::rotl(word_at(at) * kFirst, 31) * kSecond;
    if (whole_block) a = (std::rotl(a, 27) + b) * 5 + 0x52dce729;
    b ^= std::rotl(word_at(at + 8) * kSecond, 33) * kFirst;
    if (whole_block) b = (std::rotl(b, 31) + a) * 5 + 0x38495ab5;
  }
  a ^= data.size();
  b ^= data.size();
  const uint64_t first = avalanche(a + b), second = avalanche(a + 2 * b);
  std::array<uint8_t, 16> hash{};
  store_be(hash.data(), first + second);
  store_be(hash.data() + 8, first + 2 * second);
  return hash;
}

}  // namespace millrace::streams
