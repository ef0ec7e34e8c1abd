// Syslog from bytes to fields, without input or output: the frames of a stream (RFC 6587, RFC 5425), and the messages of
// RFC 5424, RFC 3164 and ArcSight's Common Event Format. Neither step can fail.
#pragma once

#include "platform/serde/arena.h"
#include "platform/serde/time/zone.h"

namespace millrace::connectors::syslog {

struct Frame {
  std::string_view text;
  bool truncated = false;
};

/// The frames of one connection. A frame that begins with "COUNT <" has that length; any other ends with LF or NUL.
/// If the first frame has no count, none has: a line of such a sender can be the middle of a message, with any text.
class Framer {
 public:
  /// A longer frame is cut, and its rest is skipped. `bytes_max` is at least 16.
  explicit Framer(size_t bytes_max) : bytes_max_(bytes_max) {}

  /// Takes a frame from `input`. If there is none, the rest has at most bytes_max + 10 bytes and must begin the next
  /// input. With `at_end`, no input follows.
  std::optional<Frame> next(std::string_view& input, bool at_end);

 private:
  size_t bytes_max_;
  size_t bytes_to_skip_ = 0;
  bool skips_line_ = false;
  std::optional<bool> has_counts_;  // of the first frame that is not empty
};

/// The positions in the struct io.confluent.syslog.Message.
namespace field {
enum : uint8_t {
  name,
  type,
  message,
  host,
  version,
  level,
  tag,
  extension,
  severity,
  app_name,
  facility,
  remote_address,
  raw_message,
  process_id,
  message_id,
  structured_data,
  device_vendor,
  device_product,
  device_version,
  device_event_class_id,
  timestamp,
  received_date,
  count
};
}  // namespace field

/// All fields except remote_address. They refer to `text`, which is UTF-8, and to `arena`. A text of no known format has
/// the type UNKNOWN. `zone` is for times without an offset.
std::span<serde::Value> parse_message(std::string_view text, int64_t now_ms, const serde::Zone& zone,
                                      serde::Arena& arena);

}  // namespace millrace::connectors::syslog
