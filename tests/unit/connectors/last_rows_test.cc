#include "platform/connectors/jdbc/last_rows.h"

#include "support/catch.h"

namespace millrace::connectors::jdbc {
namespace {

// An entry is the number of a row, and the hashes of its values.
bool rows_are_replaced(std::string_view present, bool has_restarted = false) {
  return LastRows::parse("1:11:50,2:12:50,3:13:50").are_replaced_by(LastRows::parse(present), has_restarted);
}

TEST_CASE("updates and deletes do not look like a refilled table") {
  CHECK_FALSE(rows_are_replaced("1:11:51,2:12:52,3:13:53"));
  CHECK_FALSE(rows_are_replaced("1:11:50,2:12:50,3:23:51"));
  CHECK_FALSE(rows_are_replaced("2:12:50"));
  CHECK_FALSE(rows_are_replaced(""));
}

TEST_CASE("other rows under all numbers are a refill, and so is another newest row after a restart") {
  CHECK(rows_are_replaced("1:21:50,2:22:50,3:23:50"));
  CHECK(rows_are_replaced("1:11:50,2:12:50,3:23:50", true));
}

TEST_CASE("the last four rows are kept, and a text that is out of order gives none") {
  CHECK(LastRows::parse("1:1,2:2,3:3,4:4,5:5").text() == "2:2,3:3,4:4,5:5");
  CHECK(LastRows::parse("2:2,1:1").text().empty());
}

}  // namespace
}  // namespace millrace::connectors::jdbc
