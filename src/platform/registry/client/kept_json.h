// Compares the JSON that a user has typed with the JSON of what would be stored.
#pragma once

#include <string_view>

#include "base/result.h"

namespace millrace::registry {

enum class MissingMembers : uint8_t { reject, accept };

/// Fails with invalid_record if `stored` lacks a member or an item of `typed`, or has another number in its place. A float may be
/// written in its shortest form, so 0.1 counts as kept. Other errors: those of serde::parse_json().
Status check_kept(std::string_view typed, std::string_view stored,
                  MissingMembers missing = MissingMembers::reject);

}  // namespace millrace::registry
