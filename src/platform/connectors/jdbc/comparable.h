// The form in which a value that the sink writes can be compared with what the database then returns. Pure.
#pragma once

#include "platform/connectors/database/connection.h"

namespace millrace::connectors::jdbc {

/// False for unknown types and the like, which a database prints in its own way.
bool is_comparable(const database::Column& column);

/// `given` is a Parameter's or a Cell's. Applies what the column does to a value: its scale and precision, and the
/// padding of CHAR. MariaDB cuts the fraction of a second, and the others round it. A text that does not fit the
/// column's type stays as it is. Without `has_all_digits`, the database prints only 6 or 15 digits of a floating-point number.
std::string comparable_text(std::string_view given, const database::Column& column, bool rounds_times,
                            bool has_all_digits = true);

/// False if loses_precision() need not be called for the values of a field that has the type `given`.
bool can_lose_precision(database::SqlType given, const database::Column& column);
/// Whether the column would round a number or a time, or drop the zone, date or time of day of a text, without an
/// error. `given` is a Parameter's text.
bool loses_precision(std::string_view given, const database::Column& column);

}  // namespace millrace::connectors::jdbc
