// What the search rows need at native speed: their vectors, and hnswlib.
// native.py compiles it for the processor at hand, because hnswlib chooses its kernels by the flags.
#include <hnswlib/hnswlib.h>

#include <cmath>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <numeric>
#include <random>
#include <vector>

namespace {

using Graph = hnswlib::HierarchicalNSW<float>;

struct Index {
  size_t dimensions;
  std::unique_ptr<hnswlib::SpaceInterface<float>> space;
  std::unique_ptr<hnswlib::AlgorithmInterface<float>> algorithm;
};

void normalize(float* vector, size_t dimensions) {
  const float norm = std::sqrt(std::inner_product(vector, vector + dimensions, vector, 0.0));
  for (size_t i = 0; i < dimensions; i++) vector[i] /= norm;
}

}  // namespace

extern "C" {

// These resemble text embeddings. Each is a point near one of 500 topics in a space of few
// dimensions. All share a direction with one large element.
void generate(float* vectors, size_t count, size_t dimensions) {
  constexpr size_t kTopics = 500, kFactors = 48;
  std::mt19937_64 dice(1);
  const auto draw = [&](size_t size) {
    std::vector<float> numbers(size);
    for (float& number : numbers) number = static_cast<int64_t>(dice()) * 0x1p-63f;
    return numbers;
  };
  const std::vector<float> topics = draw(kTopics * kFactors), axes = draw(kFactors * dimensions);
  std::vector<float> common = draw(dimensions);
  common[0] = 12;
  for (float* vector = vectors; count-- > 0; vector += dimensions) {
    const float* topic = &topics[dice() % kTopics * kFactors];
    const std::vector<float> offset = draw(kFactors), noise = draw(dimensions);
    for (size_t i = 0; i < dimensions; i++) vector[i] = 6 * common[i] + 2 * noise[i];
    for (size_t factor = 0; factor < kFactors; factor++) {
      const float weight = topic[factor] + 1.25f * offset[factor];
      for (size_t i = 0; i < dimensions; i++) vector[i] += weight * axes[factor * dimensions + i];
    }
    normalize(vector, dimensions);
  }
}

// Adds normal noise to each vector in place.
void scatter(float* vectors, size_t count, size_t dimensions, double deviation, size_t is_unit) {
  std::mt19937_64 dice(count);
  std::normal_distribution<float> noise(0, deviation);
  for (size_t i = 0; i < count * dimensions; i++) vectors[i] += noise(dice);
  for (size_t i = 0; is_unit && i < count; i++) normalize(vectors + i * dimensions, dimensions);
}

// Adds `terms` rows of the table to each vector in place. `rows` has their numbers.
void add_rows(float* vectors, size_t count, size_t dimensions, const float* table,
              const uint32_t* rows, size_t terms) {
  for (size_t term = 0; term < count * terms; term++) {
    float* vector = vectors + term / terms * dimensions;
    for (size_t i = 0; i < dimensions; i++) vector[i] += table[rows[term] * dimensions + i];
  }
}

void from_pixels(float* vectors, size_t count, size_t dimensions, const uint8_t* pixels) {
  std::copy_n(pixels, count * dimensions, vectors);
  for (size_t i = 0; i < count; i++) normalize(vectors + i * dimensions, dimensions);
}

// With an `m` of 0, the index has no graph.
Index* build(const float* vectors, size_t count, size_t dimensions, size_t m, size_t ef,
             size_t is_l2) {
  auto* index = new Index{dimensions, std::make_unique<hnswlib::InnerProductSpace>(dimensions)};
  if (is_l2) index->space = std::make_unique<hnswlib::L2Space>(dimensions);
  if (m > 0) {
    index->algorithm = std::make_unique<Graph>(index->space.get(), count, m, ef);
  } else {
    index->algorithm =
        std::make_unique<hnswlib::BruteforceSearch<float>>(index->space.get(), count);
  }
  for (size_t i = 0; i < count; i++) index->algorithm->addPoint(vectors + i * dimensions, i);
  return index;
}

void search(Index* index, const float* queries, size_t count, size_t k, size_t ef,
            uint32_t* found) {
  if (auto* graph = dynamic_cast<Graph*>(index->algorithm.get())) graph->setEf(ef);
  for (size_t i = 0; i < count; i++) {
    auto nearest = index->algorithm->searchKnn(queries + i * index->dimensions, k);
    for (; !nearest.empty(); nearest.pop())
      found[i * k + nearest.size() - 1] = nearest.top().second;
  }
}

// Without its locks, its table of labels, and the upper levels of a graph.
size_t bytes_per_vector(const Index* index) {
  const auto* graph = dynamic_cast<const Graph*>(index->algorithm.get());
  return graph ? graph->size_data_per_element_
               : index->dimensions * sizeof(float) + sizeof(hnswlib::labeltype);
}

void destroy(Index* index) { delete index; }
}
