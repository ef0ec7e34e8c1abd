// What Jackson, and so ksqlDB, reads although it is not a JSON text of RFC 8259.
#pragma once

#include <string>
#include <string_view>

namespace millrace::serde {

/// The position after the first value of `text`, which need not be valid; the size of `text` if the value has no end.
/// As in Jackson, only white space ends a number, but punctuation also ends true, false and null.
size_t end_of_first_value(std::string_view text);

/// `text` in UTF-8. UTF-16 is converted, a byte order mark and zero bytes at the end are removed, and half a
/// surrogate pair becomes U+FFFD. The result need not be valid.
std::string repaired_json(std::string_view text);

}  // namespace millrace::serde
