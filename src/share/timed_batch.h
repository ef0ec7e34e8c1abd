// Reads the delivery times in a batch, and cuts single records out of it. A batch that cannot be read has no records here.
#pragma once

#include <functional>

#include "record/opened_batch.h"
#include "share/state.h"

namespace millrace::share {

/// A batch with only this record, at the same offset and without compression. A consumer that gets it does not have to load the
/// whole batch again for each of its records.
Bytes batch_of_one(const record::OpenedBatch& batch, const record::Record& record);

using VisitRecord = std::function<void(const record::OpenedBatch&, const record::Record&)>;
/// Visits the records at these offsets, which are ascending.
void for_each_record_at(const record::BatchView& batch, record::Codecs& codecs, std::span<const Due> wanted,
                        const VisitRecord& visit);

using VisitTimedRecord = std::function<void(Due, const record::OpenedBatch&, const record::Record&)>;
void for_each_timed_record(const record::BatchView& batch, record::Codecs& codecs,
                           const VisitTimedRecord& visit);

}  // namespace millrace::share
