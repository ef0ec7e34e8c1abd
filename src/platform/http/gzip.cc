#include "platform/http/gzip.h"

#include <zlib.h>

#include "base/assert.h"

namespace millrace::http {
namespace {

// Adding 16 makes zlib use the gzip wrapper.
constexpr int kGzipWindowBits = 15 + 16;
constexpr int kGzipMemoryLevel = 8;
constexpr size_t kGunzipStepBytes = 64 << 10;

void set_buffers(z_stream& stream, std::string_view in, std::string& out) {
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(in.data()));
  stream.avail_in = static_cast<uInt>(in.size());
  stream.next_out = reinterpret_cast<Bytef*>(out.data());
  stream.avail_out = static_cast<uInt>(out.size());
}

}  // namespace

std::string gzip(std::string_view text) {
  z_stream stream{};
  const int made = deflateInit2_(&stream, Z_BEST_SPEED, Z_DEFLATED, kGzipWindowBits, kGzipMemoryLevel,
                                 Z_DEFAULT_STRATEGY, ZLIB_VERSION, sizeof(z_stream));
  ASSERT(made == Z_OK);
  std::string out(deflateBound(&stream, text.size()), '\0');
  set_buffers(stream, text, out);
  const int outcome = deflate(&stream, Z_FINISH);
  ASSERT(outcome == Z_STREAM_END);
  out.resize(stream.total_out);
  out.shrink_to_fit();
  deflateEnd(&stream);
  return out;
}

Gunzip::Gunzip() : stream_(std::make_unique<z_stream>()) {
  const int made = inflateInit2_(stream_.get(), kGzipWindowBits, ZLIB_VERSION, sizeof(z_stream));
  ASSERT(made == Z_OK);
}

Gunzip::~Gunzip() {
  inflateEnd(stream_.get());
}

bool Gunzip::step(std::string_view& in, std::string& out) {
  out.resize(kGunzipStepBytes);
  set_buffers(*stream_, in, out);
  while (stream_->avail_out > 0 && (stream_->avail_in > 0 || !complete_)) {
    // A body may consist of several gzip members (RFC 1952, 2.2).
    if (complete_) inflateReset(stream_.get());
    const int outcome = inflate(stream_.get(), Z_NO_FLUSH);
    complete_ = outcome == Z_STREAM_END;
    // More input is needed.
    if (outcome == Z_BUF_ERROR) break;
    if (outcome != Z_OK && !complete_) return false;
  }
  in.remove_prefix(in.size() - stream_->avail_in);
  out.erase(out.size() - stream_->avail_out);
  return true;
}

}  // namespace millrace::http
