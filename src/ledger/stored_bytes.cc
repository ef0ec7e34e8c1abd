#include "ledger/stored_bytes.h"

namespace millrace::ledger {

void StoredBytes::apply(ByteView key, size_t weight, std::string_view user, ProducerId producer) {
  const std::string_view name = as_text(key);
  if (weight == 0) {
    const auto erase_from = [name](Charges& charges) {
      if (const auto at = charges.find(name); at != charges.end()) charges.erase(at);
    };
    erase_from(committed_);
    for (auto& [id, charges] : pending_) erase_from(charges);
    return;
  }
  Charges& charges = producer == kNoProducerId ? committed_ : pending_[producer];
  auto at = charges.lower_bound(name);
  if (at == charges.end() || at->first != name) at = charges.emplace_hint(at, name, UserBudget::Charge());
  at->second = UserBudget::Charge(budget_, user, weight);
}

void StoredBytes::apply_marker(ProducerId producer, bool committed) {
  const auto ended = pending_.extract(producer);
  if (ended.empty() || !committed) return;
  for (auto& [key, charge] : ended.mapped()) committed_[key] = std::move(charge);
}

void StoredBytes::clear() {
  committed_.clear();
  pending_.clear();
}

const UserBudget::Charge* StoredBytes::find(ByteView key) const {
  const auto at = committed_.find(as_text(key));
  return at == committed_.end() ? nullptr : &at->second;
}

std::string_view StoredBytes::user_of(ByteView key) const {
  const UserBudget::Charge* charge = budget_.held_by("") == budget_.total() ? nullptr : find(key);
  return charge == nullptr ? std::string_view() : charge->user();
}

}  // namespace millrace::ledger
