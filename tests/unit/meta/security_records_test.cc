#include "meta/image.h"
#include "proto/metadata.pb.h"
#include "support/catch.h"

namespace millrace::meta {
namespace {

using security::ScramMechanism;

// Clients may send names that are not UTF-8.
const security::Acl kSomeAcl{security::ResourceType::group,
                             "g\xff",
                             security::PatternType::prefixed,
                             "User:\xff",
                             "10.0.0.1",
                             security::Operation::read,
                             security::Permission::deny};
const security::ScramCredential kSomeCredential{{1, 0}, {2}, {3}, 4096};
const security::DelegationToken kSomeToken{"id", "User:\xff", "User:b", {"User:c", "User:d"}, 1, 2, 3, {4}};
const QuotaRecord kSomeQuota{{{"user", "\xff"}, {"client-id", std::nullopt}},
                             {{security::QuotaKind::fetch, 5}, {security::QuotaKind::request, 0.5}}};
const std::vector<Record> kAdditions = {
    AclRecord{kSomeAcl}, ScramCredentialRecord{"\xff", ScramMechanism::sha512, kSomeCredential},
    TokenRecord{kSomeToken}, kSomeQuota};
const std::vector<Record> kRemovals = {AclRecord{kSomeAcl, true},
                                       ScramCredentialRecord{"\xff", ScramMechanism::sha512},
                                       RemoveTokenRecord{"id"}, QuotaRecord{kSomeQuota.entity, {}}};

Image through_snapshot(const Image& image) {
  return decode_snapshot(encode_snapshot(image)).value();
}

TEST_CASE("security records survive encoding and need their level") {
  for (const std::vector<Record>& records : {kAdditions, kRemovals}) {
    const Bytes bytes = encode_entry(records);
    CHECK(decode_entry(bytes).value() == records);
    internal::v1::MetadataEntry entry;
    REQUIRE(entry.ParseFromString(std::string(as_text(bytes))));
    for (const auto& r : entry.records()) CHECK(r.level() == 1);
    for (const Record& r : records) {
      CHECK(check_writable(r, kFormatFirst).code() == ErrorCode::unsupported_version);
      CHECK(check_writable(r, kFormatSecurity).ok());
    }
  }
}

TEST_CASE("a snapshot keeps ACLs, users, tokens and quotas, and that there were users") {
  Image image;
  CHECK_FALSE(through_snapshot(image).has_had_users());
  REQUIRE(image.apply(kAdditions).ok());
  const Image full = through_snapshot(image);
  CHECK(full.acls().contains(kSomeAcl));
  REQUIRE((full.users().size() == 1 && full.tokens().size() == 1 && full.quotas()));
  CHECK(*full.scram_credential("\xff", ScramMechanism::sha512) == kSomeCredential);
  CHECK(full.scram_credential("\xff", ScramMechanism::sha256) == nullptr);
  CHECK(*full.token("id") == kSomeToken);
  CHECK(*full.quotas()->find(kSomeQuota.entity) == kSomeQuota.values);
  CHECK(image.apply(AclRecord{kSomeAcl}).code() == ErrorCode::corrupt);

  REQUIRE(image.apply(kRemovals).ok());
  const Image empty = through_snapshot(image);
  CHECK((empty.acls().empty() && empty.users().empty() && empty.tokens().empty() && !empty.quotas()));
  CHECK(empty.has_had_users());
  CHECK(image.apply(RemoveTokenRecord{"id"}).code() == ErrorCode::corrupt);
  CHECK(image.apply(AclRecord{}).code() == ErrorCode::corrupt);
}

TEST_CASE("metadata of a higher level are not called corrupt") {
  internal::v1::MetadataEntry entry;
  entry.add_records()->set_level(kFormatLatest + 1);
  CHECK(decode_entry(as_bytes(entry.SerializeAsString())).code() == ErrorCode::unsupported_version);
  Image image;
  REQUIRE(image.apply(FeatureLevelRecord{std::string(kFormatFeature), kFormatLatest + 1}).ok());
  CHECK(decode_snapshot(encode_snapshot(image)).code() == ErrorCode::unsupported_version);
}

TEST_CASE("a setting that is not UTF-8 is not written") {
  CHECK(check_writable(ConfigRecord{{ResourceType::group, "\xc3\xa4"}, "k", "v"}, kFormatFirst).ok());
  for (const ConfigRecord& r : {ConfigRecord{{ResourceType::group, "\xff"}, "k", "v"},
                                ConfigRecord{{}, "\xff", "v"}, ConfigRecord{{}, "k", "\xff"}})
    CHECK(check_writable(r, kFormatLatest).code() == ErrorCode::invalid_request);
}

}  // namespace
}  // namespace millrace::meta
