// Encodes positions on the earth as scores of a sorted set, as Redis does. Longitude and latitude
// are each divided into 2^26 steps. The bits of the two numbers are interleaved, with the latitude
// in the even bits. That makes 52 bits, which a double holds exactly. All points in a grid cell
// share a prefix, so a cell of any size is one range of scores.
//
// Latitudes end at +-85.05112878, where the Web Mercator map is a square. Distances are measured
// along great circles of a sphere (haversine). These functions are stateless and thread-safe.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "base/bytes.h"

namespace cobnut::geo {

constexpr double kLongitudeMax = 180;
constexpr double kLatitudeMax = 85.05112878;
constexpr uint32_t kStepsMax = 26;  // bits per coordinate

struct Coordinates {
  double longitude, latitude;  // degrees
};
inline bool is_valid(const Coordinates& at) {
  return at.longitude >= -kLongitudeMax && at.longitude <= kLongitudeMax &&
         at.latitude >= -kLatitudeMax && at.latitude <= kLatitudeMax;
}

double score_of(const Coordinates& position);
Coordinates position_of(double score);  // returns the center of the score's grid cell
double distance_m(const Coordinates& a, const Coordinates& b);
// Length of the standard geohash text, which GEOHASH returns. Unlike a score, that text covers
// latitudes of +-90.
constexpr size_t kGeohashLetters = 11;
void write_geohash(const Coordinates& position, char* out);

// The area of a geo search, which is a circle, a box or a polygon. A box is centered on `center`,
// and its width is measured at the latitude of the point that is tested.
// The edges of a polygon are straight lines in longitude and latitude, as in Valkey.
struct Shape {
  Coordinates center;
  bool is_box = false;
  double radius_m = 0, width_m = 0, height_m = 0;
  std::vector<Coordinates> vertices = {};  // empty unless the shape is a polygon

  // Returns a polygon whose center is the mean of its vertices in 3D space.
  // REQUIRES: there is at least one vertex.
  static Shape polygon(std::vector<Coordinates> vertices);
  // Returns true if the point is inside the shape, and then sets `*distance` to its distance from
  // the center in meters.
  bool contains(const Coordinates& point, double* distance) const;
};

// The scores [first, end) of one grid cell.
struct ScoreRange {
  double first, end;
};
// Up to nine grid cells that cover a shape, in the order in which Redis searches them. The cell of
// the center comes first. Its neighbours follow: north, south, east, west, northeast, northwest,
// southeast and southwest.
struct Cover {
  std::array<ScoreRange, 9> ranges;
  size_t count = 0;
};
Cover cover_of(const Shape& shape);

}  // namespace cobnut::geo
