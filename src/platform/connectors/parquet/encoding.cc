#include "platform/connectors/parquet/encoding.h"

#include <algorithm>
#include <cmath>

#include "platform/connectors/parquet/thrift.h"

namespace millrace::connectors::parquet {
namespace {

/// As in Java and pyarrow.
constexpr size_t kDictionaryBytesMax = 1 << 20;
/// Values that were chosen to collide end the dictionary.
constexpr size_t kProbesMax = 256;
constexpr ptrdiff_t kPrefetchBytes = 64;
constexpr size_t kRunBitsMin = 32;
constexpr uint64_t kGoldenRatio = 0x9e37'79b9'7f4a'7c15;

/// Packs numbers of `width` bits, the lowest bit first, and fills up to a multiple of eight numbers.
template <class Number>
void append_packed(std::span<const Number> numbers, size_t width, std::string& out) {
  const size_t start = out.size(), size = (numbers.size() + 7) / 8 * width;
  out.resize(start + size + sizeof(uint64_t));
  char* at = out.data() + start;
  uint64_t bits = 0;
  size_t used = 0;
  for (const Number number : numbers) {
    bits |= uint64_t{number} << used;
    std::memcpy(at, &bits, sizeof(bits));
    used += width;
    at += used / 8;
    bits >>= used / 8 * 8;
    used %= 8;
  }
  out.resize(start + size);
}

/// The hybrid of run lengths and packed bits.
template <class Number>
void append_hybrid(std::span<const Number> numbers, size_t width, std::string& out) {
  ASSERT(width > 0 && width <= 8 * sizeof(Number));
  size_t done = 0;
  const auto pack_up_to = [&](size_t end) {
    if (end == done) return;
    append_varint((end - done + 7) / 8 << 1 | 1, out);
    append_packed(numbers.subspan(done, end - done), width, out);
  };
  // A run begins only after whole groups of eight, and must save more than the two headers that it costs.
  for (size_t at = 0; at < numbers.size();) {
    size_t end = at + 1;
    while (end < numbers.size() && numbers[end] == numbers[at]) ++end;
    if (end - at < 8 || (end - at) * width < kRunBitsMin) {
      at += 8;
      continue;
    }
    pack_up_to(at);
    append_varint((end - at) << 1, out);
    out.append(plain_of(numbers[at]), 0, (width + 7) / 8);
    done = at = end;
  }
  pack_up_to(numbers.size());
}

/// 0 if each value has its length before it.
size_t width_of(const Column& column) {
  if (column.physical == Physical::int32 || column.physical == Physical::float32) return 4;
  if (column.physical == Physical::int64 || column.physical == Physical::float64) return 8;
  return column.physical == Physical::boolean ? 1 : column.fixed_bytes;
}

uint64_t mixed(uint64_t bits) {
  bits *= kGoldenRatio;
  return bits ^ bits >> 32;
}

size_t first_slot(uint64_t key) {
  return mixed(key) * kGoldenRatio >> 32;
}

/// Ids and times often do, and then have no repetitions. Each value has eight bytes.
bool rises(std::string_view values) {
  for (size_t at = 8; at < values.size(); at += 8) {
    if (load_native<int64_t>(&values[at]) <= load_native<int64_t>(&values[at - 8])) return false;
  }
  return true;
}

/// `size` is at least 4.
uint64_t hash_of(const char* bytes, size_t size) {
  if (size < 8) return load_native<uint32_t>(bytes) | uint64_t{load_native<uint32_t>(bytes + size - 4)} << 32;
  uint64_t hash = 0;
  for (size_t at = 0; at + 8 < size; at += 8) hash = mixed(hash ^ load_native<uint64_t>(bytes + at));
  return hash ^ load_native<uint64_t>(bytes + size - 8);
}

template <class Number>
void widen_numbers(Statistics& statistics, std::string_view values) {
  auto min = load_native<Number>(statistics.min ? statistics.min->data() : values.data());
  auto max = load_native<Number>(statistics.max ? statistics.max->data() : values.data());
  for (size_t at = 0; at < values.size(); at += sizeof(Number)) {
    const auto number = load_native<Number>(values.data() + at);
    if (std::isnan(number)) statistics.is_unordered = true;
    min = std::min(min, number);
    max = std::max(max, number);
  }
  // The format demands -0.0 for a minimum of zero, and +0.0 for such a maximum.
  statistics.min = plain_of(min == 0 ? static_cast<Number>(-0.0) : min);
  statistics.max = plain_of(max == 0 ? Number{0} : max);
}

void widen_bytes(Statistics& statistics, const Column& column, std::string_view values) {
  const int sign = column.type.logical == serde::Logical::decimal ? 0x80 : 0;
  const auto is_less = [sign](std::string_view a, std::string_view b) {
    if (a.empty() || b.empty() || a[0] == b[0]) return a < b;
    return (static_cast<uint8_t>(a[0]) ^ sign) < (static_cast<uint8_t>(b[0]) ^ sign);
  };
  const bool is_uuid = column.type.logical == serde::Logical::uuid && column.fixed_bytes == 16;
  std::optional<std::string_view> min = statistics.min, max = statistics.max;
  for (const char* at = values.data(); at < values.data() + values.size();) {
    const std::string_view value = column.physical == Physical::fixed
                                       ? std::string_view(at, column.fixed_bytes)
                                       : std::string_view(at + 4, load_native<uint32_t>(at));
    if (is_uuid && min && (((value[0] ^ (*min)[0]) | (value[8] ^ (*min)[8])) & 0x80) != 0)
      statistics.is_unordered = true;
    if (!min || is_less(value, *min)) min = value;
    if (!max || is_less(*max, value)) max = value;
    at = value.data() + value.size();
  }
  statistics.min = std::string(min.value_or("").substr(0, kBoundBytesMax + 1));
  statistics.max = std::string(max.value_or("").substr(0, kBoundBytesMax + 1));
}

}  // namespace

void append_levels(std::string_view levels, uint8_t level_max, std::string& out) {
  std::string runs;
  append_hybrid(as_bytes(levels), static_cast<size_t>(std::bit_width(level_max)), runs);
  out += plain_of(static_cast<uint32_t>(runs.size()));
  out += runs;
}

void append_booleans(std::string_view values, std::string& out) {
  append_packed(as_bytes(values), 1, out);
}

void Statistics::widen(const Column& column, std::string_view values) {
  if (values.empty()) return;
  switch (column.physical) {
    case Physical::boolean:
      return widen_numbers<uint8_t>(*this, values);
    case Physical::int32:
      return widen_numbers<int32_t>(*this, values);
    case Physical::int64:
      if (column.type.logical == serde::Logical::uint64) return widen_numbers<uint64_t>(*this, values);
      return widen_numbers<int64_t>(*this, values);
    case Physical::float32:
      return widen_numbers<float>(*this, values);
    case Physical::float64:
      return widen_numbers<double>(*this, values);
    case Physical::bytes:
    case Physical::fixed:
      return widen_bytes(*this, column, values);
  }
}

void Statistics::add(const Column& column, const Statistics& other) {
  entries += other.entries;
  nulls += other.nulls;
  bytes += other.bytes;
  is_unordered = is_unordered || other.is_unordered;
  if (!other.min) return;
  for (std::string bound : {*other.min, *other.max}) {
    if (column.physical == Physical::fixed) bound.resize(column.fixed_bytes);
    widen(column,
          column.physical == Physical::bytes ? plain_of(static_cast<uint32_t>(bound.size())) + bound : bound);
  }
}

bool Dictionary::append_indices(const Column& column, std::string_view values, bool last, std::string& page) {
  const size_t width = width_of(column);
  if (size_ == 0 && width == 8 && !closed_) closed_ = rises(values);
  if (closed_ || (width > 0 && width < 4)) return false;
  const uint32_t size_before = size_;
  const size_t bytes_before = values_.size();
  std::vector<uint32_t> indices;
  indices.reserve(values.size() / std::max<size_t>(width, 4));
  ASSERT(size_ <= slots_.size() / 2);
  if (slots_.empty()) grow();
  bool useful = width == 4   ? find_all<uint32_t>(width, values, indices)
                : width == 8 ? find_all<uint64_t>(width, values, indices)
                             : find_all<void>(width, values, indices);
  const auto bits = static_cast<size_t>(std::bit_width(std::max(size_, 2u) - 1));
  // A page has a quarter of a full dictionary's size. Of values that would just fill it, one in nine repeats in a page.
  // fastparquet reads the strings of a list or a map as null unless they have a dictionary.
  const bool is_needed = column.repetition_max > 0 && width == 0 && !values.empty();
  if (size_before == 0 && !is_needed)
    useful =
        useful && values_.size() + (last ? indices.size() * bits / 8 : values.size() / 16) < values.size();
  if (useful) {
    page += static_cast<char>(bits);
    append_hybrid<uint32_t>(indices, bits, page);
  } else {
    size_ = size_before;
    values_.resize(bytes_before);
    values_.shrink_to_fit();
  }
  ASSERT(width == 0 || values_.size() == size_ * width);
  closed_ = !useful || values_.size() >= kDictionaryBytesMax;
  if (closed_) slots_ = std::vector<Slot>();
  return useful;
}

/// `Word` has the size of a value, or is void. False if it has given up.
template <class Word>
bool Dictionary::find_all(size_t width, std::string_view values, std::vector<uint32_t>& indices) {
  for (const char* at = values.data(); at < values.data() + values.size();) {
    const size_t size = width > 0 ? width : 4 + size_t{load_native<uint32_t>(at)};
    uint64_t key = 0;
    if constexpr (std::is_void_v<Word>) {
      key = hash_of(at, size);
    } else {
      key = load_native<Word>(at);
      if (values.data() + values.size() - at > kPrefetchBytes)
        __builtin_prefetch(&slots_[first_slot(load_native<Word>(at + kPrefetchBytes)) & (slots_.size() - 1)]);
    }
    const auto matches = [&](const Slot& slot) {
      return slot.key == key && (!std::is_void_v<Word> || (slot.position + size <= values_.size() &&
                                                           equal_short(&values_[slot.position], at, size)));
    };
    const size_t first = first_slot(key), mask = slots_.size() - 1;
    Slot* slot = &slots_[first & mask];
    for (size_t probe = 1; slot->number != 0 && !matches(*slot); ++probe) {
      if (probe == kProbesMax) return false;
      slot = &slots_[(first + probe) & mask];
    }
    indices.push_back(slot->number != 0 ? slot->number - 1 : size_);
    if (slot->number == 0) {
      *slot = {key, static_cast<uint32_t>(values_.size()), ++size_};
      values_.append(at, size);
      if (size_ > mask / 2) grow();
    }
    at += size;
  }
  return true;
}

void Dictionary::grow() {
  const size_t count = std::max<size_t>(256, (slots_.size() < 32768 ? 4 : 2) * slots_.size());
  for (const Slot& slot : std::exchange(slots_, std::vector<Slot>(count))) {
    if (slot.number == 0) continue;
    size_t at = first_slot(slot.key);
    while (slots_[at & (count - 1)].number != 0) ++at;
    slots_[at & (count - 1)] = slot;
  }
}

}  // namespace millrace::connectors::parquet
