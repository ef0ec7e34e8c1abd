#include "platform/connectors/spooldir/file_text.h"

#include <unistd.h>

#include "io/posix_error.h"
#include "platform/connect/api/plugin.h"

namespace millrace::connectors::spooldir {

Status FileText::read_more() {
  constexpr size_t kPieceBytes = 256 << 10;
  constexpr size_t kRowBytesMax = 16 << 20;
  if (!fault_.ok())
    return Error(ErrorCode::invalid_record,
                 fault_.error().message + "; set file.charset to the encoding of the file");
  text_.erase(0, taken_);
  dropped_ += static_cast<int64_t>(std::exchange(taken_, 0));
  if (text_.size() >= kRowBytesMax)
    return Error(ErrorCode::invalid_record, "the row does not end within 16 MiB");
  // The unfinished row is parsed again, so the text doubles.
  bytes_.resize(std::min(std::max(kPieceBytes, text_.size()), static_cast<size_t>(size_ - read_)));
  const ssize_t got = ::pread(file_.get(), bytes_.data(), bytes_.size(), read_);
  if (got < 0) return connect::unavailable(io::posix_error(errno, "read", name_).message);
  if (got == 0) return connect::unavailable(name_ + " has become shorter");
  if (read_ == 0 && (bytes_.starts_with("PK\3\4") || bytes_.starts_with("\x1f\x8b")))
    return Error(ErrorCode::invalid_record,
                 "it is a workbook or a compressed file; save it as plain text, such as CSV");
  read_ += got;
  fault_ = decoder_.decode({bytes_.data(), static_cast<size_t>(got)}, read_ == size_, text_);
  return {};
}

int64_t FileText::position() const {
  if (is_over()) return size_;
  return decoder_.is_verbatim() ? dropped_ + static_cast<int64_t>(taken_) : 0;
}

bool FileText::seek(int64_t position) {
  // Only the start of the file shows whether it has a byte order mark.
  if (position == 0 || (position < size_ && (read_ == 0 || !decoder_.is_verbatim()))) return false;
  decoder_ = *TextDecoder::of();
  text_.clear();
  taken_ = 0;
  dropped_ = read_ = position;
  fault_ = {};
  return true;
}

}  // namespace millrace::connectors::spooldir
