// What the writer makes of the values of a page: levels, dictionary indices and statistics. Source: parquet-format's
// Encodings.md. `values` are PLAIN everywhere in this file, except that a boolean has a byte.
#pragma once

#include <bit>
#include <cstring>

#include "platform/connectors/parquet/layout.h"

namespace millrace::connectors::parquet {

static_assert(std::endian::native == std::endian::little, "PLAIN numbers are copied from memory");

inline constexpr std::string_view kMagic = "PAR1";
/// A column whose minimum or maximum is longer has neither in the footer.
inline constexpr size_t kBoundBytesMax = 256;

// With the numbers of parquet.thrift.
enum PageType : uint8_t { kDataPage = 0, kDictionaryPage = 2, kDataPageV2 = 3 };
enum Encoding : uint8_t {
  kPlain = 0,
  kPlainDictionary = 2,
  kRle = 3,
  kDeltaPacked = 5,
  kDeltaLengths = 6,
  kDeltaBytes = 7,
  kRleDictionary = 8
};

template <class Number>
std::string plain_of(Number number) {
  return {reinterpret_cast<const char*>(&number), sizeof(number)};
}

/// `levels` has a byte for each, and is not empty.
void append_levels(std::string_view levels, uint8_t level_max, std::string& out);
void append_booleans(std::string_view values, std::string& out);

/// Of one column.
struct Statistics {
  int64_t entries = 0;  ///< with the nulls
  int64_t nulls = 0;
  int64_t bytes = 0;  ///< in the file
  /// Readers disagree on the order of these values, and would skip rows. That is so for NaN, and for UUIDs with
  /// different signs, because Iceberg's Java library compares their halves as signed numbers.
  bool is_unordered = false;
  /// PLAIN. A byte array has no length, and is cut one byte after kBoundBytesMax.
  std::optional<std::string> min{};
  std::optional<std::string> max{};

  bool has_bounds() const { return min && !is_unordered; }
  /// Updates the bounds and `is_unordered`.
  void widen(const Column& column, std::string_view values);
  void add(const Column& column, const Statistics& other);
};

/// The distinct values of one column of a row group.
class Dictionary {
 public:
  /// Adds the values of a page, and appends their indices to `page`. False if this page and all later ones should be
  /// PLAIN. `last` says that no page follows.
  bool append_indices(const Column& column, std::string_view values, bool last, std::string& page);

  size_t size() const { return size_; }
  std::string_view values() const { return values_; }
  size_t held_bytes() const { return values_.capacity() + slots_.capacity() * sizeof(Slot); }

 private:
  struct Slot {
    uint64_t key = 0;       // a number itself, or the hash of bytes
    uint32_t position = 0;  // in values_
    uint32_t number = 0;    // the index plus one; 0 in an empty slot
  };

  template <class Word>
  [[gnu::flatten]] bool find_all(size_t width, std::string_view values, std::vector<uint32_t>& indices);
  [[gnu::noinline]] void grow();

  std::vector<Slot> slots_;  // open addressing, at most half full
  std::string values_;
  uint32_t size_ = 0;
  bool closed_ = false;
};

}  // namespace millrace::connectors::parquet
