// Points in a column of numbers. A point is its geohash, so each cell of the map is one range.
//
// GEOSEARCH's cells do not serve here. Like Redis's, they miss points near the poles and at 180
// degrees, which a test of the column finds. An answer would then depend on the query's plan.
#pragma once

#include <vector>

#include "types/geo/geohash.h"

namespace cobnut::search {

double geohash_of(geo::Coordinates point);  // A point beyond the map moves to its edge.

// Up to nine cells that hold every point of the circle.
std::vector<geo::ScoreRange> cells_around(geo::Coordinates center, double radius_meters);

}  // namespace cobnut::search
