// The only interface to an object store, such as an S3 bucket. It has no conditional requests, because not all stores
// honour them. Keys consist of letters, digits, `-`, `.` and `/`.
//
// Each call is made on the loop `home`, where `done` runs later. The callers limit the number of their requests. A put
// or a removal that has failed may still take effect, even much later.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "io/loop.h"

namespace millrace::io {

struct ObjectListing {
  struct Object {
    std::string key;
    uint64_t bytes = 0;
  };
  std::vector<Object> objects;  ///< in any order; recent changes may be missing
  std::string next;             ///< the `after` of the next request; empty at the end
};

class ObjectStore {
 public:
  template <class T>
  using Done = std::function<void(Result<T>)>;
  /// Verifies or decodes the bytes of a get on any thread, because work on several MiB would delay a loop. May be empty.
  using Check = std::function<Status(const Slice&)>;

  virtual ~ObjectStore() = default;
  /// The object appears as a whole, and is durable when the call succeeds. `content` must be in memory.
  virtual void put(std::string key, Payload content, Loop& home, Done<void> done) = 0;
  /// Reads `size` > 0 bytes. The caller must verify their number and content. Errors: not_found (there is no such
  /// object), and that of `check`.
  virtual void get(std::string key, uint64_t position, size_t size, Check check, Loop& home,
                   Done<Slice> done) = 0;
  /// Lists some of the objects in `folder` whose keys are greater than `after`. The folder's name ends with a slash,
  /// and it must not have subfolders. An empty name lists the folders at the top instead, each with its slash.
  virtual void list(std::string folder, std::string after, Loop& home, Done<ObjectListing> done) = 0;
  /// A missing object is no error.
  virtual void remove(std::string key, Loop& home, Done<void> done) = 0;
};

}  // namespace millrace::io
