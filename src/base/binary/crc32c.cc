#include "base/binary/crc32c.h"

#include <array>
#include <cstring>

#if defined(__x86_64__)
#include <immintrin.h>
#define MILLRACE_CRC_TARGET __attribute__((target("sse4.2")))
#elif defined(__aarch64__) && !defined(__clang__)
#include <arm_acle.h>
#include <sys/auxv.h>
#define MILLRACE_CRC_TARGET __attribute__((target("+crc")))
#endif

namespace millrace {
namespace {

constexpr uint32_t kPolynomial = 0x82f63b78;  // reflected

// kTables[k][b]: the crc of byte b followed by k zero bytes (slicing by 8).
constexpr std::array<std::array<uint32_t, 256>, 8> make_tables() {
  std::array<std::array<uint32_t, 256>, 8> t{};
  for (uint32_t b = 0; b < 256; ++b) {
    uint32_t crc = b;
    for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1) ^ ((crc & 1) != 0 ? kPolynomial : 0);
    t[0][b] = crc;
  }
  for (size_t k = 1; k < 8; ++k) {
    for (size_t b = 0; b < 256; ++b) t[k][b] = (t[k - 1][b] >> 8) ^ t[0][t[k - 1][b] & 0xff];
  }
  return t;
}

constexpr auto kTables = make_tables();

#if defined(__x86_64__)

bool has_crc_instruction() {
  return __builtin_cpu_supports("sse4.2");
}
MILLRACE_CRC_TARGET uint64_t add_word(uint64_t crc, uint64_t word) {
  return _mm_crc32_u64(crc, word);
}
MILLRACE_CRC_TARGET uint32_t add_byte(uint32_t crc, uint8_t byte) {
  return _mm_crc32_u8(crc, byte);
}

#elif defined(MILLRACE_CRC_TARGET)

// The instructions are optional in ARMv8.0.
bool has_crc_instruction() {
  return (::getauxval(AT_HWCAP) & HWCAP_CRC32) != 0;
}
MILLRACE_CRC_TARGET uint64_t add_word(uint64_t crc, uint64_t word) {
  return __crc32cd(static_cast<uint32_t>(crc), word);
}
MILLRACE_CRC_TARGET uint32_t add_byte(uint32_t crc, uint8_t byte) {
  return __crc32cb(crc, byte);
}

#endif

#if defined(MILLRACE_CRC_TARGET)

// Appending `bytes` zero bytes is linear in the crc, so four byte-indexed tables compute it. The tables are
// used to combine the CRCs of the stripes.
struct ShiftTable {
  std::array<std::array<uint32_t, 256>, 4> t{};
};

constexpr ShiftTable make_shift(size_t bytes) {
  ShiftTable s;
  std::array<uint32_t, 32> one_bit{};
  for (uint32_t bit = 0; bit < 32; ++bit) {
    uint32_t crc = 1u << bit;
    for (size_t i = 0; i < bytes; ++i) crc = (crc >> 8) ^ kTables[0][crc & 0xff];
    one_bit[bit] = crc;
  }
  for (uint32_t byte = 0; byte < 4; ++byte) {
    for (uint32_t v = 0; v < 256; ++v) {
      uint32_t crc = 0;
      for (uint32_t bit = 0; bit < 8; ++bit) {
        if ((v >> bit & 1) != 0) crc ^= one_bit[byte * 8 + bit];
      }
      s.t[byte][v] = crc;
    }
  }
  return s;
}

// Bytes per stripe, with three stripes per round: long stripes first, then short ones for small batches.
constexpr size_t kLongStripe = 1024;
constexpr size_t kShortStripe = 128;
constexpr size_t kCacheLine = 64;
const ShiftTable kShiftLong = make_shift(kLongStripe);
const ShiftTable kShiftShort = make_shift(kShortStripe);

uint32_t shift(const ShiftTable& s, uint32_t crc) {
  return s.t[0][crc & 0xff] ^ s.t[1][(crc >> 8) & 0xff] ^ s.t[2][(crc >> 16) & 0xff] ^ s.t[3][crc >> 24];
}

uint64_t load_word(const uint8_t* p) {
  uint64_t w;
  std::memcpy(&w, p, sizeof(w));
  return w;
}

// Three independent streams hide the instruction's latency of three cycles. Processes whole rounds only, and
// advances `p` and `n`. With `prefetch`, as many bytes from `target` on are loaded into the cache meanwhile.
template <size_t stripe, bool prefetch = false>
MILLRACE_CRC_TARGET uint64_t three_stripes(const ShiftTable& by_stripe, uint64_t a, const uint8_t*& p,
                                           size_t& n, const uint8_t* target = nullptr) {
  while (n >= 3 * stripe) {
    uint64_t b = 0;
    uint64_t c = 0;
    for (size_t line = 0; line < stripe; line += kCacheLine) {
      for (size_t i = 0; prefetch && i < 3; ++i, target += kCacheLine) __builtin_prefetch(target, 0, 2);
#pragma GCC unroll 8
      for (size_t i = line; i < line + kCacheLine; i += 8) {
        a = add_word(a, load_word(p + i));
        b = add_word(b, load_word(p + stripe + i));
        c = add_word(c, load_word(p + 2 * stripe + i));
      }
    }
    a = shift(by_stripe, shift(by_stripe, static_cast<uint32_t>(a)) ^ static_cast<uint32_t>(b)) ^
        static_cast<uint32_t>(c);
    p += 3 * stripe;
    n -= 3 * stripe;
  }
  return a;
}

MILLRACE_CRC_TARGET uint32_t crc32c_instruction(ByteView data, uint32_t crc) {
  const uint8_t* p = data.data();
  size_t n = data.size();
  uint64_t a = three_stripes<kLongStripe>(kShiftLong, static_cast<uint32_t>(~crc), p, n);
  a = three_stripes<kShortStripe>(kShiftShort, a, p, n);
  for (; n >= 8; p += 8, n -= 8) a = add_word(a, load_word(p));
  auto tail = static_cast<uint32_t>(a);
  for (; n > 0; ++p, --n) tail = add_byte(tail, *p);
  return ~tail;
}

MILLRACE_CRC_TARGET uint32_t crc32c_prefetching(ByteView data, uint32_t crc, const uint8_t* target) {
  const uint8_t* p = data.data();
  size_t n = data.size();
  uint64_t a = three_stripes<kLongStripe, true>(kShiftLong, static_cast<uint32_t>(~crc), p, n, target);
  a = three_stripes<kShortStripe, true>(kShiftShort, a, p, n, target + (data.size() - n));
  return crc32c_instruction({p, n}, ~static_cast<uint32_t>(a));
}

#endif

#if defined(__x86_64__)

// x^n modulo the polynomial, reflected.
constexpr int64_t power_of_x(int n) {
  uint32_t power = 0x80000000;
  for (; n > 0; --n) power = (power >> 1) ^ ((power & 1) != 0 ? kPolynomial : 0);
  return power;
}

// Returns 16 bytes that have the same effect on the CRC as `x`, if they stand `bytes` further on. See Gopal and
// others, "Fast CRC Computation for Generic Polynomials Using PCLMULQDQ Instruction" (Intel, 2009).
template <int bytes>
__attribute__((target("avx,pclmul"))) __m128i fold(__m128i x) {
  constexpr int64_t kLow = power_of_x(8 * bytes + 31);
  constexpr int64_t kHigh = power_of_x(8 * bytes - 33);
  const __m128i factors = _mm_set_epi64x(kHigh, kLow);
  return _mm_xor_si128(_mm_clmulepi64_si128(x, factors, 0x00), _mm_clmulepi64_si128(x, factors, 0x11));
}

__m128i load_vector(const uint8_t* p) {
  return _mm_loadu_si128(reinterpret_cast<const __m128i*>(p));
}

// The CRC instruction and carry-less multiplication use different units of the processor, so they can work at
// the same time. Of each block, two long stripes are folded, and the other three go to the CRC instruction.
constexpr size_t kFoldedBytes = 2 * kLongStripe;
constexpr size_t kMixedBlock = kFoldedBytes + 3 * kLongStripe;

__attribute__((target("avx,pclmul"))) uint32_t crc32c_mixed(ByteView data, uint32_t crc) {
  constexpr size_t kLanes = 4;
  constexpr size_t kStep = kLanes * sizeof(__m128i);
  crc = ~crc;
  for (; data.size() >= kMixedBlock; data = data.subspan(kMixedBlock)) {
    const uint8_t* const p = data.data();
    const uint8_t* const stripes = p + kFoldedBytes;
    __m128i lanes[kLanes] = {};
    uint64_t a = 0;
    uint64_t b = 0;
    uint64_t c = 0;
    for (size_t at = 0; at < kFoldedBytes; at += kStep) {
#pragma GCC unroll 4
      for (size_t i = 0; i < kLanes; ++i) {
        lanes[i] = _mm_xor_si128(fold<kStep>(lanes[i]), load_vector(p + at + i * sizeof(__m128i)));
        const uint8_t* const word = stripes + at / 2 + i * 8;
        a = add_word(a, load_word(word));
        b = add_word(b, load_word(word + kLongStripe));
        c = add_word(c, load_word(word + 2 * kLongStripe));
      }
    }
    __m128i all = lanes[0];
#pragma GCC unroll 4
    for (size_t i = 1; i < kLanes; ++i) all = _mm_xor_si128(fold<sizeof(__m128i)>(all), lanes[i]);
    const uint64_t folded = add_word(add_word(0, static_cast<uint64_t>(_mm_cvtsi128_si64(all))),
                                     static_cast<uint64_t>(_mm_extract_epi64(all, 1)));
    for (const uint64_t next : {uint64_t{0}, folded, a, b, c})
      crc = shift(kShiftLong, crc) ^ static_cast<uint32_t>(next);
  }
  return crc32c_instruction(data, ~crc);
}

#endif

}  // namespace

uint32_t crc32c_table(ByteView data, uint32_t crc) {
  const uint8_t* p = data.data();
  size_t n = data.size();
  crc = ~crc;
  for (; n >= 8; p += 8, n -= 8) {
    crc ^= static_cast<uint32_t>(p[0]) | static_cast<uint32_t>(p[1]) << 8 |
           static_cast<uint32_t>(p[2]) << 16 | static_cast<uint32_t>(p[3]) << 24;
    crc = kTables[7][crc & 0xff] ^ kTables[6][(crc >> 8) & 0xff] ^ kTables[5][(crc >> 16) & 0xff] ^
          kTables[4][crc >> 24] ^ kTables[3][p[4]] ^ kTables[2][p[5]] ^ kTables[1][p[6]] ^ kTables[0][p[7]];
  }
  for (; n > 0; ++p, --n) crc = (crc >> 8) ^ kTables[0][(crc ^ *p) & 0xff];
  return ~crc;
}

uint32_t crc32c(ByteView data, uint32_t crc) {
#if defined(__x86_64__)
  if (data.size() >= kMixedBlock && __builtin_cpu_supports("avx") && __builtin_cpu_supports("pclmul"))
    return crc32c_mixed(data, crc);
#endif
#if defined(MILLRACE_CRC_TARGET)
  if (has_crc_instruction()) return crc32c_instruction(data, crc);
#endif
  return crc32c_table(data, crc);
}

uint32_t copy_with_crc32c(ByteView from, uint8_t* to, uint32_t crc) {
  if (from.empty()) return crc;
#if defined(MILLRACE_CRC_TARGET)
  crc = has_crc_instruction() ? crc32c_prefetching(from, crc, to) : crc32c_table(from, crc);
#else
  crc = crc32c(from, crc);
#endif
  std::memcpy(to, from.data(), from.size());
  return crc;
}

}  // namespace millrace
