// UTF-8 validation.
#pragma once

#include "base/bytes.h"

namespace millrace {

/// Whether `bytes` are valid UTF-8 (RFC 3629): no overlong forms, no surrogates, nothing beyond U+10FFFF.
bool is_utf8(ByteView bytes);

}  // namespace millrace
