// Carries out one Backup request that is authorized: lists, makes, verifies or restores a restore point, or branches a topic.
// Runs on the control loop.
#pragma once

#include "broker/backup/point_maker.h"
#include "wire/messages/backup.h"

namespace millrace::broker {

/// `done` runs on the control loop.
void run_backup_job(PointMaker& points, wire::BackupRequest request,
                    std::function<void(wire::BackupResponse)> done);

}  // namespace millrace::broker
