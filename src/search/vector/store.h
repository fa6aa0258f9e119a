// The vectors of one field, by the serials of their documents. README.md explains the parts.
//
// One thread at a time calls add(), remove() and commit(). Any threads may call the rest meanwhile.
// A search takes a mutex only to begin. Cost: one byte for each dimension, or four with floats, and
// 20 more. HNSW adds about 160 at M 16.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "search/budget.h"
#include "search/schema/vector_options.h"
#include "search/vector/candidates.h"

namespace cobnut::search {

// While a copy of it exists, searches find all vectors that were in the store at its commit().
// It may outlive the store.
using VectorPin = std::shared_ptr<const void>;

enum class VectorCodes : uint8_t {
  kBytes,
  kTooCoarse,  // Searches scan the bytes. The store waits for begin_refining().
  kRefining,   // Searches still scan them. The store waits for refine() of each vector.
  kFloats,
};
const char* name_of(VectorCodes codes);

struct EncodedVector {
  std::string code;
  std::string
      vector;  // only beside a code of bytes: the store may want floats by the time of add()
};

struct VectorStats {
  size_t vectors = 0;
  size_t tail = 0;          // wait to be linked into the graph
  size_t bytes = 0;         // all that is allocated
  size_t bytes_dead = 0;    // the part that removed vectors have left, to be reused or freed
  size_t bytes_wanted = 0;  // for the floats that it still lacks
};

class VectorStore {
 public:
  explicit VectorStore(const VectorOptions& options);
  ~VectorStore();

  // The costly half of adding a vector: about 10 ns a dimension. REQUIRES: is_valid_vector()
  EncodedVector encode(Bytes vector) const;

  // REQUIRES: serials rise, and stay below 2^62
  void add(uint64_t serial, const EncodedVector& encoded);
  void remove(uint64_t serial);  // once at most; ignores a serial without a vector
  // Ends a batch of changes. The snapshot that shows them keeps the pin. The batch's removals take
  // effect when all earlier pins are gone.
  VectorPin commit();

  // The result's bytes stay counted in the budget.
  std::vector<VectorCandidate> search(const VectorSearch& search, const VectorFilter& filter,
                                      Budget& budget) const;

  // The end of a search or of a pin can make this true.
  bool needs_maintenance() const;
  // Does some milliseconds of work. False: there was none for this thread. Budget::step() may call
  // the other methods.
  bool maintain(Budget& budget);

  VectorCodes codes() const;
  bool begin_refining();    // False: it needs no floats, or cannot begin yet.
  bool abandon_refining();  // Frees the floats that it has got so far. False: it was not refining.
  void confirm_refining();  // The floats take over only after this call.
  // Supplies a vector that was added before. It is ignored unless the store lacks its floats.
  void refine(uint64_t serial, Bytes vector);

  VectorStats stats() const;

 private:
  class State;
  std::unique_ptr<State> state_;
};

}  // namespace cobnut::search
