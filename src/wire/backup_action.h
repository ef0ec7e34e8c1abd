// The actions of Millrace's Backup request (proto/kafka/backup.schema). client/admin/store/backup.h says what each takes and returns.
#pragma once

#include <cstdint>

namespace millrace {

enum class BackupAction : int8_t {
  list,
  make_point,
  verify,
  restore_cluster,
  restore_topic,
  branch,
  list_clusters,
  clear_cache,
  list_deleted,
  list_timelines,
  take_over
};

}  // namespace millrace
