// How many bytes each user holds in a coordinator: the weights of the last record of each key. A record names
// its user in a header, which Kafka and older releases ignore, so the next coordinator counts the same. Records
// of clients without a login have no header, and count for the user "". Used on the runner's loop.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/user_budget.h"

namespace millrace::ledger {

class StoredBytes {
 public:
  /// The estimated memory for a key and its value, in this table and in the state machine.
  static size_t weight(ByteView key, ByteView value) { return 256 + 2 * key.size() + value.size(); }

  /// Applies a record. `weight`: 0 for a tombstone. The records of a transaction count beside the key's
  /// committed record until the marker.
  void apply(ByteView key, size_t weight, std::string_view user, ProducerId producer);
  void apply_marker(ProducerId producer, bool committed);
  void clear();

  /// The charge for the key's committed record; nullptr if there is none.
  const UserBudget::Charge* find(ByteView key) const;
  std::string_view user_of(ByteView key) const;
  const UserBudget& budget() const { return budget_; }

 private:
  using Charges = std::map<std::string, UserBudget::Charge, std::less<>>;  // by key

  UserBudget budget_;
  Charges committed_;
  std::map<ProducerId, Charges> pending_;
};

}  // namespace millrace::ledger
