#include "base/strings/text.h"
#include "platform/connect/config/secrets.h"
#include "platform/connect/store/offset_file.h"
#include "platform/connect/store/offset_store.h"
#include "support/catch.h"

namespace millrace::connect {
namespace {

TEST_CASE("passwords are found inside URLs and connection strings") {
  for (const char* value :
       {"jdbc:postgresql://db/x?user=me&password=h%40sh1&ssl=true", "http://me:h@sh1@es:9200",
        "http://a:1,http://me:h%40sh1@es:9200", "https://api/x?api_key=h%40sh1",
        "https://api/x?a=1&key=h%40sh1", "Driver=x;PWD={h@sh1};UID=me",
        R"(PlainLoginModule required username="me" password="h@sh1";)"}) {
    CAPTURE(value);
    Secrets secrets;
    secrets.add_embedded(value);
    CHECK(secrets.remove_from("me was refused with h@sh1") == "me was refused with [hidden]");
    CHECK(!secrets.remove_from(value).contains("sh1"));
  }
}

TEST_CASE("secrets are removed when they overlap, are a part of the mark, or were cut") {
  Secrets secrets;
  const std::string token = "token-" + std::string(300, 't');
  for (const char* secret : {"abcdef", "defgh", "hid", "den", token.c_str()}) secrets.add(secret);
  CHECK(secrets.remove_from("x abcdefgh y") == "x [hidden] y");
  CHECK(secrets.remove_from("'" + bounded_text("a=" + token) + "' is wrong").starts_with("'a=[hidden]~"));
}

TEST_CASE("a secret that is used as a path or a URL is removed in the forms that errors give it") {
  Secrets secrets;
  for (const char* secret : {"k3y//w1th/./slashes", "https://hooks.example/in/s3cr3t",
                             "https://hooks.example/services/0123456789abcdef%2B?x=1"})
    secrets.add(secret);
  CHECK(secrets.remove_from("GET /?key=k3y%2F%2Fw1th%2F.%2Fslashes") == "GET /?key=[hidden]");
  CHECK(secrets.remove_from("cannot open /data/k3y/w1th/slashes") == "cannot open /data/[hidden]");
  CHECK(secrets.remove_from("hooks.example: Cannot POST /in/s3cr3t") ==
        "hooks.example: Cannot POST /[hidden]");
  CHECK(secrets.remove_from(R"({"path":"\/services\/0123456789abcdef+"})") ==
        R"({"path":"\/services\/[hidden]"})");
}

TEST_CASE("an offset file comes back, and no shorter part of it is taken for one") {
  const OffsetFile entries{{"a", ""}, {std::string("b\0p", 3), "value"}};
  const Bytes bytes = encode_offset_file(entries);
  CHECK(decode_offset_file(bytes).value() == entries);
  for (size_t size = 1; size < bytes.size(); ++size)
    CHECK(!decode_offset_file(ByteView(bytes).first(size)).ok());
}

TEST_CASE("an offset is written under the bytes of the key that it was read with") {
  OffsetStore store(memory_journal());
  const Journal::Entry from_java{R"(["c",{"table":"t","protocol":"1"}])", R"({"n":1})"};
  REQUIRE(store.journal().append(std::array{from_java}).ok());
  const std::string partition = canonical_partition(R"({"protocol": "1", "table": "t"})").value();
  CHECK(store.read("c").value().at(partition) == R"({"n":1})");
  CHECK(store.entry("c", partition, R"({"n":2})").key == from_java.key);
  CHECK(store.read("other").value().empty());
}

}  // namespace
}  // namespace millrace::connect
