// The field types; included by every generated message header. Reader and Writer are only forward-declared,
// to keep this header small.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "base/uuid.h"
#include "wire/api_key.h"
#include "wire/records.h"

namespace millrace::wire {

class Reader;
class Writer;

/// kFlexibleFrom of a message without flexible versions.
inline constexpr int16_t kNeverFlexible = std::numeric_limits<int16_t>::max();

// Every message T has these functions:
//
//   Status decode(Reader&, int16_t version, T&)       Fields that the version lacks get their defaults. Stops
//                                                     at the end of the message. Errors: corrupt,
//                                                     unsupported_version.
//   void encode(Writer&, int16_t version, const T&)   Fields that the version lacks are left out. Null is
//                                                     written as empty where the version does not allow null.
//
// and the constants kMinVersion and kMaxVersion (the versions of the codec, not those served), kFlexibleFrom.

}  // namespace millrace::wire
