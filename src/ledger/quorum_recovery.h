// The way out when a majority of the voters has lost its disks: one surviving node becomes the only voter of a
// new quorum, which continues that node's metadata log. Entries that only the lost voters had are gone, and
// entries that the survivor has but that were not committed take effect.
//
// The brokers' logs may be newer or older than these metadata, so no stored leader, ISR or epoch is trusted: every
// partition loses its leader, skips many leader epochs, and waits until the logs of its replicas have been compared
// (control/partitions/unclean_recovery.h).
//
// The new quorum has another id, so former voters that come back cannot disturb it. They follow it without a
// vote (broker/quorum/quorum.h).
#pragma once

#include <optional>
#include <string>

#include "base/uuid.h"
#include "io/clock.h"
#include "io/disk.h"
#include "ledger/quorum_messages.h"

namespace millrace::ledger {

inline constexpr std::string_view kMetadataLogDirectory = "__cluster_metadata-0";

/// The identity file of a data directory. Errors: not_found, corrupt, io_error.
Result<StoredIdentity> read_stored_identity(io::Disk& disk, const std::string& data_directory);

/// The generation file of a data directory; nullopt if it is missing, damaged or unreadable. Blocking.
std::optional<GenerationFile> read_generation_file(io::Disk& disk, const std::string& data_directory);

/// Makes `node` the only voter, with the new directory id `voter_directory`. `data_directory` is the first of
/// its log.dirs; no broker may use it. Blocking. If it is interrupted, call it again. Errors: not_found (no
/// metadata log), corrupt, those of the disk.
Status recover_quorum(io::Disk& disk, const io::Clock& clock, const std::string& data_directory,
                      BrokerId node, const Uuid& voter_directory);

/// Lets `node` start from data directories that were restored from a backup. It has forgotten votes and records, so
/// it gets the new directory id `voter_directory`, which has no vote, and its replicas no longer count as complete.
/// If it was the only voter, it begins a new quorum instead. Otherwise as recover_quorum().
Status accept_backup(io::Disk& disk, const io::Clock& clock, const std::string& data_directory, BrokerId node,
                     const Uuid& voter_directory);

}  // namespace millrace::ledger
