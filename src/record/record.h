// Records inside a batch, and a reader that trusts no length in them. Layout of one record (all varints
// zig-zag):
//
//   varint length of the rest | attributes i8 | varlong timestamp delta | varint offset delta
//   varint key length (-1 null), key | varint value length (-1 null), value
//   varint header count, then per header: varint key length, key | varint value length (-1 null), value
//
// Nothing is copied: a Record is valid as long as the bytes that it was read from.
#pragma once

#include <iterator>
#include <optional>

#include "base/bytes.h"
#include "base/result.h"

namespace millrace::record {

using OptionalBytes = std::optional<ByteView>;  // nullopt is Kafka's null

struct Header {
  ByteView key;
  OptionalBytes value;
};

/// Encoded headers that a RecordReader has already checked; decoded while iterating.
class HeaderRange {
 public:
  class Iterator {
   public:
    using iterator_category = std::input_iterator_tag;
    using value_type = Header;
    using difference_type = std::ptrdiff_t;
    using pointer = const Header*;
    using reference = const Header&;

    Iterator() = default;
    const Header& operator*() const { return now_; }
    const Header* operator->() const { return &now_; }
    Iterator& operator++() {
      ASSERT(left_ > 0);
      --left_;
      decode();
      return *this;
    }
    void operator++(int) { ++*this; }
    bool operator==(const Iterator& o) const { return left_ == o.left_; }

   private:
    friend class HeaderRange;
    Iterator(ByteView bytes, int32_t left) : bytes_(bytes), left_(left) { decode(); }
    void decode();

    ByteView bytes_;
    int32_t left_ = 0;
    Header now_;
  };

  HeaderRange() = default;
  /// `bytes` hold exactly `count` well-formed headers.
  HeaderRange(ByteView bytes, int32_t count) : bytes_(bytes), count_(count) {}

  int32_t size() const { return count_; }
  bool empty() const { return count_ == 0; }
  ByteView encoded() const { return bytes_; }
  Iterator begin() const { return Iterator(bytes_, count_); }
  Iterator end() const { return Iterator(); }
  /// The value of the last header with this key; nullopt if there is none, or if its value is null.
  OptionalBytes last(std::string_view key) const;

 private:
  ByteView bytes_;
  int32_t count_ = 0;
};

struct Record {
  int8_t attributes = 0;
  int64_t timestamp_delta = 0;  // relative to the batch's base timestamp
  int32_t offset_delta = 0;     // relative to the batch's base offset
  OptionalBytes key;
  OptionalBytes value;
  HeaderRange headers;
  ByteView encoded;  // the whole record, its length included
};

/// Reads the record at the start of `bytes` and returns its size; 0 if the record is cut off, nullopt if it
/// is malformed.
std::optional<size_t> read_record(ByteView bytes, Record& out);

/// Walks `count` records in an uncompressed records blob. Every length and count is checked against the bytes
/// that remain before it is used; nothing is allocated.
class RecordReader {
 public:
  RecordReader(ByteView records, int32_t count) : rest_(records), count_(count) {}

  /// Reads the next record and returns true, or returns false after the last one. Errors: corrupt (malformed
  /// record, fewer records than `count`, bytes after the last one). Do not call it again after an error.
  Result<bool> next(Record& out);

  int32_t records_read() const { return read_; }
  /// True if the offset deltas so far were 0, 1, 2, ... A correct producer sends them so; a compacted batch
  /// may have gaps.
  bool consecutive() const { return consecutive_; }

 private:
  ByteView rest_;
  int32_t count_;
  int32_t read_ = 0;
  bool consecutive_ = true;
};

}  // namespace millrace::record
