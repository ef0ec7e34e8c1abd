// The offline check of the metadata log: its entries must parse, be consecutive, and apply to a metadata
// image. Only reads. `verify disk` prints the findings and looks up in the image which partitions the disk
// should hold.
#pragma once

#include <string>

#include "base/ids.h"
#include "io/disk.h"
#include "log/inspect/verify.h"
#include "meta/image.h"

namespace millrace::ledger {

struct MetadataVerdict {
  meta::Image image;  // up to the last entry that could be applied
  uint64_t entries = 0;
  LogIndex index{0};  // of the last entry
  Term term{0};       // of the last entry
  log::Findings findings;
};

/// `directory`: __cluster_metadata-0. Batch bytes, indexes and producer snapshots are checked by
/// log::verify_partition, not here. Errors: not_found, io_error, unsupported_version (a newer release has
/// written the log).
Result<MetadataVerdict> verify_metadata_log(io::Disk& disk, const std::string& directory);

}  // namespace millrace::ledger
