// The values of the field ElectionType in an ElectLeaders request.
#pragma once

#include <cstdint>

namespace millrace::wire {

/// The first two are Kafka's (KIP-460). Millrace's own are types and not tagged fields, so that a controller which
/// does not know them rejects the request, and cannot take a preview for an election. A preview changes nothing; its
/// ErrorMessage describes the choice and the loss.
enum class ElectionType : int8_t {
  preferred = 0,
  unclean = 1,
  unclean_preview = 100,
  reset = 101,  // starts a partition empty, if no live replica has records
  reset_preview = 102,
};

constexpr bool is_preview(ElectionType type) {
  return type == ElectionType::unclean_preview || type == ElectionType::reset_preview;
}

}  // namespace millrace::wire
