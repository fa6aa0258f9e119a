// Protects rows from cascading deletes (O15). Suppose that the database refuses a write that moves
// an order to another customer, and the old customer is then deleted. The cascade would destroy the
// order. So the batch lists the order's row, and the delete fails if that row disappears.
//
// The protected row may belong to a map of another writer thread (O27). This writer then reads that
// map's table through its own connection and login. Such a map is called a guest.
//
// Owner: the writer's thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "store/writer/writer_context.h"

namespace cobnut::store {

class KeptRows {
 public:
  explicit KeptRows(WriterContext& writer) : writer_(writer) {}

  // Lists in the batch the rows that its cascading deletes must not destroy. If those rows cannot
  // be read, it may mark the batch as refused. Returns false if the database connection is lost.
  bool add_to(StepBatch& batch);

 private:
  struct Guest {
    Guest(StorePointer its_store, const Store& host, StoreConnection& connection, uint64_t id);

    const StorePointer store;
    StoreProgram program;
    StoreLink link;
    MaybeStoreFailure unreadable;  // why the session cannot read the table
    uint64_t checked_on = 0;       // the number of the connection that last checked the table
    int64_t checked_ms = 0;
  };

  // Describes how the deletes of a batch may cascade to rows that `map` has yet to write.
  struct Threat {
    MapNumber map;
    // the sequence number of the batch's last delete that may cascade to the map, or 0 if none may
    uint64_t last_delete = 0;
    bool has_foreign_key = false;
    // Whether the deletes skip waiting for the map's pending writes, because the map cannot reach
    // its database. The rows of all older pending writes then need protection.
    bool overtakes_all = false;
  };

  bool add_foreign(StepBatch& batch, MapWriter& host, const StorePointer& other,
                   const Threat& threat);
  Guest& guest_of(const StorePointer& other, const MapWriter& host);
  void check(Guest& guest);
  bool is_threatened(const OutboxEntry& entry, const Threat& threat) const;
  void add_keys(StepBatch& batch, StoreLink& link, const Threat& threat);

  WriterContext& writer_;
  Server& server_ = writer_.server;
  // The maps of other writer threads that this writer reads, by connection and map name.
  std::map<std::pair<const StoreConnection*, std::string>, std::unique_ptr<Guest>> guests_;
  // Ids for the maps in `guests_`. They start high to avoid this writer's own ids (1, 2, ...).
  uint64_t last_guest_id_ = uint64_t{1} << 32;
};

}  // namespace cobnut::store
