// The text protocol between a command such as `millrace dev kill 2` and the process that runs the brokers.
// The request is one line; the answer is "ok" or "error", followed by lines of text. Only encoding and
// parsing, no I/O.
//
//   kill 2              also start, stop, pause, resume, isolate, heal; each with a broker's number
//   isolate 2 clients   also isolates the broker from clients
//   status
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"

namespace millrace::server {

enum class DevVerb : uint8_t { kill, start, stop, pause, resume, isolate, heal, status };

struct DevCommand {
  DevVerb verb = DevVerb::status;
  int broker = 0;        // 0: the command is not about one broker
  bool clients = false;  // isolate: also from clients

  bool operator==(const DevCommand&) const = default;
};

inline constexpr size_t kDevLineMax = 128;
inline constexpr size_t kDevAnswerMax = 64 * 1024;

std::string_view dev_verb_name(DevVerb verb);
/// Whether the command takes a broker's number.
bool names_broker(DevVerb verb);

/// The request line, without a line end.
std::string dev_line(const DevCommand& command);
/// Error: invalid_argument, saying what was expected.
Result<DevCommand> parse_dev_line(std::string_view line);

/// The complete answer. `text` may be empty and need not end with a newline.
std::string dev_answer(const Result<std::string>& text);
/// The text of an answer. Errors: invalid_argument with the message of an "error" answer; corrupt if `answer`
/// has neither form.
Result<std::string> parse_dev_answer(std::string_view answer);

}  // namespace millrace::server
