// An array that grows at its end. Copies share the elements, so that a reader can keep an index of several
// megabytes without copying it. Elements below the end of a copy are never overwritten.
#pragma once

#include <algorithm>
#include <cstddef>
#include <memory>
#include <utility>

#include "base/assert.h"

namespace millrace::log {

/// One owner appends while other threads may read its copies. Appending to a copy first duplicates the shared
/// elements.
template <class T>
class GrowingArray {
 public:
  GrowingArray() = default;
  GrowingArray(const GrowingArray& other) : items_(other.items_), size_(other.size_) {}
  GrowingArray(GrowingArray&& other) noexcept
      : items_(std::move(other.items_)),
        size_(std::exchange(other.size_, 0)),
        room_(std::exchange(other.room_, 0)) {}
  GrowingArray& operator=(GrowingArray other) noexcept {
    items_.swap(other.items_);
    std::swap(size_, other.size_);
    std::swap(room_, other.room_);
    return *this;
  }

  void reserve(size_t size) {
    if (size > size_ + room_) move_to(size);
  }
  void push_back(const T& item) {
    if (room_ == 0) move_to(std::max<size_t>(2 * size_, 16));
    items_.get()[size_++] = item;
    --room_;
  }
  void pop_back() {
    ASSERT(size_ > 0);
    --size_;
    room_ = 0;  // a copy may still hold the removed element
  }

  size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  const T* begin() const { return items_.get(); }
  const T* end() const { return items_.get() + size_; }
  const T& operator[](size_t i) const { return items_.get()[i]; }
  const T& back() const { return items_.get()[size_ - 1]; }
  bool operator==(const GrowingArray& other) const {
    return std::equal(begin(), end(), other.begin(), other.end());
  }

 private:
  void move_to(size_t capacity) {
    std::shared_ptr<T[]> items = std::make_shared<T[]>(capacity);
    std::copy(begin(), end(), items.get());
    items_ = std::move(items);
    room_ = capacity - size_;
  }

  std::shared_ptr<T[]> items_;
  size_t size_ = 0;
  size_t room_ = 0;  // free slots after the end; only this array may write them
};

}  // namespace millrace::log
