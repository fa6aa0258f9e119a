// Decides when a vector field switches from 8-bit codes, if they are too coarse, to floats. Floats
// need more memory, and must not make the server refuse writes. Owner: the main thread.
#pragma once

#include <cstddef>
#include <span>

#include "search_service/live_index.h"

namespace cobnut::search_service {

class VectorRefiner {
 public:
  explicit VectorRefiner(Server& server) : server_(server) {}

  // REQUIRES: the thread may read the options.
  void tick(std::span<const IndexPointer> indexes, bool is_out_of_memory);

 private:
  void begin(std::span<const IndexPointer> indexes, const LiveIndex& index,
             search::VectorStore& store);
  void confirm_if_fitting(LiveIndex& index, search::VectorStore& store);
  bool has_room(std::span<const IndexPointer> indexes, size_t bytes) const;

  Server& server_;
  bool has_run_out_ = false;  // eviction or demotion has once failed to make the room
  bool has_warned_ = false;
};

}  // namespace cobnut::search_service
