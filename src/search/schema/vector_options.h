// The options of a VECTOR field. Plain data.
#pragma once

#include <cstddef>
#include <cstdint>

namespace cobnut::search {

enum class VectorAlgorithm : uint8_t { kFlat, kHnsw };
enum class VectorType : uint8_t { kFloat32, kFloat64, kFloat16, kBfloat16, kInt8, kUint8 };
enum class DistanceMetric : uint8_t { kL2, kIp, kCosine };

constexpr size_t element_bytes(VectorType type) {
  constexpr uint8_t kBytes[] = {4, 8, 2, 2, 1, 1};
  return kBytes[static_cast<size_t>(type)];
}

struct VectorOptions {
  static constexpr uint32_t kDimensionsMax = 32768;
  static constexpr uint32_t kMMax = 512;
  static constexpr uint32_t kEfMax = 1'000'000;

  VectorAlgorithm algorithm = VectorAlgorithm::kFlat;
  VectorType type = VectorType::kFloat32;
  DistanceMetric metric = DistanceMetric::kL2;
  uint32_t dimensions = 0;

  // Only for HNSW.
  uint32_t m = 16;  // at least 2
  uint32_t ef_construction = 200;
  uint32_t ef_runtime = 64;
  double epsilon = 0.01;  // a range query looks this share beyond its radius

  size_t bytes() const { return dimensions * element_bytes(type); }  // size of one vector
  bool operator==(const VectorOptions&) const = default;
};

}  // namespace cobnut::search
