// Tables of options that several connectors have in common.
#pragma once

#include <algorithm>
#include <array>

#include "platform/service/option.h"

namespace millrace::connectors {

/// One table with the rows of all `tables`, which are arrays.
template <class... Tables>
constexpr auto joined_options(const Tables&... tables) {
  std::array<service::Option, (sizeof(Tables) + ...) / sizeof(service::Option)> all{};
  auto end = all.begin();
  ((end = std::ranges::copy(tables, end).out), ...);
  return all;
}

}  // namespace millrace::connectors
