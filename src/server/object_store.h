// The broker's object store, as remote.log.storage.url and the keys beside it describe it.
#pragma once

#include "io/threaded_store.h"
#include "server/config/config.h"

namespace millrace::server {

/// Null if no store is configured. Sends no request. Error: invalid_config.
Result<std::unique_ptr<io::BlockingStore>> open_object_store(const ServerConfig& config, const Trace& trace);

/// The file in which this node records its marker in the store (io/marked_store.h). It lies beside the metadata log.
std::string marker_record_path(const ServerConfig& config);

/// Writes, reads, lists and deletes one small object. Blocks.
Status probe_object_store(io::BlockingStore& store);

}  // namespace millrace::server
