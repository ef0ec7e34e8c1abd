#include "platform/connectors/formats/deflate.h"

#include <zlib.h>

#include "base/bytes.h"

namespace millrace::connectors {

uint32_t crc32_of(std::string_view bytes, uint32_t crc) {
  return static_cast<uint32_t>(crc32_z(crc, as_bytes(bytes).data(), bytes.size()));
}

Status append_deflated(std::string_view bytes, int level, bool last, std::string& out) {
  z_stream stream{};
  if (deflateInit2_(&stream, level, Z_DEFLATED, -MAX_WBITS, 8, Z_DEFAULT_STRATEGY, ZLIB_VERSION,
                    sizeof(z_stream)) != Z_OK)
    return Error(ErrorCode::internal, "zlib cannot be initialized");
  std::string deflated(deflateBound(&stream, bytes.size()) + 16, '\0');
  stream.next_in = const_cast<Bytef*>(as_bytes(bytes).data());
  stream.avail_in = static_cast<uInt>(bytes.size());
  stream.next_out = reinterpret_cast<Bytef*>(deflated.data());
  stream.avail_out = static_cast<uInt>(deflated.size());
  const int outcome = deflate(&stream, last ? Z_FINISH : Z_SYNC_FLUSH);
  out.append(deflated, 0, stream.total_out);
  deflateEnd(&stream);
  if (outcome != (last ? Z_STREAM_END : Z_OK) || stream.avail_out == 0)
    return Error(ErrorCode::internal, "zlib has failed");
  return {};
}

Result<std::string> inflate_raw(std::string_view bytes, size_t bytes_max) {
  z_stream stream{};
  if (inflateInit2_(&stream, -MAX_WBITS, ZLIB_VERSION, sizeof(z_stream)) != Z_OK)
    return Error(ErrorCode::internal, "zlib cannot be initialized");
  stream.next_in = const_cast<Bytef*>(as_bytes(bytes).data());
  stream.avail_in = static_cast<uInt>(bytes.size());
  std::string out;
  int outcome = Z_OK;
  while (outcome == Z_OK && out.size() < bytes_max) {
    out.resize(std::min(2 * out.size() + 4096, bytes_max));
    stream.next_out = reinterpret_cast<Bytef*>(out.data()) + stream.total_out;
    stream.avail_out = static_cast<uInt>(out.size() - stream.total_out);
    outcome = inflate(&stream, Z_NO_FLUSH);
  }
  out.resize(stream.total_out);
  inflateEnd(&stream);
  if (outcome != Z_STREAM_END) return Error(ErrorCode::corrupt, "a compressed block is damaged or too large");
  return out;
}

}  // namespace millrace::connectors
