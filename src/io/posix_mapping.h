// io::Mapping by mmap.
//
// If the file system cannot supply a page (a failed disk, a file system that was shut down), the kernel sends
// SIGBUS. The first mapping installs a handler that turns this signal into an error of the call that touched
// the page. Any other SIGBUS goes to the handler that was there before.
#pragma once

#include <memory>
#include <string>

#include "io/descriptor_cache.h"
#include "io/disk.h"

namespace millrace::io {

class PosixMapping final : public Mapping {
 public:
  /// Maps `size` bytes of `descriptor`, and keeps a duplicate of it. Failures are reported to `cache`.
  static Result<std::unique_ptr<Mapping>> map(int descriptor, size_t size, std::string path,
                                              std::shared_ptr<const DescriptorCache> cache);
  ~PosixMapping() override;

  Result<uint32_t> store(uint64_t position, ByteView bytes, uint32_t crc) override;
  Status store_atomically(uint64_t position, uint64_t number) override;
  Status load(uint64_t position, MutableByteView out) const override;
  ByteView view(uint64_t position, size_t length) const override { return {at(position, length), length}; }
  Status check_write_back() const override;

 private:
  PosixMapping(int descriptor, MutableByteView memory, std::string path,
               std::shared_ptr<const DescriptorCache> cache)
      : descriptor_(descriptor), memory_(memory), path_(std::move(path)), cache_(std::move(cache)) {}

  uint8_t* at(uint64_t position, size_t length) const;
  Error failure(std::string_view what) const;

  const int descriptor_;
  const MutableByteView memory_;
  const std::string path_;
  const std::shared_ptr<const DescriptorCache> cache_;
};

}  // namespace millrace::io
