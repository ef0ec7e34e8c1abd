// The content coding gzip (RFC 1952).
#pragma once

#include <memory>
#include <string>
#include <string_view>

struct z_stream_s;

namespace millrace::http {

/// Uses the fastest level. `text` must be shorter than 2 GiB.
std::string gzip(std::string_view text);

/// Decompresses one or more gzip members that arrive in pieces.
class Gunzip {
 public:
  static constexpr size_t kStateBytes = 40 << 10;

  Gunzip();
  ~Gunzip();
  /// Consumes a prefix of `in` and sets `out` to at most 64 KiB; empty if more input is needed. False if the
  /// data is damaged.
  bool step(std::string_view& in, std::string& out);
  /// Whether the input so far ends with a complete member.
  bool complete() const { return complete_; }

 private:
  const std::unique_ptr<z_stream_s> stream_;
  bool complete_ = true;
};

}  // namespace millrace::http
