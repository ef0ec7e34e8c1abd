#include "platform/sql/migration/differences.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/strings/text.h"

namespace millrace::sql {
namespace {

struct FunctionDifference {
  std::string_view names;
  std::string_view what;  // follows the name
};

constexpr FunctionDifference kFunctionDifferences[] = {
    {"SUM,SUM_LIST",
     "is NULL without values, and stops the query if it does not fit the type of its argument"},
    {"AVG,CORRELATION,STDDEV_SAMPLE", "is NULL if there are too few values"},
    {"STDDEV_SAMP", "is the standard deviation, not the variance (which is VAR_SAMP)"},
    {"HISTOGRAM", "counts all values but NULL, not only the first 1,000"},
    {"ROUND", "rounds a tie away from zero, or for a DOUBLE to the even number"},
    {"ABS,CEIL,FLOOR,SQRT,LN,LOG,EXP,POWER,ASIN,ACOS,SINH,COSH",
     "stops the query if its result is undefined or does not fit"},
    {"PARSE_DATE,PARSE_TIME,PARSE_TIMESTAMP,STRINGTODATE,STRINGTOTIMESTAMP",
     "stops the query at a text that is no valid date or time, unless it is inside TRY()"},
    {"CONVERT_TZ", "is right also within hours of a change to or from daylight saving time"},
    {"CONVERT_TZ,PARSE_TIMESTAMP,STRINGTOTIMESTAMP",
     "takes the later instant for a local time that is repeated"},
    {"DATEADD,DATESUB", "rounds a part of a day down, also before 1970"},
    {"LEN,SUBSTRING,INSTR,LPAD,RPAD,MASK_LEFT,MASK_RIGHT,MASK_KEEP_LEFT,MASK_KEEP_RIGHT",
     "counts characters, not UTF-16 units"},
    {"TEXTCAT", "(the operator ||) is NULL if one side is"},
    {"INSTR,ARRAY_CONTAINS,IS_JSON_STRING", "is NULL for a NULL argument"},
    {"ARRAY_JOIN", "leaves out NULL items"},
    {"INITCAP", "begins a word after any character that is no letter or digit"},
    {"SPLIT_TO_MAP", "keeps a second delimiter in the value"},
    {"URL_EXTRACT_PARAMETER", "keeps an encoded & in the value"},
    {"SLICE", "limits its bounds to the array"},
    {"EXTRACTJSONFIELD,JSON_RECORDS", "gives NULL for JSON's null, and stops the query at invalid JSON"},
    {"TO_BYTES,FROM_BYTES,ENCODE,CHR,UUID", "stops the query at input that it cannot convert"}};

class DifferenceList {
 public:
  void note(std::string_view what) {
    if (!std::ranges::contains(found, what)) found.emplace_back(what);
  }

  /// `as_condition`: only whether it is true counts, so NULL and false are the same.
  void visit(const ast::Expression& expression, bool as_condition = false) {
    using enum ast::ExpressionKind;
    const ast::ExpressionKind kind = expression.kind;
    const bool compares = (kind >= equal && kind <= greater_equal) || kind == between || kind == in_list;
    if (compares && !as_condition) note("a comparison with NULL is NULL, not false, also under NOT");
    if (kind >= ast::ExpressionKind::add && kind <= modulo)
      note("an overflow or a division by zero stops the query");
    if (kind == ast::ExpressionKind::add) note("+ with a NULL string is NULL");
    if (kind == cast)
      note(
          "CAST rounds to an integer, and stops the query at a value that does not fit, unless it is inside "
          "TRY()");
    for (const FunctionDifference& difference : kFunctionDifferences) {
      if (kind == call && std::ranges::contains(split_list(difference.names), expression.text))
        note(fmt::format("{} {}", expression.text, difference.what));
    }
    for (size_t i = 0; i < expression.operands.size(); ++i) {
      const bool is_when = kind == searched_case && i % 2 == 0 && i + 1 < expression.operands.size();
      visit(expression.operands[i], is_when || (as_condition && (kind == logical_and || kind == logical_or)));
    }
  }

  std::vector<std::string> found;
};

}  // namespace

std::vector<std::string> result_differences(const ast::Query& select, const QueryPlan& plan) {
  DifferenceList list;
  for (const ast::SelectItem& item : select.items) list.visit(item.expression);
  for (const ast::Join& join : select.joins) list.visit(join.on, true);
  for (const auto* clause : {&select.where, &select.having}) {
    if (*clause) list.visit(**clause, true);
  }
  for (const auto* clause : {&select.group_by, &select.partition_by}) {
    for (const ast::Expression& key : *clause) list.visit(key);
  }
  if (plan.grouping) {
    list.note(plan.has_null_group() ? "rows with a NULL in GROUP BY form groups"
                                    : "a row whose value of GROUP BY is NULL stops the query");
    if (plan.grouping->rejects_late) list.note("a record that is over 24 hours late stops the query");
    if (plan.grouping->row_count) list.note("a group is deleted when its last row leaves it");
  }
  for (const PlanJoin& join : plan.joins) {
    list.note("its join finds keys in any partition");
    if (join.method == PlanJoin::Method::streams && join.kind != ast::JoinKind::inner &&
        !join.within.grace_ms)
      list.note("an unmatched row is sent when its window has closed, not at once");
  }
  if (plan.sink) {
    const Encoding& value = plan.sink->value;
    if ((value.format == DataFormat::protobuf || value.format == DataFormat::protobuf_nosr) &&
        value.nulls == ProtobufNulls::as_default)
      list.note("a NULL that its Protobuf schema cannot hold stops the query");
  }
  return std::move(list.found);
}

}  // namespace millrace::sql
