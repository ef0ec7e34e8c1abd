// Keeps a node from taking another object store for its own: an empty mount point, a bucket that was created again, or a
// wrong URL. Uploads to such a store would be committed, and be missing when the right one is back.
#pragma once

#include "io/threaded_store.h"

namespace millrace::io {

/// The first put writes a marker, `TOP/markers/RANDOM` where TOP is the first folder of its key, and records that key in the
/// local file `record_path`. While the marker is missing, all calls fail with io_error, except a get that finds its object.
/// A put or a listing costs two more gets, and a removal one.
std::unique_ptr<BlockingStore> make_marked_store(std::unique_ptr<BlockingStore> store,
                                                 std::string record_path);

}  // namespace millrace::io
