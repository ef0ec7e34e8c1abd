// Compares metadata images in tests.
#pragma once

#include <vector>

#include "meta/image.h"

namespace millrace::meta {

/// Whether both have the same state (the applied position is not compared). Compares everything, so it is
/// slow.
inline bool same_state(const Image& a, const Image& b) {
  if (a.partition_count() != b.partition_count()) return false;
  std::vector<Record> left;
  for_each_record(a, [&left](Record r) { left.push_back(std::move(r)); });
  size_t at = 0;
  bool same = true;
  for_each_record(b, [&](const Record& r) {
    same = same && at < left.size() && left[at] == r;
    ++at;
  });
  return same && at == left.size();
}

}  // namespace millrace::meta
