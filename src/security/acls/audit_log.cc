#include "security/acls/audit_log.h"

#include "base/strings/utf8.h"

namespace millrace::security {
namespace {

constexpr int64_t kAuditPeriodMs = 10'000;
constexpr size_t kAuditValueBytesMax = 1'024;

// Bytes of a value that is not UTF-8 are written as the characters U+0080 to U+00FF.
void append_audit_field(std::string& line, std::string_view key, std::string_view value) {
  const std::string_view shown = value.substr(0, kAuditValueBytesMax);
  const bool utf8 = is_utf8(as_bytes(shown));
  line += fmt::format(",\"{}\":\"", key);
  for (const char c : shown) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte < 0x20 || byte == 0x7f || (byte > 0x7f && !utf8)) {
      line += fmt::format("\\u{:04x}", byte);
      continue;
    }
    if (c == '"' || c == '\\') line += '\\';
    line += c;
  }
  line += shown.size() < value.size() ? "...\"" : "\"";
}

}  // namespace

AuditLog::AuditLog(const Trace& trace) : trace_(trace.named("audit")) {
  limits_.fill(TraceLimit(100, kAuditPeriodMs));
  limits_[static_cast<size_t>(Event::login)] = TraceLimit(1'000, kAuditPeriodMs);
  limits_[static_cast<size_t>(Event::change)] = TraceLimit(20'000, kAuditPeriodMs);
}

void AuditLog::login(int64_t mono_ms, const Actor& actor, std::string_view mechanism) {
  write(Event::login, mono_ms, actor, {{"mechanism", mechanism}});
}

void AuditLog::failed_login(int64_t mono_ms, const Actor& actor, std::string_view mechanism,
                            std::string_view reason) {
  write(Event::failed_login, mono_ms, actor, {{"mechanism", mechanism}, {"reason", reason}});
}

void AuditLog::denial(int64_t mono_ms, const Actor& actor, std::string_view api, Operation operation,
                      Resource resource) {
  write(Event::denial, mono_ms, actor,
        {{"api", api},
         {"operation", name_of(operation)},
         {"resource_type", name_of(resource.type)},
         {"resource", resource.name}});
}

void AuditLog::change(int64_t mono_ms, const Actor& actor, std::string_view api, std::string_view subject,
                      ErrorCode result) {
  if (result == ErrorCode::none)
    return write(Event::change, mono_ms, actor, {{"api", api}, {"subject", subject}});
  write(Event::failed_change, mono_ms, actor,
        {{"api", api}, {"subject", subject}, {"error", error_name(wire_code(result))}});
}

void AuditLog::write(Event event, int64_t mono_ms, const Actor& actor, Fields fields) {
  constexpr std::array kEvents{"login", "failed_login", "denial", "change", "failed_change"};
  const auto index = static_cast<size_t>(event);
  uint64_t suppressed = 0;
  if (!trace_.on(TraceLevel::info) || !limits_[index].admit(mono_ms, suppressed)) return;
  std::string line = fmt::format("\"event\":\"{}\"", kEvents[index]);
  append_audit_field(line, "principal", actor.principal);
  append_audit_field(line, "host", actor.host);
  append_audit_field(line, "listener", actor.listener);
  for (const auto& [key, value] : fields) append_audit_field(line, key, value);
  if (suppressed > 0) line += fmt::format(",\"suppressed\":{}", suppressed);
  trace_.info("{{{}}}", line);
}

}  // namespace millrace::security
