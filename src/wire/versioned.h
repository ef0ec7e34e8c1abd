// Stored records begin with an i16. In a record's value, that number is the version of the layout. In a
// coordinator's key it is the record type (kRecordType); keys always use layout version 0.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/bytes.h"
#include "base/result.h"
#include "wire/reader.h"
#include "wire/writer.h"

namespace millrace::wire {

template <class T>
Bytes encode_versioned(const T& value, int16_t version) {
  Writer w;
  w.write_i16(version);
  encode(w, version, value);
  return w.take_bytes();
}

/// What to do with a version newer than the known ones: return an error, or read it as the newest known
/// version (for layouts that only grow at the end, such as the consumer protocol's).
enum class NewerVersion : uint8_t { refuse, read_as_newest };

/// Errors: corrupt, unsupported_version.
template <class T>
Result<T> decode_versioned(ByteView bytes, NewerVersion newer = NewerVersion::refuse) {
  Reader r(bytes);
  int16_t version = r.read_i16();
  TRY(r.status());
  if (newer == NewerVersion::read_as_newest) version = std::min(version, T::kMaxVersion);
  T value;
  TRY(decode(r, version, value));
  return value;
}

template <class T>
Bytes encode_key(const T& key) {
  Writer w;
  w.write_i16(T::kRecordType);
  encode(w, T::kMinVersion, key);
  return w.take_bytes();
}

/// The record type at the start of a key. Errors: corrupt.
inline Result<int16_t> key_type(ByteView bytes) {
  Reader r(bytes);
  const int16_t type = r.read_i16();
  TRY(r.status());
  return type;
}

/// Errors: corrupt, unsupported_version (another record type).
template <class T>
Result<T> decode_key(ByteView bytes) {
  Reader r(bytes);
  const int16_t type = r.read_i16();
  TRY(r.status());
  if (type != T::kRecordType) return Error(ErrorCode::unsupported_version, "another record type");
  T key;
  TRY(decode(r, T::kMinVersion, key));
  return key;
}

}  // namespace millrace::wire
