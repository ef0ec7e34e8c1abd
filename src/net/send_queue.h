// The unsent data of a stream: payloads in order, written with as few system calls as possible.
//
// Slices and small file regions are gathered into one sendmsg; a region of at least kSendfileMin that is in
// the page cache is sent by sendfile. Parts of a region that are still in the tail buffer
// (io::File::source_of) are sent from there. If a region would have to be read from the disk, write_to()
// returns `cold`: the stream then reads the bytes on another thread and supplies them. With TLS all regions
// are gathered, because they must be encrypted.
#pragma once

#include <deque>
#include <memory>

#include "base/bytes.h"
#include "base/result.h"
#include "io/disk.h"
#include "net/buffer_pool.h"

namespace millrace::net {

class TlsSession;

class SendQueue {
 public:
  static constexpr size_t kSendfileMin = 64 * 1024;
  static constexpr size_t kColdReadMax = 512 * 1024;

  enum class Progress {
    drained,  // everything was sent
    blocked,  // the socket takes no more for now
    yielded,  // the limit for one call of write_to() is reached
    cold,     // file data must be read first: see cold_read()
    broken,   // the socket or a file failed
  };
  struct ColdRead {
    std::shared_ptr<const io::File> file;
    uint64_t position = 0;
    size_t length = 0;
  };

  void push(Payload payload);
  void clear();
  /// Bytes that the kernel has not taken yet.
  size_t bytes() const { return bytes_; }
  bool empty() const { return bytes_ == 0; }

  /// Sends as much as the non-blocking `socket` takes. Sets `why` if the result is `broken`.
  Progress write_to(int socket, BufferPool& buffers, bool sendfile, Status& why);
  /// The same through TLS, after its handshake. `drained` includes the bytes that `tls` has encrypted.
  Progress write_to(TlsSession& tls, BufferPool& buffers, Status& why);
  /// After `cold`: the file range at the front of the queue that must be read.
  ColdRead cold_read() const;
  /// Supplies the bytes of cold_read(), all of them.
  void supply(Slice bytes);

 private:
  struct Gathered;

  /// False, with `why` set, if a file failed.
  bool gather(Gathered& g, BufferPool& buffers, Status& why) const;
  bool at_region() const;
  const io::FileRegion& region() const;
  size_t front_left() const;
  void consume(size_t n);

  std::deque<Payload> payloads_;
  size_t piece_ = 0;         // index in the first payload
  size_t offset_ = 0;        // bytes of that piece that were sent
  Slice supplied_;           // data read for the region at the front
  size_t known_cached_ = 0;  // so many bytes at the front are in the page cache
  size_t bytes_ = 0;
};

}  // namespace millrace::net
