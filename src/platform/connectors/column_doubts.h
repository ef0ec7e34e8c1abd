// The columns of a target whose server would guess what a value means: the unit of a number for a time, the digits of a
// text for a decimal, or that a fraction may be dropped.
#pragma once

#include <string>
#include <vector>

#include "platform/connect/api/record.h"

namespace millrace::connectors {

struct ColumnDoubts {
  enum class Kind : uint8_t {
    none,
    time,          ///< a plain number has no unit
    milliseconds,  ///< the server takes a plain number as Unix milliseconds
    fraction,      ///< a decimal or a floating-point number
    integer,
  };

  /// Adds a member, unless it has nothing to check.
  void add(ColumnDoubts member);
  /// For a value of this column, or an array of them. Error: invalid_record.
  Status check(connect::Datum datum) const;

  std::string name{};
  Kind kind = Kind::none;
  bool ignores_case = false;  ///< in the names of `members`
  std::vector<ColumnDoubts> members{};
};

}  // namespace millrace::connectors
