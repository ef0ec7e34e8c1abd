// RANDOM and UUID.
#include "base/binary/endian.h"
#include "base/strings/hex.h"
#include "io/posix_random.h"
#include "platform/sql/functions/built_in.h"

namespace millrace::sql {
namespace {

/// Random bits from the kernel, with one system call for many values.
class RandomPool {
 public:
  uint64_t next() {
    if (left_ == 0) {
      io::PosixRandom().fill(bytes_);
      left_ = sizeof(bytes_);
    }
    left_ -= sizeof(uint64_t);
    return load_be<uint64_t>(bytes_ + left_);
  }

 private:
  uint8_t bytes_[1024];
  size_t left_ = 0;
};

Value random_fraction(FunctionCall& call) {
  return Value::real(static_cast<double>(call.cache<RandomPool>().next() >> 11) * 0x1p-53);
}

Value uuid_text(uint64_t high, uint64_t low, Arena& arena) {
  uint8_t bytes[16];
  store_be(bytes, high);
  store_be(bytes + 8, low);
  return arena.string(UuidText(bytes).view());
}

/// Version 4, variant 2 (RFC 9562).
Value random_uuid(FunctionCall& call) {
  auto& pool = call.cache<RandomPool>();
  const uint64_t high = (pool.next() & ~uint64_t{0xf000}) | 0x4000;
  return uuid_text(high, pool.next() >> 2 | uint64_t{1} << 63, call.arena());
}

Value uuid_of_bytes(FunctionCall& call) {
  const ByteView bytes = call[0].as_bytes();
  if (bytes.size() != 16) return call.fail("a UUID has 16 bytes");
  return call.arena().string(UuidText(bytes).view());
}

}  // namespace

void add_random_functions(FunctionRegistry& registry) {
  const FunctionGroup math{registry, "MATHEMATICAL"}, strings{registry, "STRING"};
  math.add("RANDOM() DOUBLE", "A random number from 0 to below 1.",
           {.body = random_fraction, .varies = true});
  strings.add("UUID() STRING", "A random UUID, or the UUID in 16 bytes.",
              {.body = random_uuid, .varies = true});
  strings.add("UUID(data BYTES) STRING", "", uuid_of_bytes);
}

}  // namespace millrace::sql
