// An object store in a directory, with one file for each object.
#pragma once

#include "io/threaded_store.h"

namespace millrace::io {

/// The store never creates `root`, so that nothing is written to the mount point of a missing volume.
std::unique_ptr<BlockingStore> make_folder_store(std::string_view root);

}  // namespace millrace::io
