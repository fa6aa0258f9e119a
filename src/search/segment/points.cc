#include "search/segment/points.h"

#include <algorithm>
#include <cmath>
#include <numbers>

namespace cobnut::search {

double geohash_of(geo::Coordinates point) {
  constexpr double kInset = 1e-9;  // degrees; the northern and eastern edges belong to no cell
  return geo::score_of(
      {std::min(point.longitude, geo::kLongitudeMax - kInset),
       std::clamp(point.latitude, -geo::kLatitudeMax, geo::kLatitudeMax - kInset)});
}

// Takes the cells at the corners and middles of the circle's bounding box. A cell is at least half
// as large as the box, so none lies between these.
std::vector<geo::ScoreRange> cells_around(geo::Coordinates center, double radius_meters) {
  constexpr double kMetersPerDegree = 111'000;  // rounded down, which widens the box
  const double up = std::min((radius_meters + 1) / kMetersPerDegree, 180.0);
  const double nearest_pole = std::min(std::abs(center.latitude) + up, 90.0);
  const double aside = std::min(up / std::cos(nearest_pole * std::numbers::pi / 180), 180.0);
  const double share = std::max(aside / geo::kLongitudeMax, up / geo::kLatitudeMax) / 2;
  const int steps = std::clamp<int>(std::ilogb(0.99 / share), 0, geo::kStepsMax);
  const double size = std::exp2(2 * (geo::kStepsMax - steps));

  std::vector<geo::ScoreRange> cells;
  for (const double east : {-aside, 0.0, aside}) {
    for (const double north : {-up, 0.0, up}) {
      const double hash =
          geohash_of({std::remainder(center.longitude + east, 360), center.latitude + north});
      const double first = std::floor(hash / size) * size;
      const auto is_same = [&](geo::ScoreRange cell) { return cell.first == first; };
      if (std::none_of(cells.begin(), cells.end(), is_same)) cells.push_back({first, first + size});
    }
  }
  return cells;
}

}  // namespace cobnut::search
