// What Jackson, and so ksqlDB, reads although it is not a JSON text of RFC 8259.
#pragma once

#include <string>
#include <string_view>

namespace millrace::serde {

/// The first value of `text`, in UTF-8. UTF-16 is converted, a byte order mark and all that follows the value are
/// removed, and half a surrogate pair becomes U+FFFD. The result need not be valid.
std::string repaired_json(std::string_view text);

}  // namespace millrace::serde
