// Tells a data directory from its copies, which have the same content and may have the same path on a machine with the same name.
// The file `disk-identity` records what a copy cannot keep: when that file was created, and the serial number of its volume.
// The calls block.
#pragma once

#include <map>
#include <string>

#include "base/result.h"

namespace millrace::io {

/// This file is in a directory that was found to be a copy, until the broker has acted on that (broker/tiering/timeline_keeper.h).
inline constexpr std::string_view kCopiedFile = "disk-identity.copied";

/// The facts that this machine shows about a file and its volume, by their names.
using DiskIdentity = std::map<std::string, std::string>;

/// `devices` has the kernel's description of each block device.
Result<DiskIdentity> disk_identity_of(const std::string& path, const std::string& devices = "/sys/dev/block");
/// A fact that only one of them has does not count, because another kernel or container may show more or fewer.
bool is_other_disk(const DiskIdentity& recorded, const DiskIdentity& found);

/// Renames the directory's record to kCopiedFile if it describes another disk. That needs no free space.
Status notice_copy(const std::string& directory);
/// Writes the record unless it is up to date. Call notice_copy() first.
Status record_disk_identity(const std::string& directory);

}  // namespace millrace::io
