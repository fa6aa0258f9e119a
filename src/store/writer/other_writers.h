// Keeps the order of deletes between writers that reach one database, because their maps name it
// differently or log in as different users (O27). Each writer publishes where the pending steps of
// its maps begin. A step waits only for earlier ones, so no two writers wait for each other.
//
// Owner: the writer's thread.
#pragma once

#include <cstdint>
#include <vector>

#include "store/writer/writer_context.h"

namespace cobnut::store {

class OtherWriters {
 public:
  explicit OtherWriters(WriterContext& writer) : writer_(writer) {}

  // Tells the others of this writer's steps. The queue has all steps up to `scanned_number`.
  void publish(uint64_t scanned_number);
  // Tells the queue which of its steps must wait for the others.
  void limit_queue();
  // Ends the write-delay of the maps for which a step has had to wait since limit_queue().
  void hurry_awaited();
  // Returns a map for which steps of this one wait, or nullptr.
  const Store* awaited_by(MapNumber map) const;

 private:
  struct Awaited {
    MapNumber by;
    StorePointer store;
  };

  WriterContext& writer_;
  Server& server_ = writer_.server;
  std::vector<Awaited> awaited_;
};

}  // namespace cobnut::store
