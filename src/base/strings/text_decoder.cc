#include "base/strings/text_decoder.h"

#include <fmt/format.h>
#include <iconv.h>

#include <algorithm>
#include <array>
#include <cerrno>

#include "base/strings/text.h"
#include "base/strings/utf8.h"

namespace millrace {
namespace {

using namespace std::string_view_literals;

// That of UTF-32LE begins with that of UTF-16LE.
constexpr std::pair<std::string_view, std::string_view> kByteOrderMarks[] = {{"\xef\xbb\xbf"sv, "UTF-8"},
                                                                             {"\xff\xfe\0\0"sv, "UTF-32LE"},
                                                                             {"\0\0\xfe\xff"sv, "UTF-32BE"},
                                                                             {"\xff\xfe"sv, "UTF-16LE"},
                                                                             {"\xfe\xff"sv, "UTF-16BE"}};
constexpr size_t kTextLineBytesMax = 64 << 20;

bool may_become_mark(std::string_view bytes) {
  return std::ranges::any_of(kByteOrderMarks, [bytes](const auto& mark) {
    return mark.first.size() > bytes.size() && mark.first.starts_with(bytes);
  });
}

/// Such text can be valid UTF-8. A zero byte in the first character or beside the first line end gives it away.
bool has_wide_characters(std::string_view bytes) {
  const size_t end = bytes.find_first_of("\r\n");
  return bytes.substr(0, 2).contains('\0') ||
         (end != bytes.npos && end > 0 && bytes.substr(end - 1, 3).contains('\0'));
}

/// The position of the first of U+0080 to U+009F in UTF-8.
size_t first_high_control(std::string_view text, size_t from) {
  size_t at = text.find('\xc2', from);
  while (at != text.npos && static_cast<uint8_t>(text[at + 1]) >= 0xa0) at = text.find('\xc2', at + 1);
  return at;
}

}  // namespace

Result<TextDecoder> TextDecoder::of(std::string_view encoding) {
  TextDecoder decoder;
  TRY(decoder.open(encoding));
  return decoder;
}

Status TextDecoder::open(std::string_view encoding) {
  encoding_ = upper_case(encoding);
  is_utf8_ = encoding_ == "UTF-8" || encoding_ == "UTF8";
  // For iconv, an empty name means the locale's encoding, and a suffix such as //IGNORE drops characters.
  const bool is_name = !encoding.empty() && !encoding.contains('/') && !encoding.contains(',');
  iconv_t opened = is_name ? ::iconv_open("UTF-8", encoding_.c_str()) : nullptr;
  if (!is_name || reinterpret_cast<intptr_t>(opened) == -1)
    return Error(
        ErrorCode::invalid_argument,
        fmt::format("'{}' is not an encoding such as UTF-8, windows-1252 or UTF-16LE; `iconv -l` lists them",
                    bounded_text(encoding)));
  converter_.reset(opened, ::iconv_close);
  return {};
}

Status TextDecoder::read_mark(std::string_view& bytes) {
  for (const auto& [mark, encoding] : kByteOrderMarks) {
    has_mark_ = take_prefix(bytes, mark);
    if (has_mark_) return open(encoding);
  }
  if (!bytes.empty() &&
      std::ranges::contains(std::array{"UTF-16"sv, "UTF16"sv, "UTF-32"sv, "UTF32"sv}, encoding_))
    return Error(
        ErrorCode::parse_error,
        fmt::format("there is no byte order mark, so the encoding must be {0}LE or {0}BE", encoding_));
  return {};
}

Status TextDecoder::convert(std::string_view& bytes, bool at_end, std::string& out) {
  if (is_utf8_ && is_utf8(as_bytes(bytes))) {
    out += std::exchange(bytes, {});
    return {};
  }
  constexpr size_t kGrowthMax = 12;  // one byte of TSCII can be four characters
  const size_t begin = out.size();
  int problem = 0;
  out.resize_and_overwrite(begin + kGrowthMax * (bytes.size() + 1), [&](char* text, size_t size) {
    auto* from = const_cast<char*>(
        bytes.data());  // NOLINT(cppcoreguidelines-pro-type-const-cast): iconv only reads it
    char* to = text + begin;
    size_t left = bytes.size();
    size_t room = size - begin;
    if (left > 0 && ::iconv(converter_.get(), &from, &left, &to, &room) == SIZE_MAX) problem = errno;
    if (at_end)
      ::iconv(converter_.get(), nullptr, nullptr, &to, &room);  // some encodings hold a character back
    bytes.remove_prefix(bytes.size() - left);
    return size - room;
  });
  // iconv accepts numbers beyond U+10FFFF.
  if (!is_utf8(as_bytes(std::string_view(out).substr(begin)))) {
    out.resize(begin);
    problem = EILSEQ;
  }
  // No text has these controls, but Windows writes the euro sign and curly quotes with their bytes.
  const bool is_latin = encoding_.contains("8859") || encoding_.contains("LATIN");
  if (const size_t control = is_latin ? first_high_control(out, begin) : out.npos; control != out.npos) {
    out.resize(control);
    return Error(ErrorCode::parse_error,
                 fmt::format("the text is not {}, but may be windows-1252", encoding_));
  }
  if (problem == 0 || (problem == EINVAL && !at_end)) return {};
  return Error(ErrorCode::parse_error, "the text is not " + encoding_);
}

Status TextDecoder::decode(std::string_view bytes, bool at_end, std::string& out) {
  std::string joined;
  if (!pending_.empty()) bytes = joined = std::exchange(pending_, {}).append(bytes);
  const bool is_start = !has_begun_;
  if (is_start && !at_end && may_become_mark(bytes)) {
    pending_ = bytes;
    return {};
  }
  has_begun_ = true;
  if (is_start) TRY(read_mark(bytes));
  if (is_start && is_utf8_ && has_wide_characters(bytes))
    return Error(ErrorCode::parse_error,
                 "the text has zero bytes, like UTF-16 without a byte order mark, and is not UTF-8");
  const Status converted = convert(bytes, at_end, out);
  pending_ = bytes;
  return converted;
}

Status LineReader::read(std::string_view bytes, bool at_end,
                        const std::function<Status(std::string_view)>& take) {
  size_t at = text_.size();  // the text before it has no line end
  Status decoded;
  if (decoder_) {
    decoded = decoder_->decode(bytes, at_end, text_);
  } else {
    text_ += bytes;
  }
  const std::string_view text = text_;
  size_t start = 0;
  if (!text.empty() && std::exchange(follows_cr_, false) && text.front() == '\n') at = start = 1;
  // Each of the two searches passes the text once.
  size_t lf = text.find('\n', at);
  size_t cr = decoder_ ? text.find('\r', at) : text.npos;
  while (lf != text.npos || cr != text.npos) {
    const size_t end = std::min(lf, cr);
    ++number_;
    TRY(take(text.substr(start, end - start)));
    follows_cr_ = end == cr && end + 1 == text.size();
    start = end + (end == cr && lf == end + 1 ? 2 : 1);
    if (lf < start) lf = text.find('\n', start);
    if (cr < start) cr = text.find('\r', start);
  }
  text_.erase(0, start);
  if (!decoded.ok())
    return Error(decoded.code(), fmt::format("line {}: {}", number_ + 1, decoded.error().message));
  if (text_.size() > kTextLineBytesMax)
    return Error(ErrorCode::limit_exceeded, fmt::format("line {} is longer than 64 MiB", number_ + 1));
  if (!at_end || text_.empty()) return {};
  ++number_;
  return take(std::exchange(text_, {}));
}

Result<std::string> decode_text(std::string_view bytes, std::string_view name, std::string_view encoding) {
  constexpr size_t kPieceBytes = 1 << 16;
  TRY_ASSIGN(TextDecoder decoder, TextDecoder::of(encoding));
  std::string text;
  text.reserve(bytes.size());
  Status decoded;
  for (size_t at = 0; at < bytes.size() && decoded.ok(); at += kPieceBytes)
    decoded = decoder.decode(bytes.substr(at, kPieceBytes), at + kPieceBytes >= bytes.size(), text);
  size_t kept = std::min(text.find('\r'), text.size());
  for (size_t at = kept; at < text.size(); ++at) {
    if (text[at] != '\r' || text[at + 1] != '\n') text[kept++] = text[at] == '\r' ? '\n' : text[at];
  }
  text.resize(kept);
  if (decoded.ok()) return text;
  return Error(decoded.code(), fmt::format("{}, line {}: {}", name, std::ranges::count(text, '\n') + 1,
                                           decoded.error().message));
}

}  // namespace millrace
