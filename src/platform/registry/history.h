// Keeps ids unique when the topic loses records: it is created again, restored from a copy, or cut by retention.
//
// The instance that notices a loss records it in the topic, with the highest ids that it knows. So the loss
// reaches the other instances and outlasts a restart. All refuse changes until an operator accepts it.
#pragma once

#include "platform/registry/outcome.h"
#include "platform/registry/store.h"

namespace millrace::registry {

/// Whether `store` still lacks the record of a loss, or ids, that an instance knows from `earlier`, its state
/// before it read the topic again.
bool lacks_loss(const Store& store, const Store& earlier);
/// The records to append if the topic of `store`, which begins at `log_start`, has a loss that is not recorded
/// yet; else none. `earlier` may be null.
std::vector<Record> loss_records(const Store& store, const Store* earlier, int64_t log_start);
/// The state to remember when `store` is discarded. It keeps the schemas of `earlier`, which may be null, until
/// their loss has been accepted.
Store remembered(const Store& store, const Store* earlier);
/// Refuses while a loss has not been accepted.
Checked<> check_no_loss(const Store& store);

}  // namespace millrace::registry
