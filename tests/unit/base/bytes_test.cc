#include "base/binary/byte_reader.h"
#include "base/strings/hex.h"
#include "support/catch.h"

namespace millrace {
namespace {

TEST_CASE("a byte reader gives zeros after its first read beyond the end") {
  const Bytes data = {1, 2, 1, 2, 0xff, 0xfe, 'a', 0, 0x81, 1, 7, 7};
  ByteReader in(data);
  CHECK(in.little_endian(2) == 0x0201);
  CHECK(in.big_endian(2) == 0x0102);
  CHECK(in.big_endian<int16_t>() == -2);
  CHECK(in.terminated_text() == "a");
  CHECK(in.varint() == 129);
  CHECK(in.ok());
  CHECK(in.terminated_text().empty());
  in.replace_rest("more");
  CHECK(in.byte() == 0);
  CHECK((!in.ok() && in.at_end()));
}

TEST_CASE("hexadecimal digits and UUIDs") {
  CHECK(hex_of(Bytes{0, 0x9a, 0xff}) == "009aff");
  CHECK(bytes_of_hex("4a4B") == "JK");
  for (const char* digits : {"4", "4g", "-4", " 4", "0x", "\xc3\xa4"}) CHECK_FALSE(bytes_of_hex(digits));

  const std::optional<Uuid> uuid = uuid_of_text("00112233-4455-6677-8899-AABBCCDDEEFF");
  REQUIRE(uuid);
  CHECK(uuid->bytes[10] == 0xaa);
  CHECK(UuidText(uuid->bytes).view() == "00112233-4455-6677-8899-aabbccddeeff");
  for (const char* text : {"001122334-455-6677-8899-aabbccddeeff", "00112233445566778899aabbccddeeff",
                           "00112233-4455-6677-8899-aabbccddeefg"})
    CHECK_FALSE(uuid_of_text(text));
}

}  // namespace
}  // namespace millrace
