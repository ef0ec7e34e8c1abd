// Small files that have no checksum in Kafka's format, and get one beside them. The checksum of NAME is in
// NAME.tmp:
//
//   crc32c 1a2b3c4d 5e6f7a8b crc32c      of the file's content, and of the content before it
//
// Kafka and earlier releases replace NAME by writing NAME.tmp and renaming it. So a program that does not know
// the checksum removes it in the same step in which it changes the file, and the file is then read unchecked.
// The checksum is replaced before the file; it names both contents, so that a crash in between does no harm.
// An absent file counts as an empty one. The word at both ends lets a damaged checksum be told from a
// leftover of another program.
#pragma once

#include <string>

#include "base/bytes.h"
#include "base/result.h"
#include "io/disk.h"

namespace millrace::log {

/// Errors: corrupt (the file does not match its checksum, or is lost), those of Disk::read_file.
Result<Bytes> read_checked_file(io::Disk& disk, const std::string& path);
/// Whether this program was the last to write the file. Errors: those of Disk::read_file.
Result<bool> has_checksum(io::Disk& disk, const std::string& path);
/// As Disk::replace_file, with the checksum.
Status replace_checked_file(io::Disk& disk, const std::string& path, ByteView content);

}  // namespace millrace::log
