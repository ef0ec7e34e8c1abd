// Expires old snapshots, and deletes the files that only they have used. Source: the Iceberg Table Spec, "Snapshot
// Retention Policy". Tags, and all ancestors of other branches, stay.
#pragma once

#include "platform/connectors/iceberg/table.h"

namespace millrace::connectors::iceberg {

/// Does nothing while little is overdue, or if the table has gc.enabled=false. Errors: those of Table and Storage; files
/// may then be left that no snapshot has.
Status expire_snapshots(Table& table);

}  // namespace millrace::connectors::iceberg
