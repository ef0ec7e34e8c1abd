#include "cli/output/line_diff.h"

#include "support/catch.h"

namespace millrace::cli {

TEST_CASE("line_diff shows changes with their context") {
  CHECK(line_diff("a\nb\n", "a\nb").empty());
  CHECK(line_diff("", "a") == "+ a\n");
  CHECK(line_diff("a\nb", "a") == "  a\n- b\n");
  CHECK(line_diff("0\n1\n2\nx\n3\n4\n5\n6\n7", "0\n1\n2\ny\n3\n4\n5\n6\n7\nz") ==
        "  1\n  2\n- x\n+ y\n  3\n  4\n...\n  6\n  7\n+ z\n");
}

}  // namespace millrace::cli
