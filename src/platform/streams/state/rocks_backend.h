// A StateBackend in RocksDB. Each batch is written as a table file and then ingested, so a database has neither
// a memtable nor a write-ahead log in use: its memory is the shared block cache, and opening replays nothing.
#pragma once

#include "platform/streams/state/state_backend.h"

namespace millrace::streams {

/// The options and the block cache that databases share.
class RocksSettings;

/// Loads the library. Error: not_found.
Result<std::shared_ptr<RocksSettings>> load_rocksdb(size_t block_cache_bytes);

/// The directory is created by the first batch. If a call finds damage, status() is `corrupt` and the
/// destructor deletes the directory. Errors of opening are in status(), too. `has_room` is asked before
/// each batch is begun, and before it is applied.
std::unique_ptr<StateBackend> open_rocks_backend(std::shared_ptr<RocksSettings> settings, std::string path,
                                                 std::function<Status()> has_room);

}  // namespace millrace::streams
