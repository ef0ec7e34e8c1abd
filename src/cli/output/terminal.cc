#include "cli/output/terminal.h"

#include <fmt/format.h>
#include <locale.h>
#include <sys/ioctl.h>
#include <unistd.h>
#include <wchar.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>

#include "io/posix_error.h"
#include "platform/serde/time/iso_time.h"

namespace millrace::cli {

Status print(std::string_view text) {
  while (!text.empty()) {
    const ssize_t n = ::write(STDOUT_FILENO, text.data(), text.size());
    if (n < 0) {
      if (errno == EINTR) continue;
      return Error(ErrorCode::io_error, std::string("standard output: ") + io::posix_message(errno));
    }
    text.remove_prefix(static_cast<size_t>(n));
  }
  return {};
}

void complain(std::string_view text) {
  fmt::print(stderr, "{}millrace: {}\n", progress_wanted() ? "\x1b[K" : "",
             text);  // erases a line of progress
}

std::string advice(const Error& error) {
  switch (error.code) {
    case ErrorCode::closed:
    case ErrorCode::timed_out:
      return "is a broker running there? -b/--bootstrap-server, MILLRACE_BOOTSTRAP or --profile selects "
             "another "
             "address; --command-config sets TLS and a login";
    case ErrorCode::unknown_topic_or_partition:
    case ErrorCode::unknown_topic_id:
      return "\"millrace topic list\" shows the topics, \"millrace topic create\" creates one";
    case ErrorCode::group_id_not_found:
      return "\"millrace group list\" shows the groups";
    case ErrorCode::transactional_id_not_found:
    case ErrorCode::invalid_txn_state:
      return "\"millrace transaction list\" shows the transactional ids and their states";
    case ErrorCode::topic_already_exists:
      return "choose another name, or use --if-not-exists";
    case ErrorCode::non_empty_group:
    case ErrorCode::unknown_member_id:
    case ErrorCode::rebalance_in_progress:
      return "the group has members: stop them first (\"millrace group describe\" names them)";
    case ErrorCode::invalid_replication_factor:
      return "\"millrace cluster info\" shows how many brokers there are";
    case ErrorCode::invalid_config:
      return "\"millrace config get --all\" with --topic NAME, --group NAME or --broker ID shows the keys "
             "and their "
             "values";
    case ErrorCode::message_too_large:
      return "raise the topic's max.message.bytes, or send smaller records";
    case ErrorCode::topic_authorization_failed:
    case ErrorCode::group_authorization_failed:
    case ErrorCode::cluster_authorization_failed:
    case ErrorCode::transactional_id_authorization_failed:
      return "the ACLs do not allow it for this user; an administrator sees them with \"millrace acl list\"";
    case ErrorCode::sasl_authentication_failed:
    case ErrorCode::unsupported_sasl_mechanism:
    case ErrorCode::illegal_sasl_state:
      return "check security.protocol and the sasl.* keys in the file of --command-config or "
             "MILLRACE_COMMAND_CONFIG";
    case ErrorCode::offset_out_of_range:
      return "\"millrace topic describe\" shows the valid offsets";
    case ErrorCode::not_enough_replicas:
    case ErrorCode::not_enough_replicas_after_append:
      return "too few replicas are in sync: \"millrace topic describe\" shows them";
    default:
      return {};
  }
}

ExitCode fail(const Error& error) {
  if (error.code == ErrorCode::cancelled) return ExitCode::interrupted;
  std::string text = printable(error.message);
  if (text.empty()) text = error_name(error.code);
  // The name of an error code from a broker is added, so that it can be looked up.
  const int number = static_cast<int>(error.code);
  if (number < 1000 && !text.contains(error_name(error.code))) {
    text += fmt::format(" ({})", error_name(error.code));
  }
  complain(text);
  if (const std::string next = advice(error); !next.empty()) fmt::print(stderr, "  {}\n", next);
  return exit_code_of(error);
}

void report_failure(const Error& error, ExitCode& code) {
  const ExitCode own = fail(error);
  if (code == ExitCode::ok) code = own;
}

Result<ExitCode> finish(const Status& printed, ExitCode code) {
  if (code == ExitCode::ok && !printed.ok()) return printed.error();
  return code;
}

ExitCode conclude(const Result<ExitCode>& result) {
  return result.ok() ? *result : fail(result.error());
}

Error about(std::string_view what, const Error& error) {
  const std::string why = error.message.empty() ? std::string(error_name(error.code)) : error.message;
  return {error.code, fmt::format("{}: {}", what, why)};
}

bool progress_wanted() {
  return ::isatty(STDERR_FILENO) == 1;
}

void progress(std::string_view line) {
  if (!progress_wanted()) return;
  // A line that wraps could not be replaced.
  winsize window{};
  const size_t columns =
      ::ioctl(STDERR_FILENO, TIOCGWINSZ, &window) == 0 && window.ws_col > 0 ? window.ws_col : 120;
  fmt::print(stderr, "\r{}\x1b[K\r", line.substr(0, fitting_prefix(line, columns - 1).bytes));
}

Status confirm_on_terminal(bool yes, std::string_view what) {
  return confirm(yes || ::isatty(STDIN_FILENO) != 1, what);
}

Status confirm(bool yes, std::string_view what) {
  if (yes) return {};
  return Error(ErrorCode::invalid_argument,
               fmt::format("{}: this cannot be undone; use --yes to confirm", what));
}

size_t control_character_size(std::string_view text) {
  if (text.empty()) return 0;
  const auto first = static_cast<unsigned char>(text[0]);
  if (first < 0x20 || first == 0x7f) return 1;
  return first == 0xc2 && text.size() > 1 && (text[1] & 0xe0) == 0x80 ? 2 : 0;
}

std::string printable(std::string_view text) {
  std::string out;
  out.reserve(text.size());
  while (!text.empty()) {
    const size_t control = control_character_size(text);
    if (control == 0) out += text.front();
    for (const char c : text.substr(0, control))
      out += fmt::format("\\x{:02x}", static_cast<unsigned char>(c));
    text.remove_prefix(std::max<size_t>(control, 1));
  }
  return out;
}

std::string printable_lines(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const std::string_view character = text.substr(0, std::max<size_t>(control_character_size(text), 1));
    if (character == "\n" || character == "\t") {
      out += character;
    } else if (!text.starts_with("\r\n")) {
      out += printable(character);
    }
    text.remove_prefix(character.size());
  }
  return out;
}

TextPrefix fitting_prefix(std::string_view text, size_t limit) {
  // Whatever the environment says: containers set no locale.
  static const locale_t kUtf8 = ::newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
  const locale_t before = ::uselocale(kUtf8);
  TextPrefix prefix;
  while (prefix.bytes < text.size()) {
    wchar_t character = L'?';
    std::mbstate_t state{};
    const size_t size =
        // NOLINTNEXTLINE(concurrency-mt-unsafe): the state is our own
        std::mbrtowc(&character, text.data() + prefix.bytes, text.size() - prefix.bytes, &state);
    const auto width = static_cast<size_t>(std::abs(::wcwidth(character)));  // -1 if it is unknown
    if (width > limit - prefix.width) break;
    prefix.bytes += size == 0 || size > text.size() ? 1 : size;
    prefix.width += width;
  }
  ::uselocale(before);
  return prefix;
}

std::string utc_time(int64_t unix_ms) {
  if (unix_ms < 0) return "-";
  return serde::iso_time(unix_ms);
}

}  // namespace millrace::cli
