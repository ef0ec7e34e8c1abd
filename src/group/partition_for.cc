#include "group/partition_for.h"

#include "base/assert.h"
#include "base/strings/utf8.h"

namespace millrace::group {

int32_t partition_for(std::string_view group_id, int32_t partitions) {
  ASSERT(partitions > 0);
  const int32_t hash = java_string_hash(group_id);
  if (hash == INT32_MIN) return 0;
  return (hash < 0 ? -hash : hash) % partitions;
}

}  // namespace millrace::group
