#include "platform/connectors/cdc/postgres/column_versions.h"

#include "support/catch.h"

namespace millrace::connectors::cdc::postgres {
namespace {

using ColumnChange = ColumnVersions::Change;

// An entry is NAME:NUMBER:XID:IS_KEY:IS_FILLED:LABELS.
ColumnChange column_change(std::string_view before, std::string_view after, bool is_rewritten = false) {
  return ColumnVersions::parse(after).since(ColumnVersions::parse(before), is_rewritten);
}

TEST_CASE("only a column that was altered together with a rewrite has other values") {
  const std::string before = "id:1:5:t:t:,v:2:5:f:f:";
  CHECK(column_change(before, before, true) == ColumnChange::none);
  CHECK(column_change(before, "id:1:5:t:t:,v:2:6:f:f:") == ColumnChange::none);
  CHECK(column_change(before, "id:1:5:t:t:,v:2:6:f:f:", true) == ColumnChange::values);
  CHECK(column_change(before, "id:1:6:t:t:,v:2:5:f:f:", true) == ColumnChange::keys);
}

TEST_CASE("a new column counts if the rows get a value in it") {
  CHECK(column_change("id:1:5:t:t:", "id:1:5:t:t:,v:2:6:f:f:") == ColumnChange::none);
  CHECK(column_change("id:1:5:t:t:", "id:1:5:t:t:,v:2:6:f:t:") == ColumnChange::values);
  CHECK(column_change("id:1:5:f:t:", "id:1:5:f:t:,v:2:6:f:t:") == ColumnChange::keys);
  CHECK(column_change("id:1:5:t:t:,v:2:5:f:t:", "id:1:5:t:t:,renamed:2:6:f:t:") == ColumnChange::values);
  CHECK(column_change("id:1:5:t:t:,v:2:5:f:t:", "renamed:1:6:t:t:,v:2:5:f:t:") == ColumnChange::keys);
}

TEST_CASE("a label of an enum may be added, but not renamed") {
  CHECK(column_change("id:1:5:t:t:,v:2:5:f:f:7.", "id:1:5:t:t:,v:2:5:f:f:7.8.") == ColumnChange::none);
  CHECK(column_change("id:1:5:t:t:,v:2:5:f:f:7.", "id:1:5:t:t:,v:2:5:f:f:8.") == ColumnChange::values);
}

TEST_CASE("the attributes of a composite type count once they are known") {
  CHECK(column_change("id:1:5:t:t:,v:2:5:f:f:", "id:1:5:t:t::,v:2:5:f:f::7") == ColumnChange::none);
  CHECK(column_change("id:1:5:t:t::,v:2:5:f:f::7", "id:1:5:t:t::,v:2:5:f:f::8") == ColumnChange::values);
}

TEST_CASE("a dropped name and a dropped key are remembered until they return") {
  ColumnVersions between = ColumnVersions::parse("id:1:5:f:t:,k:2:5:f:t:");
  between.keep_dropped(ColumnVersions::parse("id:1:5:t:t:,k:2:5:f:t:,v:3:5:f:f:"));
  const std::string stored = between.text();
  CHECK(column_change(stored, "id:1:5:t:t:,k:2:5:f:t:") == ColumnChange::none);
  CHECK(column_change(stored, "id:1:5:f:t:,k:2:5:t:t:") == ColumnChange::keys);
  CHECK(column_change(stored, "id:1:5:t:t:,k:2:5:f:t:,v:4:6:f:f:") == ColumnChange::values);
}

}  // namespace
}  // namespace millrace::connectors::cdc::postgres
