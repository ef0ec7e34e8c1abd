// The directory in which one process of one service keeps its state:
//
//   millrace-state.properties   format version and service id; locked while the directory is in use
//   APPLICATION/TASK/           a RocksDB database, from the first checkpoint of the task on
//
// Everything in it can be restored from the changelogs. All calls block; any thread may make them.
#pragma once

#include <string_view>

#include "platform/streams/state/task_state.h"

namespace millrace::streams {

/// A checkpoint that would pass a limit fails with no_space.
struct StateLimits {
  /// Of the one cache for data, indexes and filters that all databases share.
  size_t block_cache_bytes = 16 << 20;
  /// By which the caches of all tasks together may grow (StateOptions::shared_cache).
  size_t shared_cache_bytes = 0;
  /// Bytes of the file system that stay free; transient applications leave twice as much. -1: the smaller of
  /// 2 GiB and 10 %, which is twice the default reserve of a broker on the same disk.
  int64_t free_bytes_min = -1;
  /// Of the files of one transient application.
  int64_t transient_bytes_max = 64 << 20;
};

class StateDirectory {
 public:
  /// Creates and locks the directory. Errors say what to do: already_exists (in use by another process), invalid_argument
  /// (of another service or version), permission_denied (of another user), io_error.
  static Result<std::unique_ptr<StateDirectory>> open(const std::string& path, std::string_view service_id,
                                                      const StateLimits& limits = {});
  /// Every TaskState of the directory must be destroyed first.
  virtual ~StateDirectory() = default;

  /// A damaged database is deleted, so the task starts at position 0. Without `specs` RocksDB is not loaded.
  /// Errors: already_exists (the task is still open), not_found (RocksDB is not installed), io_error.
  virtual Result<std::unique_ptr<TaskState>> open_task(std::string_view application, std::string_view task,
                                                       std::vector<StoreSpec> specs,
                                                       StateOptions options) = 0;

  virtual service::Budget& shared_cache() = 0;

  /// The applications that have files, sorted.
  virtual std::vector<std::string> applications() const = 0;
  /// The tasks of an application that have files, sorted.
  virtual std::vector<std::string> tasks(std::string_view application) const = 0;
  /// Errors: already_exists (a task is still open), io_error.
  virtual Status remove_task(std::string_view application, std::string_view task) = 0;
  virtual Status remove_application(std::string_view application) = 0;
};

}  // namespace millrace::streams
