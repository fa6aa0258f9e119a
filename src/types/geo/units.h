// The units in which commands give a distance.
#pragma once

#include <optional>

#include "base/bytes.h"
#include "base/text.h"

namespace cobnut::geo {

inline std::optional<double> meters_of_unit(Bytes name) {  // the name is case-insensitive
  struct Unit {
    Bytes name;
    double meters;
  };
  constexpr Unit kUnits[] = {{"m", 1}, {"km", 1000}, {"ft", 0.3048}, {"mi", 1609.34}};
  for (const Unit& unit : kUnits) {
    if (equal_ignore_case(name, unit.name)) return unit.meters;
  }
  return std::nullopt;
}

}  // namespace cobnut::geo
