#include "platform/serde/arena.h"

#include <algorithm>

#include "base/strings/utf8.h"

namespace millrace::serde {

Arena& Arena::operator=(Arena&& other) noexcept {
  full_blocks_ = std::move(other.full_blocks_);
  block_ = std::move(other.block_);
  block_bytes_ = std::exchange(other.block_bytes_, 0);
  used_bytes_ = std::exchange(other.used_bytes_, 0);
  return *this;
}

std::span<Value> Arena::copy(std::span<const Value> items) {
  const auto result = values(items.size());
  std::ranges::copy(items, result.begin());
  return result;
}

Value Arena::clone(Value value) {
  const auto cloned_items = [&] {
    const auto items = copy(value.items());
    for (Value& item : items) item = clone(item);
    return items;
  };
  if (value.is_wide_decimal()) return Value::wide_decimal(bytes(value.as_bytes()).as_bytes(), value.scale());
  switch (value.kind()) {
    case Kind::string:
      return string(value.as_string());
    case Kind::bytes:
      return bytes(value.as_bytes());
    case Kind::array:
      return Value::array(cloned_items());
    case Kind::map:
      return Value::map(cloned_items());
    case Kind::record:
      return Value::record(cloned_items());
    case Kind::variant:
      return variant(value.branch(), clone(value.content()));
    default:
      return value;
  }
}

void Arena::drop_full_blocks() {
  full_blocks_.clear();
}

void Arena::grow(size_t size) {
  constexpr size_t kFirstBlockBytes = 256;
  block_bytes_ = std::max({size + alignof(Value), kFirstBlockBytes, 2 * block_bytes_});
  if (block_) full_blocks_.push_back(std::move(block_));
  block_ = std::make_unique_for_overwrite<uint8_t[]>(block_bytes_);
  used_bytes_ = 0;
}

std::string_view valid_utf8(std::string_view bytes, Arena& arena) {
  if (is_utf8(as_bytes(bytes))) return bytes;
  std::string repaired;
  while (!bytes.empty()) append_code_point(take_code_point(bytes), repaired);
  return arena.string(repaired).as_string();
}

}  // namespace millrace::serde
