// FlatJson: reads the tokens of a JSON object whose values are scalars without escapes, in one pass and without
// a copy. For such short records the set-up of simdjson costs more than the parsing. It accepts only valid
// JSON and reports no errors: after any `false` the caller gives the whole text to simdjson.
#pragma once

#include <bit>
#include <cstring>
#include <string_view>

#include "base/utf8.h"

namespace millrace::serde {

class FlatJson {
 public:
  explicit FlatJson(std::string_view text) : at_(text.data()), end_(text.data() + text.size()) {}

  bool at_end() const { return at_ == end_; }
  const char* position() const { return at_; }

  /// Takes a structural character and one blank after it.
  bool punctuation(char wanted) {
    if (!take(wanted)) return false;
    take(' ');
    return true;
  }
  bool take(char wanted) {
    if (at_end() || *at_ != wanted) return false;
    ++at_;
    return true;
  }
  bool take(std::string_view wanted) {
    if (left() < wanted.size() || std::memcmp(at_, wanted.data(), wanted.size()) != 0) return false;
    at_ += wanted.size();
    return true;
  }

  /// Takes a string whose opening quote was taken.
  bool rest_of_string() {
    const char* start = at_;
    skip_plain_words();
    bool ascii = true;
    for (; !at_end() && *at_ != '"'; ++at_) {
      const auto byte = static_cast<uint8_t>(*at_);
      if (byte < ' ' || byte == '\\') return false;
      ascii = ascii && byte < 0x80;
    }
    return (ascii || is_utf8(as_bytes(std::string_view(start, at_)))) && take('"');
  }

  /// Takes a number (RFC 8259, section 6).
  bool number() {
    take('-');
    if (!take('0') && !digits()) return false;
    if (take('.') && !digits()) return false;
    if (!take('e') && !take('E')) return true;
    if (!take('+')) take('-');
    return digits();
  }

 private:
  size_t left() const { return static_cast<size_t>(end_ - at_); }

  bool digits() {
    const char* start = at_;
    while (!at_end() && *at_ >= '0' && *at_ <= '9') ++at_;
    return at_ != start;
  }

  /// Advances by eight bytes at a time, at most to the first quote, backslash, control or non-ASCII byte.
  void skip_plain_words() {
    constexpr uint64_t kOnes = 0x0101010101010101;
    for (uint64_t word = 0; left() >= sizeof(word); at_ += sizeof(word)) {
      std::memcpy(&word, at_, sizeof(word));
      // A subtraction that goes below 0 sets the highest bit of its byte.
      const uint64_t special = (word | (word - kOnes * ' ') | ((word ^ (kOnes * '"')) - kOnes) |
                                ((word ^ (kOnes * '\\')) - kOnes)) &
                               (kOnes * 0x80);
      if (special == 0) continue;
      if (std::endian::native == std::endian::little) at_ += std::countr_zero(special) / 8;
      return;
    }
  }

  const char* at_;
  const char* end_;
};

}  // namespace millrace::serde
