#include "platform/search/text_search.h"

#include <re2/re2.h>

#include <algorithm>
#include <cstring>

#include "base/strings/text.h"
#include "base/strings/utf8.h"

namespace millrace::search {
namespace {

constexpr size_t kTextBytesMax = 4'096;
constexpr uint8_t kCaseBit = 0x20;

/// The compilers turn this into the vector instructions of each processor.
using Block = uint8_t __attribute__((vector_size(16)));

Block folded_block(const char* bytes) {
  Block block;
  std::memcpy(&block, bytes, sizeof(block));
  return block | kCaseBit;
}

/// Removes one escape of RFC 8259, section 7, from the front of `text`. Anything else is copied as it is.
void take_escape(std::string_view& text, std::string& out) {
  constexpr std::string_view kLetters = "\"\\/bfnrt", kMeanings = "\"\\/\b\f\n\r\t";
  if (const std::optional<char32_t> code = take_unicode_escape(text)) return append_code_point(*code, out);
  const size_t letter = text.size() < 2 ? kLetters.npos : kLetters.find(text[1]);
  out += letter == kLetters.npos ? '\\' : kMeanings[letter];
  text.remove_prefix(letter == kLetters.npos ? 1 : 2);
}

}  // namespace

Result<TextSearch> TextSearch::of(std::string_view text) {
  if (text.size() > kTextBytesMax || !is_utf8(as_bytes(text)))
    return Error(ErrorCode::invalid_argument,
                 "The text to search for must be UTF-8, and at most 4 KiB long.");
  TextSearch out;
  out.lower_ = lower_case(text);
  if (std::ranges::any_of(text, [](uint8_t c) { return c >= 0x80; })) {
    RE2::Options options(RE2::Quiet);
    options.set_literal(true);
    options.set_case_sensitive(false);
    out.unicode_ = std::make_shared<RE2>(std::string(text), options);
    if (!out.unicode_->ok()) return Error(ErrorCode::invalid_argument, out.unicode_->error());
  }
  // Go and Gson also escape the characters that HTML gives a meaning.
  out.may_be_escaped_ = out.unicode_ || text.find_first_of("\"\\/\t\n\r<>&='+") != text.npos;
  return out;
}

bool TextSearch::is_at(const char* bytes) const {
  return std::equal(lower_.begin(), lower_.end(), bytes, [](char wanted, char found) {
    return wanted == (found >= 'A' && found <= 'Z' ? found | kCaseBit : found);
  });
}

// Looks at 16 places at once for the first and the last letter, and compares only where both are right.
bool TextSearch::is_literally_in(std::string_view bytes) const {
  if (unicode_) return RE2::PartialMatch(re2::StringPiece(bytes.data(), bytes.size()), *unicode_);
  if (lower_.empty() || bytes.size() < lower_.size()) return lower_.empty();
  const size_t places = bytes.size() - lower_.size() + 1;
  if (places < sizeof(Block)) {
    for (size_t at = 0; at < places; ++at) {
      if (is_at(bytes.data() + at)) return true;
    }
    return false;
  }
  const auto first = static_cast<uint8_t>(lower_.front() | kCaseBit),
             last = static_cast<uint8_t>(lower_.back() | kCaseBit);
  for (size_t next = 0; next < places; next += sizeof(Block)) {
    const char* const block = bytes.data() + std::min(next, places - sizeof(Block));  // the last one overlaps
    const auto hits = (folded_block(block) == first) & (folded_block(block + lower_.size() - 1) == last);
    uint64_t halves[2];
    std::memcpy(halves, &hits, sizeof(halves));
    if ((halves[0] | halves[1]) == 0) continue;
    for (size_t i = 0; i < sizeof(Block); ++i) {
      if (hits[i] != 0 && is_at(block + i)) return true;
    }
  }
  return false;
}

bool TextSearch::is_escaped_in(std::string_view bytes) {
  if (!bytes.contains('\\')) return false;
  unescaped_.clear();
  for (size_t plain = 0; (plain = bytes.find('\\')) != bytes.npos;) {
    unescaped_.append(bytes.substr(0, plain));
    bytes.remove_prefix(plain);
    take_escape(bytes, unescaped_);
  }
  return is_literally_in(unescaped_.append(bytes));
}

}  // namespace millrace::search
