// Reads key stores in Java's JKS format. For use inside `net` only.
//
//   file         FEEDFEED, version (1 or 2), count, entries, SHA-1 of the password, a fixed phrase and all before
//   entry        1, alias, time, key, count, certificates      or      2, alias, time, certificate
//   certificate  its type (only in version 2), DER
//   key          an EncryptedPrivateKeyInfo (RFC 5958) whose data are a salt, the encrypted key, and a SHA-1 that checks it
//
// Numbers are big-endian with four bytes, and a time has eight. A text follows its length of two bytes, and other data one of four.
#pragma once

#include "net/key_store.h"

namespace millrace::net {

inline bool is_jks(std::string_view content) {
  return content.starts_with("\xfe\xed\xfe\xed");
}

/// The first private key with its chain. As in Java, the file's digest is checked only if `store_password` is not empty.
/// Error: invalid_config.
Result<KeyStore> key_in_jks(std::string_view content, const std::string& store_password,
                            const std::string& key_password);
/// What Java trusts: the certificate entries, and the first certificate of each key. Otherwise like key_in_jks().
Result<KeyStore> trusted_in_jks(std::string_view content, const std::string& store_password);

}  // namespace millrace::net
