// What a log needs to know of its data directory's tail buffer (partition/write/tail_buffer.h).
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>

#include "base/ids.h"
#include "io/disk.h"

namespace millrace::log {

/// A segment file whose newest bytes may be only in the tail buffer. As an io::File it behaves like the plain
/// file: reads find those bytes, they survive the end of the process, and sync() makes them durable.
class TailFile : public io::File {
 public:
  /// Offers the next `bytes` bytes of the segment, in `pieces`. True: they are appended. False: all earlier
  /// bytes are in the plain file, and the caller writes these with write_at(). Without `wanted`, the buffer
  /// takes bytes only until its writer has finished. Errors: io_error (a part may be appended).
  virtual Result<bool> append(uint64_t position, std::span<const ByteView> pieces, size_t bytes,
                              bool wanted) = 0;
  /// As truncate() at the end of the records, but does not wait for writes that are running: the file is
  /// truncated after them, at the latest by the next sync().
  virtual Status seal(uint64_t size) = 0;
};

/// Whether a read of this range would get some of its bytes from the tail buffer. Such a read says nothing
/// about the bytes in the segment. Once false, it stays false. Never blocks.
inline bool is_buffered(const io::File& file, uint64_t position, size_t length) {
  while (length > 0) {
    const io::ByteSource source = file.source_of(position, length);
    if (source.file == nullptr) return true;
    position += source.length;
    length -= source.length;
  }
  return false;
}

/// Returns the TailFile for the plain `file` of the segment with this base offset.
using TailFileFactory = std::function<std::shared_ptr<TailFile>(std::shared_ptr<io::File> file, Offset base)>;

}  // namespace millrace::log
