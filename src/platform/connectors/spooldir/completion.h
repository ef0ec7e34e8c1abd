// Whether a file may still grow. A file that is read too early ends with a fragment, and its later rows are lost.
#pragma once

#include <cstdint>

namespace millrace::connectors::spooldir {

enum class Completion : uint8_t {
  complete,
  settling,    ///< it has just changed, and its writer may open it again; ask again in a moment
  unfinished,  ///< a program writes it, or may do so
};

/// `descriptor` is open for reading only. With `trusts_age`, the caller has already waited as long as the user wants.
Completion completion_of(int descriptor, int64_t now_ms, bool trusts_age);

}  // namespace millrace::connectors::spooldir
