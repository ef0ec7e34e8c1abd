// The reads of one fetch from the medium. Their bytes are read into memory on the disk's thread pool, within the
// broker's budget (cold_read_budget.h), and their checksums are verified.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "broker/fetch/cold_read_budget.h"
#include "broker/fetch/fetch_state.h"
#include "broker/tiering/remote_reads.h"

namespace millrace::broker {

class ColdReads {
 public:
  /// Plans the reads from the disk that the last look asks for, as far as the request and the budget allow; run() must follow.
  /// `would_answer`: the fetch does not wait for more, so that a consumer without records may use the reserve of the budget.
  static ColdReads plan_on_disk(const FetchState& fetch, bool would_answer);
  /// Takes the tiered records that are in the cache of the object store, within the same limits. `waiter` is woken for the others.
  static ColdReads take_from_store(const FetchState& fetch, bool would_answer, const tier::WaiterRef& waiter);

  bool empty() const { return reads_.empty(); }
  /// Whether the budget has refused a read, or a part of one.
  bool lacks_budget() const { return lacks_budget_; }
  /// Blocking. Does not use the fetch.
  void run();
  /// Puts the results into the entries. Returns the bytes that were read.
  size_t deliver(FetchState& fetch);

 private:
  struct Read {
    size_t entry = 0;
    ColdRead what{};
    ColdReadBudget::Share share;
    bool takes_rest = false;  // has no room of its own in the answer
    partition::Offsets offsets{};
    Result<tier::Batches> result = ErrorCode::unknown_server_error;
  };

  /// Returns the bytes of the answer that the read takes up; nullopt drops it.
  using Begin = std::function<std::optional<size_t>(Read&)>;
  ColdReads(const FetchState& fetch, bool would_answer, bool is_remote, const Begin& begin);

  std::vector<Read> reads_;
  bool lacks_budget_ = false;
};

}  // namespace millrace::broker
