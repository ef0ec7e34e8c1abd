// Compares a partition's state with the store, when a leader begins and after each of its failures. The store has manifests above
// the committed sequence after an upload that was not committed, after the metadata have gone back, and while another copy of the
// cluster runs. A leader takes one of them only if it lacks records, so no other copy can change what it serves.
#pragma once

#include "tier/upload.h"

namespace millrace::tier {

/// What a leader knows about the time before it.
struct LeaderPast {
  bool has_state = false;      ///< the metadata have one for the partition
  bool was_recovered = false;  ///< the partition has had a forced recovery or an unclean election
  /// Where the log ended when this leader began; nullopt once the leader may have written objects itself.
  std::optional<Offset> first_log_end{};
  meta::Timelines timelines{};
};

/// Whether the store may have records that the partition once had, and that neither `own` nor the log has now.
bool lacks_records(const meta::TierState& own, bool has_manifest, Offset local_start, bool was_recovered);

enum class Candidate : uint8_t {
  useless,
  adopt_if_same_history,  ///< its batches must have the chained checksum of the committed state
  adopt,                  ///< the two have no records in common that could be compared
};
/// Judges the state of a later manifest for a leader that lacks records.
Candidate judge_candidate(const meta::TierState& own, const meta::TierState& later, Offset local_start);

/// Must succeed before a leader's first upload(), and before it drops a backup. Afterwards the metadata have a state for the
/// partition, so that its objects are collected after its deletion, and the sequence is above that of every manifest.
/// Error also: invalid_config, if a setting keeps the topic from taking its records back.
Task<> reconcile(LeaderContext leader, LeaderPast past);

}  // namespace millrace::tier
