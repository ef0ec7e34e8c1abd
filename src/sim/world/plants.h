// Names for the plants of base/plants.h, as used by `millrace-sim --plant`. A plant is a deliberate bug that
// tests whether the simulation finds it.
#pragma once

#include <span>
#include <string_view>

#include "base/plants.h"

namespace millrace::sim {

struct PlantName {
  Plant plant;
  std::string_view name;
  std::string_view room;  // the source folder that contains the bug
};

/// All plants, grouped by folder.
std::span<const PlantName> plant_names();
/// Returns nullptr if no plant has this name.
const PlantName* find_plant(std::string_view name);

/// Turns the plant on for this thread while this object exists. No effect in a build without plants.
class Planting {
 public:
  explicit Planting(Plant plant);
  ~Planting();
  Planting(const Planting&) = delete;
  Planting& operator=(const Planting&) = delete;

  /// Whether this build has plants.
  static bool possible();
};

}  // namespace millrace::sim
