// A field of type `records`. When decoded, it is a view into the received frame, writable because the broker
// sets the base offset and leader epoch in place. For encoding, the field holds a payload of slices and file
// ranges, which are not copied.
#pragma once

#include <utility>

#include "base/bytes.h"

namespace millrace::wire {

struct Records {
  bool null = false;
  MutableByteView view;  // decoded: valid as long as the frame
  Payload payload;       // to be encoded (after `view`, if both are set)

  Records() = default;
  explicit Records(Payload p) : payload(std::move(p)) {}
  explicit Records(MutableByteView v) : view(v) {}
  static Records none() {
    Records r;
    r.null = true;
    return r;
  }

  size_t size() const { return view.size() + payload.size(); }
  bool empty() const { return size() == 0; }
  /// Returns one contiguous copy. Asserts that the payload has no file ranges.
  Bytes flatten() const;
  /// Compares nullness and bytes. A file range equals only the same FileRegion object.
  bool operator==(const Records& other) const;
};

}  // namespace millrace::wire
