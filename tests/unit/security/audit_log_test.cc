#include "security/acls/audit_log.h"

#include <vector>

#include "support/catch.h"

namespace millrace::security {
namespace {

struct AuditLines final : TraceSink {
  void write(TraceLevel, std::string_view, std::string_view message) override { lines.emplace_back(message); }
  std::vector<std::string> lines;
  AuditLog log{Trace(this, "test")};
};

TEST_CASE("a client's text cannot end a field or a line of the audit log") {
  AuditLines audit;
  audit.log.login(0, {"a\"\n\\\xff", "\xc3\xa4", "L"}, "PLAIN");
  const std::string expected =
      R"({"event":"login","principal":"a\"\u000a\\\u00ff","host":"ä","listener":"L","mechanism":"PLAIN"})";
  CHECK(audit.lines.back() == expected);
  audit.log.failed_login(0, {}, std::string(100'000, 'x'), "unknown");
  CHECK(audit.lines.back().size() < 1'200);
}

TEST_CASE("a flood of denials is counted, and hides no change") {
  AuditLines audit;
  for (int i = 0; i < 1'000; ++i) audit.log.denial(0, {}, "Fetch", Operation::read, Resource::topic("t"));
  audit.log.change(0, {}, "DeleteTopics", "topic t", ErrorCode::none);
  CHECK(audit.lines.size() == 101);
  audit.log.denial(10'000, {}, "Fetch", Operation::read, Resource::topic("t"));
  CHECK(audit.lines.back().ends_with(":900}"));
}

}  // namespace
}  // namespace millrace::security
