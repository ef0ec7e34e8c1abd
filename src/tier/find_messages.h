// With these messages, a broker asks another one whether both use the same object store (broker/tiering/store_peers.h).
#pragma once

#include <string>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"

namespace millrace::tier {

/// Is the object that `asker` has written in the receiver's store, too?
struct FindRequest {
  BrokerId asker = kNoBroker;
  std::string key{};

  Bytes encode() const;
  /// Error: corrupt.
  static Result<FindRequest> decode(ByteView bytes);
};

struct FindReply {
  /// `found_again`: the receiver's process has also met an earlier process of the asker. The asker must support
  /// meta::kFormatTimelines.
  enum class Verdict : uint8_t { unknown, found, missing, found_again };
  Verdict verdict = Verdict::unknown;  ///< while it is unknown, the asker repeats the request
  std::string problem{};               ///< why the receiver cannot search; empty if it only needs more time

  Bytes encode() const;
  /// Error: corrupt.
  static Result<FindReply> decode(ByteView bytes);
};

}  // namespace millrace::tier
