// Where the task of sink.cc puts its objects: a cloud store (cloud_store.h), or HDFS.
//
// Errors: unavailable() if the store does not answer, is overloaded or has lost an upload; all others fail the task.
#pragma once

#include "base/result.h"
#include "platform/http/message.h"

namespace millrace::connectors::s3 {

/// Each part of an upload but the last has at least this size.
inline constexpr size_t kPartBytesMin = 5 << 20;

/// An upload in parts. Its object is invisible until it is completed.
struct Upload {
  std::string object{};
  std::string id{};                  ///< in HDFS, the temporary file
  std::vector<std::string> etags{};  ///< a cloud store's name for each part
  uint64_t bytes = 0;                ///< that HDFS or Google has got
  // For Google.
  std::string unsent{};
  uint32_t checksum = 0;  ///< CRC-32C of all parts
};

class Store {
 public:
  virtual ~Store() = default;

  /// Whether the store answers and accepts the login.
  virtual Status probe() = 0;
  /// False also if the login may only write.
  virtual Result<bool> exists(const std::string& object) = 0;
  /// Gets the upload with its first name, and sends nothing. A store that needs no id yet leaves it to add_part().
  virtual void begin(Upload& /*upload*/) {}
  virtual Status add_part(Upload& upload, std::string bytes) = 0;
  /// Makes the object visible, with `rest` at its end, and atomically replaces any object of its name.
  virtual Status complete(Upload& upload, std::string rest) = 0;
  /// Only for a store that has tags.
  virtual Status tag(const std::string& /*object*/, const http::Fields& /*tags*/) { return {}; }

  // These two only free space, so they report no errors.

  /// Also works while the task is stopping. After one failure, further calls do nothing.
  virtual void abort(const Upload& upload) = 0;
  /// Aborts the uploads of this object that killed tasks have left, unless complete() does that.
  virtual void abort_others(const std::string& /*object*/) {}
};

}  // namespace millrace::connectors::s3
