// Errors are values here, but libraries throw: the JSON library for a wrong type, the allocator without memory.
// An exception that left a thread would end the process, and a broker in it.
#pragma once

#include <exception>
#include <string>

#include "base/result.h"

namespace millrace::blocking {

/// Calls `work`, which returns a Status. An exception becomes the error `internal`.
template <class Work>
Status without_exceptions(Work&& work) {
  try {
    return work();
  } catch (const std::exception& failure) {
    return Error(ErrorCode::internal, std::string("unexpected failure: ") + failure.what());
  }
}

}  // namespace millrace::blocking
